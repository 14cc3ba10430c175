/// What a guest has changed since its previous checkpoint.
public struct Checkpoint: Sendable {
    /// The limit of ``byteCount``.
    public static let byteLimit = 256 << 20

    /// Counts from 1 in each generation of a standby.
    public var number: UInt64
    /// The RAM sections with the changed pages.
    public private(set) var memory: [SharedBytes] = []
    /// The complete state of the devices and vCPUs.
    public private(set) var deviceState: [SharedBytes] = []
    /// The disk operations, in the order of their completion.
    public private(set) var operations: [DiskOperation] = []
    /// The memory that all added parts need.
    public private(set) var byteCount = 0

    /// Whether parts were discarded because the checkpoint exceeds ``byteLimit``.
    public var isTooLarge: Bool { byteCount > Self.byteLimit }

    /// Creates an empty checkpoint.
    public init(number: UInt64) { self.number = number }

    /// Appends a part of the RAM sections.
    public mutating func add(memory part: SharedBytes) { if charge(part.count) { memory.append(part) } }

    /// Appends a part of the device state.
    public mutating func add(deviceState part: SharedBytes) { if charge(part.count) { deviceState.append(part) } }

    /// Appends a disk operation.
    public mutating func add(operation: DiskOperation) { if charge(operation.cost) { operations.append(operation) } }

    private mutating func charge(_ count: Int) -> Bool {
        byteCount += count
        return !isTooLarge
    }
}

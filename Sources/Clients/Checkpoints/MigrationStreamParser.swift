/// Splits the stream of a QEMU 11.1 that migrates with the capabilities `x-colo` and `return-path`, and no others.
///
/// The stream begins as an ordinary migration (`migration/savevm.c` and `migration/ram.c`), and continues with checkpoints
/// (`migration/colo.c`). An ordinary incoming QEMU accepts all ``Token/memory`` bytes, followed by the device state of one checkpoint.
public struct MigrationStreamParser: Sendable {
    /// The meaning of a part of the stream.
    public enum Token: Hashable, Sendable {
        /// The header of the stream, or a part of a RAM section.
        case memory
        /// A command or delimiter that the standby must not receive.
        case ignored
        /// The initial copy of the memory is complete. The caller must discard the device state that follows, which has no length field.
        case endOfCopy
        /// QEMU asks whether it may take a checkpoint.
        case request
        /// A part of the device state of a checkpoint.
        case deviceState
        /// QEMU has sent a complete checkpoint, and waits with its guest paused.
        case endOfCheckpoint
    }

    /// The longest input that the parser may need to find one token.
    public static let largestRecord = 128 << 10

    private enum Position {
        case fileHeader, betweenSections, inSection, beforeRequest, beforeCheckpoint, beforeDeviceState
        case inDeviceState(remaining: Int)
    }
    private enum Section: UInt8 {
        case endOfFile, start, part, end, full
        case configuration = 7
        case command
        case footer = 0x7e
    }
    private enum PageFlag {
        static let zero: UInt64 = 0x02
        static let blockSizes: UInt64 = 0x04
        static let data: UInt64 = 0x08
        static let endOfSection: UInt64 = 0x10
        static let sameBlock: UInt64 = 0x20
        static let all: UInt64 = 0xfff
    }
    private static let pageByteCount = 4_096

    private var position = Position.fileHeader
    private var memorySection: UInt32?
    private var hasLastSection = false
    private var isInCheckpoint = false

    /// Creates a parser for the start of a stream.
    public init() {}

    /// Takes the next token from the start of `input`.
    ///
    /// - Returns: The token and its length, or nil if more input is needed.
    public mutating func take(_ input: UnsafeRawBufferPointer) throws(CheckpointError) -> (token: Token, count: Int)? {
        switch position {
        case .fileHeader: return try takeFileHeader(input)
        case .betweenSections: return try takeSectionHeader(input)
        case .inSection:
            var count = 0
            while case .inSection = position, let more = try takePageRecord(UnsafeRawBufferPointer(rebasing: input[count...])) {
                count += more
            }
            return count > 0 ? (.memory, count) : nil
        case .beforeRequest:
            guard try begins(input, with: .request) else { return nil }
            position = .beforeCheckpoint
            return (.request, 4)
        case .beforeCheckpoint:
            guard try begins(input, with: .stateFollows) else { return nil }
            (position, isInCheckpoint) = (.betweenSections, true)
            return (.ignored, 4)
        case .beforeDeviceState:
            guard try begins(input, with: .stateSize), input.count >= 12 else { return nil }
            let size = input.bigEndian(UInt64.self, at: 4)
            guard 1...UInt64(Checkpoint.byteLimit) ~= size else { throw .invalidData("QEMU announced a device state of \(size) bytes") }
            position = .inDeviceState(remaining: Int(size))
            return (.ignored, 12)
        case .inDeviceState(remaining: 0):
            position = .beforeRequest
            return (.endOfCheckpoint, 0)
        case .inDeviceState(let remaining):
            guard !input.isEmpty else { return nil }
            let count = min(remaining, input.count)
            position = .inDeviceState(remaining: remaining - count)
            return (.deviceState, count)
        }
    }

    private func begins(_ input: UnsafeRawBufferPointer, with message: COLOMessage) throws(CheckpointError) -> Bool {
        guard input.count >= 4 else { return false }
        let found = input.bigEndian(UInt32.self, at: 0)
        guard found == message.rawValue else { throw .invalidData("QEMU sent COLO message \(found) instead of \(message.rawValue)") }
        return true
    }

    /// The magic number, the version, and the configuration section with the name of the machine type.
    private mutating func takeFileHeader(_ input: UnsafeRawBufferPointer) throws(CheckpointError) -> (token: Token, count: Int)? {
        guard input.count >= 13 else { return nil }
        let nameCount = Int(input.bigEndian(UInt32.self, at: 9))
        guard input.bigEndian(UInt64.self, at: 0) == 0x5145_564d_0000_0003, input[8] == Section.configuration.rawValue, nameCount < 256
        else { throw .invalidData("the stream is not a QEMU migration stream of version 3") }
        guard input.count >= 13 + nameCount else { return nil }
        position = .betweenSections
        return (.memory, 13 + nameCount)
    }

    private mutating func takeSectionHeader(_ input: UnsafeRawBufferPointer) throws(CheckpointError) -> (token: Token, count: Int)? {
        guard let type = input.first else { return nil }
        switch Section(rawValue: type) {
        case .start where memorySection == nil:
            guard input.count >= 17 else { return nil }
            guard input[5..<9].elementsEqual("\u{3}ram".utf8) else { throw .invalidData("QEMU migrates a device other than its RAM live") }
            (position, memorySection) = (.inSection, input.bigEndian(UInt32.self, at: 1))
            return (.memory, 17)
        case .part, .end:
            guard input.count >= 5 else { return nil }
            guard input.bigEndian(UInt32.self, at: 1) == memorySection else { throw .invalidData("QEMU continued an unknown section") }
            (position, hasLastSection) = (.inSection, type == Section.end.rawValue)
            return (.memory, 5)
        case .command:
            // These open the return path and announce the switchover. The standby's QEMU has no return path.
            guard input.count >= 5 else { return nil }
            let count = 5 + Int(input.bigEndian(UInt16.self, at: 3))
            return input.count >= count ? (.ignored, count) : nil
        case .endOfFile where isInCheckpoint:
            position = .beforeDeviceState
            return (.ignored, 1)
        case .full where hasLastSection && !isInCheckpoint:
            position = .beforeRequest
            return (.endOfCopy, 0)
        default:
            throw .invalidData("QEMU sent a section of type \(type), which needs a device or capability that checkpoints do not support")
        }
    }

    /// Returns the length of the next record of a RAM section.
    private mutating func takePageRecord(_ input: UnsafeRawBufferPointer) throws(CheckpointError) -> Int? {
        guard input.count >= 9 else { return nil }
        let word = input.bigEndian(UInt64.self, at: 0)
        let flags = word & PageFlag.all
        switch flags & ~PageFlag.sameBlock {
        case PageFlag.zero, PageFlag.data:
            let nameCount = flags & PageFlag.sameBlock == 0 ? 1 + Int(input[8]) : 0
            let count = 8 + nameCount + (flags & PageFlag.data == 0 ? 1 : Self.pageByteCount)
            return input.count >= count ? count : nil
        case PageFlag.blockSizes: return try blockListLength(input, total: word & ~PageFlag.all)
        case PageFlag.endOfSection:
            guard input.count >= 13 else { return nil }
            guard input[8] == Section.footer.rawValue, input.bigEndian(UInt32.self, at: 9) == memorySection else {
                throw .invalidData("a RAM section has no footer")
            }
            position = .betweenSections
            return 13
        default: throw .invalidData("QEMU sent a page with the flags 0x\(String(flags, radix: 16)), which checkpoints do not support")
        }
    }

    /// The list has the name and size of each RAM block, and ends when the sizes add up to `total`.
    private func blockListLength(_ input: UnsafeRawBufferPointer, total: UInt64) throws(CheckpointError) -> Int? {
        var (count, remaining) = (8, total)
        while remaining > 0 {
            guard input.count > count else { return nil }
            count += 1 + Int(input[count]) + 8
            guard count < Self.largestRecord else { throw .invalidData("the list of RAM blocks is too long") }
            guard input.count >= count else { return nil }
            let size = input.bigEndian(UInt64.self, at: count - 8)
            guard size <= remaining else { throw .invalidData("the RAM blocks are larger than their total") }
            remaining -= size
        }
        return count
    }
}

/// QEMU's `COLOMessage`.
enum COLOMessage: UInt32 {
    case ready, request, reply, stateFollows, stateSize, stateReceived, stateLoaded
}

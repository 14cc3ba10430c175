import ClusterModel

/// Decides when to check whether a guest uses its hot-added resources, and evaluates the evidence. Times are on a monotonic clock.
public struct HotAddCheck: Sendable {
    /// How long a guest has to react. It exceeds the interval of the balloon statistics.
    public static let gracePeriod = Duration.seconds(15)

    private var resources: HotAddedResources?
    /// nil if no check is necessary.
    private var dueAt: Duration?

    /// Creates the check of a VM without additions.
    public init() {}

    /// Records the current additions of a running guest, and returns whether to check them now.
    public mutating func isDue(for added: HotAddedResources?, at now: Duration) -> Bool {
        if added != resources {
            resources = added
            postpone(until: now + Self.gracePeriod)
        }
        return added != nil && dueAt.map { now >= $0 } == true
    }

    /// Schedules a check after the guest has been paused or reset.
    public mutating func postpone(until time: Duration) { dueAt = max(dueAt ?? time, time) }

    /// Records a check. Checks end when the guest uses everything, because they briefly interrupt vCPUs.
    public mutating func checked(isAllUsed: Bool, at now: Duration) { dueAt = isAllUsed ? nil : now + Self.gracePeriod }

    /// Whether QEMU's `info registers` shows a vCPU without paging, which no operating system has started. Returns nil for other text.
    public static func isOffline(registers: String) -> Bool? {
        guard let word = registers.split(whereSeparator: \.isWhitespace).first(where: { $0.hasPrefix("CR0=") }) else { return nil }
        return UInt64(word.dropFirst(4), radix: 16).map { $0 & 0x8000_0000 == 0 }
    }

    /// Returns the total memory of a guest as if its balloon were empty. Linux subtracts the balloon from its total, and Windows does not.
    ///
    /// - Parameter actualMiB: The size from `query-balloon`.
    public static func guestTotalMiB(of definition: VMDefinition, reportedMiB: Int, actualMiB: Int) -> Int {
        reportedMiB + (definition.guest == .windows ? 0 : max(definition.memoryMiB - actualMiB, 0))
    }

    /// Returns how much of the added memory a guest does not use.
    ///
    /// - Parameters:
    ///   - acceptedMiB: The size of the modules that the guest has acknowledged through ACPI. It can still leave them offline.
    ///   - guestMiB: The total that the guest reports through its balloon, which is the better evidence.
    public static func unusedMemoryMiB(of definition: VMDefinition, acceptedMiB: Int, guestMiB: Int?) -> Int {
        guard let added = definition.hotAdded else { return 0 }
        let unaccepted = added.memoryMiB - acceptedMiB
        guard let guestMiB else { return unaccepted }
        guard let baseline = added.guestBaselineMiB else {
            // A guest that finds a module while it boots does not acknowledge it.
            return definition.memoryMiB - guestMiB < unaccepted ? 0 : unaccepted
        }
        // The guest can spend a small part of a module on its page descriptors.
        let missing = baseline + added.memoryMiB - guestMiB
        return missing <= added.memoryMiB / 50 ? 0 : min((missing + 64) / 128 * 128, added.memoryMiB)
    }
}

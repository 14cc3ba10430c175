import ClusterModel
import Foundation

/// Admits the outgoing migrations of a node in the order of their requests.
///
/// With a configured limit, a migration holds a slot from its preparation to its switchover. Otherwise the number of slots follows the
/// link speed, and a transfer that is about to end passes its slot on, so that the link stays busy while the next VM is prepared.
public struct MigrationQueue: Hashable, Sendable {
    private static let automaticSlots = 2...8
    /// 5 Gbit/s, which is about half of what one stream can send. Streams at their own limit therefore open more slots.
    private static let bytesPerSecondPerSlot: UInt64 = 625_000_000
    /// How many migrations can be admitted ahead of a free slot.
    private static let lookahead = 2
    /// 1 Gbit/s. A lower throughput says little about the link, because zero pages and bandwidth limits also cause it.
    private static let significantBytesPerSecond: UInt64 = 125_000_000

    private struct Transfer: Hashable, Sendable {
        /// Before and after compression.
        var meter = ThroughputMeter(), linkMeter = ThroughputMeter()
        var admittedAt: Duration?
        var startedAt: Duration?
        var bytesPerSecond: UInt64 = 0
        var isEnding = false
    }

    private let limit: Int?
    private var waiting: [UUID] = []
    private var running: [UUID: Transfer] = [:]
    /// The highest speed that a link test or all transfers together have reached since the queue was last empty; nil if unknown.
    public private(set) var linkBytesPerSecond: UInt64?

    /// - Parameter limit: At least 1, or nil to derive it from the link speed.
    public init(limit: Int?) {
        precondition(limit ?? 1 >= 1, "the limit of concurrent migrations must be at least 1, not \(limit ?? 1)")
        self.limit = limit
    }

    /// The most migrations that can be admitted at the current link speed.
    public var capacity: Int { limit ?? slots + Self.lookahead }
    /// Whether a migration is sending memory.
    public var isTransferring: Bool { running.values.contains { $0.startedAt != nil } }

    private var slots: Int {
        let derived = Int((Double(linkBytesPerSecond ?? 0) / Double(Self.bytesPerSecondPerSlot)).rounded())
        return limit ?? min(max(derived, Self.automaticSlots.lowerBound), Self.automaticSlots.upperBound)
    }

    /// Returns how many migrations a node receives at a time.
    ///
    /// - Parameter offered: The ``capacity`` of the source; nil if the offer does not state it.
    public static func incomingLimit(configured: Int?, offered: Int?) -> Int {
        configured ?? min(max(offered ?? 0, automaticSlots.lowerBound), automaticSlots.upperBound + lookahead)
    }

    public mutating func add(_ migration: UUID) { waiting.append(migration) }

    /// Takes one out, whether it waited or ran.
    public mutating func remove(_ migration: UUID) {
        waiting.removeAll { $0 == migration }
        running[migration] = nil
        if waiting.isEmpty, running.isEmpty { linkBytesPerSecond = nil }
    }

    /// Records a measurement of the link.
    public mutating func recordLinkSpeed(bytesPerSecond: UInt64) { linkBytesPerSecond = max(linkBytesPerSecond ?? 0, bytesPerSecond) }

    /// Records the progress of an admitted migration.
    ///
    /// - Parameter usedBytes: The memory that the guest has touched. QEMU also counts untouched memory as remaining.
    public mutating func observe(_ migration: UUID, _ progress: MigrationProgress, usedBytes: UInt64) {
        guard var transfer = running[migration] else { return }
        let now = Duration.milliseconds(progress.elapsedMilliseconds)
        let admittedAt = transfer.admittedAt ?? now
        transfer.admittedAt = admittedAt
        if progress.phase == .transferring, progress.transferredBytes > 0 {
            let startedAt = transfer.startedAt ?? now
            transfer.startedAt = startedAt
            let sentMemory = progress.uncompressedBytes ?? progress.transferredBytes
            transfer.meter.note(bytes: sentMemory, at: now)
            transfer.linkMeter.note(bytes: progress.transferredBytes, at: now)
            let rate = transfer.meter.bytesPerSecond
            // The first bytes only fill the socket buffers.
            if now - startedAt > ThroughputMeter.window { transfer.bytesPerSecond = transfer.linkMeter.bytesPerSecond }
            let unsent = progress.pass > 1 ? UInt64.max : usedBytes - min(sentMemory, usedBytes)
            // The next preparation competes with this transfer for the CPU, and a late start costs more than an early one.
            let lead = min((startedAt - admittedAt) * 2 + .seconds(2), .seconds(10))
            let gain = Double(rate) - Double(progress.dirtyBytesPerSecond)
            transfer.isEnding = Double(min(progress.remainingBytes, unsent)) < gain * lead.seconds
        }
        running[migration] = transfer
        let total = running.values.reduce(0) { $0 + $1.bytesPerSecond }
        if total > linkBytesPerSecond ?? Self.significantBytesPerSecond { recordLinkSpeed(bytesPerSecond: total) }
    }

    /// Those that may begin now; they count as running from here on.
    public mutating func admit() -> [UUID] {
        let count = min(slots - running.values.count { !$0.isEnding }, capacity - running.count, waiting.count)
        guard count > 0 else { return [] }
        let admitted = Array(waiting.prefix(count))
        waiting.removeFirst(count)
        for migration in admitted { running[migration] = Transfer() }
        return admitted
    }

    /// How many stand before it; nil when it does not wait.
    public func position(of migration: UUID) -> Int? { waiting.firstIndex(of: migration) }
}

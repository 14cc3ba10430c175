/// What a machine uses, as totals and as what was added last. Several places count it, a tap or the export of a disk, and each may begin anew
/// at zero.
struct UsageCounts: Sendable {
    enum Figure: Hashable, Sendable, CaseIterable {
        case processorTicks
        /// By the guest.
        case receivedBytes, sentBytes
        case reads, readBytes, writes, writtenBytes
    }
    /// Who counts what.
    struct Counter: Hashable, Sendable {
        var figure: Figure
        var place: String
    }
    private var last: [Counter: UInt64]
    /// Since each counter began. They never go back; absent where nobody counts.
    private(set) var totals: [Figure: UInt64] = [:]
    private(set) var added: [Figure: UInt64] = [:]

    init(_ first: [Counter: UInt64]) {
        last = first
        for (counter, count) in first { totals[counter.figure, default: 0] += count }
    }

    mutating func add(_ counts: [Counter: UInt64]) {
        added = [:]
        for (counter, count) in counts {
            let before = last.updateValue(count, forKey: counter)
            // One that went back began anew.
            let fresh = before.map { count >= $0 ? count - $0 : count } ?? count
            totals[counter.figure, default: 0] += fresh
            // One that is seen for the first time may have counted for days.
            if before != nil { added[counter.figure, default: 0] += fresh }
        }
    }
}

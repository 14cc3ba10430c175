import SwitchoverFrames

/// Decides which interrupted connections of one adapter to probe in each round.
///
/// Each address of the guest gets one probe per round until the guest responds from it. Then all of its connections get a probe, and
/// those that remain get three more.
struct ProbeSchedule {
    static let roundInterval = Duration.milliseconds(100)
    /// Five minutes.
    static let roundLimit = 3_000
    static let probesPerRound = 1_000
    /// Limits the probes for a guest that does not respond, such as a router that has recorded many addresses.
    static let silentProbesPerRound = 16
    /// Rounds after the first response. Peers limit their replies to two per second for each connection.
    private static let attempts = [0, 12, 32, 72]
    private static let finalRound = 85

    private(set) var round = 0
    private var connections: [[UInt8]: [TCPConnection]] = [:]
    private var firstResponse: [[UInt8]: Int] = [:]
    private var queue: ArraySlice<TCPConnection> = []

    /// Whether the guest has responded to any probe.
    var hasResponse: Bool { !firstResponse.isEmpty }

    var isFinished: Bool {
        round >= Self.roundLimit
            || queue.isEmpty && connections.keys.allSatisfy { round > (firstResponse[$0] ?? round) + Self.finalRound }
    }

    /// Replaces the connections that still need a reset.
    mutating func update(remaining: [TCPConnection]) { connections = Dictionary(grouping: remaining, by: \.guestAddress) }

    /// Returns the probes of the next round.
    mutating func nextProbes(responding: [[UInt8]]) -> [TCPConnection] {
        defer { round += 1 }
        for address in responding where firstResponse[address] == nil { firstResponse[address] = round }
        var silent: [TCPConnection] = []
        for (address, group) in connections {
            if let first = firstResponse[address] {
                if Self.attempts.contains(round - first) { queue += group }
            } else {
                // The guest cannot respond for a peer that has left its subnet, so the connections take turns.
                silent.append(group[round % group.count])
            }
        }
        let start = round * Self.silentProbesPerRound
        let probes = (start..<start + min(silent.count, Self.silentProbesPerRound)).map { silent[$0 % silent.count] }
        let due = queue.prefix(Self.probesPerRound - probes.count)
        queue = queue.dropFirst(due.count)
        return probes + due
    }
}

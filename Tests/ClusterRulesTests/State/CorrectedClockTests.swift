import ClusterModel
import ClusterRules
import Testing

/// Goal: times from a clock that was ahead do not affect later decisions, and clusters with older nodes keep the old results.
@Suite("State after a clock was corrected")
struct CorrectedClockTests {
    private let node = StateFixture.id(3)

    private func cluster(level: Int) throws -> ClusterState {
        var state = try StateFixture.cluster(nodes: 3)
        try apply(.raiseLevel(level: level), at: StateFixture.place(), to: &state)
        return state
    }

    @Test(
        "A loss that is dated far in the future does not lead to quarantine",
        arguments: [(11, [9_000, 10, 500], false), (10, [9_000, 10, 500], true), (11, [12, 10, 11], true)] as [(Int, [Int64], Bool)])
    func quarantine(level: Int, minutes: [Int64], isQuarantined: Bool) throws {
        var state = try cluster(level: level)
        for (offset, minute) in minutes.enumerated() {
            let place = CommandPlace(index: UInt64(offset + 2), time: WallTime(milliseconds: minute * 60_000))
            try apply(.nodeDown(node: node, presence: .lost, reason: "unreachable"), at: place, to: &state)
            try apply(.nodeDown(node: node, presence: .fenced, reason: "fenced"), at: place, to: &state)
            try apply(.nodeUp(node: node), at: place, to: &state)
        }
        #expect(state.nodes[node]?.takesMachines == !isQuarantined)
    }

    @Test(
        "A certificate that is dated in the future does not displace the one in use during a renewal",
        arguments: [(11, ["b", "c"]), (10, ["a", "c"])] as [(Int, [String])])
    func renewal(level: Int, expected: [String]) throws {
        var state = try cluster(level: level)
        let renewals: [(String, Int64)] = [("a", 900_000_000), ("b", 10_000), ("c", 20_000)]
        for (serial, milliseconds) in renewals {
            let issued = IssuedCertificate(
                facts: StateFixture.certificate(serial), subject: "node3", node: node, issuedAt: WallTime(milliseconds: milliseconds))
            try apply(.recordCertificate(certificate: issued), at: StateFixture.place(), to: &state)
        }
        let serials: [String] = state.certificates.values.filter { $0.node == node }.map(\.facts.serial).sorted()
        #expect(serials == expected)
        #expect(state.nodes[node]?.certificate.serial == "c")
        #expect(state.certificates["1"] != nil && state.certificates["2"] != nil)
    }
}

import ClusterModel
import NodeHost
import Testing
import Validation

@testable import NodeValidation

/// Three nodes with one network. Each test breaks one thing and expects the node to be named whose port it is.
@Suite struct VLANJudgeTests {
    private let nodes = ["n1", "n2", "n3"].map(NodeName.init(unchecked:))

    private func failures(passes: (_ one: String, _ other: String, _ isFull: Bool) -> Bool) -> [ValidationFinding] {
        let lane = HostNetworks.Lane(name: "the network office", port: "bond0", tag: 20, mtu: 9_000)
        let answers = nodes.map { node in
            let heard = nodes.filter { $0 != node }.flatMap { other in
                [false, true].filter { passes(other.rawValue, node.rawValue, $0) }.map {
                    VLANQuestion.Evidence.Frame(from: other, lane: lane.name, isFull: $0)
                }
            }
            return (node, VLANQuestion.Evidence(lanes: [lane], problems: [:], heard: Set(heard)))
        }
        let findings = VLANTests.judge(Dictionary(uniqueKeysWithValues: answers)).findings
        #expect(findings.count == 3)
        return findings.filter { $0.verdict != .pass }
    }

    @Test func whole() { #expect(failures { _, _, _ in true }.isEmpty) }

    @Test("A port that lacks the VLAN, in one direction or in both", arguments: [false, true])
    func lacking(hears: Bool) {
        let found = failures { from, to, _ in from != "n2" && (hears || to != "n2") }
        #expect(found.map(\.cure) == ["Add VLAN 20 to the switch port of bond0 on n2."])
    }

    @Test func smallFrames() {
        let found = failures { from, to, isFull in !isFull || from != "n3" && to != "n3" }
        #expect(found.last?.reason == "In the network office, small frames pass between n3 and n1 and n2, but frames of 9000 bytes do not.")
    }
}

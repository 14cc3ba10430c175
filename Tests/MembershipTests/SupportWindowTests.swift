import ClusterModel
import ClusterRules
import Testing

@testable import Membership

@Suite("The support window")
struct SupportWindowTests {
    private static let nodes = [1, 2, 3].compactMap { NodeID(rawValue: $0) }
    private static let oldest = ClusterCoding.oldestSupportedLevel

    @Test("An absent node does not block the rise to the oldest supported level")
    func absentNode() {
        let levels = [Self.nodes[0]: ClusterCoding.version, Self.nodes[1]: Self.oldest]
        #expect(SupportWindow.levelRise(ring: Array(Self.nodes.prefix(2)), levels: levels) == .raiseLevel(level: Self.oldest))
    }

    @Test("A node in the ring blocks it until that node announces a supported level", arguments: [nil, 21] as [Int?])
    func outdatedNode(level: Int?) {
        var levels = [Self.nodes[0]: ClusterCoding.version, Self.nodes[1]: ClusterCoding.version]
        levels[Self.nodes[2]] = level
        #expect(SupportWindow.levelRise(ring: Self.nodes, levels: levels) == nil)
    }

    @Test("The log leaves out an unsupported member, but only if all other members do the same")
    func logMembers() {
        let members = Self.nodes.map { GroupMember(node: $0, process: 1) }
        func kept(_ levels: Int...) -> [GroupMember] {
            SupportWindow.logMembers(among: members, levels: Dictionary(uniqueKeysWithValues: zip(Self.nodes, levels)))
        }
        let (current, unsupported) = (ClusterCoding.version, Self.oldest - 1)
        #expect(kept(unsupported, current, current) == Array(members.dropFirst()))
        #expect(kept(current, current, current) == members)
        #expect(kept(unsupported, current) == members)
        #expect(kept(unsupported, current, Self.oldest) == members)
    }

    @Test("The refusal names the peer and the intermediate release")
    func refusal() throws {
        #expect(SupportWindow.refusal(of: "Node n2", level: Self.oldest) == nil)
        let message = try #require(SupportWindow.refusal(of: "Node n2", level: Self.oldest - 1))
        #expect(message.hasPrefix("Node n2 ") && message.contains("Update all nodes to 0.5.0 first"))
    }
}

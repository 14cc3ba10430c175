import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// The lab of the suite, ready for machines: its nodes form a cluster with a witness disk, the SAN has a volume, the guest's image is there.
final class Stage: Sendable {
    @TaskLocal static var current: Stage?

    let lab: Lab
    let clients: [NodeName: NodeClient]
    /// The machine that most tests move about.
    let machine: MovingMachine

    static let n1 = NodeName(unchecked: "n1")
    static let n2 = NodeName(unchecked: "n2")
    static let nodes = [n1, n2]
    /// As the nodes see it; a small ring, so that reading it takes no time and it still holds the last minute.
    static let image = "/run/apus/guest.img"
    static let journalByteCount: UInt64 = 4 << 20
    static let journal = "apus.journal=40:/dev/vda:\(LabGuest.journalOffset):\(journalByteCount)"

    /// The stage of the suite that runs.
    static func get() throws -> Stage { try #require(current, "This test runs without its lab.") }

    /// Builds a lab, runs `body` and removes the lab.
    ///
    /// - Parameters:
    ///   - nodes: What they are; ``LabNodes/fixed`` ones have a list of nodes in their files instead of a cluster.
    ///   - guest: The guest of ``machine`` and of ``image``.
    ///   - image: See ``MovingMachine/create(image:)``.
    static func run(
        nodes: LabNodes = .unjoined, guest: LabGuestType = .minimal, image: String? = nil, _ body: (Stage) async throws -> Void
    ) async throws {
        try await TestLab.run(prefix: labPrefix.own) {
            let stage = try await build(prefix: labPrefix.own, nodes: nodes, guest: guest, image: image)
            do { try await body(stage) } catch { Issue.record(error) }
            for client in stage.clients.values { await client.close() }
        }
    }

    private static func build(prefix: String, nodes: LabNodes, guest: LabGuestType, image: String?) async throws -> Stage {
        let description = try LabDescription(prefix: prefix, owner: getpid())
        let lab = try await LabBuilder(description, tools: .find(), nodes: nodes, serviceSeconds: 90).up()
        if nodes == .unjoined { try await lab.formCluster() }
        var clients: [NodeName: NodeClient] = [:]
        for node in lab.nodes { clients[node.name] = NodeClient(socketPath: node.apiSocket) }
        let n1 = try lab.node("n1")
        try await guest.makeImage(at: n1.runtimeFolder + "/guest.img", options: [journal], tools: lab.tools)
        try await lab.makeVolume()
        let machine = MovingMachine(lab: lab, clients: clients, number: 10, guest: guest)
        try await machine.create(image: image)
        return Stage(lab: lab, clients: clients, machine: machine)
    }

    private init(lab: Lab, clients: [NodeName: NodeClient], machine: MovingMachine) {
        self.lab = lab
        self.clients = clients
        self.machine = machine
    }

    func client(of node: NodeName) throws -> NodeClient { try #require(clients[node]) }
    func node(_ name: NodeName) throws -> LabNode { try lab.node(name.rawValue) }

    /// Runs `body` with a separate VM that has booted Linux, and deletes the VM afterward.
    ///
    /// Besides a shell and the guest agent, Linux has about 65 MiB of used memory, so a bandwidth limit makes its migration slow.
    func withLinuxVM(number: Int, _ body: (MovingMachine) async throws -> Void) async throws {
        try await machine.quiet()
        let linux = MovingMachine(lab: lab, clients: clients, number: number, guest: .linux)
        try await linux.whileThere { try await body(linux) }
    }

    /// Makes the next migration that leaves `node` wait in a phase, until the answer's `release` is called.
    func hold(_ phase: String, on node: NodeName) throws -> HeldPhase { try self.node(node).hold(phase) }
}

/// The other of the two nodes.
func other(_ node: NodeName) -> NodeName { node == Stage.n1 ? Stage.n2 : Stage.n1 }

import ClusterAPI
import ClusterModel
import ClusterStore
import Foundation
import Lab
import Membership
import NodeClient
import NodeIdentity
import Testing

@testable import ClusterTesting

/// A node that was evicted still has what it knew: its copy of the configuration, with the keys of the authorities.
extension EvictionTests {
    /// Everything that a node needs to pass for another one, as long as the authorities' keys are enough.
    ///
    /// - Parameter node: It is off.
    /// - Returns: The folder, as the node sees it.
    func forgePapers(on node: LabNode, as name: NodeName, _ lab: Lab) async throws -> String {
        let copy = try lab.scratchFolder() + "/stolen-\(name)"
        try FileManager.default.copyItem(atPath: node.stateFolder + "/cluster/store", toPath: copy)
        let member = try #require(try ClusterFolder(state: node.stateFolder).member())
        let store = try await ConfigurationStore.open(folder: copy, cluster: member.clusterID, node: member.nodeID)
        let image = try await store.load()
        try await store.close()
        guard let first = image.entries.first,
            case .createCluster(let founding) = try ClusterCoding.proposal(from: first.payload).command
        else {
            throw Unexpected("The log does not begin with the founding of the cluster.")
        }
        let authority = try CertificateAuthority(try #require(founding.authority).files(), now: Date())
        let papers = try authority.issueNodeCertificate(node: name.rawValue, addresses: [], now: Date())
        try papers.write(to: "\(node.stateFolder)/forged-\(name)")
        return "/var/lib/apus/forged-\(name)"
    }

    /// What another node answers to whoever shows papers.
    func answer(of other: LabNode, to node: LabNode, showing papers: String) async throws -> String {
        let address = try #require(other.address(on: .cluster))
        let result = try await node.exec(
            [
                "curl", "-sS", "--max-time", "10", "--cacert", papers + "/ca-cert.pem", "--cert", papers + "/node-cert.pem", "--key",
                papers + "/node-key.pem", "https://\(address):7060/v1/nodes",
            ])
        return result.output + result.errors
    }

    /// A machine without a guest: its memory moves all the same.
    func moveMachine(_ lab: Lab, between source: LabNode, and destination: LabNode) async throws {
        let name = VMName(unchecked: "web1")
        try await lab.makeVolume()
        let client = NodeClient(socketPath: source.apiSocket).waiting(.seconds(60))
        let definition = VMDefinition.sample(name, disks: [VMDisk(name: "root", byteCount: 16 << 20)])
        _ = try await client.createMachine(CreateMachineRequest(definition: definition))
        _ = try await client.startMachine(name)
        let migration = try await client.startMigration(
            MigrationOrder(
                vm: name, destination: destination.name, kind: .live, maxBlackoutMilliseconds: 1_000, bandwidthBitsPerSecond: nil))
        let record = try await waitForValue(within: 60) {
            try await client.ownMigrations().first { $0.id == migration.id }?.record
        }
        #expect(record?.outcome == .completed, "\(record?.message ?? "It does not end.")")
        let there = NodeClient(socketPath: destination.apiSocket).waiting(.seconds(60))
        _ = try await there.stopMachine(name, force: true)
        try await there.deleteMachine(name)
    }

    /// The certificate that a node shows, and whom it trusts.
    func papers(of node: LabNode) throws -> [String] {
        try ["node-cert.pem", "ca-cert.pem", "qemu/client-cert.pem"].map {
            try String(contentsOfFile: "\(node.stateFolder)/cluster/identity/\($0)", encoding: .utf8)
        }
    }
}

import ArgumentParser
import ClusterAPI
import ClusterModel
import Executors
import Foundation
import NodeClient

/// The node service of the host on which `apus init` runs.
struct SingleServer {
    /// What a node already has.
    struct State {
        var node: NodeName
        var address: String?
        var cluster: String?
        var nodeCount = 1
        /// The labels of the volumes that the cluster uses.
        var volumes: [DiskID: String] = [:]
        var users: [UserName: UserRole] = [:]
    }

    private(set) var client = NodeClient(socketPath: HomeNode.ownSocket)
    private static let timeoutSeconds = 180

    init() { client.reconnectTimeout = ConnectionOptions.reconnectTimeout }

    /// Returns nil if the host is not a node yet. Starts the service of an existing node if necessary.
    func inspect() async throws -> State? {
        do throws(APIError) { _ = try await client.membership() } catch {
            guard HomeNode.namedSocket == nil else { throw CommandFailure(message: error.message) }
            guard FileManager.default.fileExists(atPath: SetUpNode.standardFile) else { return nil }
            try await start()
        }
        let (membership, nodes) = try await (client.membership(), client.nodes())
        guard [.free, .member].contains(membership.state) else { throw CommandFailure(message: membership.note) }
        var state = State(
            node: membership.node, address: nodes.first { $0.name == membership.node }?.address, cluster: membership.cluster,
            nodeCount: nodes.count)
        guard nodes.count == 1 else { return state }
        if membership.state == .member {
            try await waitForQuorum()
            for disk in try await client.disks() where disk.volumeState != .unused {
                if case .damaged(let problem) = disk.content, disk.backend != nil {
                    throw CommandFailure(message: "Repair or remove the disk \(disk.id) first: \(problem)")
                }
                if case .clusterSharedVolume(_, let label) = disk.content { state.volumes[disk.id] = label }
            }
        }
        for user in try await client.call(Endpoints.users) { state.users[user.name] = user.role }
        return state
    }

    func start() async throws {
        let check = try await HostProgram.run(["apusd", "--check"])
        guard check.isSuccess else { throw CommandFailure(message: check.text) }
        Console.progress("Starting the node service.\n")
        try await SetUpNode.startService()
        try await require(else: "The node service did not respond") { _ = try await client.membership() }
    }

    /// Creates the cluster and its volume.
    func setUp(_ request: SingleServerRequest) async throws {
        let first = try await client.call(Endpoints.setUpSingleServer, body: request)
        let change = try await client.wait(for: first) { Console.progress("  \($0)\n") }
        guard change.outcome == .done else { throw CommandFailure(message: change.message ?? "The operation failed.") }
    }

    private func waitForQuorum() async throws {
        try await require(else: "The cluster did not start") {
            let status = try await client.clusterStatus()
            guard status.isOpen else { throw APIError(.refused, status.configuration) }
        }
    }

    private func require(else failure: String, _ attempt: () async throws -> Void) async throws {
        do {
            try await retry(within: .seconds(Self.timeoutSeconds), every: .milliseconds(250)) {
                try await attempt()
            } if: {
                $0 is APIError
            }
        } catch let error as APIError {
            throw CommandFailure(message: "\(failure) within \(Self.timeoutSeconds) s. \(error.message) See: journalctl -u apusd")
        }
    }
}

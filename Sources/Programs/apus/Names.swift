import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

// Names are checked while the command line is parsed: a slip is a usage error, not a question to a node.

extension OperatorName {
    static func parse(_ text: String) throws -> Self {
        do { return try Self(text) } catch { throw ValidationError(error.description) }
    }
}

/// Completes names by asking the node service; offers nothing where none answers.
enum Completions {
    static let machines = CompletionKind.custom { _, _, _ in await machineNames() }
    static let nodes = CompletionKind.custom { _, _, _ in await nodeNames() }
    static let receivers = CompletionKind.custom { _, _, _ in await receiverNames() }
    static let backupPlans = CompletionKind.custom { _, _, _ in await backupPlanNames() }
    static let networks = CompletionKind.custom { _, _, _ in await networkNames() }
    static let images = CompletionKind.custom { _, _, _ in await imageNames() }
    static let disks = CompletionKind.custom { _, _, _ in await diskNames() }

    private static var client: NodeClient {
        get async { NodeClient(socketPath: await HomeNode.find().socket).waiting(.seconds(2)) }
    }
    private static func machineNames() async -> [String] { (try? await client.machines().map(\.machine.name.rawValue)) ?? [] }
    private static func nodeNames() async -> [String] { (try? await client.nodes().map(\.name.rawValue)) ?? [] }
    private static func receiverNames() async -> [String] {
        (try? await client.call(Endpoints.receivers).map(\.receiver.name.rawValue)) ?? []
    }
    private static func backupPlanNames() async -> [String] {
        (try? await client.call(Endpoints.backupPlans).map(\.plan.name.rawValue)) ?? []
    }
    private static func networkNames() async -> [String] { (try? await client.call(Endpoints.networks).map(\.network.name.rawValue)) ?? [] }
    private static func imageNames() async -> [String] { (try? await client.images().map(\.name.rawValue)) ?? [] }
    private static func diskNames() async -> [String] { (try? await client.disks().map(\.id.rawValue)) ?? [] }
}

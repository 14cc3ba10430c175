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

extension SpelledName {
    static func parse(_ text: String) throws -> Self {
        do { return try Self(text) } catch { throw ValidationError(error.description) }
    }
}

/// Completes names by asking the node service; offers nothing where none answers.
enum Completions {
    static let machines = names { try await $0.machines().map(\.machine.name.rawValue) }
    static let nodes = names { try await $0.nodes().map(\.name.rawValue) }
    static let receivers = names { try await $0.call(Endpoints.receivers).map(\.receiver.name.rawValue) }
    static let backupPlans = names { try await $0.call(Endpoints.backupPlans).map(\.plan.name.rawValue) }
    static let networks = names { try await $0.call(Endpoints.networks).map(\.network.name.rawValue) }
    static let ruleSets = names { try await $0.call(Endpoints.ruleSets).map(\.ruleSet.name.rawValue) }
    static let deviceMappings = names { try await $0.call(Endpoints.deviceMappings).map(\.mapping.name.rawValue) }
    static let shares = names { try await $0.call(Endpoints.shares).map(\.share.name.rawValue) }
    static let images = names { try await $0.images().map(\.name.rawValue) }
    static let disks = names { try await $0.disks().map(\.id.rawValue) }

    private static func names(_ list: @escaping @Sendable (NodeClient) async throws -> [String]) -> CompletionKind {
        .custom { _, _, _ in (try? await list(NodeClient(socketPath: HomeNode.find().socket).waiting(.seconds(2)))) ?? [] }
    }
}

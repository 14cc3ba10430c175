import Lab
import LabTesting
import Testing

/// Builds one lab with a running cluster for a whole suite, and takes it down whatever happened.
struct ClusterTrait: SuiteTrait, TestScoping {
    var nodes: Int
    /// Whether LUN 1 is the witness, also with an odd number of nodes.
    var hasWitness: Bool
    /// Networks that Corosync has.
    var links = 1
    var storage = LabStorage.iscsi

    func provideScope(for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void) async throws {
        try await ClusterStage.run(nodes: nodes, hasWitness: hasWitness, storage: storage, links: links) { _ in try await function() }
    }
}

extension Trait where Self == ClusterTrait {
    static func cluster(nodes: Int, hasWitness: Bool, links: Int = 1, storage: LabStorage = .iscsi) -> ClusterTrait {
        ClusterTrait(nodes: nodes, hasWitness: hasWitness, links: links, storage: storage)
    }
}

let labPrefix = LabPrefix(letter: "c")

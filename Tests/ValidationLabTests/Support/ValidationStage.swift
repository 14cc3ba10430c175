import ClusterAPI
import ClusterModel
import Lab
import LabTesting
import NodeClient
import Testing
import Validation

/// The lab of this target: two nodes of no cluster, a SAN with three empty disks.
///
/// A test breaks one thing, validates, expects the finding and mends the thing, also when it fails: see ``ValidationStage/breaking(_:mending:_:)``.
final class ValidationStage: LabStage {
    @TaskLocal static var current: ValidationStage?

    let lab: Lab
    /// A run asks the nodes for at most some minutes; a slow machine has several times as long.
    private let patience = Duration.seconds(300)
    private let clients: LabClients

    static func get() throws -> ValidationStage { try #require(current, "This test runs without its lab.") }

    init(_ lab: Lab) {
        self.lab = lab
        clients = LabClients(lab, timeout: .seconds(60))
    }

    func client(of node: NodeName) throws -> NodeClient { try clients.client(of: node) }
    func disk(_ lun: Int) async throws -> DiskID { try await lab.diskID(lun: lun) }

    /// Validates both nodes, asked at n1, to the end.
    ///
    /// - Parameters:
    ///   - tests: `storage/flush`, `network`, ...
    ///   - disks: Those that may be written to.
    func validate(_ tests: String..., disks: [DiskID] = [], shares: [String] = []) async throws -> ValidationRun {
        try await follow(start(tests, disks: disks, shares: shares), within: patience)
    }

    /// Begins a validation of both nodes at n1 and does not wait.
    func start(_ tests: [String], disks: [DiskID] = [], shares: [String] = []) async throws -> ValidationStatus {
        let token = try await client(of: Self.n2).call(Endpoints.makeToken, body: TokenRequest()).token
        return try await client(of: Self.n1).call(
            Endpoints.startValidation, body: StartValidationRequest(tokens: [token], tests: tests, disks: disks, shares: shares))
    }

    /// Breaks something for the time of a test, and mends it whatever happened.
    func breaking<Result>(
        _ break: () async throws -> Void, mending mend: () async throws -> Void, _ body: () async throws -> Result
    ) async throws -> Result {
        try await withCleanup {
            try await `break`()
            return try await body()
        } cleanup: {
            try await mend()
        }
    }
}

extension ValidationRun {
    /// The result of one test of the run.
    func result(_ test: String) throws -> TestResult {
        try #require(results.first { $0.id.description == test }, "The run has no \(test); it has \(results.map(\.id.description))")
    }

    /// The findings of one test with this verdict.
    func findings(_ test: String, _ verdict: Verdict) throws -> [ValidationFinding] {
        try result(test).findings.filter { $0.verdict == verdict }
    }
}

import ClusterAPI
import ClusterModel
import DataPath
import VMRuntime

/// Measures how busy this node and its machines are.
actor LoadMeter {
    /// Between two samples.
    static let interval = Duration.seconds(2)
    private let node: NodeName
    private var outcome: Result<LoadAccount, any Error>

    init(of node: NodeName) {
        self.node = node
        outcome = .failure(APIError(.busy, "\(node) has just started and has no measurements yet. Try again in a moment.", node: node))
    }

    /// - Throws: Why nothing is known.
    func account() throws -> LoadAccount { try outcome.get() }

    func measure(_ machines: [MeasuredMachine], _ exports: [DataPathStatus.Export]?) {
        outcome = Result {
            let sample = try LoadSample.take(machines, exports)
            guard case .success(var account) = outcome else { return LoadAccount(of: node, sample) }
            account.add(sample)
            return account
        }
    }
}

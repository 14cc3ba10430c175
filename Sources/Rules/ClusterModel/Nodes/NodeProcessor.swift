/// The CPU that a node offers to guests, as far as `cpu: best` depends on it.
public struct NodeProcessor: Hashable, Sendable, Codable {
    /// The largest number of models and features that the configuration stores for a node.
    public static let nameLimit = 1_024

    public var acceleration: Acceleration
    public var vendor: String?
    /// The models of ``CPUGeneration/all`` that the node can run.
    public var models: [String]
    /// The sorted QEMU names of the features; nil if they are unknown.
    public var features: [String]?

    /// - Parameter models: All models that the node can run.
    public init(acceleration: Acceleration, vendor: String?, models: [String], features: [String]?) {
        self.acceleration = acceleration
        self.vendor = vendor
        self.models = CPUGeneration.all.map(\.model).filter(models.contains)
        self.features = features?.sorted()
    }

    /// The CPU that a node reports now.
    public init(_ facts: NodeFacts) {
        self.init(acceleration: facts.acceleration, vendor: facts.cpuVendor, models: facts.cpuModels, features: facts.cpuFeatures)
    }
}

extension NodeStatus {
    /// The CPU of the node; nil if it is unknown. The recorded one applies while the node does not respond or its KVM has failed.
    public func processor(recordedIn state: ClusterState?) -> NodeProcessor? {
        let current = facts.map(NodeProcessor.init)
        guard facts == nil || facts?.accelerationProblem != nil else { return current }
        return state?.node(named: name)?.processor ?? current
    }
}

extension [NodeStatus] {
    /// Explains why `cpu: best` cannot be resolved; nil if it can. A guess would give the VM an outdated model for its lifetime.
    public func bestCPUObstacle(in state: ClusterState?) -> String? {
        let processors = map { $0.processor(recordedIn: state) }
        let unknown = zip(self, processors).filter { $1 == nil }.map(\.0.name.rawValue)
        // One node that emulates determines the result.
        guard !unknown.isEmpty, !processors.contains(where: { $0?.acceleration == .tcg }) else { return nil }
        let known = CommonProcessor(processors: processors.filter { $0 != nil })
        return "The best CPU model cannot be selected, because the CPU of \(abbreviatedList(unknown)) is unknown. "
            + "Try again when all nodes respond, or set cpu to a model. The other nodes support \(known.model)."
    }
}

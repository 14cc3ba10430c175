import ClusterModel

/// One measurement of a node's load.
public struct PressureSample: Hashable, Sendable {
    /// The share of the host's CPUs that is in use, from 0 to 1.
    public var cpu: Double
    /// The number of logical CPUs.
    public var cpuCount: Int
    /// The share of ``memoryMiB`` that is not available to new VMs, from 0 to 1.
    public var memory: Double
    /// The memory of the host, including the allowed overcommit.
    public var memoryMiB: Int
    /// The share of its vCPUs that each VM uses, from 0 to 1.
    public var machines: [VMName: Double]

    /// Combines the CPU load of a node with the memory in its facts.
    public init(cpu: Double, cpuCount: Int, machines: [VMName: Double], facts: NodeFacts, overcommitPercent: Int?) {
        self.cpu = cpu
        self.cpuCount = max(cpuCount, 1)
        self.machines = machines
        memoryMiB = max(facts.memoryTotalMiB * (overcommitPercent ?? MemoryPromise.usual) / 100, 1)
        memory = 1 - Double(facts.memoryAvailableMiB) / Double(memoryMiB)
    }
}

/// A resource that automatic balancing watches.
enum BalancedResource: String, CaseIterable {
    case memory
    case cpu = "CPU"

    /// The share at which a node is overloaded; infinite if the resource is ignored.
    func threshold(in settings: BalancingSettings) -> Double {
        let percent = self == .cpu ? settings.cpuPercent : settings.memoryPercent
        return percent < 100 ? Double(percent) / 100 : .infinity
    }

    func use(in sample: PressureSample) -> Double { self == .cpu ? sample.cpu : sample.memory }
}

/// The recent load of one node.
struct NodePressure: Sendable {
    private var samples: [(time: Duration, load: PressureSample)]
    /// Whether the samples cover the whole observation period.
    private(set) var isComplete = false

    init(_ sample: PressureSample, at now: Duration) { samples = [(now, sample)] }

    private var latest: PressureSample { samples[samples.count - 1].load }

    mutating func add(_ sample: PressureSample, at now: Duration, period: Duration) {
        samples.append((now, sample))
        while samples.count > 2, now - samples[1].time >= period { samples.removeFirst() }
        isComplete = now - samples[0].time >= period
    }

    /// Whether the latest sample and at least four fifths of all samples reach a threshold.
    func exceeds(_ threshold: Double, of resource: BalancedResource) -> Bool {
        let count = samples.count { resource.use(in: $0.load) >= threshold }
        return isComplete && resource.use(in: latest) >= threshold && count * 5 >= samples.count * 4
    }

    func average(of resource: BalancedResource) -> Double { samples.reduce(0) { $0 + resource.use(in: $1.load) } / Double(samples.count) }

    /// The share that is in use after a VM with this demand has arrived. A load that is rising counts with its latest value.
    func use(of resource: BalancedResource, adding demand: Double) -> Double {
        max(average(of: resource), resource.use(in: latest)) + demand / capacity(of: resource)
    }

    /// In CPUs or MiB.
    func capacity(of resource: BalancedResource) -> Double { Double(resource == .cpu ? latest.cpuCount : latest.memoryMiB) }

    /// Whether a VM has run on the node for the whole period.
    func hasObserved(_ name: VMName) -> Bool { samples.allSatisfy { $0.load.machines[name] != nil } }

    /// What a VM uses on this node, in CPUs or MiB.
    func consumption(of resource: BalancedResource, by definition: VMDefinition) -> Double {
        guard resource == .cpu else { return Double(definition.memoryMiB) }
        return samples.reduce(0) { $0 + ($1.load.machines[definition.name] ?? 0) } / Double(samples.count) * Double(definition.vcpus)
    }

    /// What a VM is expected to use on another node. A saturated host hides a part of the CPU demand.
    func demand(for resource: BalancedResource, of definition: VMDefinition) -> Double {
        let used = consumption(of: resource, by: definition)
        return resource == .cpu && average(of: .cpu) > 0.95 ? min(used * 2, Double(definition.vcpus)) : used
    }
}

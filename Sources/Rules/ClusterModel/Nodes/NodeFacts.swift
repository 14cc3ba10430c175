/// How guests are executed on a node. Found by starting one: that `/dev/kvm` opens proves nothing.
public enum Acceleration: String, Hashable, Sendable, Codable, CaseIterable {
    case kvm
    /// QEMU's translator: works everywhere, many times slower.
    case tcg
}

/// What a node can offer to a machine that comes to it.
public struct NodeFacts: Hashable, Sendable, Codable {
    public var node: NodeName
    public var apusVersion: String
    public var qemuVersion: String
    public var acceleration: Acceleration
    /// Why this acceleration is used: a sentence.
    public var accelerationEvidence: String
    /// Versioned machine types of its QEMU.
    public var machineTypes: [String]
    /// CPU models its QEMU can run with this acceleration.
    public var cpuModels: [String]
    public var memoryTotalMiB: Int
    /// What a new machine can have: what is free, without what the machines here have not touched yet, and without a reserve for the host.
    public var memoryAvailableMiB: Int
    public var bridges: [String]
    /// Shared disks it has a session to.
    public var disks: [DiskID]
    public var machinesRunning: Int
    /// Whether its kernel lets QEMU receive by post-copy (`vm.unprivileged_userfaultfd`).
    public var acceptsPostCopy: Bool
    /// Bridges on which a machine that moves here is not heard at once, and after how many seconds it is: spanning tree is on.
    public var bridgeDelays: [String: Int]?
    /// Bridges whose way out of the node has no link now: a plug, a cable or a switch is dead.
    public var unlinkedBridges: [String]?
    /// The bridges that are down or have no forwarding uplink, including those of networks; nil for none, and from an older version.
    public var bridgeFaults: [String: BridgeFault]?
    /// Whether all that runs here was compared with the cluster's configuration, and ended where it is another's. Before that a node is given
    /// nothing: it would take an old guest for the machine. nil from an older version.
    public var isCompared: Bool?
    /// Hardware that it can build (``HardwareLayout``); nil for 1 only.
    public var layouts: [Int]?
    /// What a guest's processor can have here, as QEMU calls it; nil from an older version.
    public var cpuFeatures: [String]?
    /// `GenuineIntel`, `AuthenticAMD`; nil where that is not known.
    public var cpuVendor: String?
    /// Packages that machines of some kinds need, and that are not installed; nil from an older version.
    public var missingPackages: [HostPackage]?
    /// What the machines that run here were promised of its memory, in MiB, with what QEMU itself needs; nil from an older version.
    public var memoryPromisedMiB: Int?
    /// The networks of the cluster, by their names; nil where there are none, and from an older version.
    public var networks: [String: NetworkReach]?
    /// Why KVM does not work on a node that requires it. Such a node accepts no VMs. nil if there is no problem.
    public var accelerationProblem: String?
    /// The accelerators with which it can receive a running VM; nil from an older version, which supports only ``acceleration``.
    public var accelerations: [Acceleration]?
    /// The width of the host's physical addresses; nil if unknown.
    public var cpuAddressBits: Int?
    /// Why VMs under KVM get no vhost-net; nil if they do.
    public var vhostNetProblem: String?
    /// The warning about a console certificate that expires soon; nil for none.
    public var certificateWarning: String?
    /// The state of its storage, links and fencing; nil outside a cluster and from an older version.
    public var condition: NodeCondition?
    /// True if the node is the last choice for a VM. Placement sets it from the configuration, and nodes do not report it.
    public var isQuarantined: Bool?

    public init(
        node: NodeName, apusVersion: String, qemuVersion: String, acceleration: Acceleration, accelerationEvidence: String,
        machineTypes: [String],
        cpuModels: [String], memoryTotalMiB: Int, memoryAvailableMiB: Int, bridges: [String], disks: [DiskID], machinesRunning: Int,
        acceptsPostCopy: Bool, bridgeDelays: [String: Int]? = nil, unlinkedBridges: [String]? = nil, isCompared: Bool? = nil,
        layouts: [Int]? = nil, cpuFeatures: [String]? = nil, cpuVendor: String? = nil, missingPackages: [HostPackage]? = nil,
        memoryPromisedMiB: Int? = nil
    ) {
        self.missingPackages = missingPackages
        self.memoryPromisedMiB = memoryPromisedMiB
        self.cpuFeatures = cpuFeatures
        self.cpuVendor = cpuVendor
        self.node = node
        self.apusVersion = apusVersion
        self.qemuVersion = qemuVersion
        self.acceleration = acceleration
        self.accelerationEvidence = accelerationEvidence
        self.machineTypes = machineTypes
        self.cpuModels = cpuModels
        self.memoryTotalMiB = memoryTotalMiB
        self.memoryAvailableMiB = memoryAvailableMiB
        self.bridges = bridges
        self.disks = disks
        self.machinesRunning = machinesRunning
        self.acceptsPostCopy = acceptsPostCopy
        self.bridgeDelays = bridgeDelays
        self.unlinkedBridges = unlinkedBridges
        self.isCompared = isCompared
        self.layouts = layouts
    }

    /// Why an adapter cannot be plugged in here, after the name of the node; nil when it can.
    public func lack(for adapter: VMInterface) -> String? {
        guard let network = adapter.network else { return bridges.contains(adapter.bridge) ? nil : "has no bridge \(adapter.bridge)" }
        guard let reach = networks?[network.rawValue], reach.bridge != nil else { return "is not connected to network \(network)" }
        return adapter.vlans != nil && reach.lacksTrunks == true ? "cannot provide a VLAN trunk in network \(network)" : nil
    }

    /// Whether the way out of the node that an adapter would have has no link now.
    public func isUnlinked(_ adapter: VMInterface) -> Bool {
        if bridgeFault(for: adapter)?.isOutage == true { return true }
        return adapter.network.map { networks?[$0.rawValue]?.isUnlinked == true } ?? (unlinkedBridges?.contains(adapter.bridge) == true)
    }
}

/// A Debian package without which machines of some kinds do not start.
public enum HostPackage: String, Hashable, Sendable, Codable, CaseIterable {
    case ovmf, swtpm
}

extension NodeFacts {
    /// The CPU features that a VM uses and this node lacks.
    public func missingFeatures(for definition: VMDefinition) -> [String] {
        // An older version reports no features. Its list of models covers the levels.
        guard let cpuFeatures else { return definition.cpuFeatures ?? [] }
        let offered = Set(cpuFeatures)
        return definition.requiredCPUFeatures.filter { !offered.contains($0) }
    }

    /// Why this node's CPU cannot run a VM, as a predicate whose subject is the node; nil if it can.
    public func cpuObstacle(for definition: VMDefinition) -> String? {
        if let accelerationProblem { return "cannot use KVM (\(accelerationProblem))" }
        let missing = missingFeatures(for: definition)
        if !missing.isEmpty { return "lacks the CPU \(missing.count == 1 ? "feature" : "features") \(abbreviatedList(missing))" }
        if !cpuModels.contains(definition.cpuModel) { return "cannot run CPU model \(definition.cpuModel) with \(acceleration.rawValue)" }
        if let needed = definition.addressBits, let cpuAddressBits, cpuAddressBits < needed {
            return "has \(cpuAddressBits) physical address bits, and the VM needs \(needed)"
        }
        return nil
    }
}

/// A line of `apus node list`.
public struct NodeStatus: Hashable, Sendable, Codable {
    public var name: NodeName
    public var address: String
    /// nil when the node did not answer in time.
    public var facts: NodeFacts?
    /// Why it did not answer.
    public var problem: String?
    /// The node that writes volume metadata.
    public var isCoordinator: Bool
    /// As the cluster's configuration has it; nil where there is none.
    public var state: NodeState?
    public init(name: NodeName, address: String, facts: NodeFacts?, problem: String?, isCoordinator: Bool, state: NodeState? = nil) {
        self.state = state
        self.name = name
        self.address = address
        self.facts = facts
        self.problem = problem
        self.isCoordinator = isCoordinator
    }
}

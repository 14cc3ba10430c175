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
    /// Accelerator, detected by starting a minimal guest.
    public var acceleration: Acceleration
    /// Why this accelerator is used.
    public var accelerationEvidence: String
    /// Versioned machine types that the node's QEMU supports.
    public var machineTypes: [String]
    /// CPU models that the node's QEMU can run with this accelerator.
    public var cpuModels: [String]
    public var memoryTotalMiB: Int
    /// Memory available for a new VM. Excludes a host reserve and committed memory that VMs have not used yet.
    public var memoryAvailableMiB: Int
    public var bridges: [String]
    /// Shared disks that the node is connected to.
    public var disks: [DiskID]
    public var machinesRunning: Int
    /// Whether the host kernel allows QEMU to receive post-copy migrations. See the sysctl vm.unprivileged_userfaultfd.
    public var acceptsPostCopy: Bool
    /// For each bridge with spanning tree enabled, the seconds until a VM that migrates to this node is reachable.
    public var bridgeDelays: [String: Int]?
    /// Bridges whose uplink has no link.
    public var unlinkedBridges: [String]?
    /// Bridges that are down or have no forwarding uplink, by name. A routed or host-only bridge has no uplink. Absent for none.
    ///
    /// It includes the bridges of VM networks.
    public var bridgeFaults: [String: BridgeFault]?
    /// The largest packet in bytes that each bridge and its uplinks carry, by bridge. Absent from Apus 0.5.0.
    public var bridgeMTUs: [String: Int]?
    /// IP addresses of the host and of its gateways, which only a router VM can use. Absent from Apus 0.5.0.
    public var reservedAddresses: [IPNetwork]?
    /// Whether the VMs running on the node have been reconciled with the cluster configuration.
    ///
    /// Until then, the node receives no VMs, because it could mistake an old QEMU process for the VM.
    public var isCompared = true
    /// Device layouts that the node supports.
    ///
    /// See ``HardwareLayout``.
    public var layouts = HardwareLayout.allCases.map(\.rawValue)
    /// CPU features that are available to guests on this node, by their QEMU names. Absent if unknown.
    public var cpuFeatures: [String]?
    /// GenuineIntel or AuthenticAMD.
    public var cpuVendor: String?
    /// Debian packages that some types of VMs need and that are not installed on the node.
    public var missingPackages: [HostPackage] = []
    /// Memory committed to the running VMs, including QEMU overhead. Absent for a user who sees only some VMs.
    public var memoryPromisedMiB: Int?
    /// Memory that the node can reclaim from VMs with dynamic memory, in addition to `memoryAvailableMiB`. Absent without such VMs.
    public var memoryReclaimableMiB: Int?
    /// Status of the VM networks on the node, by network name.
    public var networks: [String: NetworkReach]?
    /// Why KVM does not work on a node that requires it. Such a node accepts no VMs.
    public var accelerationProblem: String?
    /// Accelerators with which the node can receive a running VM.
    public var accelerations: [Acceleration]
    /// Width of the host's physical addresses.
    public var cpuAddressBits: Int?
    /// Why VMs under KVM cannot use vhost-net.
    public var vhostNetProblem: String?
    /// The warning about a console certificate that expires soon; nil for none.
    public var certificateWarning: String?
    /// Number of usable devices that no VM holds, by device mapping. Absent if the node has no mapped devices.
    public var freeDevices: [DeviceMappingName: Int]?
    /// The state of its storage, links and fencing; nil outside a cluster.
    public var condition: NodeCondition?
    /// True if the node is the last choice for a VM. Placement sets it from the configuration, and nodes do not report it.
    @OmittedIfFalse public var isQuarantined = false

    public init(
        node: NodeName, apusVersion: String, qemuVersion: String, acceleration: Acceleration, accelerationEvidence: String,
        machineTypes: [String],
        cpuModels: [String], memoryTotalMiB: Int, memoryAvailableMiB: Int, bridges: [String], disks: [DiskID], machinesRunning: Int,
        acceptsPostCopy: Bool, bridgeDelays: [String: Int]? = nil, unlinkedBridges: [String]? = nil, cpuFeatures: [String]? = nil,
        cpuVendor: String? = nil, memoryPromisedMiB: Int? = nil
    ) {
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
        accelerations = [acceleration]
    }

    /// The memory that a new VM can get: the free memory and the reclaimable memory.
    public var memoryCapacityMiB: Int { memoryAvailableMiB + (memoryReclaimableMiB ?? 0) }

    /// The adjective for ``memoryCapacityMiB`` in a message.
    public var memoryCapacityAdjective: String { memoryReclaimableMiB ?? 0 > 0 ? "free or reclaimable" : "free" }

    /// Why an adapter cannot be plugged in here, after the name of the node; nil when it can.
    public func lack(for adapter: VMInterface) -> String? {
        guard let network = adapter.network else { return bridges.contains(adapter.bridge) ? nil : "has no bridge \(adapter.bridge)" }
        guard let reach = networks?[network.rawValue], reach.bridge != nil else { return "is not connected to network \(network)" }
        return adapter.vlans != nil && reach.lacksTrunks ? "cannot provide a VLAN trunk in network \(network)" : nil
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
        // The facts of a validation have no features. The list of models covers the levels.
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
    /// Absent if the node did not respond.
    public var facts: NodeFacts?
    /// Why the node did not respond.
    public var problem: String?
    /// Whether the node writes the volume metadata.
    public var isCoordinator: Bool
    /// State of the node in the cluster configuration.
    public var state: NodeState?
    /// For how many seconds, at least, the node has not responded. Absent if it responds.
    public var ageSeconds: Int?
    public init(name: NodeName, address: String, facts: NodeFacts?, problem: String?, isCoordinator: Bool, state: NodeState? = nil) {
        self.state = state
        self.name = name
        self.address = address
        self.facts = facts
        self.problem = problem
        self.isCoordinator = isCoordinator
    }
}

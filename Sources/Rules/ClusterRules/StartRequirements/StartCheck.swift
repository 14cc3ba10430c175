import ClusterModel

/// A ``StartRequirement`` that a node does not meet, or has not confirmed.
public struct UnmetRequirement: Hashable, Sendable {
    /// The effect on the start.
    public var severity: NodeFault.Severity
    /// The cause that the forecast reports.
    public var cause: VMForecast.Cause
    /// A clause that begins with the name of the node, or names it.
    public var text: String
    /// What the administrator can do; nil if the text implies it.
    public var remedy: String?

    /// The problem and its remedy, as sentences.
    public var message: String { text + "." + (remedy.map { " " + $0 } ?? "") }
}

/// Evaluates the ``StartRequirement``s of VMs against the facts of nodes.
public struct StartCheck: Sendable {
    /// The ``VMInterface/link`` of each bridge and network that has an uplink on some node. All other nodes then need one too.
    private let uplinked: Set<String>
    private let labels: [DiskID: String]
    private let comparison: NetworkComparison
    /// The node that runs the VM now, if the check is for one VM.
    private var owner: NodeName?

    /// Whether the MTU or the VLANs differ between the nodes.
    var hasNetworkDifferences: Bool { comparison.hasDifferences }

    /// - Parameters:
    ///   - nodes: The nodes whose bridges are compared with each other.
    ///   - labels: The labels of the volumes, for those that a node does not list yet.
    public init(among nodes: some Collection<NodeFacts>, labels: [DiskID: String] = [:]) {
        self.labels = labels
        comparison = NetworkComparison(among: nodes)
        var uplinked: Set<String> = []
        if nodes.contains(where: { $0.bridgeFaults != nil }) {
            for node in nodes {
                let bridges = Set((node.condition?.links ?? []).filter { $0.kind == .uplink }.map(\.target))
                uplinked.formUnion(bridges)
                for (name, reach) in node.networks ?? [:] where reach.bridge.map(bridges.contains) == true {
                    uplinked.insert(VMInterface.networkPrefix + name)
                }
            }
        }
        self.uplinked = uplinked
    }

    /// The requirements that a node does not meet, the most severe first.
    public func unmet(_ requirements: [StartRequirement], on node: NodeFacts) -> [UnmetRequirement] {
        requirements.compactMap { unmet($0, on: node) }.sorted { $0.severity > $1.severity }
    }

    func unmet(_ requirement: StartRequirement, on node: NodeFacts) -> UnmetRequirement? {
        func result(
            _ predicate: String?, _ cause: VMForecast.Cause = .incompatible, _ severity: NodeFault.Severity = .blocking
        ) -> UnmetRequirement? {
            predicate.map { UnmetRequirement(severity: severity, cause: cause, text: "\(node.node) \($0)") }
        }
        switch requirement {
        case .cpu(let cpu): return result(node.cpuObstacle(for: cpu.definition))
        case .savedState(let image): return result(image.obstacle(on: node))
        case .machineType(let type): return result(node.machineTypes.contains(type) ? nil : "does not support the machine type \(type)")
        case .checkpoints:
            guard !FaultTolerance.supports(qemuVersion: node.qemuVersion) else { return nil }
            return result("has QEMU \(node.qemuVersion), but fault tolerance needs \(FaultTolerance.minimumQEMUVersion) or later")
        case .network(let attachment):
            return result(node.lack(for: attachment.adapter)) ?? uplinkProblem(of: attachment.adapter, on: node)
                ?? comparison.problem(of: attachment.adapter, on: node, comparedWith: owner)
        case .package(let package):
            return result(node.missingPackages.contains(package) ? "lacks the Debian package \(package.rawValue)" : nil)
        case .volume(let disk, let isWritten):
            let volume = node.condition?.volumes.first { $0.disk == disk }
            let label = volume?.label ?? labels[disk] ?? disk.description
            if volume?.access == .failed { return result("cannot access the volume \(label)", .storage) }
            let faults = [isWritten ? volume?.writeFault : nil, volume?.osdFault].compactMap(\.self)
            if let fault = faults.max(by: { $0.severity < $1.severity }), fault.severity > .unknown || volume?.access != .pending {
                return UnmetRequirement(fault, on: node, cause: .storage)
            }
            let isPending = volume?.access ?? .pending == .pending
            return result(isPending ? "has not confirmed its access to the volume \(label) yet" : nil, .storage, .unknown)
        case .systemDisk: return result(node.condition?.systemDiskProblem, .systemDisk)
        case .file(let path):
            guard let missing = node.condition?.missingFiles else {
                return result("cannot check the boot files of the VM", .incompatible, .unknown)
            }
            return result(missing.contains(path) ? "lacks the file \(path), or QEMU cannot read it" : nil)
        case .facility(let facility):
            let cause: VMForecast.Cause = facility == .runtimeDirectory ? .systemDisk : .incompatible
            return node.condition?.facilityFaults?[facility.rawValue].map { UnmetRequirement($0, on: node, cause: cause) }
        case .backupRepository(let location):
            return node.condition?.repositoryFaults?[location].map { UnmetRequirement($0, on: node, cause: .storage) }
        }
    }

    /// A network fault excludes no node, because a failed switch affects all of them.
    private func uplinkProblem(of adapter: VMInterface, on node: NodeFacts) -> UnmetRequirement? {
        func result(_ text: String, _ remedy: String) -> UnmetRequirement {
            UnmetRequirement(severity: .degraded, cause: .network, text: text, remedy: remedy)
        }
        let (name, bridge) = (adapter.network?.rawValue ?? adapter.bridge, node.bridge(for: adapter) ?? adapter.bridge)
        let fault = node.bridgeFault(for: adapter)
        switch fault?.kind {
        case .down: return result("The bridge \(bridge) on \(node.node) is down", "Run on that node: ip link set \(bridge) up")
        case .detached:
            return result("The uplink \(fault?.uplink ?? "") has left the bridge \(bridge) on \(node.node)", "Add it to the bridge again.")
        case .blocked:
            return result("Spanning tree blocks the uplink of \(name) on \(node.node)", "Run `bridge link show` on that node.")
        case .noUplink where uplinked.contains(adapter.link):
            return result("The bridge \(bridge) has an uplink on other nodes, but not on \(node.node)", "Add an uplink to the bridge.")
        case .noUplink, nil:
            return node.isUnlinked(adapter)
                ? result("The uplink of \(name) on \(node.node) is down", "Check its cable and switch port.") : nil
        }
    }

    /// The most severe problem of a VM on the node that placement has selected; nil if the node has confirmed all requirements.
    ///
    /// - Parameter vm: The VM with the definition that it starts with.
    func concern(about node: NodeFacts, for vm: ClusterMachine, in state: ClusterState) -> UnmetRequirement? {
        // Comparing the tags of each VM with all rule sets is slow, and matters only for a node with a fault.
        let ruleSets = node.condition?.facilityFaults == nil ? [:] : state.ruleSets ?? [:]
        let probed = StartRequirement.probed(for: vm, images: state.images ?? [:], ruleSets: ruleSets)
        var check = self
        check.owner = state.nodes[vm.owner]?.name
        let found = check.unmet(probed + StartRequirement.networks(for: vm), on: node).first
        guard node.condition == nil, found?.severity ?? .unknown == .unknown else { return found }
        return UnmetRequirement(
            severity: .unknown, cause: .unknown, text: "\(node.node) does not report its condition", remedy: "Update Apus on that node.")
    }
}

extension UnmetRequirement {
    fileprivate init(_ fault: NodeFault, on node: NodeFacts, cause: VMForecast.Cause) {
        self.init(severity: fault.severity, cause: cause, text: "\(node.node) \(fault.problem)", remedy: fault.remedy)
    }
}

extension NodeCondition {
    /// Whether a probe has found a fault, or has no result yet.
    var hasFaults: Bool {
        systemDiskProblem != nil || missingFiles?.isEmpty != true || facilityFaults != nil || repositoryFaults != nil
            || volumes.contains { $0.access == .failed || $0.writeFault != nil || $0.osdFault != nil }
    }
}

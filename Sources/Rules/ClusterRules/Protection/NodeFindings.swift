import ClusterModel

/// The problems of the nodes, their links and the witness.
///
/// A problem that has an event of its own, such as a failed node, is not among the ``faults``.
struct NodeFindings {
    private(set) var problems: [ProtectionProblem] = []
    private(set) var faults: [ProtectionAlert: String?] = [:]
    /// The volumes that no node can reach, by disk.
    let unreachableVolumes: [DiskID: String]
    private let cluster: ClusterState
    private let conditions: [NodeID: NodeCondition]
    private let responding: Set<NodeID>
    /// The pairs of nodes that each network does not connect.
    private var brokenLinks: [String: Set<Set<NodeID>>] = [:]

    init(of state: ClusterState, conditions: [NodeID: NodeCondition?]) {
        let current = conditions.filter { state.nodes[$0.key]?.presence == .up }
        (cluster, self.conditions, responding) = (state, current.compactMapValues(\.self), Set(current.keys))
        unreachableVolumes = state.unreachableVolumes(conditions: self.conditions)
        for node in state.nodes.values.sorted(by: { $0.id < $1.id }) {
            checkPresence(of: node)
            if node.presence == .up { checkFenceDevice(of: node) }
            guard let condition = self.conditions[node.id] else { continue }
            checkResources(of: node, condition)
            checkLinks(of: node, condition)
        }
        checkShares()
        problems += BackendFindings.problems(in: state, conditions: self.conditions)
        for (network, pairs) in brokenLinks { attribute(pairs, on: network) }
        if state.witness.witness != .none, state.witness.condition == .lost {
            problems.append(
                .init(.witness, .warning, "The witness is unreachable.", remedy: "See `apus disk list` and the log of the storage array."))
        }
    }

    /// The state of the component behind an alert that is not among the ``faults``.
    func state(of alert: ProtectionAlert) -> ProtectionStatus.State {
        guard let node = alert.node.flatMap({ cluster.nodes[$0] }) else { return .off }
        guard let condition = conditions[node.id] else { return .unknown }
        switch alert.kind {
        case .storage, .storagePath:
            guard let disk = cluster.volumes.first(where: { $0.value == alert.item })?.key else { return .off }
            guard let volume = condition.volumes.first(where: { $0.disk == disk }), [.registered, .unreserved].contains(volume.access)
            else { return .unknown }
            return alert.kind == .storagePath || volume.writeFault == nil && volume.osdFault == nil ? .protected : .unknown
        case .witness: return cluster.witness.witness == .none ? .off : condition.hasWitnessAccess == true ? .protected : .unknown
        case .fencing:
            guard node.fenceDevice != nil else { return .off }
            // The node whose test failed may be the one that does not report.
            let isComplete = cluster.nodes.keys.allSatisfy { $0 == node.id || conditions[$0] != nil }
            return isComplete && !fenceResults(for: node).isEmpty ? .protected : .unknown
        case .uplink: return condition.links.contains { $0.kind == .uplink && $0.name == alert.item } ? .protected : .off
        case .clusterLink:
            // A link works if it reaches at least one other node.
            let broken = alert.item.flatMap { brokenLinks[$0] } ?? []
            return conditions.keys.contains { $0 != node.id && !broken.contains([$0, node.id]) } ? .protected : .unknown
        case .node, .systemDisk: return .protected
        case .failover, .quorum, .backup, .replica, .firewall, .memory, .device, .faultTolerance, .vm, .cluster: return .off
        }
    }

    private mutating func add(
        _ kind: ProtectionProblem.Kind, _ severity: ProtectionVerdict = .warning, on node: ClusterNode, items: [String?] = [nil],
        _ message: String, remedy: String
    ) {
        guard !items.isEmpty else { return }
        problems.append(ProtectionProblem(kind, severity, message, remedy: remedy, node: node.name))
        for item in items { faults.updateValue(nil, forKey: ProtectionAlert(kind, node: node.id, item: item)) }
    }

    private mutating func checkPresence(of node: ClusterNode) {
        let name = node.name
        if node.state == .isolated {
            let remedy = "Its VMs keep running. Repair the cluster network, or restart them on other nodes with: apus node fence \(name)"
            problems.append(
                .init(.node, .warning, "\(name) is isolated: it reaches the volumes, but not the cluster.", remedy: remedy, node: name))
        } else if node.presence == .stopped {
            problems.append(
                .init(.node, .warning, "\(name) is stopped.", remedy: "Start the host, or run on it: apus node start \(name)", node: name))
        } else if node.presence != .up {
            problems.append(.init(.node, .warning, "\(name) is unreachable.", remedy: "Check its power and its network.", node: name))
        } else if !responding.contains(node.id) {
            add(
                .node, .unknown, on: node, "\(name) does not report its condition.",
                remedy: "Run `journalctl -u apusd` on \(name), and check its API port.")
        } else if conditions[node.id] == nil {
            problems.append(
                .init(
                    .node, .unknown, "\(name) runs a version that does not report its condition.", remedy: "Update Apus on \(name).",
                    node: name))
        }
    }

    private func fenceResults(for node: ClusterNode) -> [Bool] { conditions.values.compactMap { $0.fenceDevices[node.name.rawValue] } }

    private mutating func checkResources(of node: ClusterNode, _ condition: NodeCondition) {
        let name = node.name
        let storageRemedy = "Check the storage connection of \(name), and run `apus disk list` on it."
        let failed = condition.volumes.filter { $0.access == .failed && unreachableVolumes[$0.disk] == nil }.map(\.label)
        // An outage is one problem for all nodes.
        for label in unreachableVolumes.values { faults.updateValue(nil, forKey: ProtectionAlert(.storage, node: node.id, item: label)) }
        add(.storage, on: node, items: failed, "\(name) cannot access \(Self.volumes(failed)).", remedy: storageRemedy)
        let unknown = cluster.volumes.filter { condition.access(to: $0.key) ?? .pending == .pending }.values.sorted()
        if !unknown.isEmpty {
            problems.append(
                .init(
                    .storage, .unknown, "\(name) has not confirmed its access to \(Self.volumes(unknown)).", remedy: storageRemedy,
                    node: name))
        }
        checkProbes(of: node, condition)
        if condition.hasWitnessAccess == false, cluster.witness.isUsable {
            add(.witness, on: node, "\(name) cannot access the witness.", remedy: "Run `apus cluster quorum` on \(name) to see the cause.")
        }
        if let problem = condition.systemDiskProblem ?? (condition.storesConfiguration ? nil : "cannot store the configuration") {
            add(.systemDisk, on: node, "\(name) \(problem).", remedy: "Free space on the system disk of \(name), and check it for errors.")
        }
    }

    /// Facilities that only some VMs need appear in the forecast of those VMs.
    private mutating func checkProbes(of node: ClusterNode, _ condition: NodeCondition) {
        func append(_ fault: NodeFault, as kind: ProtectionProblem.Kind) {
            let verdict: ProtectionVerdict = fault.severity == .unknown ? .unknown : .warning
            problems.append(.init(kind, verdict, "\(node.name) \(fault.problem).", remedy: fault.remedy, node: node.name))
        }
        for volume in condition.volumes where volume.access != .failed {
            guard let fault = [volume.osdFault, volume.writeFault].compactMap(\.self).max(by: { $0.severity < $1.severity }) else {
                continue
            }
            append(fault, as: .storage)
            if fault.severity > .unknown { faults.updateValue(nil, forKey: ProtectionAlert(.storage, node: node.id, item: volume.label)) }
        }
        for facility in HostFacility.allCases where facility.isAlwaysNeeded {
            if let fault = condition.facilityFaults?[facility.rawValue] { append(fault, as: .node) }
        }
    }

    /// Reports each failed share once, with all nodes that cannot use it.
    private mutating func checkShares() {
        for name in (cluster.shares ?? [:]).keys.sorted() {
            let failures = conditions.compactMapValues { $0.shareFaults?[name.rawValue] }.sorted { $0.key < $1.key }
            guard let first = failures.first else { continue }
            let users = cluster.users(ofShare: name)
            let nodes = abbreviatedList(failures.map { cluster.name(of: $0.key) })
            let message = "Share \(name) has failed on \(nodes)." + (users.isEmpty ? "" : " It stores \(abbreviatedList(users)).")
            problems.append(.init(.storage, .warning, message, remedy: "\(first.value) See: apus share list"))
        }
    }

    /// A recorded failure stands until a node reports a success, also if the node that found it is gone.
    private mutating func checkFenceDevice(of node: ClusterNode) {
        guard node.fenceDevice != nil else { return }
        let testers = conditions.filter { $0.value.fenceDevices[node.name.rawValue] == false }.keys.sorted().map { cluster.name(of: $0) }
        let isRecorded = cluster.protectionAlerts?.contains(ProtectionAlert(.fencing, node: node.id, item: nil)) == true
        guard !testers.isEmpty || isRecorded && fenceResults(for: node).isEmpty else { return }
        add(
            .fencing, on: node, "The fence device of \(node.name) does not work from every node.",
            remedy: (testers.isEmpty ? "" : "It failed on \(abbreviatedList(testers)). ")
                + "Check its address, credentials and network. Then run: apus node fencing \(node.name) --test")
    }

    private mutating func checkLinks(of node: ClusterNode, _ condition: NodeCondition) {
        let down = Dictionary(grouping: condition.links.filter { !$0.isUp }, by: \.kind)
        // The volume identifies the alert, because a path can return under another device name.
        let paths = (down[.storage] ?? []).filter { faults[ProtectionAlert(.storage, node: node.id, item: $0.target)] == nil }
        let volumes = Set(paths.map(\.target)).sorted()
        add(
            .storagePath, on: node, items: volumes,
            "\(node.name) has lost a path to \(Self.volumes(volumes)): \(abbreviatedList(paths.map(\.name))).",
            remedy: "Check the adapter, cable, switch and array port of the path.")
        for uplink in Set((down[.uplink] ?? []).map(\.name)) {
            add(
                .uplink, on: node, items: [uplink], "The uplink \(uplink) of \(node.name) is down.",
                remedy: "Check its cable and switch port, and that it forwards in a bridge that is up. See: bridge link show")
        }
        for link in down[.cluster] ?? [] {
            guard let peer = cluster.node(named: NodeName(unchecked: link.target)), peer.presence == .up else { continue }
            brokenLinks[link.name, default: []].insert([node.id, peer.id])
        }
    }

    /// One failed cable breaks the links to all other nodes. This names the nodes that have the most broken links.
    private mutating func attribute(_ pairs: Set<Set<NodeID>>, on network: String) {
        var (remaining, suspects) = (pairs, Set<NodeID>())
        while !remaining.isEmpty {
            let counts = Dictionary(remaining.joined().map { ($0, 1) }, uniquingKeysWith: +)
            let most = counts.values.max()
            let worst = Set(counts.filter { $0.value == most }.keys)
            // In a tie, such as after the third node has failed, the node that was already reported explains the fault.
            let known = worst.filter { cluster.protectionAlerts?.contains(ProtectionAlert(.clusterLink, node: $0, item: network)) == true }
            suspects.formUnion(known.isEmpty ? worst : known)
            remaining = remaining.filter { $0.isDisjoint(with: suspects) }
        }
        let names = suspects.sorted().compactMap { cluster.nodes[$0]?.name }
        problems.append(
            ProtectionProblem(
                .clusterLink, .warning, "The cluster link of \(abbreviatedList(names.map(\.rawValue))) on the \(network) is down.",
                remedy: "The cluster is using another network. Check the cables, switch ports and firewall rules of the \(network).",
                node: names.count == 1 ? names.first : nil))
        for node in suspects { faults.updateValue(nil, forKey: ProtectionAlert(.clusterLink, node: node, item: network)) }
    }

    private static func volumes(_ labels: [String]) -> String { "\(labels.count == 1 ? "volume" : "volumes") \(abbreviatedList(labels))" }
}

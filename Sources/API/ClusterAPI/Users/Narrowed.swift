import ClusterModel
import Foundation

/// An answer of which a part is for users who see some machines only. One that does not conform is closed to them.
public protocol Narrowed {
    /// nil when nothing of it is for them.
    func narrowed(to sight: MachineSight) -> Self?
}

/// Tells nothing of machines, or only of the one that was asked for, which was looked at before.
public protocol OfNoOtherMachine: Narrowed {}
extension OfNoOtherMachine {
    public func narrowed(to sight: MachineSight) -> Self? { self }
}
extension NoContent: OfNoOtherMachine {}
extension OpenAPIDocument: OfNoOtherMachine {}
extension ConsoleDoor: OfNoOtherMachine {}
extension MachineSnapshot: OfNoOtherMachine {}
extension SnapshotEstimate: OfNoOtherMachine {}
extension LoadHistory: OfNoOtherMachine {}

extension Array: Narrowed where Element: Narrowed {
    public func narrowed(to sight: MachineSight) -> [Element]? { compactMap { $0.narrowed(to: sight) } }
}

extension MachineSight {
    /// In the place of a sentence that names another machine.
    public static let withheld = "The details are hidden because they involve VMs that you cannot access. Ask an administrator."
    func text(_ text: String) -> String { mayRead(text) ? text : Self.withheld }
    func text(_ text: String?) -> String? { text.map { self.text($0) } }
}

// MARK: Machines

extension VMStatus: Narrowed {
    public func narrowed(to sight: MachineSight) -> VMStatus? {
        guard sight.machines[machine.name] == machine.definition.id else { return nil }
        // Whoever looks after some machines is told no secrets, whatever his role.
        var seen = visible(to: .reader)
        // The revision depends on the names of hidden VMs.
        seen.policyRevision = nil
        seen.policy?.startAfter?.removeAll { !sight.sees($0) }
        if seen.policy?.startAfter?.isEmpty == true { seen.policy?.startAfter = nil }
        seen.note = sight.text(note)
        return seen
    }
}

extension DeletedMachineStatus: Narrowed {
    public func narrowed(to sight: MachineSight) -> DeletedMachineStatus? {
        definition.hasTag(among: sight.tags) ? visible(to: .reader) : nil
    }
}

extension ImageStatus: Narrowed {
    /// Those that his machines have in a drive.
    public func narrowed(to sight: MachineSight) -> ImageStatus? {
        var seen = self
        seen.usedBy = usedBy.filter(sight.sees)
        seen.note = sight.text(note)
        return seen.usedBy.isEmpty ? nil : seen
    }
}

extension MigrationStatus: Narrowed {
    public func narrowed(to sight: MachineSight) -> MigrationStatus? {
        guard sight.sees(order.vm, at: record?.startedAt ?? Date()) else { return nil }
        var seen = self
        seen.progress.note = sight.text(progress.note)
        seen.record?.message = sight.text(record?.message) ?? ""
        return seen
    }
}

extension MigrationPlan: Narrowed {
    public func narrowed(to sight: MachineSight) -> MigrationPlan? {
        guard sight.sees(order.vm) else { return nil }
        var seen = self
        seen.refusals = refusals.map { sight.text($0) }
        seen.summary = sight.text(summary)
        return seen
    }
}

extension DestinationPlan: Narrowed {
    public func narrowed(to sight: MachineSight) -> DestinationPlan? {
        DestinationPlan(node: node, plan: plan?.narrowed(to: sight), refusal: sight.text(refusal))
    }
}

extension ClusterTask: Narrowed {
    public func narrowed(to sight: MachineSight) -> ClusterTask? {
        guard [.migration, .creation, .change].contains(kind), sight.sees(VMName(unchecked: subject), at: endedAt ?? Date()),
            sight.mayRead(title)
        else {
            return nil
        }
        var seen = self
        seen.step = sight.text(step)
        seen.problem = sight.text(problem)
        return seen
    }
}

extension ClusterEvent: Narrowed {
    public func narrowed(to sight: MachineSight) -> ClusterEvent? {
        guard sight.sees(event: self), sight.mayRead(sentence) else { return nil }
        var seen = self
        seen.cause = sight.text(cause)
        seen.hideChanges { !sight.mayRead(($0.old ?? "") + " " + ($0.new ?? "")) }
        return seen
    }
}

// MARK: What all machines share

extension NodeStatus: Narrowed {
    /// Names, memory and versions of nodes, and of their bridges those that his machines are plugged into.
    public func narrowed(to sight: MachineSight) -> NodeStatus? {
        var seen = self
        seen.problem = sight.text(problem)
        seen.facts?.bridges.removeAll { !sight.links.contains($0) }
        seen.facts?.unlinkedBridges?.removeAll { !sight.links.contains($0) }
        seen.facts?.bridgeFaults = nil
        seen.facts?.bridgeMTUs = nil
        seen.facts?.reservedAddresses = nil
        seen.facts?.bridgeDelays = facts?.bridgeDelays?.filter { sight.links.contains($0.key) }
        seen.facts?.networks = facts?.networks?.filter { sight.links.contains("network:" + $0.key) }.mapValues { reach in
            NetworkReach(bridge: reach.bridge, problem: reach.problem)
        }
        seen.facts?.disks.removeAll { !sight.disks.contains($0) }
        seen.facts?.machinesRunning = sight.counts[name] ?? 0
        seen.facts?.memoryPromisedMiB = nil
        seen.facts?.certificateWarning = nil
        seen.facts?.condition = nil
        return seen
    }
}

extension NodeLoad: Narrowed {
    public func narrowed(to sight: MachineSight) -> NodeLoad? {
        var seen = self
        seen.machines.removeAll { !sight.sees($0.name) }
        return seen
    }
}

extension SharedDiskStatus: Narrowed {
    /// Those that his machines lie on.
    public func narrowed(to sight: MachineSight) -> SharedDiskStatus? {
        guard sight.disks.contains(id) else { return nil }
        var seen = self
        seen.deletedByteCount = nil
        (seen.reclaimableByteCount, seen.reservedByteCount) = (nil, nil)
        seen.deletedExtents = nil
        seen.backend = nil
        seen.machines?.removeAll { !sight.sees($0.name) }
        seen.extents.removeAll { !sight.extents.contains($0.extent) }
        return seen
    }
}

extension ClusterStatusReport: Narrowed {
    /// Whether machines can run, and on which nodes.
    public func narrowed(to sight: MachineSight) -> ClusterStatusReport? {
        var seen = self
        seen.configuration = sight.text(configuration)
        seen.tolerance = sight.text(tolerance)
        seen.shortages = nil
        seen.protection = protection?.narrowed(to: sight)
        seen.otherWarnings = nil
        seen.nodeAdditionProblem = nil
        seen.warnings = []
        seen.witness = nil
        for (index, node) in nodes.enumerated() { seen.nodes[index].machines = sight.counts[node.name] ?? 0 }
        return seen
    }
}

extension ClusterChanges: Narrowed {
    /// ``gone`` stays: the feed compares what was narrowed before.
    public func narrowed(to sight: MachineSight) -> ClusterChanges? {
        ClusterChanges(
            cluster: cluster?.narrowed(to: sight), nodes: nodes?.narrowed(to: sight), machines: machines?.narrowed(to: sight),
            disks: disks?.narrowed(to: sight), tasks: tasks?.narrowed(to: sight), load: load?.narrowed(to: sight),
            events: events?.narrowed(to: sight), gone: gone, delayed: delayed)
    }
}

extension MetricsPage: Narrowed {
    /// Samples of his machines, with what explains them.
    public func narrowed(to sight: MachineSight) -> MetricsPage? {
        var (lines, comments): ([Substring], [Substring]) = ([], [])
        for line in text.split(separator: "\n") {
            guard !line.hasPrefix("#") else {
                if line.hasPrefix("# HELP") { comments = [] }
                comments.append(line)
                continue
            }
            guard let label = line.firstMatch(of: /[{,]machine="([^"]*)"/), sight.sees(VMName(unchecked: String(label.1))) else { continue }
            lines += comments + [line]
            comments = []
        }
        return MetricsPage(text: lines.map { $0 + "\n" }.joined())
    }
}

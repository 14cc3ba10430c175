import ClusterModel

/// Two machines that were given the same room on a shared disk: whichever ran last has written over the other's data.
///
/// The log takes no such machine any more. Clusters from before that rule may have some.
public struct MachineOverlap: Hashable, Sendable {
    public enum Shared: Hashable, Sendable {
        case blocks(of: DiskID)
        case ownershipSlot(OwnershipSlot)
    }
    /// The first of the two by name.
    public var first: VMName
    public var second: VMName
    public var shared: Shared
    public init(first: VMName, second: VMName, shared: Shared) {
        self.first = first
        self.second = second
        self.shared = shared
    }
}

/// Every pair of machines that share room, once each, in the order of their names.
public func overlaps(in machines: some Sequence<VirtualMachine>) -> [MachineOverlap] {
    var found: [Pair: MachineOverlap.Shared] = [:]
    var bySlot: [OwnershipSlot: [VMName]] = [:]
    var runs: [(extent: Extent, machine: VMName)] = []
    for machine in machines {
        for other in bySlot[machine.ownershipSlot, default: []] {
            found[Pair(machine.name, other)] = .ownershipSlot(machine.ownershipSlot)
        }
        bySlot[machine.ownershipSlot, default: []].append(machine.name)
        runs += machine.allExtents.map { ($0, machine.name) }
    }
    // Each run is compared with those before it that reach as far: of thousands of machines that is next to none.
    var open: [(extent: Extent, machine: VMName)] = []
    for run in runs.sorted(by: { ($0.extent.disk, $0.extent.byteOffset) < ($1.extent.disk, $1.extent.byteOffset) }) {
        open.removeAll { !$0.extent.overlaps(run.extent) }
        for other in open where other.machine != run.machine { found[Pair(run.machine, other.machine)] = .blocks(of: run.extent.disk) }
        open.append(run)
    }
    return found.map { MachineOverlap(first: $0.key.first, second: $0.key.second, shared: $0.value) }
        .sorted { ($0.first, $0.second) < ($1.first, $1.second) }
}

extension ClusterState {
    /// What is wrong with each machine that shares room with another one, and what to do.
    public var overlapProblems: [VMName: String] {
        var problems: [VMName: String] = [:]
        for overlap in overlaps(in: machines.values.map(\.machine)) {
            for (name, other) in [(overlap.first, overlap.second), (overlap.second, overlap.first)] where problems[name] == nil {
                problems[name] =
                    "\(name) and \(other) were allocated the same space on a shared disk, so one has overwritten the data of the other. "
                    + "Check which VM still has its data, and delete the other with `apus vm delete NAME`."
            }
        }
        return problems
    }
}

private struct Pair: Hashable {
    let first: VMName
    let second: VMName
    init(_ one: VMName, _ other: VMName) { (first, second) = one < other ? (one, other) : (other, one) }
}

extension Extent {
    /// Whether a byte belongs to both.
    public func overlaps(_ other: Extent) -> Bool {
        disk == other.disk && byteOffset < other.byteOffset + other.byteCount && other.byteOffset < byteOffset + byteCount
    }
}

extension VirtualMachine {
    /// As ``namedExtents``, without names: making these takes longer than comparing thousands of machines.
    public var allExtents: [Extent] {
        let leaving: [Extent] = (moves?.values.flatMap(\.extents) ?? []) + (erasure?.extents.map(\.extent) ?? [])
        return Array(extents.values) + (moreExtents?.values.flatMap { $0 } ?? []) + (firmwareVariables.map { [$0] } ?? []) + leaving
    }

    /// Whether a block or the ownership slot of one belongs to the other, too.
    public func sharesRoom(with other: VirtualMachine) -> Bool {
        if ownershipSlot == other.ownershipSlot { return true }
        let theirs = other.allExtents
        return allExtents.contains { mine in theirs.contains { $0.overlaps(mine) } }
    }
}

extension ClusterState {
    /// The machine that keeps this one from running, because both have the same room: of two such machines never more than one runs.
    ///
    /// - Returns: Nil when it may run, as far as that goes. Of two that are both to run it is the first by name.
    public func rival(of name: VMName) -> VMName? {
        guard let machine = machines[name] else { return nil }
        return machines.values.filter { other in
            other.name != name && other.desired == .running && (machine.desired != .running || other.name < name)
                && other.machine.sharesRoom(with: machine.machine)
        }.map(\.name).min()
    }
}

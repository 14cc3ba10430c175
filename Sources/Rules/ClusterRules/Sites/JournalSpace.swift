import ClusterModel

/// Decides which volume space the recovery points of a VM can return or use (decision 0055).
public enum JournalSpace {
    /// The VM with the fewest journal extents that hold `byteCount`; nil if it needs all of them.
    ///
    /// The other extents become the source of a completed ``DiskMove``, which every release frees, also after a crash.
    public static func truncating(_ machine: VirtualMachine, to byteCount: UInt64) -> VirtualMachine? {
        let extents = machine.extents(of: VirtualMachine.journalName)
        let needed = max(byteCount, 1) + machine.location(of: VirtualMachine.journalName).headerByteCount
        var total: UInt64 = 0
        let kept = extents.prefix { extent in
            defer { total += extent.byteCount }
            return total < needed
        }
        guard kept.count < extents.count, machine.moves == nil else { return nil }
        var truncated = machine
        truncated.place(VirtualMachine.journalName, at: Array(kept))
        let surplus = DiskMove(extents: Array(extents[kept.count...]), isDone: true, encryption: machine.encryption)
        truncated.moves = [VirtualMachine.journalName: surplus]
        return truncated
    }

    /// The detached disks that can be deleted. A VM that has run at this site can also have detached disks of its own, which stay.
    ///
    /// - Parameters:
    ///   - retired: The disks that replication has detached.
    ///   - needed: The disks that recovery points depend on.
    public static func obsoleteDisks(of vm: ClusterMachine, retired: Set<String>, needed: Set<String>) -> Set<String> {
        let detached = Set((vm.machine.detached ?? []).map(\.name))
        let hasNeverRun = vm.replication?.role == .replica && vm.demotions == nil
        return (hasNeverRun ? detached : detached.intersection(retired)).subtracting(needed).subtracting(
            vm.planned?.disks.map(\.name) ?? [])
    }

    /// Whether a replica may copy a pinned point in advance. The copy must leave as much space again for replication.
    ///
    /// - Parameter freeBytes: The free space on the volume of the journal.
    public static func allowsCopy(of disks: [String], in vm: ClusterMachine, freeBytes: UInt64, state: ClusterState) -> Bool {
        guard let site = vm.replication.flatMap({ state.site($0.site) }) else { return false }
        let quota = site.grant.quotaBytes - min(site.grant.quotaBytes, ReplicaAdmission.usedBytes(of: site.id, in: state))
        let size: UInt64 = disks.reduce(0) { $0 + vm.machine.room(of: $1) }
        // The journal counts as available, so that the copy's own progress does not change the result.
        return min(quota, freeBytes) + vm.machine.room(of: VirtualMachine.journalName) >= 2 * size
    }
}

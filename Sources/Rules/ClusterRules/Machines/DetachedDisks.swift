import ClusterModel

extension ClusterMachine {
    /// Why a disk of the VM cannot be deleted; nil if it can.
    public func obstacle(toDeletingDisk disk: String) -> String? {
        if machine.pendingRemovals?.contains(VMDevice(.disk, disk)) == true {
            return "The guest of \(name) has not released disk \(disk) yet. Unmount it and detach it again, or restart the VM."
        }
        let isPending = planned?.disks.contains { $0.name == disk }
        let isAttached = machine.definition.disks.contains { $0.name == disk }
        if isPending ?? isAttached {
            return "The definition of \(name) includes disk \(disk). Detach it first: apus vm set \(name) disk.\(disk)=none"
        }
        if isAttached { return "Disk \(disk) stays attached until \(name) boots again. Restart the VM first." }
        if uncommittedFailover != nil {
            return "The recovery points of \(name) may need disk \(disk). Commit the failover first: apus replica commit \(name)"
        }
        return nil
    }
}

extension VirtualMachine {
    /// The VM without a detached disk. The extents remain until the volume coordinator frees them as unused.
    public func removingDetachedDisk(_ disk: String) -> VirtualMachine {
        var copy = self
        copy.detached?.removeAll { $0.name == disk }
        if copy.detached?.isEmpty == true { copy.detached = nil }
        return copy
    }
}

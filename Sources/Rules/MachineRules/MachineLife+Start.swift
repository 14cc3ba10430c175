extension MachineLife {
    /// What an administrator's request to start a VM does.
    public enum StartAction: Hashable, Sendable {
        /// Boot the VM, after ending any QEMU process that it still has.
        case boot
        case resume
        /// Let the guest repeat the disk request that failed.
        case retryDisk
        case rejectAsRunning
        case rejectAsMigrating
    }

    /// The action for a start request on the VM's owner. Memory that is older than the disks is never resumed.
    public var onStartRequest: StartAction {
        switch qemu {
        case nil: .boot
        case _ where isSaved: .boot
        case .running, .sending, .receiving, .received: .rejectAsRunning
        case _ where isLeaving, .switchingOver, .sent, .postCopySource: .rejectAsMigrating
        case .paused: isOutdated ? .boot : .resume
        case .ioError: isOutdated ? .boot : .retryDisk
        case .shutdown, .broken: .boot
        }
    }
}

import ClusterAPI
import ClusterModel
import NodeClient

extension Console {
    /// Writes warnings to standard error.
    static func warn(_ warnings: [String]?) {
        for warning in warnings ?? [] { progress("Warning: \(warning)\n") }
    }

    /// Warns if the VM has a standby, which the operation drops.
    static func warn(aboutSuspending status: VMStatus) {
        guard status.faultTolerance?.standby != nil else { return }
        warn([FaultTolerance.suspensionWarning(about: status.machine.name)])
    }
}

extension NodeClient {
    /// Shows what a deletion means for replicas and for other VMs.
    ///
    /// The deletion proceeds without warnings if the node is standalone, or if the user may not see them.
    func warn(aboutDeleting name: VMName) async {
        Console.warn((try? await call(Endpoints.protectionImpact, body: ProtectionImpactRequest(deletedVMs: [name])))?.warnings)
    }

    /// Warns if no node could start the VM. The command proceeds without the warning if the check fails.
    ///
    /// - Parameter showsNotes: Whether to show the effects of the VM's host devices too.
    func warnIfUnableToStart(_ definition: VMDefinition, showsNotes: Bool = true) async {
        let outlook = try? await call(Endpoints.startOutlook, body: definition)
        Console.warn(outlook?.warning.map { [$0] })
        for note in outlook?.notes ?? [] where showsNotes { Console.progress("Note: \(note)\n") }
    }

    /// Warns if no node could start the changed VM, or if the change drops its standby.
    func warn(aboutChanging old: VMDefinition, to new: VMDefinition) async {
        if !old.differsOnlyInMetadata(from: new) { await warnIfUnableToStart(new, showsNotes: old.hostDevices != new.hostDevices) }
        if old.isFaultTolerant == true, let status = try? await machine(old.name) {
            if status.planned != nil || !old.differsOnlyInMetadata(from: new) { Console.warn(aboutSuspending: status) }
        }
    }
}

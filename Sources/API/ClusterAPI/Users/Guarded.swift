import ClusterModel

/// An answer with parts that open something, which not everybody may see who may ask for the rest.
public protocol Guarded {
    /// The same without what a user of this role has no use for.
    func visible(to role: UserRole) -> Self
}

extension Array: Guarded where Element: Guarded {
    public func visible(to role: UserRole) -> [Element] { map { $0.visible(to: role) } }
}

extension VMDefinition: Guarded {
    /// Whoever changes a machine has to see all of it.
    public func visible(to role: UserRole) -> VMDefinition {
        guard role < .operator else { return self }
        var seen = self
        seen.cloudInit?.passwordHash = nil
        seen.cloudInit?.userData = nil
        return seen
    }
}

extension VMStatus: Guarded {
    public func visible(to role: UserRole) -> VMStatus {
        var seen = self
        seen.machine.definition = machine.definition.visible(to: role)
        seen.planned = planned?.visible(to: role)
        return seen
    }
}

extension DeletedMachineStatus: Guarded {
    public func visible(to role: UserRole) -> DeletedMachineStatus {
        var seen = self
        seen.definition = definition.visible(to: role)
        return seen
    }
}

extension ClusterChanges: Guarded {
    public func visible(to role: UserRole) -> ClusterChanges {
        var seen = self
        seen.machines = machines?.visible(to: role)
        seen.events = events?.visible(to: role)
        return seen
    }
}

extension ClusterEvent: Guarded {
    /// Only administrators can read the settings of users, sign-in, receivers and fence devices, so only they see their changes.
    public func visible(to role: UserRole) -> ClusterEvent {
        guard role < .administrator, [.userChanged, .notificationsChanged, .fencingChanged].contains(kind) else { return self }
        var seen = self
        seen.hideChanges { _ in true }
        return seen
    }
}

extension FencingReport: Guarded {
    /// With some devices an option is all that it takes to switch a node off: the community of SNMP, a file with a key.
    public func visible(to role: UserRole) -> FencingReport {
        guard role < .administrator else { return self }
        var seen = self
        for index in seen.nodes.indices { seen.nodes[index].options = [:] }
        return seen
    }
}

// MARK: Files of the hosts

extension VMDefinition {
    /// Paths that QEMU opens on the node that runs it.
    public var hostFiles: Set<String> {
        guard case .kernel(let path, let initrd, _) = firmware else { return [] }
        return Set([path, initrd].compactMap(\.self))
    }
}

import ClusterAPI
import ClusterModel
import NodeClient

extension Console {
    /// Writes warnings to standard error.
    static func warn(_ warnings: [String]?) {
        for warning in warnings ?? [] { progress("Warning: \(warning)\n") }
    }
}

extension NodeClient {
    /// Shows the protection that a change would end.
    ///
    /// The change proceeds without warnings if the node is older or standalone, or if the user may not see them.
    func warn(about change: ProtectionImpactRequest) async {
        Console.warn((try? await call(Endpoints.protectionImpact, body: change))?.warnings)
    }

    /// Warns if no node could start the VM. The command proceeds without the warning if the check fails, as it does on an older node.
    func warnIfUnableToStart(_ definition: VMDefinition) async {
        Console.warn((try? await call(Endpoints.startOutlook, body: definition))?.warning.map { [$0] })
    }

    /// Warns if no node could start the changed VM, and shows the backup plans that it would leave with its new tags.
    func warn(aboutChanging old: VMDefinition, to new: VMDefinition) async {
        if old != new { await warnIfUnableToStart(new) }
        guard !Set(old.tags ?? []).isSubset(of: new.tags ?? []) else { return }
        await warn(about: ProtectionImpactRequest(tags: [old.name.rawValue: new.tags ?? []]))
    }
}

import ClusterModel
import Foundation

/// Keeps a plan from changing, duplicating or pruning the VMs that have moved or failed over between sites.
extension Planner {
    /// The other site that owns the VM of a document; nil for a local or new VM.
    ///
    /// - Parameters:
    ///   - id: The UUID in the document.
    ///   - status: The VM at this site that the document describes.
    func remoteSite(of name: VMName, id: UUID?, status: VMStatus?) -> String? {
        if let status { return status.owningSite }
        return inventory.relocatedVMs.last { $0.hasLeft && (id == nil ? $0.name == name : $0.id == id) }?.site
    }

    /// Whether a VM is at another site and has no copy here, so that local settings cannot refer to it.
    func hasLeft(_ name: VMName) -> Bool { definitions[name] == nil && remoteSite(of: name, id: nil, status: nil) != nil }

    /// The sites that VMs came from. The files of this site are not responsible for those VMs unless they describe them.
    var remoteOrigins: [UUID: String] {
        Dictionary(inventory.relocatedVMs.filter(\.hasRemoteOrigin).map { ($0.id, $0.site) }) { _, last in last }
    }

    mutating func reportRemoteVMs() {
        addNotices(about: plan.remoteVMs) { names, site in "Skipped the VMs that site \(site) owns: \(names). Change or delete them there."
        }
        guard plan.remoteVMs.keys.contains(where: { hasLeft($0) }) else { return }
        plan.notices.append("To create a new VM with the name of a VM that has left this site, specify a new uuid in its definition.")
    }

    /// - Parameter kept: The site of origin of each VM that is in the scope of pruning.
    mutating func reportUnpruned(_ kept: [VMName: String]) {
        addNotices(about: kept) { names, site in
            "VMs that came from site \(site) are not pruned: \(names). To delete one, describe it with state: absent."
        }
    }

    /// Whether an object is needed by a replica, a test copy, or a VM that came from another site and is not in the manifest.
    func isNeededByOtherSite(where isUsed: (VMDefinition) -> Bool) -> Bool {
        let (origins, described) = (remoteOrigins, Set(manifest.vms.map(\.name)))
        return inventory.vms.contains { vm in
            guard let definition = definitions[vm.machine.name], isUsed(definition) else { return false }
            return vm.isManagedByReplication || origins[definition.id] != nil && !described.contains(definition.name)
        }
    }

    private mutating func addNotices(about sites: [VMName: String], _ text: (_ names: String, _ site: String) -> String) {
        for site in Set(sites.values).sorted() {
            let names = sites.filter { $0.value == site }.keys.map(\.rawValue).sorted()
            plan.notices.append(text(abbreviatedList(names, showing: 20), site))
        }
    }
}

extension VMStatus {
    /// The other site, if this VM is a replica or was superseded.
    var owningSite: String? { replication?.role.mayRun == false ? replication?.site : nil }
}

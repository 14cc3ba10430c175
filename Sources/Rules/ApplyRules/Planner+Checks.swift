import ClusterModel
import Foundation

/// Finds the VM definitions that the cluster would reject, before the first step runs.
extension Planner {
    mutating func checkAvailability(of vm: VMStatus, _ source: DocumentSource?) {
        let name = vm.machine.name
        if vm.machine.isIncomplete {
            reject(source, "", "\(name) is being created or deleted. Try again later. See: apus vm show \(name)")
        } else if vm.state == .unknown {
            reject(source, "", "The state of \(name) is unknown. Try again when its node responds. See: apus vm show \(name)")
        }
    }

    mutating func checkCreation(_ target: VMTarget) {
        let source = target.source
        if inventory.deletedVMs.contains(target.definition.id) {
            reject(
                source, "uuid",
                "A deleted VM has this UUID. Undelete it with `apus vm restore NAME`, purge it with `apus vm purge NAME`, or omit uuid.")
        }
        if target.definition.isEncrypted == true, inventory.hasEncryptionKey == false {
            reject(source, "encrypted", "The cluster has no encryption key. Create one with: apus encryption key create --output FILE")
        }
        if let volume = target.desired.volume, !inventory.volumes.contains(volume) {
            reject(source, "volume", "There is no volume with this label. See: apus disk list")
        }
        for (index, disk) in target.definition.disks.enumerated() where !target.copiesTemplate {
            guard let image = target.desired.images[disk.name] else {
                if disk.byteCount == 0 { reject(source, "disks[\(index)].size", "is missing. Specify a size such as 20 GiB, or an image.") }
                continue
            }
            guard !image.hasPrefix("/"), let size = size(of: ImageName(unchecked: image), source, "image") else { continue }
            if disk.byteCount != 0, disk.byteCount < size {
                reject(source, "disks[\(index)].size", "is smaller than the image \(image). Increase the size, or omit it.")
            }
        }
        checkReferences(target)
    }

    mutating func checkChange(_ target: VMTarget, of status: VMStatus) {
        let (new, old, source) = (target.definition, status.latestDefinition, target.source)
        if new.name != old.name, target.staysOn {
            reject(source, "name", "This UUID belongs to \(old.name), which must be stopped to be renamed. To create a new VM, omit uuid.")
        }
        if (new.isEncrypted == true) != (old.isEncrypted == true) {
            let (state, command) =
                old.isEncrypted == true ? ("encrypted", "apus vm decrypt \(old.name)") : ("not encrypted", "apus vm encrypt \(old.name)")
            reject(source, "encrypted", "\(old.name) is \(state). Omit the field, or convert the VM: \(command)")
        }
        for (index, disk) in new.disks.enumerated() {
            guard let existing = status.disk(named: disk.name) else {
                if disk.byteCount == 0 { reject(source, "disks[\(index)].size", "is missing. Specify a size such as 20 GiB.") }
                continue
            }
            if disk.byteCount < existing.byteCount {
                let size = "\(existing.byteCount >> 20) MiB"
                reject(source, "disks[\(index)].size", "Disk \(disk.name) cannot shrink. Specify at least \(size), or omit the size.")
            }
            if (disk.isThin == true) != (existing.isThin == true) {
                let type = existing.isThin == true ? "thin" : "thick"
                reject(
                    source, "disks[\(index)].thin",
                    "Disk \(disk.name) is \(type). Omit the field, or convert it: "
                        + "apus vm convert-disks NAME thin|thick")
            }
        }
        for disk in old.disks where !options.force && !new.disks.contains(where: { $0.name == disk.name }) {
            reject(source, "disks", "Disk \(disk.name) of \(old.name) is not listed. Add it, or use --force to detach it.")
        }
        checkReferences(target)
    }

    mutating func checkStart(_ target: VMTarget) {
        let used = target.definition.interfaces.compactMap(\.network).compactMap { networks[$0] }
        let owners = (target.desired.policy ?? target.status?.policy)?.possibleOwners
        if let local = used.first(where: \.requiresSingleOwner), owners?.count != 1 {
            reject(target.source, "policy.owners", "Network \(local.name) has no uplink. To start the VM, specify exactly one owner.")
        }
    }

    private mutating func checkReferences(_ target: VMTarget) {
        let (new, old, source) = (target.definition, target.status?.latestDefinition, target.source)
        if let problem = new.windowsAccountProblem(replacing: old) { reject(source, "cloudInit", problem) }
        if new.cpuModel != old?.cpuModel, new.cpuModel != ProcessorLevel.bestModel { checkCPU(of: new, old: old, source) }
        checkRuleSets(of: target)
        checkDeviceMappings(of: target)
        for drive in new.cdroms ?? [] where old?.cdroms?.contains(drive) != true {
            if let image = drive.image { _ = size(of: image, source, "cdrom") }
        }
        for (index, adapter) in new.interfaces.enumerated() where old?.interfaces.contains(adapter) != true {
            let field = "networks[\(index)]"
            if let other = macOwners.updateValue(new, forKey: adapter.mac), other.id != new.id {
                reject(source, field + ".mac", "VM \(other.name) already has the MAC address \(adapter.mac). Omit mac to generate one.")
            }
            guard let name = adapter.network else {
                if !inventory.nodes.contains(where: { $0.facts?.bridges.contains(adapter.bridge) ?? true }) {
                    reject(source, field + ".bridge", "No node has the bridge \(adapter.bridge). Create it, or specify a network.")
                }
                continue
            }
            if networks[name] == nil {
                reject(source, field + ".network", "There is no network \(name). Add it to the files, or see: apus network list")
            } else if adapter.vlans != nil, networks[name]?.uplink == nil {
                reject(source, field + ".vlans", "Network \(name) has no uplink, so it cannot provide VLANs. Omit the field.")
            }
        }
    }

    private mutating func checkCPU(of new: VMDefinition, old: VMDefinition?, _ source: DocumentSource) {
        let facts = inventory.nodes.map(\.facts)
        let models = facts.flatMap { $0?.cpuModels ?? [] }
        if !models.isEmpty, !models.contains(where: { $0.lowercased() == new.cpuModel.lowercased() }) {
            reject(source, "cpu", "No node supports the CPU model \(new.cpuModel). Use best to select a model automatically.")
        }
        // The cluster would drop these features, and the next run would add them again.
        let processors = facts.map { $0.map(NodeProcessor.init) }
        let kept = new.resolvingCPU(on: processors, inherited: old?.cpuFeatures ?? [], limit: .max).cpuFeatures ?? []
        let dropped = (new.cpuFeatures ?? []).filter { !kept.contains($0) }
        if !dropped.isEmpty {
            reject(source, "cpuFeatures", "Remove the features that are not available with \(new.cpuModel): \(abbreviatedList(dropped))")
        }
    }

    /// The size of a library image. Rejects an image that does not exist.
    private mutating func size(of image: ImageName, _ source: DocumentSource, _ field: String) -> UInt64? {
        if inventory.images[image] == nil { reject(source, field, "There is no image \(image). See: apus image list") }
        return inventory.images[image]
    }
}

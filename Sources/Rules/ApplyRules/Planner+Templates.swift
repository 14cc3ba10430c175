import ClusterModel

/// Checks templates and the VMs that are created from them.
extension Planner {
    mutating func checkTemplateState(_ target: VMTarget) {
        let (new, isActive) = (target.definition, target.staysOn || target.isSaved)
        if new.isTemplate == true, target.desired.state == .running {
            reject(target.source, "state", "\(new.name) is a template and cannot run. Omit the field, or set template: false.")
        } else if let obstacle = target.status?.latestDefinition.templateObstacle(toBecoming: new, isActive: isActive) {
            reject(target.source, "template", obstacle)
        }
    }

    /// Returns the definition of a new VM with the disk sizes and types of its template, where the document omits them.
    mutating func inheritingDisks(_ target: VMTarget) -> VMDefinition {
        var new = target.definition
        let source = target.source
        guard let name = target.desired.template else { return new }
        guard name != new.name, let template = definitions[name], template.isTemplate == true else {
            reject(source, "from", "There is no template \(name). Add it to the files, or see: apus vm list --templates")
            return new
        }
        if !target.desired.images.isEmpty { reject(source, "image", "cannot be combined with from. Specify only one of them.") }
        if new.firmware != template.firmware || new.guest != template.guest {
            reject(source, "firmware", "The fields firmware and guest must match the template. See: apus vm show \(name)")
        } else {
            // An omitted field means the default, which would silently differ from the template.
            for (field, value, original) in [
                ("secureBoot", new.hasSecureBoot, template.hasSecureBoot), ("tpm", new.hasTPM, template.hasTPM),
            ]
            where value != original && !source.has(field) {
                reject(source, field, "is missing, and the template \(name) has \(field): \(original). Specify the value.")
            }
        }
        for disk in template.disks where !new.disks.contains(where: { $0.name == disk.name }) {
            reject(source, "disks", "Disk \(disk.name) of the template \(name) is not listed. Add it.")
        }
        for (index, disk) in new.disks.enumerated() {
            let field = "disks[\(index)]"
            guard let original = template.disks.first(where: { $0.name == disk.name }) else {
                if disk.byteCount == 0 { reject(source, field + ".size", "is missing. Specify a size such as 20 GiB.") }
                continue
            }
            // An inherited bus would change to virtio at the next run.
            if let bus = original.bus, !source.has(field + ".bus") {
                let remedy = "Specify bus: \(bus.rawValue), or bus: virtio if the guest has the driver."
                reject(source, field + ".bus", "is missing, and the template \(name) uses \(bus.rawValue). " + remedy)
            }
            if !source.has(field + ".thin") { new.disks[index].isThin = original.isThin }
            if disk.byteCount == 0 {
                new.disks[index].byteCount = original.byteCount
            } else if disk.byteCount < original.byteCount {
                reject(source, field + ".size", "is smaller than in the template \(name). Increase the size, or omit it.")
            }
        }
        return new
    }
}

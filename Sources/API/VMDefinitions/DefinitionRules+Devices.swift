import ClusterModel

/// The rules for disk buses and adapter models.
extension DefinitionRules {
    /// The IDE controller of i440FX has two channels with two drives each.
    public static let maximumIDEDevices = 4

    static func deviceModelProblems(in definition: VMDefinition) -> [DefinitionProblem] {
        var problems: [DefinitionProblem] = []
        if let index = definition.disks.lastIndex(where: { $0.bus == .ide }), let message = ideProblem(definition) {
            problems.append(DefinitionProblem(field: "disks[\(index)].bus", message: message))
        }
        let bootDisks = definition.bootOrder.compactMap { place -> Int? in if case .disk(let index) = place { index } else { nil } }
        if definition.firmware == .uefi, let index = bootDisks.first, definition.disks[index].bus == .pvscsi {
            let message = "The UEFI firmware cannot boot from a PVSCSI disk. Use sata for the boot disk. Other disks can use pvscsi."
            problems.append(DefinitionProblem(field: "disks[\(index)].bus", message: message))
        }
        for (index, adapter) in definition.interfaces.enumerated() where adapter.effectiveModel != .virtio && adapter.queues ?? 1 > 1 {
            let message = "The model \(adapter.effectiveModel.rawValue) does not support multiqueue. Use one queue, or the model virtio."
            problems.append(DefinitionProblem(field: "networks[\(index)].queues", message: message))
        }
        return problems
    }

    private static func ideProblem(_ definition: VMDefinition) -> String? {
        guard definition.machineType.hasPrefix("pc-i440fx-") else {
            return "IDE requires an i440FX machine type. Use sata, or set machine to a type such as pc-i440fx-7.2."
        }
        let seeds = definition.cloudInit == nil ? 0 : 1
        let count = definition.ports(on: .ide).count + (definition.cdroms ?? []).count + seeds
        guard count > maximumIDEDevices else { return nil }
        return "\(count) IDE devices exceed the limit of \(maximumIDEDevices), which includes CD-ROM drives and the cloud-init drive. "
            + "Use sata for this disk, or remove a drive."
    }
}

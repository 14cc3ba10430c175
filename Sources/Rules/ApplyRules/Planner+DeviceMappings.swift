import ClusterModel

/// The steps for device mappings.
extension Planner {
    /// Runs before the VM steps, so that a VM can name a new mapping.
    mutating func planDeviceMappings() {
        for mapping in inventory.deviceMappings { deviceMappings[mapping.name] = mapping }
        var waiting: [(mapping: DeviceMapping, source: DocumentSource)] = []
        for desired in manifest.deviceMappings {
            guard let value = desired.value else { continue }
            let new = completed(value, desired.source)
            if desired.source.has("powerFencing"), new.needsPowerFencing != value.needsPowerFencing {
                reject(desired.source, "powerFencing", "A storage adapter always needs power fencing. Omit the field.")
            }
            if new != deviceMappings[new.name] { waiting.append((new, desired.source)) }
        }
        // A mapping can take a device after another mapping has released it.
        while let index = waiting.firstIndex(where: { conflict(with: $0.mapping) == nil }) {
            let (new, source) = waiting.remove(at: index)
            add(.setDeviceMapping(new, from: deviceMappings.updateValue(new, forKey: new.name)), source)
        }
        for (new, source) in waiting {
            guard let other = conflict(with: new) else { continue }
            reject(source, "devices", "Device mapping \(other) already has one of these devices. Remove the device from \(other) first.")
        }
        for (new, _) in waiting { deviceMappings[new.name] = new }
    }

    /// Runs after the VM steps, which can remove the devices from their VMs.
    mutating func planDeviceMappingRemovals() {
        // A pruned mapping returns its devices to the hosts, which files that were written without passthrough in mind must not do.
        let prunes = options.prune == .all && !manifest.deviceMappings.isEmpty
        if options.prune == .all, !prunes, !inventory.deviceMappings.isEmpty {
            plan.notices.append("Device mappings are not pruned, because the files describe none.")
        }
        for old in inventory.deviceMappings {
            let desired = manifest.deviceMappings.first { $0.name == old.name }
            guard desired.map({ $0.value == nil }) ?? prunes else { continue }
            if desired == nil, isNeededByOtherSite(where: { $0.hostDevices.contains(old.name) }) {
                plan.notices.append("Device mapping \(old.name) is not pruned, because VMs of another site use it.")
                continue
            }
            if let user = definitions.values.filter({ $0.hostDevices.contains(old.name) }).map(\.name).min() {
                reject(desired?.source, "state", "Cannot delete device mapping \(old.name), because \(user) uses it. Change the VM first.")
            }
            add(.removeDeviceMapping(old), desired?.source)
        }
    }

    /// Rejects the added mappings that do not exist or have the other type. A replica can keep one that is missing.
    mutating func checkDeviceMappings(of target: VMTarget) {
        for kind in DeviceKind.allCases {
            let added = Set(target.definition.hostDevices(kind)).subtracting(target.status?.latestDefinition.hostDevices(kind) ?? [])
            for name in added.sorted() where deviceMappings[name]?.kind != kind {
                reject(
                    target.source, "\(kind.rawValue)Devices",
                    "There is no \(kind.title) device mapping \(name). Add it to the files, or see: apus device list")
            }
        }
    }

    /// Adds what the cluster has recorded: the identity of each device, and the need for power fencing.
    private func completed(_ desired: DeviceMapping, _ source: DocumentSource) -> DeviceMapping {
        let old = deviceMappings[desired.name]
        var new = desired
        new.entries = desired.entries.map { entry in old?.entries.first { $0.node == entry.node && $0.address == entry.address } ?? entry }
        if !source.has("powerFencing") { new.needsPowerFencing = old?.needsPowerFencing }
        return new.normalized
    }

    private func conflict(with mapping: DeviceMapping) -> DeviceMappingName? {
        let others = deviceMappings.values.filter { $0.name != mapping.name }
        return others.filter { other in other.entries.contains { mapping.entries.contains(where: $0.overlaps) } }.map(\.name).min()
    }
}

import ClusterModel
import VMDefinitions

/// Selects the disk buses and adapter models that the guest most likely has drivers for.
extension MachineDraft {
    private static let sameAsSource = "as in the source"
    private static let requested = "as requested"

    /// Sets the buses and models of a definition that was created from this draft, and the machine type if IDE needs it.
    ///
    /// - Returns: Messages that state each choice and its reason.
    func selectHardware(for definition: inout VMDefinition, _ choices: ImportChoices) -> [String] {
        var messages = selectBuses(for: &definition, override: choices.diskBus)
        let hasVirtioDisk = definition.disks.first?.effectiveBus.isVirtio == true
        var selections: [(device: String, text: String)] = []
        for index in definition.interfaces.indices {
            let source = adapters.indices.contains(index) ? adapters[index].model : .unknown
            let (model, reason) = choices.adapterModel.map { ($0, Self.requested) } ?? self.model(for: source, hasVirtioDisk: hasVirtioDisk)
            definition.interfaces[index].effectiveModel = model
            selections.append((definition.interfaces[index].name, "\(model.rawValue), \(reason)"))
        }
        messages += Self.summary(of: selections, noun: "Adapter")
        if let warning = bootDriverWarning(definition) { messages.append(warning) }
        if definition.hasEmulatedDisks || definition.interfaces.contains(where: { $0.effectiveModel != .virtio }) {
            messages.append("virtio devices are faster. Switch when the guest has the drivers: apus vm virtio \(definition.name)")
        }
        return messages
    }

    private func selectBuses(for definition: inout VMDefinition, override: DiskBus?) -> [String] {
        var selections: [(device: String, text: String)] = []
        let originalType = definition.machineType
        for index in definition.disks.indices {
            var (bus, reason) = preferredBus(for: disks[index].controller, firmware: definition.firmware)
            if let override {
                (bus, reason) = (override, Self.requested)
            } else if let obstacle = Self.obstacle(to: bus, forDiskAt: index, in: definition) {
                (bus, reason) = (.sata, "because \(obstacle)")
            }
            definition.disks[index].effectiveBus = bus
            if bus == .ide, !definition.hasSecureBoot { definition.machineType = Self.machineType(like: "pc") }
            selections.append((definition.disks[index].name, "\(bus.rawValue), \(reason)"))
        }
        var messages = Self.summary(of: selections, noun: "Disk")
        if definition.machineType != originalType {
            messages.append("The machine type is \(definition.machineType), because Q35 has no IDE controller.")
        }
        return messages
    }

    private func preferredBus(for controller: SourceController, firmware: Firmware) -> (DiskBus, String) {
        switch controller {
        case .supported(let bus): (bus, Self.sameAsSource)
        case .qcow2Image: (.virtio, "because qcow2 images usually come from KVM")
        case .hyperV where firmware == .bios: (.ide, "because generation 1 VMs of Hyper-V boot from IDE")
        case .hyperV: (.sata, "because Apus does not emulate the SCSI controller of Hyper-V")
        case _ where isLegacyWindows: (.ide, "because this Windows version has no SATA driver")
        case .unsupported(let name): (.sata, "because Apus does not emulate the controller \(quoted(name))")
        case .unknown: (.sata, "because the source specifies no controller")
        }
    }

    /// Returns why a disk cannot use a bus, or nil if it can. The preceding disks must already have their buses.
    private static func obstacle(to bus: DiskBus, forDiskAt index: Int, in definition: VMDefinition) -> String? {
        if bus == .pvscsi, index == 0, definition.firmware == .uefi { return "the UEFI firmware cannot boot from PVSCSI" }
        guard bus == .ide else { return nil }
        if definition.hasSecureBoot { return "VMs with Secure Boot have no IDE controller" }
        // Only the boot disk justifies an older chipset.
        if index > 0, definition.machineType.hasPrefix("pc-q35-") { return "Q35 has no IDE controller" }
        let used = definition.ports(on: .ide).count + (definition.cloudInit == nil ? 0 : 1)
        return used < DefinitionRules.maximumIDEDevices ? nil : "the IDE controller is full"
    }

    private func model(for adapter: SourceAdapter, hasVirtioDisk: Bool) -> (AdapterModel, String) {
        switch adapter {
        case .supported(let model): (model, Self.sameAsSource)
        // RTL8139, PCnet and the first VMXNET versions indicate a guest that is older than the e1000e.
        case .unsupported(let name): (.e1000, "because Apus does not emulate the model \(quoted(name))")
        case .hyperV: (.e1000e, "because Apus does not emulate the network adapters of Hyper-V")
        case .unknown where hasVirtioDisk: (.virtio, "like the boot disk")
        case .unknown: (isLegacyWindows ? .e1000 : .e1000e, "because the source specifies no model")
        }
    }

    /// Returns a warning if the guest may never have booted from the selected bus.
    private func bootDriverWarning(_ definition: VMDefinition) -> String? {
        guard let bus = definition.disks.first?.effectiveBus, let source = disks.first?.controller else { return nil }
        if source == .supported(bus) || source == .hyperV && bus == .ide && definition.firmware == .bios { return nil }
        var steps = ["The guest must load its \(bus.rawValue) driver at boot."]
        if guest != .windows { steps.append("Linux needs the driver in its initramfs.") }
        if !isOtherSystem {
            steps.append(
                bus.isVirtio
                    ? "Windows needs the virtio-win drivers, and must have used such a disk before."
                    : "If Windows reports INACCESSIBLE_BOOT_DEVICE, start it once in safe mode.")
        }
        return steps.joined(separator: " ")
    }

    /// Returns one message for each group of devices with the same text.
    private static func summary(of selections: [(device: String, text: String)], noun: String) -> [String] {
        var seen: Set<String> = []
        return selections.map(\.text).filter { seen.insert($0).inserted }.map { text in
            let names = selections.filter { $0.text == text }.map(\.device)
            let list = names.joined(separator: ", ")
            return names.count == 1 ? "\(noun) \(list) uses \(text)." : "\(noun)s \(list) use \(text)."
        }
    }
}

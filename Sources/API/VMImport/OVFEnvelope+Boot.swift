import ClusterModel

/// Reads the firmware and the boot order of an OVF. Each product has its own extensions for them.
extension OVFEnvelope {
    /// - Parameter tpm: The item of the TPM; nil for none.
    mutating func readFirmware(tpm: SourceSetting?) {
        let boxTPM = virtualBox?["TrustedPlatformModule"].flatMap {
            $0["@type"]?.take(oneOf: "none") == nil && !$0.children.isEmpty ? $0 : nil
        }
        draft.readTPM(tpm ?? boxTPM)
        if let type = system["BiosType"]?.take(oneOf: "0", "1", "2", "3") {
            // oVirt: i440FX with BIOS, Q35 with BIOS, Q35 with UEFI, and Q35 with Secure Boot. Its API counts from 1, but its OVF from 0.
            if type == "0" { draft.machineType = MachineDraft.machineType(like: "pc") }
            if type >= "2" { (draft.firmware, draft.secureBoot) = (.uefi, type == "3") }
        } else if let type = hardware["firmware"]?.take(oneOf: "efi", "bios") {
            guard type == "efi" else { return }
            let flags = ["bootOptions.efiSecureBootEnabled", "uefi.secureBoot.enabled"].map { hardware[$0]?.takeFlag() }
            (draft.firmware, draft.secureBoot) = (.uefi, flags.contains(true))
        } else if let virtualBox {
            // VirtualBox stores the Secure Boot state in the NVRAM file.
            if virtualBox["Firmware/@type"]?.take(oneOf: "bios", "efi", "efi64", "efidual")?.hasPrefix("efi") == true
                || virtualBox["Firmware/@type"]?.word == "efi32"
            {
                draft.firmware = .uefi
            }
        } else if hardware["System/VirtualSystemType"]?.word?.hasPrefix("vmx") != true {
            draft.firmwareGuess = Remarks.unknownFirmware
        }
    }

    mutating func readBootOrder() {
        let orders = [sectionOrder, itemOrder, virtualBoxOrder, oVirtSequence]
        draft.boot = orders.lazy.map { $0() }.first { !$0.isEmpty } ?? []
        draft.setBootDisks(bootableDisks.filter { !draft.boot.contains(.disk($0)) })
    }

    private func device(withID id: SourceSetting?) -> MachineDraft.BootDevice? {
        id?.take { id in bootDevices.first { $0.item["InstanceID"]?.value == id }?.device }
    }

    /// `BootOrderSection` of VMware, or `BootDeviceSection` of OVF 2. The latter can have further configurations for an installation.
    private func sectionOrder() -> [MachineDraft.BootDevice] {
        let kinds: [String: MachineDraft.BootDevice] = [
            "disk": .anyDisk, "cdrom": .other("cdrom"), "floppy": .other("floppy"), "net": .adapter(0),
        ]
        let sections = system.all("BootOrderSection") + hardware.all("BootOrderSection")
        let vmware = sections.compactMap { section in
            let kind = section["@type"]?.take { kinds[$0.lowercased()] }
            return device(withID: section["@instanceId"]) ?? kind
        }
        let configurations = (system["BootDeviceSection"] ?? hardware["BootDeviceSection"])?.all("CIM_BootConfigSetting") ?? []
        guard vmware.isEmpty, configurations.count == 1 else { return vmware }
        return configurations[0].all("CIM_BootSourceSetting").compactMap { device(withID: $0["InstanceID"]) }
    }

    /// oVirt numbers the devices, and writes 0 for those that it does not boot from.
    private func itemOrder() -> [MachineDraft.BootDevice] {
        let numbered = bootDevices.map { (order: $0.item["BootOrder"]?.takeNumber() ?? 0, device: $0.device) }
        return numbered.filter { $0.order > 0 }.sorted { $0.order < $1.order }.map(\.device)
    }

    private func virtualBoxOrder() -> [MachineDraft.BootDevice] {
        let kinds: [String: [MachineDraft.BootDevice]] = [
            "harddisk": [.anyDisk], "dvd": [.other("DVD")], "floppy": [.other("Floppy")], "network": [.adapter(0)], "none": [],
        ]
        let numbered = (virtualBox?["Boot"]?.all("Order") ?? []).map { entry in
            (order: entry["@position"]?.takeNumber() ?? .max, devices: entry["@device"]?.take { kinds[$0.lowercased()] } ?? [])
        }
        return numbered.sorted { $0.order < $1.order }.flatMap(\.devices)
    }

    /// The number is an index into oVirt's list of sequences.
    private func oVirtSequence() -> [MachineDraft.BootDevice] {
        let sequences = ["c", "dc", "n", "cdn", "cnd", "dcn", "dnc", "ncd", "ndc", "cd", "d", "cn", "dn", "nc", "nd"]
        let setting = system["default_boot_sequence"] ?? system["DefaultBootSequence"]
        let letters = setting?.take { Int($0).flatMap { sequences.indices.contains($0) ? sequences[$0] : nil } }
        return letters?.compactMap(MachineDraft.BootDevice.init) ?? []
    }
}

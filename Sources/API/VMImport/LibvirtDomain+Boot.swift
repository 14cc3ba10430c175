import ClusterModel
import VMDefinitions

/// Reads the firmware and the boot order of a libvirt domain.
extension LibvirtDomain {
    static func readFirmware(_ system: SourceSetting?, _ draft: inout MachineDraft) {
        guard let system else { return }
        if system["kernel"]?.value != nil, let kernel = system["kernel"]?.take() {
            draft.firmware = .kernel(path: kernel, initrd: system["initrd"]?.take(), commandLine: system["cmdline"]?.take() ?? "")
            draft.report(
                .changed, "The VM boots the kernel \(quoted(kernel)). Copy the kernel and its initrd to the same path on every node.")
            return
        }
        let isEFI = system["@firmware"]?.take(oneOf: "efi", "bios") == "efi"
        guard isEFI || system["loader/@type"]?.word == "pflash" || system["nvram"] != nil else { return }
        draft.firmware = .uefi
        draft.secureBoot = secureBoot(system, isQ35: draft.machineType.contains("q35"))
    }

    /// Secure Boot needs firmware that supports it, and enrolled keys. Returns nil if they depend on the firmware packages of the host.
    private static func secureBoot(_ system: SourceSetting, isQ35: Bool) -> Bool? {
        func feature(_ name: String) -> Bool? {
            let feature = system["firmware"]?.all("feature").first { $0["@name"]?.word == name }
            return feature?["@name"]?.take { _ in feature?["@enabled"]?.takeFlag() }
        }
        let (isSupported, hasKeys, isSecure) = (feature("secure-boot"), feature("enrolled-keys"), system["loader/@secure"]?.takeFlag())
        if isSupported == false || hasKeys == false || isSecure == false { return false }
        if hasKeys == true { return true }
        // The files with Microsoft's keys: OVMF_VARS.ms.fd in Debian, OVMF_VARS.secboot.fd in Fedora, and ovmf-x86_64-ms-vars.bin in SUSE.
        let (code, template) = (system["loader"]?.word.map(fileName), system["nvram/@template"]?.word.map(fileName))
        if let template { return [".ms.", "secboot", "-ms-"].contains { template.contains($0) } }
        if let code, code.contains(".ms.") || code.contains("-ms-") { return true }
        if isSupported == true || isSecure == true { return nil }
        return code == nil && isQ35 ? nil : false
    }

    /// - Parameter devices: The disks, drives and adapters, in the order of the file.
    static func readBootOrder(
        _ system: SourceSetting?, _ devices: [(setting: SourceSetting, device: MachineDraft.BootDevice)], _ draft: inout MachineDraft
    ) {
        let numbered = devices.compactMap { entry in entry.setting["boot/@order"]?.takeNumber().map { (order: $0, device: entry.device) } }
        // libvirt does not allow both forms in one domain.
        guard numbered.isEmpty else {
            draft.boot = numbered.sorted { $0.order < $1.order }.map(\.device)
            return
        }
        let classes: [String: MachineDraft.BootDevice] = [
            "hd": .anyDisk, "cdrom": .other("cdrom"), "fd": .other("floppy"), "network": .adapter(0),
        ]
        draft.boot = (system?.all("boot") ?? []).compactMap { $0["@dev"]?.take { classes[$0.lowercased()] } }
        guard draft.boot.isEmpty || draft.boot.contains(.anyDisk) else { return }
        // `hd` is the disk with the lowest target on the bus of the first disk.
        let disks = devices.compactMap { entry -> (bus: String?, name: String)? in
            if case .disk(let name) = entry.device { (bus(of: entry.setting), name) } else { nil }
        }
        let first = disks.filter { $0.bus == disks.first?.bus }.map(\.name).min { ($0.count, $0) < ($1.count, $1) }
        draft.setBootDisks([first].compactMap(\.self))
    }
}

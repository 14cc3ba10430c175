import ClusterModel
import Foundation
import VMDefinitions

/// A domain of libvirt, as `virsh dumpxml` prints it (libvirt.org/formatdomain.html).
enum LibvirtDomain {
    static func draft(of domain: MarkupElement, _ path: String, in files: some SourceFiles) throws(ImportProblem) -> MachineDraft {
        let system = domain.first("os")
        let type = system?.first("type")
        if let architecture = type?["arch"], !["x86_64", "i686"].contains(architecture) {
            throw ImportProblem(path, "describes a VM for the architecture \(quoted(architecture)). Apus supports only x86_64.")
        }
        var draft = MachineDraft(path: path, name: domain.text(of: "name") ?? "")
        draft.id = domain.text(of: "uuid").flatMap { UUID(uuidString: $0) }
        draft.memoryMiB = try memory(domain, path)
        let vcpu = domain.first("vcpu")
        draft.vcpus = (vcpu?["current"] ?? vcpu?.text).flatMap { Int($0) } ?? 1
        draft.machineType = MachineDraft.machineType(like: type?["machine"] ?? "pc")
        firmware(system, &draft)
        processor(domain.first("cpu"), &draft)
        let devices = domain.first("devices")
        for disk in devices?.all("disk") ?? [] { add(disk, on: controller(of: disk, among: devices), to: &draft, in: files) }
        for interface in devices?.all("interface") ?? [] { add(interface, to: &draft) }
        draft.vnc = devices?.first("graphics") != nil
        readSystem(of: domain, &draft)
        nameOthers(domain, devices, &draft)
        return draft
    }

    /// Many systems have a clock with the local time, so that alone does not make a Windows of one.
    private static func readSystem(of domain: MarkupElement, _ draft: inout MachineDraft) {
        let clock = domain.first("clock")
        // As virt-install and virt-manager write it: http://microsoft.com/win/2k19.
        let name = domain.first("metadata")?.first("libosinfo")?.first("os")?["id"]?.lowercased()
        let knowsHyperV =
            domain.first("features")?.first("hyperv") != nil || clock?.all("timer").contains { $0["name"] == "hypervclock" } == true
        if name?.contains("microsoft") ?? knowsHyperV { draft.guest = .windows }
        draft.isLegacyWindows = ["/win/xp", "/win/2k", "/win/2k3", "/win/2k3r2"].contains { name?.hasSuffix($0) == true }
        draft.isOtherSystem = name != nil && draft.guest == nil
        let offset = clock?["offset"] ?? "utc"
        if !["utc", "localtime"].contains(offset) {
            draft.leftOut.append("The clock offset \(quoted(offset)) is not supported. The VM's clock uses UTC.")
        }
        let isLocal = offset == "localtime"
        if isLocal != (draft.guest == .windows), clock != nil { draft.clock = isLocal ? .local : .utc }
        if let policy = domain.text(of: "on_crash"), ["destroy", "preserve", "coredump-destroy"].contains(policy) {
            draft.onCrash = .stop
            draft.leftOut.append(
                """
                The VM stays off after a crash, as in the source (on_crash), and also after a node failure. To restart it automatically: \
                apus vm set NAME onCrash=restart
                """)
        }
    }

    /// Without a unit it is KiB.
    private static func memory(_ domain: MarkupElement, _ path: String) throws(ImportProblem) -> UInt64? {
        guard let memory = domain.first("memory") else { return nil }
        let units: [String: UInt64] = [
            "b": 1, "bytes": 1, "k": 1 << 10, "kib": 1 << 10, "kb": 1_000, "m": 1 << 20, "mib": 1 << 20, "mb": 1_000_000, "g": 1 << 30,
            "gib": 1 << 30, "gb": 1_000_000_000, "t": 1 << 40, "tib": 1 << 40, "tb": 1_000_000_000_000,
        ]
        guard let unit = units[(memory["unit"] ?? "KiB").lowercased()], let number = UInt64(memory.text) else {
            throw ImportProblem(
                path, "has an invalid memory size, \(quoted(memory.text + " " + (memory["unit"] ?? ""))). Specify the size: --memory 4GiB")
        }
        let bytes = number.multipliedReportingOverflow(by: unit)
        return bytes.overflow ? .max : bytes.partialValue >> 20 + (bytes.partialValue.isMultiple(of: 1 << 20) ? 0 : 1)
    }

    private static func firmware(_ system: MarkupElement?, _ draft: inout MachineDraft) {
        if let kernel = system?.text(of: "kernel") {
            draft.firmware = .kernel(path: kernel, initrd: system?.text(of: "initrd"), commandLine: system?.text(of: "cmdline") ?? "")
            draft.leftOut.append(
                "The VM boots the kernel \(quoted(kernel)). Copy the kernel and its initrd to the same path on every node.")
            return
        }
        let loader = system?.first("loader")
        guard system?["firmware"] == "efi" || loader?["type"] == "pflash" || system?.first("nvram") != nil else { return }
        draft.firmware = .uefi
        let features = system?.first("firmware")?.all("feature") ?? []
        if loader?["secure"] == "yes" || features.contains(where: { $0["name"] == "secure-boot" && $0["enabled"] == "yes" }) {
            draft.leftOut.append(Remarks.secureBoot)
        }
    }

    private static func processor(_ cpu: MarkupElement?, _ draft: inout MachineDraft) {
        guard let cpu else { return }
        if let model = cpu.text(of: "model") {
            draft.cpuModel = model
            let features = cpu.all("feature").compactMap { $0["name"] }
            if !features.isEmpty {
                draft.leftOut.append(
                    "The VM gets the CPU model \(quoted(model)) without these added or removed features: \(Remarks.list(features)).")
            }
        } else if let mode = cpu["mode"], mode.hasPrefix("host-") || mode == "maximum" {
            draft.leftOut.append(Remarks.hostProcessor(mode))
        }
    }

    private static func controller(of disk: MarkupElement, among devices: MarkupElement?) -> SourceController {
        let target = disk.first("target")
        // Without a bus, libvirt infers it from the device name.
        let buses: [Substring: String] = ["vd": "virtio", "hd": "ide", "sd": "scsi"]
        let device = target?["dev"] ?? ""
        let bus = target?["bus"] ?? buses[device.prefix(2)]
        guard bus == "scsi" else { return SourceController(named: bus) }
        let index = disk.first("address")?["controller"] ?? "0"
        let controllers = devices?.all("controller").filter { $0["type"] == "scsi" } ?? []
        let controller = controllers.first { ($0["index"] ?? "0") == index }
        return SourceController(named: controller?["model"])
    }

    private static func add(
        _ disk: MarkupElement, on controller: SourceController, to draft: inout MachineDraft, in files: some SourceFiles
    ) {
        let target = disk.first("target")
        let name =
            AllowedNames.label(target?["dev"] ?? "", maximumLength: DefinitionRules.maximumDiskNameLength) ?? "disk\(draft.disks.count + 1)"
        let kind = disk["device"] ?? "disk"
        guard kind == "disk" || kind == "lun", !draft.disks.contains(where: { $0.name == name }) else {
            draft.leftOut.append("The \(kind == "cdrom" ? "CD drive" : kind) \(name) is not imported.")
            return
        }
        let source = disk.first("source")
        let isEncrypted = disk.first("encryption") != nil || source?.first("encryption") != nil
        let image =
            isEncrypted
            ? .missing("The image is encrypted. \(decryption(of: disk, draft.path, in: files)), then specify its path: --disk \(name)=PATH")
            : image(source, of: name, draft.path, in: files)
        let place = source?["file"] ?? source?["dev"] ?? source?["volume"].map { (source?["pool"] ?? "") + "/" + $0 }
        let new = MachineDraft.Disk(name: name, image: image, source: place, controller: controller)
        // The others keep their order behind it.
        if disk.first("boot")?["order"] == "1" { draft.disks.insert(new, at: 0) } else { draft.disks.append(new) }
    }

    private static func decryption(of disk: MarkupElement, _ description: String, in files: some SourceFiles) -> String {
        let path = disk.first("source")?["file"] ?? disk.first("source")?["dev"] ?? "IMAGE"
        let isQCOW2 = disk.first("driver")?["type"] == "qcow2"
        return DiskCommands.decryption(of: files.find(path, beside: description) ?? path, isQCOW2: isQCOW2, in: files)
    }

    private static func image(
        _ source: MarkupElement?, of name: String, _ description: String, in files: some SourceFiles
    ) -> MachineDraft.Disk.Image {
        if let path = source?["file"] ?? source?["dev"] {
            if let found = files.find(path, beside: description) { return .at(found) }
            return .missing("\(quoted(path)) was not found. \(files.cure(for: name, at: path, beside: description))")
        }
        if let pool = source?["pool"], let volume = source?["volume"] {
            // Where libvirt keeps the images of its first pool.
            if let found = files.find("/var/lib/libvirt/images/\(volume)", beside: description) { return .at(found) }
            return .missing(
                """
                The disk is the volume \(quoted(volume)) in a libvirt storage pool. Find its path with `virsh vol-path --pool \
                \(shellWord(pool)) \(shellWord(volume))`, then specify it: --disk \(name)=PATH
                """
            )
        }
        let server = source?["protocol"].map { " (it uses the protocol \(quoted($0)))" } ?? ""
        return .missing(
            "The disk is not a file\(server). Copy it to a file with qemu-img convert, then specify the path: --disk \(name)=PATH")
    }

    private static func add(_ interface: MarkupElement, to draft: inout MachineDraft) {
        let source = interface.first("source")
        let network = source?["network"] ?? source?["bridge"] ?? source?["dev"] ?? interface["type"] ?? "br0"
        let number = draft.adapters.count
        if let tag = interface.first("vlan")?.first("tag")?["id"] { draft.leftOut.append(Remarks.vlan(tag, adapter: number)) }
        draft.adapters.append(
            .init(mac: interface.first("mac")?["address"], network: network, model: SourceAdapter(named: interface.first("model")?["type"]))
        )
    }
}

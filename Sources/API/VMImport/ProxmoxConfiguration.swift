import ClusterModel
import Foundation
import VMDefinitions

/// A machine of Proxmox VE, as `/etc/pve/qemu-server/NUMBER.conf` describes it (qm.conf(5)).
enum ProxmoxConfiguration {
    /// `KEY: VALUE` lines; the first one of a key counts.
    struct Options {
        var values: [(key: String, value: String)] = []
        subscript(key: String) -> String? { values.first { $0.key == key }?.value }
    }

    static func draft(of text: String, _ path: String, in files: some SourceFiles) throws(ImportProblem) -> MachineDraft {
        let (options, sections, notes) = try options(text, path)
        var draft = MachineDraft(path: path, name: options["name"].flatMap { $0.isEmpty ? nil : $0 } ?? "vm-" + baseName(path))
        if let architecture = options["arch"], architecture != "x86_64" {
            throw ImportProblem(path, "describes a VM for the architecture \(quoted(architecture)). Apus supports only x86_64.")
        }
        draft.id = properties(options["smbios1"] ?? "")["uuid"].flatMap { UUID(uuidString: $0) }
        // 512 MiB, one core and BIOS are what Proxmox takes where nothing is said.
        draft.memoryMiB = options["memory"].map { properties($0, first: "current")["current"].flatMap { UInt64($0) } } ?? 512
        let (sockets, cores) = (Int(options["sockets"] ?? "1") ?? 1, Int(options["cores"] ?? "1") ?? 1)
        draft.vcpus = options["vcpus"].flatMap { Int($0) } ?? sockets.multipliedReportingOverflow(by: cores).partialValue
        draft.machineType = MachineDraft.machineType(like: options["machine"]?.lowercased() ?? "pc")
        draft.firmware = options["bios"]?.lowercased() == "ovmf" ? .uefi : .bios
        draft.vnc = !["none", "serial0", "serial1", "serial2", "serial3"].contains(properties(options["vga"] ?? "", first: "type")["type"])
        processor(options["cpu"], &draft)
        addDisks(options, &draft, in: files)
        addAdapters(options, &draft)
        draft.cloudInit = try cloudInit(options, path, in: files, &draft.leftOut)
        draft.describe(notes + [options["description"]])
        remark(on: options, sections, &draft)
        return draft
    }

    private static func options(_ text: String, _ path: String) throws(ImportProblem) -> (Options, sections: [String], notes: [String]) {
        var (options, sections): (Options, [String]) = (Options(), [])
        let lines = text.split(whereSeparator: \.isNewline).map { $0.trimmingCharacters(in: .whitespaces) }
        for line in lines where !line.isEmpty && !line.hasPrefix("#") {
            if line.hasPrefix("["), line.hasSuffix("]") {
                sections.append(String(line.dropFirst().dropLast()))
            } else if sections.isEmpty {
                guard let match = line.wholeMatch(of: /([A-Za-z][A-Za-z_-]*[0-9]*) *: *(.*)/) else { throw refusal(of: lines, path) }
                options.values.append((match.1.lowercased(), String(match.2)))
            }
        }
        // Every configuration that Proxmox writes has some of these.
        let isKnown = options.values.contains {
            ["memory", "cores", "sockets", "ostype", "scsihw", "smbios1", "boot", "vmgenid"].contains($0.key)
        }
        guard isKnown, options["disks"] == nil, options["rootfs"] == nil else { throw refusal(of: lines, path) }
        // The notes stand before everything else; the web interface encodes what is no letter.
        let notes = lines.filter { !$0.isEmpty }.prefix { $0.hasPrefix("#") }.map { line in
            let note = line.dropFirst().trimmingCharacters(in: .whitespaces)
            return note.removingPercentEncoding ?? note
        }
        return (options, sections, notes.filter { !$0.isEmpty })
    }

    /// Texts that are the wrong ones.
    private static func refusal(of lines: [String], _ path: String) -> ImportProblem {
        if lines.contains(where: { $0.hasPrefix("rootfs:") }) {
            return ImportProblem(path, "is a Proxmox container, not a VM. Apus runs only VMs.")
        }
        if lines.contains(where: { $0.hasPrefix("disks:") || $0.hasPrefix("networks:") || $0.hasPrefix("firmware:") }) {
            return ImportProblem(path, "looks like an Apus VM definition. Create the VM from it: apus vm create \(shellWord(path))")
        }
        return MachineImport.notADescription(path)
    }

    /// `local-lvm:vm-100-disk-0,size=32G`: the first may stand without its key.
    static func properties(_ text: String, first: String = "file") -> [String: String] {
        var found: [String: String] = [:]
        for (index, part) in text.split(separator: ",").enumerated() {
            let pair = part.split(separator: "=", maxSplits: 1).map(String.init)
            if pair.count == 2 {
                found[pair[0].trimmingCharacters(in: .whitespaces)] = pair[1]
            } else if index == 0 {
                found[first] = pair.first
            }
        }
        return found
    }

    /// Proxmox has the levels of x86-64, too, and one of its own between them.
    private static func processor(_ value: String?, _ draft: inout MachineDraft) {
        guard let value, let model = properties(value, first: "cputype")["cputype"] else { return }
        if ["host", "max"].contains(model) {
            draft.leftOut.append(Remarks.hostProcessor(model))
        } else {
            draft.cpuModel = model == "x86-64-v2-AES" ? "Westmere" : ProcessorLevel(cpuModel: model)?.cpuModel ?? model
        }
    }

    // MARK: Disks and adapters

    private static func addDisks(_ options: Options, _ draft: inout MachineDraft, in files: some SourceFiles) {
        for (key, value) in options.values where key.wholeMatch(of: /(?:ide|sata|scsi|virtio)[0-9]{1,2}/) != nil {
            let properties = properties(value)
            let volume = properties["file"] ?? ""
            guard properties["media"] != "cdrom" else {
                if volume != "none", !isCloudInitDrive(volume) {
                    draft.leftOut.append(Remarks.cdDrive(key, volume))
                }
                continue
            }
            guard !draft.disks.contains(where: { $0.name == key }) else { continue }
            let isShared =
                options.values.count { $0.key != key && copyName(Self.properties($0.value)["file"] ?? "") == copyName(volume) } > 0
            let image = image(volume, of: key, isShared: isShared, draft.path, in: files)
            draft.disks.append(
                .init(
                    name: key, byteCount: size(properties["size"]), image: image, source: volume, controller: controller(of: key, options)))
        }
        // `order=scsi0;net0`, or as it was written before Proxmox VE 6.3, in a key of its own.
        let order = (properties(options["boot"] ?? "")["order"]?.split(separator: ";").map(String.init) ?? []) + [options["bootdisk"] ?? ""]
        let rank = { (disk: MachineDraft.Disk) in order.firstIndex(of: disk.name) ?? order.count }
        draft.disks = draft.disks.enumerated().sorted { (rank($0.element), $0.offset) < (rank($1.element), $1.offset) }.map(\.element)
    }

    private static func controller(of disk: String, _ options: Options) -> SourceController {
        switch kind(disk) {
        case "scsi": SourceController(named: options["scsihw"] ?? "lsi")
        // On Q35, Proxmox VE attaches IDE disks to the AHCI controller.
        case "ide" where options["machine"]?.lowercased().contains("q35") == true: .supported(.sata)
        case let bus: SourceController(named: bus)
        }
    }

    private static func size(_ text: String?) -> UInt64 {
        guard let match = text?.uppercased().wholeMatch(of: /([0-9]{1,12}(?:\.[0-9]{1,3})?)([KMGT]?)/), let number = Double(match.1) else {
            return 0
        }
        let result = number * (["K": 1_024, "M": 1_048_576, "G": 1_073_741_824, "T": 1_099_511_627_776][match.2] ?? 1)
        return UInt64(exactly: result.rounded()) ?? 0
    }

    /// A volume is no path: only Proxmox knows where it lies. Its copy is looked for beside the configuration, under the volume's name.
    private static func image(
        _ volume: String, of name: String, isShared: Bool, _ description: String, in files: some SourceFiles
    ) -> MachineDraft.Disk.Image {
        if volume.hasPrefix("/") {
            if let found = files.find(volume, beside: description) { return .at(found) }
            return .missing("\(quoted(volume)) was not found. \(files.cure(for: name, at: volume, beside: description))")
        }
        let copy = copyName(volume) ?? name
        let stem = [".qcow2", ".raw", ".vmdk"].contains { copy.hasSuffix($0) } ? baseName(copy) : copy
        // Two volumes of one name cannot be in one folder.
        let target = (isShared ? name + "-" : "") + stem + ".qcow2"
        for file in [target, copy] + [".qcow2", ".raw", ".vmdk", ".img"].map({ stem + $0 }) {
            if let found = files.find(file, beside: description) { return .at(found) }
        }
        return .missing(
            """
            The disk is the Proxmox volume \(quoted(volume)). Shut down the VM, then convert the volume to a file on the Proxmox \
            host: `\(DiskCommands.copy(proxmoxVolume: volume, to: target))`. \
            \(files.cure(for: name, at: nil, beside: description))
            """)
    }

    /// As a copy of a volume is called: `vm-100-disk-0` of `local-lvm:vm-100-disk-0`.
    private static func copyName(_ volume: String) -> String? {
        volume.split(whereSeparator: { $0 == ":" || $0 == "/" }).last.map(String.init)
    }

    private static func addAdapters(_ options: Options, _ draft: inout MachineDraft) {
        for (key, value) in options.values where key.wholeMatch(of: /net[0-9]{1,2}/) != nil {
            // `virtio=MAC`, or the older `model=virtio,macaddr=MAC`.
            let properties = properties(value, first: "model")
            let model = properties.first { MACAddress(anyForm: $0.value) != nil && $0.key != "macaddr" }
            if let tag = properties["tag"] { draft.leftOut.append(Remarks.vlan(tag, adapter: draft.adapters.count)) }
            draft.adapters.append(
                .init(
                    mac: model?.value ?? properties["macaddr"], network: properties["bridge"] ?? "vmbr0",
                    model: SourceAdapter(named: model?.key ?? properties["model"])))
        }
    }

    private static func remark(on options: Options, _ sections: [String], _ draft: inout MachineDraft) {
        if options["vmstate"] != nil || options["lock"]?.lowercased().hasPrefix("suspend") == true {
            draft.leftOut.append(Remarks.suspended)
        }
        if options["tpmstate0"] != nil { draft.leftOut.append(Remarks.tpm) }
        if options["efidisk0"]?.contains("pre-enrolled-keys=1") == true { draft.leftOut.append(Remarks.secureBoot) }
        let system = options["ostype"]?.lowercased()
        let isWindows = system?.hasPrefix("w") ?? false
        draft.guest = isWindows && options["localtime"] != "0" ? .windows : nil
        draft.isLegacyWindows = ["wxp", "w2k", "w2k3"].contains(system)
        draft.isOtherSystem = ["l24", "l26", "solaris"].contains(system)
        if !isWindows, options["localtime"] == "1" { draft.clock = .local }
        if let order = options["startup"] {
            draft.leftOut.append(
                "The startup order (\(quoted(order))) is not imported. Set a priority instead: apus vm set NAME priority=high|normal|low")
        }
        let words = (options["tags"] ?? "").split { ";, ".contains($0) }.compactMap { AllowedNames.label(String($0), maximumLength: 63) }
        let tags = words.enumerated().filter { !words.prefix($0).contains($1) }.compactMap { try? MachineTag($1) }
        draft.tags = tags.isEmpty ? nil : Array(tags.prefix(DefinitionRules.maximumTags))
        for (key, volume) in options.values where Self.kind(key) == "unused" {
            draft.leftOut.append("The unused disk \(key), \(quoted(volume)), is not imported.")
        }
        let keys = options.values.flatMap { key, value in
            guard Self.read.contains(Self.kind(key)) else { return [key] }
            guard ["ide", "net", "sata", "scsi", "virtio"].contains(Self.kind(key)) else { return [] }
            let parts = properties(value).filter {
                !Self.readParts.contains($0.key) && $0.value != "0" && MACAddress(anyForm: $0.value) == nil
            }
            return parts.keys.sorted().map { key + "/" + $0 }
        }
        draft.leftOut += Remarks.unread(keys, usual: Self.usual) { key in
            key.firstIndex(of: "/").map { String(key[$0...]) } ?? Self.kind(key)
        }
        let snapshots = sections.filter { $0 != "PENDING" && !$0.hasPrefix("special:") }
        if !snapshots.isEmpty {
            draft.leftOut.append("Snapshots are not imported: \(Remarks.list(snapshots)). Only the current state is imported.")
        }
        if sections.contains("PENDING") { draft.leftOut.append("Pending configuration changes in Proxmox are not imported.") }
    }

    /// `net` of `net0`.
    private static func kind(_ key: String) -> String { String(key.prefix { !$0.isNumber }) }

    /// What becomes something here, or is spoken of by itself, without its number.
    private static let read: Set = [
        "arch", "bios", "boot", "bootdisk", "cipassword", "ciuser", "cores", "cpu", "description", "efidisk", "ide", "ipconfig",
        "localtime", "machine",
        "memory", "name", "nameserver", "net", "ostype", "sata", "scsi", "scsihw", "searchdomain", "smbios", "sockets", "sshkeys",
        "startup", "tags",
        "tpmstate", "unused", "vcpus", "vga", "virtio",
    ]
    /// The same of what a disk or an adapter has.
    private static let readParts: Set = ["bridge", "file", "macaddr", "media", "model", "size", "tag", "volume"]
    /// What every machine here has or does, and what only Proxmox itself needs; parts of disks and adapters with a slash.
    private static let usual: Set = [
        "/aio", "/backup", "/cache", "/detect_zeroes", "/discard", "/format", "/host-tunnel", "/iothread", "/queues", "/replicate",
        "/rerror",
        "/scsiblock", "/shared", "/ssd", "/werror",
        "acpi", "agent", "autostart", "balloon", "cdrom", "ciupgrade", "citype", "digest", "hotplug", "kvm", "meta", "migrate_downtime",
        "migrate_speed", "numa", "onboot", "parent", "reboot", "rng", "runningcpu", "runningmachine", "serial", "smp", "snaptime",
        "tablet",
        "tdf", "vmgenid", "vmstate", "vmstatestorage", "watchdog",
    ]
}

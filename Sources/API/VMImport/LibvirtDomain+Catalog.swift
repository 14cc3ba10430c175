/// What of a domain has no place here.
extension LibvirtDomain {
    /// What an element may have.
    private struct Content {
        var read: Set<String>
        /// What every machine here has anyway, or nobody misses.
        var usual: Set<String> = []
    }

    private static let domain = Content(
        read: ["clock", "cpu", "description", "devices", "memory", "metadata", "name", "on_crash", "os", "title", "uuid", "vcpu"],
        usual: [
            "currentMemory", "defaultiothread", "deprecation", "features", "genid", "hwuuid", "iothreadids", "iothreads", "maxMemory",
            "on_poweroff", "on_reboot", "pm", "resource", "seclabel", "sysinfo", "vcpus",
        ])
    private static let devices = Content(
        read: ["disk", "graphics", "interface", "tpm"],
        usual: [
            "audio", "channel", "console", "controller", "emulator", "hub", "input", "memballoon", "panic", "redirdev", "redirfilter",
            "rng",
            "serial", "sound", "video", "watchdog",
        ])
    /// Of the elements that are read, in the domain or among its devices. Addresses and the like only tie the parts together.
    private static let inside: [String: Content] = [
        "cpu": Content(read: ["feature", "model"], usual: ["cache", "maxphysaddr", "numa", "topology", "vendor"]),
        "disk": Content(
            read: ["address", "alias", "boot", "encryption", "source", "target"],
            usual: ["acpi", "backenddomain", "backingStore", "driver", "mirror", "privateData"]),
        "interface": Content(
            read: ["address", "alias", "mac", "model", "source", "target", "vlan"],
            usual: ["acpi", "backend", "backenddomain", "coalesce", "downscript", "driver", "guest", "port", "rom", "script", "tune"]),
        "os": Content(
            read: ["boot", "cmdline", "firmware", "initrd", "kernel", "loader", "nvram", "type"], usual: ["bios", "bootmenu", "smbios"]),
    ]

    static func nameOthers(_ domain: MarkupElement, _ devices: MarkupElement?, _ draft: inout MachineDraft) {
        if devices?.first("tpm") != nil { draft.leftOut.append(Remarks.tpm) }
        draft.describe([domain.text(of: "title"), domain.text(of: "description")])
        var (keys, usual): ([String], Set<String>) = ([], [])
        func add(_ elements: [MarkupElement], _ content: Content, in place: String = "") {
            let others = elements.map(\.name).filter { !content.read.contains($0) }
            keys += others.map { place + $0 }
            usual.formUnion(others.filter(content.usual.contains).map { place + $0 })
        }
        add(devices?.children ?? [], Self.devices)
        add(domain.children, Self.domain)
        for element in domain.children + (devices?.children ?? []) {
            if let content = inside[element.name] { add(element.children, content, in: element.name + "/") }
        }
        draft.leftOut += Remarks.unread(keys, usual: usual)
    }
}

/// What of a `.vmx` file has no place here.
extension VMwareConfiguration {
    /// Keys that become something here, or are spoken of by themselves; in lower case and without numbers.
    private static let read: Set = [
        "annotation", "bios.hddorder", "checkpoint.vmstate", "config.version", "displayname", "ethernet.address", "ethernet.addresstype",
        "ethernet.connectiontype", "ethernet.dvs.portgroupid", "ethernet.generatedaddress", "ethernet.networkname", "ethernet.present",
        "ethernet.startconnected", "ethernet.virtualdev", "ethernet.vnet", "firmware", "guestos", "memsize", "numvcpus", "rtc.difffromutc",
        "scsi.virtualdev", "uefi.secureboot.enabled", "uuid.bios", "virtualhw.version", "vtpm.present",
    ]
    /// The same of what is attached to a controller.
    private static let readParts: Set = ["devicetype", "filename", "mode", "present"]
    /// Parts of a machine that every machine here has as well, or that only VMware itself needs.
    private static let usual: Set = [
        "", "bios", "checkpoint", "cleanshutdown", "config", "cpuid", "deploymentplatform", "disk", "ehci", "ethernet",
        "evcompatibilitymode",
        "extendedconfigfile", "floppy", "gui", "hpet", "ich", "ide", "isolation", "keyboardandmouseprofile", "log", "logging", "mainmem",
        "mem", "memtrimrate", "migrate", "mks", "monitor", "msg", "numa", "nvme", "nvram", "pcibridge", "policy", "powertype", "priority",
        "prefvmx", "remotedisplay", "replay", "sata", "sched", "scsi", "serial", "smbios", "smc", "snapshot", "softpoweroff", "sound",
        "svga",
        "tools", "toolscripts", "toolsinstallmanager", "unity", "usb", "uuid", "vc", "vcpu", "virtualhw", "viv", "vm", "vmci", "vmotion",
        "vmxstats", "workingdir",
    ]
    /// What somebody may miss of them: beginnings of keys in the form of ``read``.
    private static let lost = [
        "ethernet.filter", "floppy.filename", "mks.enable3d", "sched.cpu.affinity", "sched.cpu.max", "sched.cpu.min", "sched.mem.max",
        "sched.mem.min", "scsi.sharedbus", "scsi:.sharing", "usb.autoconnect",
    ]

    func nameOthers(_ draft: inout MachineDraft) {
        draft.describe([self["annotation"]])
        if keys.contains(where: { $0.lowercased().contains("secureboot") && isTrue($0) }) { draft.leftOut.append(Remarks.secureBoot) }
        if isTrue("vtpm.present") { draft.leftOut.append(Remarks.tpm) }
        if self["checkpoint.vmState"]?.lowercased().hasSuffix(".vmss") == true {
            draft.leftOut.append(
                Remarks.suspended)
        }
        var (others, plain): ([String], [String]) = ([], [])
        for key in keys {
            let form = key.lowercased().filter { !$0.isNumber }
            let device = String(key.prefix { $0 != "." })
            let isPart = device.contains(":") && Self.readParts.contains(String(form.drop { $0 != "." }.dropFirst()))
            // What is not there, off or without a limit is not missed.
            let isNothing = ["", "0", "all", "false", "none", "unlimited"].contains((self[key] ?? "").lowercased())
            guard !Self.read.contains(form), !isPart, !isNothing, !isAbsent(device) else { continue }
            let kind = String(device.prefix { !$0.isNumber && $0 != ":" })
            // VMware's tools write there what they find in the guest; the rest of it somebody told the guest.
            let isReport = form.hasPrefix("guestinfo.detailed") || form.hasPrefix("guestinfo.appinfo")
            let isMissed = Self.lost.contains { form.hasPrefix($0) } || !isReport && !Self.usual.contains(kind.lowercased())
            if isMissed { others.append(key) } else { plain.append(kind.isEmpty ? key : kind) }
        }
        draft.leftOut += Remarks.unread(others + plain, usual: Set(plain))
    }
}

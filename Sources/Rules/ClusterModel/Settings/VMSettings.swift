/// The descriptions of all settings, by section.
public struct VMSettingTable: Hashable, Sendable, Codable {
    /// Settings at the top level of a definition.
    public var vm: [SettingInfo]
    /// Settings of each disk.
    public var disk: [SettingInfo]
    /// Settings of each network adapter.
    public var adapter: [SettingInfo]
    /// Settings in the section `cloudInit`.
    public var cloudInit: [SettingInfo]
}

/// The table of VM settings (decision 0110): one entry for each stored property of a definition, in the order of a definition file.
///
/// Definition files, `apus vm set`, `apus apply --plan`, the configuration level, changes to a running VM, the API schema, the web console
/// and the manual are derived from it.
package enum VMSettings {
    package static let defaultMachineType = "pc-q35-7.2"
    package static let firmwareAdvice = "Use bios, uefi, or { kernel: PATH, initrd: PATH, commandLine: TEXT }."
    package static let table = VMSettingTable(
        vm: vm.map(\.info), disk: disk.map(\.info), adapter: adapter.map(\.info), cloudInit: cloudInit.map(\.info))

    private static let vcpus = ValueFormat.number(of: "vCPUs", 1...240, accepting: 0...999_999)
    private static let forWindows = "true for Windows with UEFI, otherwise false"

    package static let vm: [Setting<VMDefinition>] = [
        .init(
            "name", "Name", .value(\.spelledName, .vmName), required: "Every VM needs a name.", applies: .whileStopped,
            "Name of the VM, unique without regard to case. Replies contain its identifier, which has lowercase letters, digits and hyphens."
        ),
        .init(
            "displayName", "Display name", .opaque(\.displayName, .state), level: 26, applies: .immediately,
            "The name as typed, if it differs from the identifier. It is ignored if it belongs to another identifier."),
        .init("uuid", "UUID", .value(\.id, .uuid), json: "id", defaultNote: "generated", applies: .never, "SMBIOS system UUID of the VM."),
        .init(
            "description", "Description", .optional(\.description, .text(.prose, "TEXT")), applies: .immediately,
            "Description of the VM. It can have several lines."),
        .init("tags", "Tags", .list(\.tags, .name("TAG")), applies: .immediately, "Tags for finding VMs. Not case-sensitive."),
        .init(
            "template", "Template", .optional(\.isTemplate, .boolean, nilMeans: false), json: "isTemplate",
            applies: .whileStopped,
            "Whether the VM is a template. A template cannot start. Only its name, description, tags and cloud-init settings can change."),
        .init(
            "memory", "Memory", .value(\.memoryMiB, .mebibytes), json: "memoryMiB",
            required: "Specify a size such as \"512 MiB\" or \"4 GiB\".", applies: .ifPossible,
            "Memory size. With minMemory, it is the most that the guest can use."),
        .init(
            "minMemory", "Minimum memory", .optional(\.minMemoryMiB, .mebibytes), json: "minMemoryMiB", applies: .ifPossible,
            "Enables dynamic memory: a node that lacks memory can shrink the guest to this size. Adding or removing it needs a restart."),
        .init(
            "memoryPriority", "Memory priority", .optional(\.memoryPriority, .choice("valid priority"), nilMeans: .normal),
            applies: .immediately, "Which VMs keep their memory when a node lacks it. It has no effect without minMemory."),
        .init("vcpus", "vCPUs", .value(\.vcpus, vcpus), default: "1", applies: .ifPossible, "Number of vCPUs, as cores of one socket."),
        .init(
            "cpu", "CPU model", .value(\.cpuModel, .cpuModel), json: "cpuModel", default: ProcessorLevel.bestModel,
            "QEMU CPU model such as EPYC-Rome, a level such as x86-64-v3, or best for the best model that all nodes support."),
        .init(
            "machine", "Machine type", .value(\.machineType, .text(.word, "TYPE") { $0.lowercased() }), json: "machineType",
            default: defaultMachineType, "Versioned QEMU machine type: pc-q35-VERSION or pc-i440fx-VERSION."),
        .init(
            "maxMemory", "Maximum memory", .optional(\.maxMemoryMiB, .mebibytes), json: "maxMemoryMiB",
            "Size up to which memory can be added while the VM runs."),
        .init(
            "maxVcpus", "Maximum vCPUs", .optional(\.maxVCPUs, vcpus), json: "maxVCPUs",
            "Number up to which vCPUs can be added while the VM runs."),
        .init(
            "hotAdded", "Hot-added resources", .opaque(\.hotAdded, .state), applies: .never,
            "The part of memoryMiB and vcpus that was added since the VM booted. Ignored in requests."),
        .init(
            "pciLayout", "PCI layout", .optional(\.pciLayout, .choice("valid PCI layout")),
            defaultNote: "bridge for a new VM; an existing VM keeps its layout, which is root-ports if it has no value",
            "PCI layout of a Q35 VM. bridge shortens the pause of a migration. A change can rename the guest's network interfaces."),
        .init(
            "guest", "Guest type",
            .optional(\.guest, .choice("valid guest type", advice: "windows, or omit the field for other operating systems")),
            "Guest operating system, if it needs specific virtual devices."),
        .init(
            "cpuFeatures", "CPU features", .list(\.cpuFeatures, .text(.word, "FEATURE")),
            "CPU features to add to the model, by their QEMU names, such as aes or pcid."),
        .init(
            "firmware", "Firmware", .value(\.firmware, .firmware), default: "bios", defaultNote: "uefi for Windows, Secure Boot or a TPM",
            "Firmware that boots the guest. For a direct kernel boot, a file has { kernel: PATH, initrd: PATH, commandLine: TEXT }."),
        .init("disks", "Disks", .opaque(\.disks[unless: []], .section, "list"), applies: .ifPossible, "Disks, in boot order."),
        .init(
            "encrypted", "Encrypted", .optional(\.isEncrypted, .boolean, nilMeans: false), json: "isEncrypted", applies: .never,
            "Whether the data of the VM is encrypted at rest. To change it, run `apus vm encrypt NAME` or `apus vm decrypt NAME`."),
        .init(
            "cdrom", "CD-ROM drives", .list(\.cdroms, .drive), json: "cdroms", applies: .ifPossible,
            "CD-ROM drives, each with an image from the library or empty."),
        .init(
            "boot", "Boot order", .list(\.boot, .text(.word, "DEVICE")),
            "Boot order: disk names, cdrom, and network.ADAPTER for PXE. Other disks follow, and then the CD-ROM drives."),
        .init(
            "networks", "Network adapters", .opaque(\.interfaces[unless: []], .section, "list"), json: "interfaces", applies: .ifPossible,
            "Network adapters."),
        .init(
            "pciDevices", "PCI devices", .list(\.pciDevices, .name("MAPPING")),
            "Device mappings for PCI passthrough, at most 8. Repeat a name for another device. The VM cannot migrate while it runs."),
        .init(
            "usbDevices", "USB devices", .list(\.usbDevices, .name("MAPPING")), applies: .ifPossible,
            "Device mappings for USB passthrough, at most 3. Repeat a name for another device. The VM cannot migrate while it has one."),
        .init(
            "usb", "USB controller", .optional(\.usb, .boolean, nilMeans: false),
            "Whether the VM always has a USB controller, so that USB devices can be added while it runs. Windows guests always have one."),
        .init(
            "vnc", "Display", .value(\.vnc, .boolean), default: "false", defaultNote: "true for Windows", "Whether the VM has a display."),
        .init(
            "onCrash", "On crash", .value(\.onCrash, .choice("valid policy")), default: "restart", applies: .immediately,
            "Action when the guest hangs, QEMU exits unexpectedly or the node fails."),
        .init(
            "resetConnections", "Reset connections", .optional(\.resetsConnections, .boolean, nilMeans: true), json: "resetsConnections",
            applies: .immediately, "Whether the guest's TCP connections are reset after a failover, so that clients do not hang."
        ),
        .init(
            "backupFreeze", "Freeze for backups", .optional(\.freezesForBackup, .boolean, nilMeans: true), json: "freezesForBackup",
            applies: .immediately, "Whether the guest agent freezes the guest's file systems for a backup."),
        .init(
            "needsBackup", "Needs backup", .optional(\.needsBackup, .boolean, nilMeans: true), level: 26, applies: .immediately,
            "Whether the cluster reports the VM if it is in no backup plan. A plan that selects the VM always backs it up."),
        .init(
            "sharedMemory", "Shared memory", .optional(\.hasSharedMemory, .boolean, nilMeans: false), json: "hasSharedMemory",
            applies: .immediately,
            "Whether QEMU can be replaced without copying the memory. It takes effect at the next start, migration or QEMU replacement."),
        .init(
            "faultTolerance", "Fault tolerance", .optional(\.isFaultTolerant, .boolean, nilMeans: false), json: "isFaultTolerant",
            "Experimental: whether the guest continues on a standby when its node fails. It slows the guest and its network."),
        .init(
            "secureBoot", "Secure Boot", .optional(\.secureBoot, .boolean), defaultNote: forWindows,
            "Whether UEFI enforces Secure Boot. Have the BitLocker recovery key ready before a change."),
        .init(
            "tpm", "TPM", .optional(\.tpm, .boolean), defaultNote: forWindows,
            "Whether a UEFI VM has a TPM 2.0. Have the BitLocker recovery key ready before a change."),
        .init(
            "secureBootKeys", "Secure Boot keys", .optional(\.secureBootKeys, .choice("known key set", advice: "2023, or omit the field")),
            defaultNote: "2023 for a new VM; an existing VM keeps its keys",
            "Keys that Secure Boot trusts in addition to Microsoft's 2011 keys. Have the BitLocker recovery key ready before a change."),
        .init(
            "clock", "Hardware clock", .optional(\.clock, .choice("valid clock setting")), defaultNote: "local for Windows, otherwise utc",
            "Whether the hardware clock starts with UTC or with the node's local time."),
        .init(
            "cloudInit", "cloud-init", .opaque(\.cloudInit, .section, "mapping"), "Settings for the first boot of a cloud image."),
    ]

    package static let disk: [Setting<VMDisk>] = [
        .init(
            "name", "Name", .value(\.name, .text(.word, "NAME")), required: "Every disk needs a name. Its extent is named VM/NAME.",
            applies: .never, "Name of the disk. The guest sees it as the serial number."),
        .init(
            "size", "Size", .optional(\.byteCount[unless: 0], .bytes), json: "byteCount", defaultNote: "the size of the source image",
            applies: .immediately, isSettable: false, "Size of the disk, a multiple of 1 MiB."),
        .init(
            "port", "Port", .opaque(\.port, .state), applies: .never, "Device slot, if it differs from the position in the list."),
        .init(
            "thin", "Thin", .optional(\.isThin, .boolean, nilMeans: false), json: "isThin", applies: .never,
            "Whether the disk uses volume space only as the guest writes. To change it, convert the disk."),
        .init(
            "bus", "Bus", .optional(\.bus, .choice("valid disk bus") { DiskBus(anyForm: $0) }, nilMeans: .virtio),
            "Bus of the disk."),
        .init(
            "iops", "IOPS limit", .optional(\.iopsLimit, DeviceLimit.iops.format("NUMBER"), nilMeans: 0), json: "iopsLimit",
            applies: .immediately, "Maximum number of reads and writes per second."),
        .init(
            "bandwidth", "Bandwidth limit", .optional(\.bytesPerSecondLimit, DeviceLimit.bandwidth.format("RATE"), nilMeans: 0),
            json: "bytesPerSecondLimit", applies: .immediately,
            "Maximum rate of reads and writes together, in whole MiB/s, such as 50MiB/s."),
    ]

    package static let adapter: [Setting<VMInterface>] = [
        .init(
            "name", "Name", .value(\.name, .text(.word, "NAME")), required: "Every network adapter needs a name.", applies: .never,
            "Name of the adapter."),
        .init(
            "mac", "MAC address", .value(\.mac, .mac), defaultNote: "derived from uuid and name", isSettable: false, "Unicast MAC address."),
        .init(
            "network", "Network", .optional(\.network, .name("NETWORK")), applies: .immediately, isSettable: false,
            "Cluster network that the adapter is connected to."),
        .init(
            "bridge", "Bridge", .optional(\.bridge[unless: ""], .text(.word, "BRIDGE")), applies: .immediately, isSettable: false,
            "Host bridge that the adapter is connected to. It must exist on every node. Empty if the adapter has a network."),
        .init(
            "port", "Port", .opaque(\.port, .state), applies: .never, "Device slot, if it differs from the position in the list."),
        .init(
            "vlans", "VLANs", .list(\.vlans, .parsed(.word, "ID[-ID]")), applies: .immediately,
            "Tagged VLANs that the guest receives in addition to the network (trunk)."),
        .init(
            "model", "Model", .optional(\.model, .choice("valid adapter model") { AdapterModel(anyForm: $0) }, nilMeans: .virtio),
            "Model of the adapter."),
        .init(
            "queues", "Queues", .optional(\.queues, .number(of: "queues", 1...16), nilMeans: 1),
            "Queue pairs (multiqueue), 1 to 16."),
        .init(
            "rate", "Rate limit", .optional(\.bitsPerSecondLimit, DeviceLimit.rate.format("RATE"), nilMeans: 0), json: "bitsPerSecondLimit",
            applies: .immediately, "Maximum rate in each direction, in whole Mbit/s, such as 100Mbit/s."),
        .init(
            "macFilter", "MAC filter", .optional(\.hasMACFilter, .boolean, nilMeans: false), json: "hasMACFilter", default: "true",
            applies: .immediately, "Whether the guest can send only from the MAC addresses of the VM."),
        .init(
            "router", "Router", .optional(\.isRouter, .boolean), json: "isRouter",
            defaultNote: "false; an existing adapter without a value stays unrestricted", level: 26, applies: .immediately,
            "Whether the guest can serve DHCP, advertise routes, send any VLAN tag, and use the IP address of a gateway or a node."),
        .init(
            "addresses", "IP addresses", .list(\.addresses, .parsed(.text, "IP[/LENGTH]")), removalWord: "any",
            applies: .immediately, "The only IP addresses and networks that the guest can send from."),
        .init(
            "inbound", "Inbound policy", .optional(\.inboundPolicy, .choice("valid policy")), json: "inboundPolicy",
            applies: .immediately, "Action for inbound connections that match no firewall rule. A filtered adapter drops them by default."),
        .init(
            "outbound", "Outbound policy", .optional(\.outboundPolicy, .choice("valid policy")), json: "outboundPolicy",
            applies: .immediately, "Action for outbound connections that match no firewall rule. They are accepted by default."),
        .init(
            "ruleSets", "Rule sets", .list(\.ruleSets, .name("SET")), applies: .immediately,
            "Firewall rule sets that apply in addition to those that select the VM by a tag."),
        .init(
            "rules", "Firewall rules", .list(\.rules, .parsed(.text, "RULE")), applies: .immediately, isSettable: false,
            "Firewall rules that follow those of the rule sets, such as `in accept tcp port 22`. Any firewall setting enables filtering."),
    ]

    package static let cloudInit: [Setting<CloudInit>] = [
        .init(
            "instanceID", "Instance ID", .optional(\.instanceID, .text(.text, "ID")), defaultNote: "the UUID of the VM",
            "Instance ID that an imported guest already has. With a new ID, cloud-init configures the guest again. Clones omit it."),
        .init(
            "user", "Account", .optional(\.user, .text(.word, "NAME")), defaultNote: "the default user of the image",
            "Account for the SSH keys and the password. It can use sudo."),
        .init(
            "passwordHash", "Password hash", .optional(\.passwordHash, .text(.text, "HASH")),
            "Password hash of the account in crypt(5) format, for the display and the serial console. Create it with `openssl passwd -6`."),
        .init(
            "keys", "SSH keys", .list(\.sshKeys[unless: []], .text(.sshKeys, "KEY")), json: "sshKeys",
            "Public SSH keys, in the format of an `authorized_keys` file."),
        .init(
            "userData", "User data", .optional(\.userData, .text(.script, "TEXT")),
            "Text that is passed to cloud-init unchanged: `#cloud-config`, a script or a MIME message."),
        .init(
            "network", "Network", .optional(\.network, .text(.yaml, "YAML")), defaultNote: "DHCP",
            "Network configuration for cloud-init, in version 2 (netplan) or version 1."),
    ]
}

extension Equatable {
    /// Presents a property as an optional that is nil for its empty value.
    fileprivate subscript(unless empty: Self) -> Self? {
        get { self == empty ? nil : self }
        set { self = newValue ?? empty }
    }
}

import Foundation

/// What a virtual machine is: everything its guest can observe, what people say of it, and nothing about where it runs.
///
/// Two nodes that build the same definition build the same machine, down to PCI addresses; live migration depends on it.
public struct VMDefinition: Hashable, Sendable, Codable {
    public var name: VMName {
        didSet { if name != oldValue { displayName = nil } }
    }
    /// The name as typed; nil if that is ``name``.
    public var displayName: DisplayName?
    /// Shown to the guest as its SMBIOS system UUID, and the key of its ownership record.
    public var id: UUID
    public var memoryMiB: Int
    public var vcpus: Int
    /// The size down to which the node can reclaim memory; nil disables dynamic memory.
    public var minMemoryMiB: Int?
    /// Which VMs keep their memory when the node lacks it; nil for normal. Only with ``minMemoryMiB``.
    public var memoryPriority: MachinePolicy.Priority?
    /// The size up to which memory can be added while the VM runs; nil disables that.
    public var maxMemoryMiB: Int?
    /// The number up to which vCPUs can be added while the VM runs; nil disables that.
    public var maxVCPUs: Int?
    /// The part of ``memoryMiB`` and ``vcpus`` that was added since the VM booted; nil for none. The cluster ignores it in requests.
    public var hotAdded: HotAddedResources?
    /// A QEMU CPU model, for instance `Nehalem` or `EPYC-Rome`, or the name of a ``ProcessorLevel``. Every node the machine moves to must offer it.
    public var cpuModel: String
    /// A versioned QEMU machine type, for instance `pc-q35-7.2`. Never an alias such as `q35`, whose meaning moves with QEMU.
    public var machineType: String
    /// The PCI layout of a Q35 VM. nil means root ports in a stored definition, and the default in a request.
    public var pciLayout: PCITopology?
    public var firmware: Firmware
    /// In boot order: the first disk is the one firmware tries first.
    public var disks: [VMDisk]
    public var interfaces: [VMInterface]
    /// Whether a VNC display is offered on a Unix socket of the node.
    public var vnc: Bool
    /// What the owner does when the machine's QEMU ends unexpectedly.
    public var onCrash: CrashPolicy
    /// nil for none. What is in a drive can be changed while the machine runs; a drive cannot be added or removed then.
    public var cdroms: [CDROMDrive]?
    /// The boot order: disk names, ``CDROMDrive/bootName`` and ``VMInterface/bootName``. Unlisted disks follow, and then unlisted drives.
    public var boot: [String]?
    /// What a cloud image is told at its first start; nil, and absent in JSON, for a machine without a seed.
    public var cloudInit: CloudInit?
    /// Added to the CPU model, as QEMU calls them; nil for none.
    public var cpuFeatures: [String]?
    /// The system that it is made for, where that wants devices of its own; nil for any other.
    public var guest: GuestSystem?
    /// What its clock has at the start; nil for what ``guest`` expects.
    public var clock: GuestClock?
    /// What it is there for, in the words of whoever looks after it; nil for nothing said.
    public var description: String?
    /// By which machines are found and told apart; nil for none.
    public var tags: [MachineTag]?
    /// Whether the UEFI firmware enforces Secure Boot; nil for ``securityDefault``.
    public var secureBoot: Bool?
    /// Whether a UEFI VM has a TPM 2.0; nil for ``securityDefault``.
    public var tpm: Bool?
    /// What its firmware trusts beside Microsoft's keys of 2011; nil for nothing. Only with ``hasSecureBoot``.
    public var secureBootKeys: SecureBootKeys?
    /// Whether the guest agent freezes the guest's file systems for a backup; nil for yes.
    public var freezesForBackup: Bool?
    /// False if the VM is not expected to be in a backup plan; nil for yes.
    public var needsBackup: Bool?
    /// Whether the guest's TCP connections are reset after a failover; nil for yes.
    public var resetsConnections: Bool?
    /// True if new QEMU processes get boot memory that they can hand over to a successor.
    public var hasSharedMemory: Bool?
    /// True if a standby on another node receives checkpoints of the guest; otherwise nil.
    public var isFaultTolerant: Bool?
    /// True for a template, which cannot start and is the source of new VMs; otherwise nil.
    public var isTemplate: Bool?
    /// True if the disks, saved memory, UEFI variables and TPM state are encrypted; otherwise nil.
    public var isEncrypted: Bool?
    /// The device mapping of each PCI device; nil for none. A repeated name requests another device.
    public var pciDevices: [DeviceMappingName]?
    /// The device mapping of each USB device; nil for none.
    public var usbDevices: [DeviceMappingName]?
    /// True if the VM has a USB controller even without USB devices; otherwise nil.
    public var usb: Bool?

    public init(
        name: VMName, id: UUID, memoryMiB: Int, vcpus: Int, cpuModel: String, machineType: String, firmware: Firmware,
        disks: [VMDisk], interfaces: [VMInterface], vnc: Bool = false, onCrash: CrashPolicy = .restart,
        cdroms: [CDROMDrive]? = nil, boot: [String]? = nil, cloudInit: CloudInit? = nil, cpuFeatures: [String]? = nil,
        guest: GuestSystem? = nil, clock: GuestClock? = nil, description: String? = nil, tags: [MachineTag]? = nil,
        secureBootKeys: SecureBootKeys? = nil, freezesForBackup: Bool? = nil
    ) {
        self.freezesForBackup = freezesForBackup
        self.secureBootKeys = secureBootKeys
        self.description = description
        self.tags = tags
        self.guest = guest
        self.clock = clock
        self.name = name
        self.id = id
        self.memoryMiB = memoryMiB
        self.vcpus = vcpus
        self.cpuModel = cpuModel
        self.machineType = machineType
        self.firmware = firmware
        self.disks = disks
        self.interfaces = interfaces
        self.vnc = vnc
        self.onCrash = onCrash
        self.cdroms = cdroms
        self.boot = boot
        self.cloudInit = cloudInit
        self.cpuFeatures = cpuFeatures
    }
}

/// Systems that expect another machine than most.
public enum GuestSystem: String, Hashable, Sendable, Codable, CaseIterable {
    /// The clock has the local time, the pointer is a tablet, and with KVM there is what Windows knows of Hyper-V. With ``Firmware/uefi`` also
    /// Secure Boot and a TPM 2.0 by default.
    case windows
}

/// Keys with which Microsoft signs what starts with Secure Boot. Those of 2011 have ended in 2026, and newer programs are signed with these alone.
public enum SecureBootKeys: String, Hashable, Sendable, Codable, CaseIterable {
    case of2023 = "2023"
}

/// The time zone of a machine's hardware clock.
public enum GuestClock: String, Hashable, Sendable, Codable, CaseIterable {
    case utc
    /// That of the node.
    case local
}

extension VMDefinition {
    /// The identifier of the VM with its spelling.
    public var spelledName: SpelledName<VMName> {
        get { SpelledName(name, as: displayName) }
        set {
            name = newValue.name
            displayName = newValue.displayName
        }
    }

    /// The width of physical addresses that the guest needs; nil if QEMU's default of 40 bits is enough.
    ///
    /// It depends only on the memory size, so it is the same on every node. On AMD hosts QEMU places the memory of a large guest above
    /// 1 TiB, and the PCI window follows it.
    public var addressBits: Int? {
        // QEMU reserves 1 GiB for the alignment of each memory slot, and up to 1 GiB before the first.
        let span = maxMemoryMiB.map { $0 &+ (HotAddedResources.memorySlots + 1) * 1_024 } ?? memoryMiB
        guard span > 960 << 10 else { return nil }
        return span <= (3 << 20) - (64 << 10) ? 42 : 43
    }
}

/// How a machine finds its operating system.
public enum Firmware: Hashable, Sendable, Codable {
    /// SeaBIOS; boots the first disk.
    case bios
    /// OVMF; its variables live in an extent of their own beside the machine's first disk.
    case uefi
    /// A kernel given by the host. The files must exist under the same path on every node.
    case kernel(path: String, initrd: String?, commandLine: String)
}

public enum CrashPolicy: String, Hashable, Sendable, Codable, CaseIterable {
    /// Boot it again on its owner.
    case restart
    /// Leave it stopped for the operator to look at.
    case stop
}

/// A virtual disk; its bytes are extents of a shared disk. Of a thin one those hold a qcow2 image.
public struct VMDisk: Hashable, Sendable, Codable {
    /// Unique within the machine; the extents are called `MACHINE/NAME`.
    public var name: String
    /// A multiple of 1 MiB.
    public var byteCount: UInt64
    /// Which of the machine's places for disks it has; nil for that of its position in the list. It keeps its place when others come and go,
    /// because the guest's names for its disks depend on it.
    public var port: Int?
    /// Whether it has only as much room on its volume as its guest has written, and gets more when that is needed. nil for false.
    public var isThin: Bool?
    /// The maximum number of reads and writes per second; nil for no limit.
    public var iopsLimit: Int?
    /// The maximum bandwidth of reads and writes together, a multiple of 1 MiB/s; nil for no limit.
    public var bytesPerSecondLimit: UInt64?
    /// The disk's bus; nil for virtio.
    public var bus: DiskBus?
    public init(name: String, byteCount: UInt64, port: Int? = nil, isThin: Bool? = nil, bus: DiskBus? = nil) {
        self.bus = bus
        self.name = name
        self.byteCount = byteCount
        self.port = port
        self.isThin = isThin
    }
}

/// A CD-ROM drive.
public struct CDROMDrive: Hashable, Sendable, Codable {
    /// Image in the drive. Absent if the drive is empty.
    public var image: ImageName?
    public init(image: ImageName?) { self.image = image }
    /// What ``VMDefinition/boot`` calls the drives.
    public static let bootName = "cdrom"
}

/// A virtual network adapter.
public struct VMInterface: Hashable, Sendable, Codable {
    /// Unique within the machine.
    public var name: String
    public var mac: MACAddress
    /// The bridge of the node that the adapter is plugged into; it must exist under this name on every node. Empty with ``network``.
    public var bridge: String
    /// The network of the cluster that it is plugged into; nil with a ``bridge``.
    public var network: NetworkName?
    /// What its guest gets beside that network, with tags: VLANs of the same uplink. nil for none.
    public var vlans: [VLANRange]?
    /// As ``VMDisk/port``.
    public var port: Int?
    /// Whether the guest can send only from the MAC addresses of the VM. nil for no, but for yes in the request that creates the adapter.
    public var hasMACFilter: Bool?
    /// Whether the guest can act as a router or a DHCP server. An adapter that is older than level 26 has nil, and is not guarded.
    public var isRouter: Bool?
    /// The only IP addresses that its guest sends from; nil for any.
    public var addresses: [IPNetwork]?
    /// The number of queue pairs (multiqueue virtio-net); nil for one.
    public var queues: Int?
    /// The maximum rate in each direction, a multiple of 1 Mbit/s; nil for no limit.
    public var bitsPerSecondLimit: UInt64?
    /// The adapter's model; nil for virtio.
    public var model: AdapterModel?
    /// The action for inbound connections that match no firewall rule; nil for drop if the adapter is filtered.
    public var inboundPolicy: FirewallAction?
    /// The action for outbound connections that match no firewall rule; nil for accept.
    public var outboundPolicy: FirewallAction?
    /// The adapter's own firewall rules, which follow those of its rule sets; nil for none.
    public var rules: [FirewallRule]?
    /// The rule sets that apply in addition to those that select the VM by a tag; nil for none.
    public var ruleSets: [RuleSetName]?
    public init(
        name: String, mac: MACAddress, bridge: String, port: Int? = nil, hasMACFilter: Bool? = nil, addresses: [IPNetwork]? = nil
    ) {
        self.name = name
        self.mac = mac
        self.bridge = bridge
        self.port = port
        self.hasMACFilter = hasMACFilter
        self.addresses = addresses
    }

    /// Whether there are frames that its guest may not send.
    public var isFiltered: Bool { hasMACFilter == true || addresses != nil || isGuarded }
}

/// A unicast Ethernet address, written as six colon-separated pairs of hexadecimal digits.
public struct MACAddress: Hashable, Sendable, WrittenAsText {
    /// Exactly six.
    public let bytes: [UInt8]

    /// - Returns: nil unless the text is six two-digit hexadecimal pairs and the group bit is clear (IEEE 802 clause 8.2).
    public init?(_ text: String) {
        let pairs = text.split(separator: ":", omittingEmptySubsequences: false)
        let bytes = pairs.compactMap { pair in pair.utf8.count == 2 ? UInt8(pair, radix: 16) : nil }
        guard pairs.count == 6, bytes.count == 6, bytes[0] & 1 == 0, !text.contains("+") else { return nil }
        self.bytes = bytes
    }

    public static var mistake: String { "is not a valid unicast MAC address. Example: 52:54:00:12:34:56." }
    public var description: String { hexadecimal(bytes, separator: ":") }
}

import ClusterModel

extension Schema {
    /// RFC 1123 label, as ``OperatorName`` demands.
    static let operatorName = Schema.text(pattern: "^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$")
    static let uuid = Schema.text(format: "uuid")
    static let date = Schema.text(format: "date-time")

    /// The form that Swift gives to an enum case with associated values: an object with the case's name as its only key.
    static func enumCase(_ name: String, _ properties: [Property] = []) -> Schema {
        .object([Property(name, .object(properties))])
    }
}

extension NodeName: Described { public static var schema: Schema { .operatorName } }
extension VMName: Described { public static var schema: Schema { .operatorName } }
extension ImageName: Described { public static var schema: Schema { .operatorName } }
extension SnapshotName: Described { public static var schema: Schema { .operatorName } }
extension MachineTag: Described { public static var schema: Schema { .operatorName } }

extension VMDefinition: Described {
    public static var notes: [String: Note] {
        [
            "id": "SMBIOS system UUID of the VM.",
            "memoryMiB": .init(.integer(minimum: 1)),
            "vcpus": .init(.integer(minimum: 1)),
            "maxMemoryMiB": "Size up to which memory can be added while the VM runs. Absent disables memory hot-add.",
            "maxVCPUs": "Number up to which vCPUs can be added while the VM runs. Absent disables vCPU hot-add.",
            "hotAdded": "The part of memoryMiB and vcpus that was added since the VM booted. Ignored in requests.",
            "cpuModel": "QEMU CPU model, for example EPYC-Rome. In a request, best selects the best model that all nodes support.",
            "cpuFeatures": "CPU features to add to the model, by their QEMU names.",
            "machineType": "Versioned QEMU machine type, for example pc-q35-7.2.",
            "pciLayout": """
            PCI layout of a Q35 VM. In a reply, absent means root-ports. If a request omits it, a new VM gets bridge \
            and an existing VM keeps its layout.
            """,
            "disks": "Disks, in boot order.",
            "cdroms": "CD-ROM drives. Absent for none.",
            "boot": "Boot order: disk names, cdrom and network.ADAPTER. Disks and drives that are not listed follow.",
            "isTemplate": "True for a template. It cannot start, and only its name, description, tags and cloud-init settings can change.",
            "cloudInit": "Settings that cloud-init applies at the first boot of a cloud image.",
            "clock": "Time base of the hardware clock at startup. Absent for the default of the guest operating system.",
            "description": "Free-text description of the VM.",
            "tags": "Tags for finding VMs. Tags are not case-sensitive.",
            "guest": "Guest operating system, if it needs specific virtual devices.",
            "secureBoot": "Whether UEFI enforces Secure Boot. Absent means true for Windows with UEFI, and false for other VMs.",
            "tpm": "Whether a UEFI VM has a TPM 2.0. Absent means true for Windows with UEFI, and false for other VMs.",
            "secureBootKeys": """
            Secure Boot keys that the firmware trusts in addition to Microsoft's 2011 keys. New VMs get this setting \
            automatically and keep it.
            """,
            "freezesForBackup": "Whether the guest agent freezes the guest file systems for a backup. Absent means true.",
        ]
    }
}

extension CloudInit: Described {
    public static var notes: [String: Note] {
        [
            "user": "Account for the SSH keys and the password. Absent for the image's default user.",
            "passwordHash": "Password hash in crypt(5) format.",
            "sshKeys": "Public SSH keys in authorized_keys format.",
            "userData": "User data that is passed to cloud-init unchanged.",
            "network": "Network configuration for cloud-init, in YAML.",
            "instanceID": "Instance ID that an imported guest already has. Absent for the VM's UUID. A new ID makes cloud-init run again.",
        ]
    }
}

extension Firmware: Described {
    public static var schema: Schema {
        .oneOf([
            .enumCase("bios"), .enumCase("uefi"),
            .enumCase("kernel", [.init("path", .text()), .init("initrd", .text(), optional: true), .init("commandLine", .text())]),
        ])
    }
}

extension GuestSystem: Described {}
extension SecureBootKeys: Described {}
extension GuestClock: Described {}
extension PCITopology: Described {}
extension DiskBus: Described {}
extension AdapterModel: Described {}
extension CrashPolicy: Described {}

extension VMDisk: Described {
    public static var notes: [String: Note] {
        [
            "bus": "Bus of the disk. Absent for virtio. A change takes effect at the next start.",
            "iopsLimit": .init(.integer(minimum: 10), "Maximum reads and writes per second. Absent for no limit."),
            "bytesPerSecondLimit": "Maximum bandwidth of reads and writes together, a multiple of 1 MiB/s. Absent for no limit.",
            "byteCount": "A multiple of 1 MiB. For a new disk with a source image, 0 selects the size of the image.",
            "port": "Device slot of the disk, if it differs from the position in the list.",
            "isThin": "If true, the disk is thin-provisioned: it uses volume space only as the guest writes. You can convert it later.",
        ]
    }
}

extension VMInterface: Described {
    public static var notes: [String: Note] {
        [
            "port": "Device slot of the network adapter, if it differs from the position in the list.",
            "bridge": "Bridge on the node. Empty if network is set.", "network": "Name of a VM network of the cluster.",
            "vlans": "Tagged VLANs that the guest receives in addition to the network, for example 20, 30-39.",
            "model": "Model of the adapter. Absent for virtio. A change takes effect at the next start.",
            "queues": .init(.integer(minimum: 1), "Number of queue pairs (multiqueue). Absent for one."),
            "bitsPerSecondLimit": "Maximum rate in each direction, a multiple of 1,000,000. Absent for no limit.",
            "hasMACFilter": "If true, frames that the guest sends from a MAC address other than its own are dropped.",
            "addresses": "IP addresses and networks that the guest is allowed to send from. Absent for any.",
        ]
    }
}

extension IPNetwork: Described { public static var schema: Schema { .text() } }

extension CDROMDrive: Described {
    public static var notes: [String: Note] { ["image": "Image in the drive. Absent if the drive is empty."] }
}

extension MACAddress: Described { public static var schema: Schema { .text(pattern: "^[0-9a-f][02468ace](:[0-9a-f]{2}){5}$") } }
extension VirtualMachine: Described {}
extension DiskMove: Described {}
extension VMDevice: Described {}
extension VMDevice.Kind: Described { public static var schemaName: String? { "DeviceKind" } }
extension GuestRequests: Described {}
extension GuestRequests.ShutdownReason: Described { public static var schemaName: String? { "ShutdownReason" } }
extension VMRunState: Described {}
extension VMStatus: Described { public static var notes: [String: Note] { ["processID": .init(.integer(minimum: 1))] } }
extension MachinePolicy.Departure: Described { public static var schemaName: String? { "Departure" } }
extension MachinePolicy.Priority: Described { public static var schemaName: String? { "Priority" } }
extension MachinePolicy: Described {
    public static var notes: [String: Note] {
        [
            "failureLimit": .init(.object([.init("count", .integer(minimum: 1)), .init("hours", .integer(minimum: 1))])),
            "failback": .init(.object([.init("from", .integer(minimum: 0)), .init("to", .integer(minimum: 0))])),
        ]
    }
}

extension OriginalDisk: Described {
    public static var notes: [String: Note] { ["checksum": .init(.text(pattern: "^(sha1|sha256|sha384|sha512):[0-9a-f]+$"))] }
}

extension CreateMachineRequest: Described {}
extension StopMachineRequest: Described {}

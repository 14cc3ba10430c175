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

extension VirtualMachine: Described {
    public static var notes: [String: Note] {
        [
            "extents": "First extent of each disk, by disk name. Most disks have only one extent.",
            "moreExtents": "Additional extents of disks that have grown.",
            "detached": "Detached disks, which keep their data.",
            "isIncomplete": "True while the VM is being created or deleted. Otherwise absent.",
            "reverting": "Snapshot that the disks are being reverted to.",
            "partialSnapshot": "Snapshot that is being created or deleted and cannot be used.",
            "hasJournal": "Whether the VM has a journal with recovery points of replication.",
            "origin": "Backup that supplies the data that has not been restored to the disks yet.",
            "moves": "Disks that are being moved to another volume, by disk name.",
            "pendingRemovals": "Devices that the guest was asked to release. They stay in the definition until the guest releases them.",
        ]
    }
}

extension DiskMove: Described {
    public static var notes: [String: Note] {
        [
            "extents": "Destination extents, or the source extents when the copy is complete.",
            "isDone": "Whether all data is on the new volume.",
        ]
    }
}

extension VMDevice: Described {}
extension VMDevice.Kind: Described { public static var schemaName: String? { "DeviceKind" } }

extension GuestRequests: Described {
    public static var notes: [String: Note] {
        [
            "shutdown": "Why the guest was asked to shut down. Absent if no such request is pending.",
            "shutdownExpiresAt": "Time after which a shutdown of the guest no longer counts as the response to the request.",
            "isThawPending": "True until the guest agent confirms that it has thawed the file systems.",
        ]
    }
}
extension GuestRequests.ShutdownReason: Described { public static var schemaName: String? { "ShutdownReason" } }

extension VMRunState: Described {}

extension VMStatus: Described {
    public static var notes: [String: Note] {
        [
            "owner": "Node that is allowed to run the VM.",
            "epoch": "Counter of ownership changes.",
            "processID": .init(.integer(minimum: 1)),
            "guest": "What the running guest reports. The guest controls these values, so treat them as untrusted.",
            "guestRequests": "Shutdown and thaw requests that the guest has not completed.",
            "note": "Reason for the current state.",
            "savedAt": "Time of the saved state that the next start continues from. The state of a saved VM is `stopped`.",
            "failoverSource": "Failed node from which the VM is failing over. Absent once the guest runs.",
            "hasEnlargedQueues": "True if the running VM cannot migrate to QEMU 11.1 or later without a restart. Otherwise absent.",
            "isPausedByUser": "True if a user has paused the VM. Otherwise absent.",
            "policy": "High availability policy. Absent for the default policy.",
            "planned": "Definition that takes effect at the next start.",
            "backedUpAt": "Point in time of the newest backup that a backup plan created.",
            "replication": "Role in replication. Absent if the VM has no counterpart at another site.",
            "generationID": "VM generation ID. It changes when the VM is rolled back or copied. Absent if the guest has no such device.",
        ]
    }
}

extension MachinePolicy.Departure: Described { public static var schemaName: String? { "Departure" } }
extension MachinePolicy.Priority: Described { public static var schemaName: String? { "Priority" } }
extension MachinePolicy: Described {
    public static var notes: [String: Note] {
        [
            "startsByItself": "Whether the VM restarts on another node when its node fails.",
            "possibleOwners": "The only nodes that can run the VM. Empty for all nodes.",
            "preferredOwners": "Preferred owner nodes, most preferred first.",
            "apart": "Anti-affinity group: VMs with the same value run on different nodes.",
            "together": "Affinity group: VMs with the same value run on the same node.",
            "drainDowntimeMilliseconds": "The longest predicted downtime of a live migration in a drain. Absent for 5000.",
            "savesOnDrain": "With the departure `stop`: the VM is saved instead of shut down.",
            "startAfter": "VMs that must be ready before this VM starts automatically. Absent for none.",
            "readiness": "Check that this VM must pass before its dependents start. Absent if it only has to run.",
            "readinessTimeoutSeconds": "How long its dependents wait for this VM. Absent for 300.",
            "isExcludedFromBalancing": "Whether balancing must not migrate the VM.",
            "failureLimit": .init(
                .object([.init("count", .integer(minimum: 1)), .init("hours", .integer(minimum: 1))]),
                "After this many failovers within this many hours, the VM stays stopped until an administrator acts."),
            "failback": .init(
                .object([.init("from", .integer(minimum: 0)), .init("to", .integer(minimum: 0))]),
                "Hours of the day during which the VM fails back to its preferred owner. Absent for no failback."),
            "departure": "How the VM leaves a node that is drained. Absent for live migration.",
        ]
    }
}

extension OriginalDisk: Described {
    public static var notes: [String: Note] {
        [
            "byteCount": "Expected disk size. A smaller image is rejected.",
            "checksum": .init(.text(pattern: "^(sha1|sha256|sha384|sha512):[0-9a-f]+$"), "Checksum of the file that contains the image."),
        ]
    }
}

extension CreateMachineRequest: Described {
    public static var notes: [String: Note] {
        [
            "volume": "Volume label. Absent for the volume with the most free space.",
            "image":
                "Source image of the first disk: a path on the node that handles the request, or the name of an image in the library.",
            "images": "Source image of any disk, by disk name. The values are the same as for image.",
            "originals": "Expected size and checksum of the source images, by disk name. Images that do not match are rejected.",
            "copyOf": "Stopped VM whose disks are cloned.",
            "requiresUniqueIPAddresses": "Fail if another VM on the network was deployed with one of the static IP addresses.",
            "startsOnBestNode": "Select the best node at the first start. By default, the VM starts on the node that created it.",
        ]
    }
}

extension StopMachineRequest: Described {
    public static var notes: [String: Note] { ["force": "Power off the VM immediately instead of shutting down the guest."] }
}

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
            "id": "SMBIOS system UUID of the machine",
            "memoryMiB": .init(.integer(minimum: 1)),
            "vcpus": .init(.integer(minimum: 1)),
            "cpuModel": "a QEMU CPU model, for instance EPYC-Rome; in requests also best: the best that all nodes have",
            "cpuFeatures": "added to the model, as QEMU calls them",
            "machineType": "a versioned QEMU machine type, for instance pc-q35-7.2",
            "disks": "in boot order",
            "cdroms": "CD-ROM drives; absent for none",
            "boot": "where firmware looks for a system, the best first: names of disks, and cdrom; what is not named follows",
            "cloudInit": "what a cloud image is told at its first start",
            "clock": "what its hardware clock has at the start; absent: what the system expects",
            "description": "what it is there for, in words",
            "tags": "by which machines are found; upper-case letters mean the same as lower-case ones",
            "guest": "the system that it is made for, where that wants devices of its own",
            "secureBootKeys": "what its firmware trusts beside Microsoft's keys of 2011; new machines get it by themselves, and keep it",
            "freezesForBackup": "whether the guest agent freezes the guest's file systems for a backup; absent means true",
        ]
    }
}

extension CloudInit: Described {
    public static var notes: [String: Note] {
        [
            "user": "account for keys and password; absent for the image's default user",
            "passwordHash": "in the form of crypt(5)",
            "sshKeys": "public keys, as in authorized_keys",
            "userData": "handed to cloud-init as it is",
            "network": "network configuration of cloud-init, in YAML",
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
extension CrashPolicy: Described {}

extension VMDisk: Described {
    public static var notes: [String: Note] {
        [
            "byteCount": "a multiple of 1 MiB; of a new disk with an image 0 for the image's size",
            "port": "which place for such devices it has, where that is not its position in the list",
            "isThin": "true: it takes room on its volume only as its guest writes; it stays so",
        ]
    }
}

extension VMInterface: Described {
    public static var notes: [String: Note] {
        [
            "port": "which place for such devices it has, where that is not its position in the list",
            "bridge": "of the node; empty with a network", "network": "of the cluster",
            "vlans": "what its guest gets beside that network, with tags: 20, 30-39",
            "queues": .init(.integer(minimum: 1), "number of queue pairs (multiqueue); absent for one"),
            "hasMACFilter": "true: what its guest sends from other MAC addresses than the machine's is dropped",
            "addresses": "the only IP addresses and networks that its guest may send from; absent for any",
        ]
    }
}

extension IPNetwork: Described { public static var schema: Schema { .text() } }

extension CDROMDrive: Described { public static var notes: [String: Note] { ["image": "what is in it; absent while it is empty"] } }

extension MACAddress: Described { public static var schema: Schema { .text(pattern: "^[0-9a-f][02468ace](:[0-9a-f]{2}){5}$") } }

extension VirtualMachine: Described {
    public static var notes: [String: Note] {
        [
            "extents": "where each disk begins, by the disk's name; of most it is all",
            "moreExtents": "where disks go on that have grown",
            "detached": "disks that were taken out, with what is on them",
            "isIncomplete": "true while it is being made or deleted, else absent",
            "reverting": "the snapshot that its disks are being made",
            "partialSnapshot": "a snapshot that is being taken or deleted, and counts for nothing",
            "origin": "the backup that has what its disks do not have yet",
            "moves": "disks that are being moved to another volume, by their names",
        ]
    }
}

extension DiskMove: Described {
    public static var notes: [String: Note] {
        [
            "extents": "where it goes, or came from",
            "isDone": "all of it is on the new volume",
        ]
    }
}

extension VMRunState: Described {}

extension VMStatus: Described {
    public static var notes: [String: Note] {
        [
            "owner": "the node that may run it",
            "epoch": "counts changes of ownership",
            "processID": .init(.integer(minimum: 1)),
            "note": "why the state is what it is",
            "policy": "absent where it is as by default",
            "planned": "what it becomes when it is started the next time",
            "backedUpAt": "when it was as its newest backup by a plan has it",
        ]
    }
}

extension MachinePolicy.Departure: Described { public static var schemaName: String? { "Departure" } }
extension MachinePolicy.Priority: Described { public static var schemaName: String? { "Priority" } }
extension MachinePolicy: Described {
    public static var notes: [String: Note] {
        [
            "startsByItself": "started elsewhere when its node is lost",
            "possibleOwners": "the only nodes it may be placed on; empty for all",
            "preferredOwners": "the best first",
            "apart": "machines with the same word run on different nodes",
            "together": "machines with the same word run on one node",
            "failureLimit": .init(
                .object([.init("count", .integer(minimum: 1)), .init("hours", .integer(minimum: 1))]),
                "after so many failovers it is left for an administrator"),
            "failback": .init(
                .object([.init("from", .integer(minimum: 0)), .init("to", .integer(minimum: 0))]),
                "hours of the day in which it goes back to the node it prefers; absent for never"),
            "departure": "how it leaves a node that is drained; absent for live",
        ]
    }
}

extension OriginalDisk: Described {
    public static var notes: [String: Note] {
        [
            "byteCount": "an image that holds less is refused",
            "checksum": .init(.text(pattern: "^(sha1|sha256|sha384|sha512):[0-9a-f]+$"), "of the file that the image lies in"),
        ]
    }
}

extension CreateMachineRequest: Described {
    public static var notes: [String: Note] {
        [
            "volume": "label of a Cluster Shared Volume; without it the one with the most room",
            "image":
                "what the first disk begins with: path of a disk image on the node that is asked, or the name of one that the cluster keeps",
            "images": "the same for any disk, by its name",
            "originals": "what is known of the disks that images were made of, by the disk's name: others are refused",
            "copyOf": "its disks begin as those of this machine, which is stopped",
        ]
    }
}

extension StopMachineRequest: Described {
    public static var notes: [String: Note] { ["force": "end it at once instead of asking the guest to shut down"] }
}

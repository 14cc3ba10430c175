import ClusterModel

extension ChangeMachineRequest: Described {
    public static var notes: [String: Note] {
        [
            "basis": "The definition that your change is based on. If the VM has changed since then, the request changes nothing.",
            "policy": "A high availability policy. The request applies both the definition and the policy, or neither.",
            "policyRevision":
                "The revision that the policy is based on. If the policy has changed since then, the request changes nothing.",
        ]
    }
}

extension MoveDisksRequest: Described {
    public static var notes: [String: Note] {
        [
            "volume": "Label of the destination volume.",
            "disks": "Names of the disks to move. Absent for all disks.",
            "isCompacted":
                "Compact thin disks to the space that they currently need. Also works within the same volume. The VM must be stopped.",
        ]
    }
}

extension BackupRequest: Described {
    public static var notes: [String: Note] {
        ["folder": "Absolute path of a directory on the owner node. It is created if it does not exist."]
    }
}

extension MachineBackup: Described {
    public static var notes: [String: Note] {
        [
            "definition": "Path of the VM definition file.",
            "images": "Path of the raw image of each disk, by disk name.",
        ]
    }
}

extension SnapshotRequest: Described {
    public static var notes: [String: Note] {
        ["description": "One line of at most 500 characters.", "includesMemory": "Whether the snapshot also stores the VM's memory."]
    }
}

extension SnapshotEstimate: Described {
    public static var notes: [String: Note] {
        [
            "pauseSeconds": "Predicted pause, without the time to save the memory. Zero for a stopped VM.",
            "warning": "Present if the pause exceeds one second.",
        ]
    }
}

extension MachineSnapshot: Described {
    public static var notes: [String: Note] {
        [
            "disks": "Names of the disks in the snapshot, including disks that were detached later.",
            "memoryByteCount": "Size of the stored memory. Absent if the snapshot has only disks.",
            "changedHardware": "Hardware that has changed since the snapshot. If present, a revert restores only the disks.",
        ]
    }
}

extension DeletedMachineStatus: Described { public static var notes: [String: Note] { ["byteCount": "Total size of the VM's disks."] } }

extension RestoreMachineRequest: Described {
    public static var notes: [String: Note] {
        [
            "name":
                "Absent for the VM's previous name. Under a different name, network adapters whose MAC address is in use get a new address."
        ]
    }
}

extension AddImageRequest: Described {
    public static var notes: [String: Note] {
        [
            "path": "Path of a disk image on the node that handles the request, or an http(s):// URL that the node downloads.",
            "volume": "Volume label. Absent for the volume with the most free space.",
        ]
    }
}

extension ImageStatus: Described {
    public static var notes: [String: Note] {
        [
            "byteCount": "Size of the disk in the image.",
            "digest": "SHA-256 of the disk contents, in hexadecimal. Absent while the image is incomplete.",
            "usedBy": "VMs that have the image in a CD-ROM drive.",
            "note": "Progress, while the image is incomplete.",
        ]
    }
}

extension LibraryImage: Described {
    public static var notes: [String: Note] {
        [
            "addedAt": .init(.integer(minimum: nil), "Milliseconds since 1970."),
            "maker": "Node that is creating the image.",
        ]
    }
}

extension RoomOrder: Described {
    public static var schema: Schema {
        .oneOf([
            .enumCase(
                "extend", [Schema.property("machine", VMName.self), .init("disks", .map(.unsigned), "Size in bytes, by disk name.")]),
            .enumCase("move", [Schema.property("machine", VMName.self), .init("disks", .list(.text())), .init("volume", .text())]),
            .enumCase("tidy", [Schema.property("machine", VMName.self)]),
            .enumCase(
                "makeImage",
                [
                    Schema.property("name", ImageName.self), .init("byteCount", .unsigned), .init("volume", .text(), optional: true),
                    Schema.property("maker", NodeName.self),
                ]),
            .enumCase("removeImage", [Schema.property("name", ImageName.self)]),
            .enumCase("discard", [.init("machine", .uuid)]),
            .enumCase("grow", [Schema.property("disk", DiskID.self)]),
            .enumCase("moveOwnership", [.init("machine", .uuid), .init("volume", .text())]),
            .enumCase(
                "beginTransfer",
                [.init("id", .uuid), Schema.property("node", NodeID.self), .init("subject", .transferSubject), .init("volume", .text())]),
            .enumCase("endTransfer", [.init("id", .uuid)]),
        ])
    }
}

extension RoomGrant: Described {}

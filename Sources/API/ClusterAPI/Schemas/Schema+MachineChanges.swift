import ClusterModel

extension ChangeMachineRequest: Described {
    public static var notes: [String: Note] { ["basis": "what it was when it was looked at: nothing is changed if that is old"] }
}

extension MoveDisksRequest: Described {
    public static var notes: [String: Note] {
        [
            "volume": "label of the Cluster Shared Volume that they go to",
            "disks": "by their names; absent for all",
            "isCompacted": "thin disks get only the room that they need now, on the same volume, too; while the machine is off",
        ]
    }
}

extension BackupRequest: Described {
    public static var notes: [String: Note] { ["folder": "full path on the node that owns the machine; made if it is not there"] }
}

extension MachineBackup: Described {
    public static var notes: [String: Note] {
        [
            "definition": "path of a definition file",
            "images": "path of a raw image of each disk, by its name",
        ]
    }
}

extension SnapshotRequest: Described {}

extension MachineSnapshot: Described {
    public static var notes: [String: Note] { ["disks": "the disks that it has, by their names, also those that were taken out since"] }
}

extension DeletedMachineStatus: Described { public static var notes: [String: Note] { ["byteCount": "of all its disks"] } }

extension RestoreMachineRequest: Described {
    public static var notes: [String: Note] {
        ["name": "absent: the VM's former name. Under a different name, network adapters whose MAC address is in use get a new one"]
    }
}

extension AddImageRequest: Described {
    public static var notes: [String: Note] {
        [
            "path": "of a disk image on the node that is asked; or http(s)://..., which the node loads",
            "volume": "label of a Cluster Shared Volume; without it the one with the most room",
        ]
    }
}

extension ImageStatus: Described {
    public static var notes: [String: Note] {
        [
            "byteCount": "of the disk that the image holds",
            "digest": "SHA-256 of these bytes, in hexadecimal digits; absent while it is not whole",
            "usedBy": "machines that have it in a drive",
            "note": "how far it is, while it is not whole",
        ]
    }
}

extension LibraryImage: Described {
    public static var notes: [String: Note] {
        [
            "addedAt": .init(.integer(minimum: nil), "milliseconds since 1970"),
            "maker": "the node that makes it",
        ]
    }
}

extension RoomOrder: Described {
    public static var schema: Schema {
        .oneOf([
            .enumCase("extend", [Schema.property("machine", VMName.self), .init("disks", .map(.unsigned), "bytes, by name")]),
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

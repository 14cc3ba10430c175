import ClusterModel

extension VolumeState: Described {}
extension VolumeRequest: Described {
    public static var notes: [String: Note] { ["volume": "Label or disk ID."] }
}
extension BackendSummary.Kind: Described {}
extension BackendSummary: Described {
    public static var notes: [String: Note] {
        ["location": "Path, or POOL/IMAGE.", "node": "Node of a local disk.", "user": "Ceph user. The key is never returned."]
    }
}
extension RBDImage: Described {
    public static var notes: [String: Note] {
        ["monitors": "Monitor addresses, as in Ceph's mon_host option.", "user": "Ceph user.", "key": "Key of the Ceph user, in base64."]
    }
}
extension AddLocalVolumeRequest: Described {
    public static var notes: [String: Note] {
        [
            "path": "Absolute path of a directory, file or block device on the node.",
            "byteCount": "Size of a new file. Absent for a block device or an existing volume.",
        ]
    }
}
extension AddCephVolumeRequest: Described {
    public static var notes: [String: Note] { ["byteCount": "Size of a new image. Absent for an existing image."] }
}
extension UpdateCephVolumeRequest: Described {
    public static var notes: [String: Note] {
        [
            "volume": "Label or disk ID.", "monitors": "Absent to keep the monitors.", "user": "Absent to keep the user.",
            "key": "Absent to keep the key.",
        ]
    }
}
extension GrowVolumeRequest: Described {
    public static var notes: [String: Note] {
        ["volume": "Label or disk ID.", "byteCount": "New size of a local file or Ceph image. Absent if the disk has grown already."]
    }
}
extension DrainVolumeRequest: Described {
    public static var notes: [String: Note] {
        ["volume": "Label or disk ID.", "destination": "Label or disk ID. Absent for the volume with the most free space."]
    }
}
extension VolumeStepRequest: Described {
    public static var notes: [String: Note] { ["index": "Configuration log entry that the node must apply first."] }
}
extension VolumeStep: Described {
    public static var schema: Schema {
        let disk = Schema.property("disk", DiskID.self)
        return .oneOf([
            .enumCase("rescan", [disk, .init("byteCount", .unsigned)]),
            .enumCase("evacuate", [.init("machine", .uuid), disk, .init("destination", .text())]),
            .enumCase("reopenImages", [.init("machine", .uuid)]), .enumCase("release", [disk]),
            .enumCase("probe", [disk, Schema.property("image", RBDImage.self)]), .enumCase("syncBackend", [disk]),
        ])
    }
}
extension Schema {
    static var transferSubject: Schema {
        .oneOf([
            .enumCase("image", [Schema.property("name", ImageName.self), .init("digest", .text())]),
            .enumCase("deletedDisk", [.init("machine", .uuid), .init("epoch", .unsigned), .init("disk", .text())]),
        ])
    }
}

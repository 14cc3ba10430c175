import ClusterModel

extension VolumeState: Described {}
extension VolumeRequest: Described {
    public static var notes: [String: Note] { ["volume": "Label or disk ID."] }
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

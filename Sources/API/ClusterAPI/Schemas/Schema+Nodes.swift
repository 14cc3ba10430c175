import ClusterModel

extension Acceleration: Described {}
extension HostPackage: Described {}

extension NodeFacts: Described {
    public static var notes: [String: Note] {
        [
            "acceleration": "found by starting a tiny guest",
            "accelerationEvidence": "why this acceleration is used",
            "cpuFeatures": "what a guest's processor can have here, as QEMU calls it",
            "accelerationProblem": "why KVM does not work on a node that requires it; such a node accepts no VMs",
            "accelerations": "accelerators with which the node can receive a running VM",
            "cpuAddressBits": "width of the host's physical addresses",
            "vhostNetProblem": "why VMs under KVM get no vhost-net",
            "cpuVendor": "GenuineIntel or AuthenticAMD",
            "acceptsPostCopy": "whether its kernel lets QEMU receive by post-copy",
            "bridgeDelays": "seconds until a machine that moves here is heard on a bridge, where spanning tree is on",
            "networks": "what it has of the networks of the cluster, by their names",
            "unlinkedBridges": "bridges whose way out of the node has no link",
            "isCompared": "whether what runs there was compared with the cluster's configuration",
            "missingPackages": "Debian packages that machines of some kinds need, and that are not installed there",
            "memoryAvailableMiB": "what a new machine can have, without what those there have not touched yet and a reserve",
            "memoryPromisedMiB": "what the machines that run there were promised, with what QEMU needs",
            "layouts": .init(.list(.integer(minimum: 1)), "sets of devices that it can build; absent for 1 only"),
        ]
    }
}

extension NodeStatus: Described {
    public static var notes: [String: Note] {
        [
            "facts": "absent when the node did not answer",
            "problem": "why it did not answer",
            "state": "as the cluster's configuration has it",
        ]
    }
}

extension DiskID: Described { public static var schema: Schema { .text() } }

extension Extent: Described {}

extension NamedExtent: Described { public static var notes: [String: Note] { ["name": "MACHINE/DISK"] } }

extension OwnershipSlot: Described {}

extension DiskContent: Described {
    public static var schema: Schema {
        .oneOf([
            .enumCase("empty"),
            .enumCase("clusterSharedVolume", [.init("id", .uuid), .init("label", .text())]),
            .enumCase("foreign", [.init("description", .text(), "what was recognised")]),
            .enumCase("damaged", [.init("description", .text(), "what is wrong")]),
        ])
    }
}

extension SharedDiskStatus: Described {
    public static var notes: [String: Note] {
        [
            "freeByteCount": "only of a Cluster Shared Volume",
            "grownByteCount": "the size of the LUN, if it has grown and byteCount has not followed yet",
            "deletedExtents": "the extents that belong to deleted VMs", "extentLimit": "how many extents the volume can hold",
            "deletedByteCount": "held by deleted machines, and free as soon as somebody needs it",
        ]
    }
}

extension InitializeDiskRequest: Described {
    public static var notes: [String: Note] {
        [
            "label": "how operators will call the volume",
            "force": "destroy foreign content",
        ]
    }
}

extension APIError: Described {
    public static var notes: [String: Note] {
        [
            "message": "what happened and what to do, in sentences",
            "node": "the node that says so",
        ]
    }
}

extension APIError.Code: Described {}

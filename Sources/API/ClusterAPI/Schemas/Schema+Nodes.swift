import ClusterModel

extension Acceleration: Described {}
extension HostPackage: Described {}

extension NodeFacts: Described {
    public static var notes: [String: Note] {
        [
            "acceleration": "Accelerator, detected by starting a minimal guest.",
            "accelerationEvidence": "Why this accelerator is used.",
            "cpuFeatures": "CPU features that are available to guests on this node, by their QEMU names.",
            "accelerationProblem": "Why KVM does not work on a node that requires it. Such a node accepts no VMs.",
            "accelerations": "Accelerators with which the node can receive a running VM.",
            "cpuAddressBits": "Width of the host's physical addresses.",
            "vhostNetProblem": "Why VMs under KVM cannot use vhost-net.",
            "cpuVendor": "GenuineIntel or AuthenticAMD.",
            "acceptsPostCopy": "Whether the host kernel allows QEMU to receive post-copy migrations.",
            "bridgeDelays": "For each bridge with spanning tree enabled, the seconds until a VM that migrates to this node is reachable.",
            "networks": "Status of the VM networks on the node, by network name.",
            "unlinkedBridges": "Bridges whose uplink has no link.",
            "bridgeFaults": "Bridges that are down or have no forwarding uplink, by name. A routed or host-only bridge has no uplink.",
            "isCompared": "Whether the VMs running on the node have been reconciled with the cluster configuration.",
            "missingPackages": "Debian packages that some types of VMs need and that are not installed on the node.",
            "memoryAvailableMiB": "Memory available for a new VM. Excludes a host reserve and committed memory that VMs have not used yet.",
            "memoryPromisedMiB": "Memory committed to the running VMs, including QEMU overhead.",
            "layouts": .init(.list(.integer(minimum: 1)), "Device layouts that the node supports. Absent if it supports only layout 1."),
        ]
    }
}

extension NodeCondition: Described {
    public static var notes: [String: Note] {
        [
            "hasWitnessAccess": "Absent if there is no witness or the access is unknown.",
            "missingFiles": "Kernel and firmware files that VMs need and QEMU cannot read. Absent if unknown.",
            "facilityFaults": "Faults of the programs, devices and directories that VMs need, by facility.",
            "repositoryFaults": "Faults of the repositories that VMs are being restored from, by location.",
            "fenceDevices": "Whether the node can use the fence device of another node, by node name. Untested devices are omitted.",
            "links": "Storage paths, uplinks, and the cluster links that are down.",
        ]
    }
}
extension VolumeCondition: Described {
    public static var notes: [String: Note] {
        ["writeFault": "Why a test write has not succeeded.", "osdFault": "Why not all OSDs of the Ceph pool have responded."]
    }
}
extension NodeFault: Described {}
extension NodeFault.Severity: Described {}
extension BridgeFault: Described {}
extension BridgeFault.Kind: Described {}
extension VolumeCondition.Access: Described {}
extension BackendCondition: Described {
    public static var notes: [String: Note] { ["canFence": "Whether the node can fence a Ceph client. Absent if unknown."] }
}
extension BackendProblem: Described {}
extension BackendProblem.Kind: Described {}
extension LinkCondition: Described {}
extension LinkCondition.Kind: Described {}

extension NodeStatus: Described {
    public static var notes: [String: Note] {
        [
            "facts": "Absent if the node did not respond.",
            "problem": "Why the node did not respond.",
            "state": "State of the node in the cluster configuration.",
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
            .enumCase("foreign", [.init("description", .text(), "The content that was detected.")]),
            .enumCase("damaged", [.init("description", .text(), "Description of the damage.")]),
        ])
    }
}

extension SharedDiskStatus: Described {
    public static var notes: [String: Note] {
        [
            "freeByteCount": "Free space. Set only for a volume.",
            "grownByteCount": "Size of the LUN, if the LUN has grown and byteCount has not been updated yet.",
            "deletedExtents": "The extents that belong to deleted VMs.", "extentLimit": "Maximum number of extents on the volume.",
            "deletedByteCount": "Space used by deleted VMs. It is freed when it is needed.",
            "backend": "Absent for a LUN of the SAN.",
            "leasedBy": "Nodes that still use an image or freed space on the volume. That space is not reused yet.",
            "pendingDiscardByteCount": "Free space that has not been returned to Ceph yet.",
        ]
    }
}

extension InitializeDiskRequest: Described {
    public static var notes: [String: Note] {
        [
            "label": "Label for the new volume.",
            "force": "Destroy existing data on the disk.",
        ]
    }
}

extension APIError: Described {
    public static var notes: [String: Note] {
        [
            "message": "Description of the error and what to do.",
            "node": "Node that reported the error.",
        ]
    }
}

extension APIError.Code: Described {}

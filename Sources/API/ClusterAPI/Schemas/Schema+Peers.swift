import ClusterModel

extension AllocationRequest: Described {}

extension IncomingOffer: Described {
    public static var notes: [String: Note] {
        [
            "layout": .init(.integer(minimum: 1), "Device layout that the VM was booted with. Absent for layout 1."),
            "concurrency": "How many migrations the source runs at a time.",
            "hasRelay": "Whether the source can send through a relay.",
        ]
    }
}

extension IncomingCheck: Described {}

extension IncomingReady: Described {
    public static var notes: [String: Note] { ["isRelay": "Whether a relay listens on the port instead of QEMU."] }
}

extension CapturedFrame: Described {
    public static var notes: [String: Note] {
        [
            "bytes": .init(.text(format: "byte"), "A virtio_net_hdr (10 bytes) and the Ethernet frame, in Base64.")
        ]
    }
}

extension ResumeRequest: Described {
    public static var notes: [String: Note] {
        ["loan": "If set, the source writes the VM's disks through this node. Absent to run the VM."]
    }
}

extension ResumeRequest.Loan: Described {
    public static var schema: Schema { .choice(["begin", "end"]) }
    public static var schemaName: String? { "DiskLoan" }
}

extension FenceOrder: Described {
    public static var notes: [String: Note] {
        [
            "loss": "Index of the configuration log entry that recorded the node failure.",
            "disks": "Volumes to fence the node from. Absent for all volumes.",
        ]
    }
}

extension FenceReply: Described {}

extension ResumeReply: Described {
    public static var notes: [String: Note] {
        ["returnedEpoch": "Set if the received copy no longer existed and ownership was returned to the source."]
    }
}

extension FrameDelivery: Described {}

extension BitmapDelivery: Described {
    public static var notes: [String: Note] { ["bytes": .init(.text(format: "byte"), "A chunk of a qcow2 image, in Base64.")] }
}

extension FrameReply: Described {}

extension DiscardRequest: Described {}

extension IncomingState: Described {}

extension IncomingState.Phase: Described {
    public static var schema: Schema { .choice(["waiting", "receiving", "received", "running", "failed", "unknown"]) }
    public static var schemaName: String? { "IncomingPhase" }
}

extension LinkTestReady: Described {}

/// Work that QEMU does beside the guest, as `query-jobs` lists it.
public struct QMPJob: Hashable, Sendable, Decodable {
    public var id: String
    public var status: QMPJobStatus
    /// In whatever the job counts, up to ``total``.
    public var current: UInt64
    public var total: UInt64
    /// Why it failed; nil for one that did not, or has not ended.
    public var error: String?

    enum CodingKeys: String, CodingKey {
        case id, status, error
        case current = "current-progress"
        case total = "total-progress"
    }
}

extension QMPCommands {
    public struct QueryJobs: QMPCommand {
        public typealias Reply = [QMPJob]
        public static let name = "query-jobs"
    }
    public struct JobDismiss: QMPCommand {
        public static let name = "job-dismiss"
        public var id: String
    }
    public struct JobCancel: QMPCommand {
        public static let name = "job-cancel"
        public var id: String
    }
    public struct JobResume: QMPCommand {
        public static let name = "job-resume"
        public var id: String
    }
    public struct BlockStream: QMPCommand {
        public static let name = "block-stream"
        public var id: String
        public var device: String
        var onError = "stop"
        enum CodingKeys: String, CodingKey {
            case device
            case id = "job-id"
            case onError = "on-error"
        }
    }
    public struct DeleteSnapshot: QMPCommand {
        public typealias Reply = QMPBlockNode.Snapshot
        public static let name = "blockdev-snapshot-delete-internal-sync"
        public var device: String
        public var name: String
    }
    /// Several things at one moment, or none of them.
    public struct Transaction: QMPCommand {
        public static let name = "transaction"
        public var actions: [Action]

        public struct Action: Hashable, Sendable, Encodable {
            public var type: String
            public var data: [String: QMPValue]
        }
    }
}

extension QMPCommand where Self == QMPCommands.QueryJobs { public static var queryJobs: Self { Self() } }
extension QMPCommand where Self == QMPCommands.JobDismiss {
    /// Forgets a job that has ended.
    public static func jobDismiss(id: String) -> Self { Self(id: id) }
}
extension QMPCommand where Self == QMPCommands.JobCancel {
    public static func jobCancel(id: String) -> Self { Self(id: id) }
}
extension QMPCommand where Self == QMPCommands.JobResume {
    /// Refused unless an error or an order has paused it.
    public static func jobResume(id: String) -> Self { Self(id: id) }
}
extension QMPCommand where Self == QMPCommands.BlockStream {
    /// Begins to copy into an image all that it still reads from its backing node, which it has no more afterwards. At an error the job pauses.
    ///
    /// It is gone when it has ended: one that stays listed keeps a filter without a child, of which QEMU 7.2 dies at `query-named-block-nodes`.
    public static func blockStream(id: String, into node: String) -> Self { Self(id: id, device: node) }
}
extension QMPCommand where Self == QMPCommands.DeleteSnapshot {
    /// - Parameter node: A qcow2 image.
    public static func deleteSnapshot(_ name: String, of node: String) -> Self { Self(device: node, name: name) }
}
extension QMPCommand where Self == QMPCommands.Transaction {
    /// Has qcow2 images keep what they hold at this moment.
    public static func takeSnapshot(_ name: String, of nodes: [String]) -> Self {
        Self(actions: nodes.map { .init(type: "blockdev-snapshot-internal-sync", data: ["device": .string($0), "name": .string(name)]) })
    }

    /// Begins to copy nodes into others, all as they are at this moment, while the guest goes on. Each job is called as its target, and stays
    /// listed until it is dismissed.
    ///
    /// - Parameter bitmaps: Limits the job of a node to the ranges in this bitmap.
    public static func backUp(_ targets: [(node: String, target: String)], bitmaps: [String: String] = [:]) -> Self {
        Self(
            actions: targets.map { node, target in
                var action = Self.Action(
                    type: "blockdev-backup",
                    data: [
                        "job-id": .string(target), "device": .string(node), "target": .string(target), "sync": "full",
                        "auto-dismiss": false,
                        // The guest's writes queue behind what goes to the same target. With 64 at a time, as by default, they wait for 0.6 s where that takes
                        // 100 MB a second, with 4 for 0.07 s.
                        "x-perf": ["max-workers": 4],
                    ])
                if let bitmap = bitmaps[node] {
                    action.data.merge(["sync": "bitmap", "bitmap": .string(bitmap), "bitmap-mode": "never"]) { $1 }
                }
                return action
            })
    }
}

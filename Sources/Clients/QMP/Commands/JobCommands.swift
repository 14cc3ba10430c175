import ClusterModel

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
            public var data: [String: JSONValue]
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
        Self(actions: nodes.map { .init(type: "blockdev-snapshot-internal-sync", data: ["device": .text($0), "name": .text(name)]) })
    }

    /// Starts backup jobs at one instant. Each job stays listed until it is dismissed.
    public static func backUp(_ jobs: [QMPBackupJob]) -> Self {
        Self(
            actions: jobs.map { job in
                var data: [String: JSONValue] = [
                    "job-id": .text(job.id), "device": .text(job.source), "target": .text(job.target), "sync": "full",
                    "auto-dismiss": false, "x-perf": ["max-workers": .integer(job.workers)],
                ]
                if let bitmap = job.bitmap { data.merge(["sync": "bitmap", "bitmap": .text(bitmap), "bitmap-mode": "never"]) { $1 } }
                return Self.Action(type: "blockdev-backup", data: data)
            })
    }
}

/// A job that copies one block node to another.
public struct QMPBackupJob: Sendable {
    public var id: String
    public var source: String
    public var target: String
    /// A bitmap of the source with the ranges to copy; nil copies everything.
    public var bitmap: String?
    /// The number of concurrent requests. The guest's writes queue behind them: at 100 MB/s, for 0.07 s with 4 requests of 1 MiB, and
    /// for 0.6 s with QEMU's default of 64.
    public var workers: Int64 = 4

    /// Describes a full copy.
    public init(id: String, source: String, target: String) { (self.id, self.source, self.target) = (id, source, target) }
}

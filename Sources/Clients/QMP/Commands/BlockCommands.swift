import ClusterModel

/// A node of the block layer, as `query-named-block-nodes` lists it and `query-block` shows what is inserted.
public struct QMPBlockNode: Hashable, Sendable, Decodable {
    public var nodeName: String?
    /// "raw", "nbd", "iscsi", "qcow2", …
    public var driver: String
    /// What it reads from, as QEMU describes it.
    public var file: String
    public var isReadOnly: Bool
    public var image: Image
    /// nil for none.
    public var bitmaps: [Bitmap]?

    public struct Image: Hashable, Sendable, Decodable {
        public var filename: String
        public var format: String
        /// Size that the guest sees.
        public var virtualSizeBytes: UInt64
        /// nil for none.
        public var snapshots: [Snapshot]?
        enum CodingKeys: String, CodingKey {
            case filename, format, snapshots
            case virtualSizeBytes = "virtual-size"
        }
    }
    /// What an image keeps of an earlier time.
    public struct Snapshot: Hashable, Sendable, Decodable {
        public var name: String
        /// Since 1970.
        public var seconds: Int64
        enum CodingKeys: String, CodingKey {
            case name
            case seconds = "date-sec"
        }
    }
    enum CodingKeys: String, CodingKey {
        case file, image
        case bitmaps = "dirty-bitmaps"
        case nodeName = "node-name"
        case driver = "drv"
        case isReadOnly = "ro"
    }
}

/// What was done to a node of the block layer since QEMU started, as `query-blockstats` lists it.
public struct QMPBlockStatistics: Hashable, Sendable, Decodable {
    public var nodeName: String?
    /// Behind the last byte of all that was written, or tried to be.
    public var writtenEnd: UInt64

    private enum Keys: String, CodingKey {
        case stats
        case nodeName = "node-name"
    }
    private struct Statistics: Decodable {
        var end: UInt64
        enum CodingKeys: String, CodingKey { case end = "wr_highest_offset" }
    }
    public init(from decoder: any Decoder) throws {
        let members = try decoder.container(keyedBy: Keys.self)
        nodeName = try members.decodeIfPresent(String.self, forKey: .nodeName)
        writtenEnd = try members.decode(Statistics.self, forKey: .stats).end
    }
}

/// A disk or drive of the guest, as `query-block` lists it.
public struct QMPBlockDevice: Hashable, Sendable, Decodable {
    /// Whether a request has failed ("failed", "nospace"). With `-blockdev`, QEMU keeps this status after the guest resumes.
    public var hasFailed: Bool

    private enum Keys: String, CodingKey { case status = "io-status" }
    public init(from decoder: any Decoder) throws {
        let status = try decoder.container(keyedBy: Keys.self).decodeIfPresent(String.self, forKey: .status)
        hasFailed = status.map { $0 != "ok" } ?? false
    }
}

extension QMPCommands {
    public struct QueryBlock: QMPCommand {
        public typealias Reply = [QMPBlockDevice]
        public static let name = "query-block"
    }
    public struct QueryNamedBlockNodes: QMPCommand {
        public typealias Reply = [QMPBlockNode]
        public static let name = "query-named-block-nodes"
        public var flat: Bool
    }
    public struct QueryBlockStats: QMPCommand {
        public typealias Reply = [QMPBlockStatistics]
        public static let name = "query-blockstats"
        public var queryNodes = true
        enum CodingKeys: String, CodingKey { case queryNodes = "query-nodes" }
    }
    public struct BlockSetWriteThreshold: QMPCommand {
        public static let name = "block-set-write-threshold"
        public var nodeName: String
        public var threshold: UInt64
        enum CodingKeys: String, CodingKey {
            case nodeName = "node-name"
            case threshold = "write-threshold"
        }
    }
    public struct BlockdevAdd: QMPCommand {
        public static let name = "blockdev-add"
        public var options: [String: JSONValue]
        public func encode(to encoder: any Encoder) throws { try options.encode(to: encoder) }
    }
    public struct BlockdevDel: QMPCommand {
        public static let name = "blockdev-del"
        public var nodeName: String
        enum CodingKeys: String, CodingKey { case nodeName = "node-name" }
    }
    public struct BlockResize: QMPCommand {
        public static let name = "block_resize"
        public var nodeName: String
        public var size: UInt64
        enum CodingKeys: String, CodingKey {
            case size
            case nodeName = "node-name"
        }
    }
}

extension QMPCommand where Self == QMPCommands.QueryBlock { public static var queryBlock: Self { Self() } }
extension QMPCommand where Self == QMPCommands.QueryNamedBlockNodes {
    /// Every node, each without its backing chain.
    public static var queryNamedBlockNodes: Self { Self(flat: true) }
}
extension QMPCommand where Self == QMPCommands.QueryBlockStats {
    /// Of every node.
    public static var queryBlockStatistics: Self { Self() }
}
extension QMPCommand where Self == QMPCommands.BlockSetWriteThreshold {
    /// Sends the event `BLOCK_WRITE_THRESHOLD`, once, when a node is written beyond so many bytes from its start.
    public static func tellOfWrites(to nodeName: String, beyond threshold: UInt64) -> Self {
        Self(nodeName: nodeName, threshold: threshold)
    }
}
extension QMPCommand where Self == QMPCommands.BlockdevAdd {
    /// Adds a node. `options` are `BlockdevOptions` (qapi/block-core.json): "driver", "node-name" and those of the driver.
    public static func blockdevAdd(_ options: [String: JSONValue]) -> Self { Self(options: options) }
}
extension QMPCommand where Self == QMPCommands.BlockdevDel {
    public static func blockdevDel(nodeName: String) -> Self { Self(nodeName: nodeName) }
}
extension QMPCommand where Self == QMPCommands.BlockResize {
    /// Tells the guest about the new size of a node, in bytes.
    public static func blockResize(nodeName: String, to size: UInt64) -> Self { Self(nodeName: nodeName, size: size) }
}

import ClusterModel

extension QMPBlockNode {
    /// In which QEMU notes where a node is written.
    public struct Bitmap: Hashable, Sendable, Decodable {
        /// nil for one that QEMU has for itself.
        public var name: String?
        /// False when it was told to stop, which keeps what is noted.
        public var isRecording: Bool
        /// The size of the blocks that are marked as written.
        public var dirtyBytes: UInt64
        /// The bytes that one bit covers.
        public var granularity: UInt32
        enum CodingKeys: String, CodingKey {
            case name, granularity
            case dirtyBytes = "count"
            case isRecording = "recording"
        }
    }
}

extension QMPCommands {
    public struct BitmapAdd: QMPCommand {
        public static let name = "block-dirty-bitmap-add"
        public var node: String
        public var name: String
        public var granularity: UInt32
    }
    public struct BitmapMerge: QMPCommand {
        public static let name = "block-dirty-bitmap-merge"
        public var node: String
        public var target: String
        public var bitmaps: [String]
    }
    public struct BitmapDisable: QMPCommand {
        public static let name = "block-dirty-bitmap-disable"
        public var node: String
        public var name: String
    }
    public struct BitmapRemove: QMPCommand {
        public static let name = "block-dirty-bitmap-remove"
        public var node: String
        public var name: String
    }
}

extension QMPCommand where Self == QMPCommands.BitmapAdd {
    /// Notes from now on where a node is written.
    ///
    /// - Parameter granularity: In bytes, a power of two.
    public static func bitmapAdd(_ name: String, to node: String, granularity: UInt32) -> Self {
        Self(node: node, name: name, granularity: granularity)
    }
}
extension QMPCommand where Self == QMPCommands.BitmapMerge {
    /// Adds the content of one bitmap to another. The granularities can differ. Unlike a transaction, it does not wait for disk I/O.
    public static func bitmapMerge(_ source: String, into target: String, of node: String) -> Self {
        Self(node: node, target: target, bitmaps: [source])
    }
}
extension QMPCommand where Self == QMPCommands.Transaction {
    /// Atomically adds a recording bitmap that starts with the union of `sources`: bitmap names, by nodes of the same size.
    public static func bitmapUnion(
        _ sources: [String: String], to name: String, of node: String, granularity: UInt32, isPersistent: Bool
    ) -> Self {
        let bitmaps = sources.sorted { $0.key < $1.key }.map { JSONValue.object(["node": .text($0.key), "name": .text($0.value)]) }
        return Self(actions: [
            .init(
                type: "block-dirty-bitmap-add",
                data: [
                    "node": .text(node), "name": .text(name), "granularity": .integer(Int64(granularity)),
                    "persistent": .boolean(isPersistent),
                ]),
            .init(type: "block-dirty-bitmap-merge", data: ["node": .text(node), "target": .text(name), "bitmaps": .list(bitmaps)]),
        ])
    }
}
extension QMPCommand where Self == QMPCommands.BitmapDisable {
    public static func bitmapDisable(_ name: String, of node: String) -> Self { Self(node: node, name: name) }
}
extension QMPCommand where Self == QMPCommands.BitmapRemove {
    public static func bitmapRemove(_ name: String, of node: String) -> Self { Self(node: node, name: name) }
}

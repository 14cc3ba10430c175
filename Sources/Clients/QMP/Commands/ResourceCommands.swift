import ClusterModel

extension QMPCommands {
    /// Limits the requests of the guest to a disk (qapi/block.json). Block jobs and exports are not limited.
    public struct BlockSetIOThrottle: QMPCommand {
        public static let name = "block_set_io_throttle"
        var arguments: [String: JSONValue]

        public func encode(to encoder: any Encoder) throws { try arguments.encode(to: encoder) }
    }

    /// Reads the memory statistics that a guest last sent to its balloon (docs/interop/virtio-balloon-stats.rst).
    public struct QueryBalloonStatistics: QMPCommand {
        /// The reply of QEMU.
        public struct Reply: Decodable, Sendable {
            /// By names such as `stat-total-memory`. A value that the guest has not sent is `UInt64.max`.
            public var stats: [String: UInt64]
        }
        public static let name = "qom-get"
        var path: String
        var property = "guest-stats"
    }
}

extension QMPCommand where Self == QMPCommands.BlockSetIOThrottle {
    /// Sets the limits of a disk for reads and writes together. nil removes a limit.
    public static func throttle(device path: String, iops: Int?, bytesPerSecond: UInt64?) -> Self {
        let unlimited = JSONValue.integer(0)
        return Self(arguments: [
            "id": .text(path), "iops": .integer(Int64(iops ?? 0)), "bps": .unsigned(bytesPerSecond ?? 0),
            "iops_rd": unlimited, "iops_wr": unlimited, "bps_rd": unlimited, "bps_wr": unlimited,
        ])
    }
}

extension QMPCommand where Self == QMPCommands.QueryBalloonStatistics {
    /// Reads the statistics from QEMU, without waiting for the guest.
    public static func balloonStatistics(of path: String) -> Self { Self(path: path) }
}

extension QMPCommand where Self == QMPCommands.QOMSet {
    /// Makes QEMU request memory statistics periodically while the guest runs. The setting does not migrate.
    public static func pollBalloon(_ path: String, everySeconds seconds: Int64) -> Self {
        Self(path: path, property: "guest-stats-polling-interval", value: .integer(seconds))
    }
}

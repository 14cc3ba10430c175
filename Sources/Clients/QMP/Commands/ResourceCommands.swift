import ClusterModel

extension QMPCommands {
    /// Limits the requests of the guest to a disk (qapi/block.json). Block jobs and exports are not limited.
    public struct BlockSetIOThrottle: QMPCommand {
        public static let name = "block_set_io_throttle"
        var arguments: [String: JSONValue]

        public func encode(to encoder: any Encoder) throws { try arguments.encode(to: encoder) }
    }

    /// Asks the guest to change its size with its balloon (qapi/machine.json).
    public struct Balloon: QMPCommand {
        public static let name = "balloon"
        var value: UInt64
    }

    /// Reads the size that the guest claims to have.
    public struct QueryBalloon: QMPCommand {
        /// The reply of QEMU.
        public struct Reply: Decodable, Sendable {
            /// The memory of the guest without its balloon, in bytes.
            public var actual: UInt64
        }
        public static let name = "query-balloon"
    }

    /// Reads the memory statistics that a guest last sent to its balloon (docs/interop/virtio-balloon-stats.rst).
    public struct QueryBalloonStatistics: QMPCommand {
        /// The reply of QEMU.
        public struct Reply: Decodable, Sendable {
            /// By names such as `stat-total-memory`. A value that the guest has not sent is `UInt64.max`.
            public var stats: [String: UInt64]
            /// When the guest sent them, in seconds since 1970; 0 if it has sent none.
            public var lastUpdate: Int64?

            enum CodingKeys: String, CodingKey {
                case stats
                case lastUpdate = "last-update"
            }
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

extension QMPCommand where Self == QMPCommands.Balloon {
    /// Sets the target. QEMU does not wait for the guest.
    public static func balloon(guestBytes: UInt64) -> Self { Self(value: guestBytes) }
}

extension QMPCommand where Self == QMPCommands.QueryBalloon {
    /// Reads the size from QEMU, without waiting for the guest.
    public static var queryBalloon: Self { Self() }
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

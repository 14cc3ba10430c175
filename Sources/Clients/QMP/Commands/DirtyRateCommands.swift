/// How `calc-dirty-rate` measures (`DirtyRateMeasureMode`).
public struct QMPDirtyRateMode: QMPNamedValue {
    public let name: String
    public init(name: String) { self.name = name }

    /// Compares samples of pages before and after; cheap, works with every acceleration.
    public static let pageSampling = Self(name: "page-sampling")
    /// Counts every page; KVM only.
    public static let dirtyBitmap = Self(name: "dirty-bitmap")
}

/// `DirtyRateStatus` in qapi/migration.json.
public struct QMPDirtyRateStatus: QMPNamedValue {
    public let name: String
    public init(name: String) { self.name = name }

    public static let unstarted = Self(name: "unstarted")
    public static let measuring = Self(name: "measuring")
    public static let measured = Self(name: "measured")
}

/// Reply of `query-dirty-rate`.
public struct QMPDirtyRate: Hashable, Sendable, Decodable {
    public var status: QMPDirtyRateStatus
    /// Set once ``status`` is ``QMPDirtyRateStatus/measured``. QEMU calls the unit MB/s and counts in MiB.
    public var mebibytesPerSecond: Int64?
    public var mode: QMPDirtyRateMode
    enum CodingKeys: String, CodingKey {
        case status, mode
        case mebibytesPerSecond = "dirty-rate"
    }
}

extension QMPCommands {
    public struct CalcDirtyRate: QMPCommand {
        public static let name = "calc-dirty-rate"
        public var seconds: Int
        public var samplePages: Int?
        public var mode: QMPDirtyRateMode?
        enum CodingKeys: String, CodingKey {
            case mode
            case seconds = "calc-time"
            case samplePages = "sample-pages"
        }
    }
    public struct QueryDirtyRate: QMPCommand {
        public typealias Reply = QMPDirtyRate
        public static let name = "query-dirty-rate"
    }
}

extension QMPCommand where Self == QMPCommands.CalcDirtyRate {
    /// Starts to measure how fast the guest changes memory.
    ///
    /// - Parameters:
    ///   - seconds: How long, 1 to 60.
    ///   - samplePages: Pages per GiB in ``QMPDirtyRateMode/pageSampling``, 128 to 16384; QEMU's default is 512.
    public static func calcDirtyRate(seconds: Int = 1, samplePages: Int? = nil, mode: QMPDirtyRateMode? = nil) -> Self {
        Self(seconds: seconds, samplePages: samplePages, mode: mode)
    }
}
extension QMPCommand where Self == QMPCommands.QueryDirtyRate { public static var queryDirtyRate: Self { Self() } }

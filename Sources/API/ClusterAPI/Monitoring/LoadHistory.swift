public import Foundation

/// How busy or full something was, from one step of time to the next.
public struct LoadHistory: Hashable, Described {
    public enum Figure: String, Hashable, Sendable, Codable, CaseIterable {
        /// 0 to 1, as ``NodeLoad/cpu`` and ``MachineLoad/cpu``.
        case cpu
        /// Bytes in use on a node or in a VM; bytes that the running machines of a cluster were given.
        case memory
        /// Bytes a second that a machine reads and writes.
        case disks
        /// Bytes a second that a machine receives and sends.
        case network
        /// Bytes of a volume that machines and images have.
        case room
    }
    public struct Curve: Hashable, Sendable, Codable {
        /// In the place of a value where nothing was measured.
        public static let unknown = -1.0
        public var figure: Figure
        /// Average of each interval, newest last. -1 means that there is no measurement.
        public var values: [Double]
        public init(figure: Figure, values: [Double]) {
            self.figure = figure
            self.values = values
        }
    }
    /// Time of the first value.
    public var beginsAt: Date
    public var stepSeconds: Int
    public var curves: [Curve]
    public init(beginsAt: Date, stepSeconds: Int, curves: [Curve]) {
        self.beginsAt = beginsAt
        self.stepSeconds = stepSeconds
        self.curves = curves
    }
}

/// Something that is full within a year if it goes on growing as in the last months.
public struct CapacityWarning: Hashable, Described {
    /// Volume label. Absent if the warning is about the memory that the hosts can commit to VMs.
    public var volume: String?
    /// Estimated time when it is full, based on the growth of recent months.
    public var fullAt: Date
    public init(volume: String?, fullAt: Date) {
        self.volume = volume
        self.fullAt = fullAt
    }
}

extension LoadHistory.Figure: Described { public static var schemaName: String? { "LoadFigure" } }
extension LoadHistory.Curve: Described {
    public static var schemaName: String? { "LoadCurve" }
}

/// The progress of a job.
public struct JobProgress: Hashable, Sendable {
    /// The current step, in a few words.
    public var step: String?
    /// From 0 to 1. If it is nil, it is calculated from the byte counts.
    public var fraction: Double?
    /// The data that the current step has processed.
    public var completedBytes: UInt64?
    /// The data of the whole step.
    public var totalBytes: UInt64?
    /// If it is nil, the job measures the rate.
    public var bytesPerSecond: UInt64?

    /// Creates a report. Omit what is unknown.
    public init(
        step: String? = nil, fraction: Double? = nil, completedBytes: UInt64? = nil, totalBytes: UInt64? = nil,
        bytesPerSecond: UInt64? = nil
    ) {
        self.step = step
        self.fraction = fraction
        self.completedBytes = completedBytes
        self.totalBytes = totalBytes
        self.bytesPerSecond = bytesPerSecond
    }

    /// The progress of another task.
    public init(_ task: ClusterTask) {
        self.init(
            step: task.step, fraction: task.fraction, completedBytes: task.completedBytes, totalBytes: task.totalBytes,
            bytesPerSecond: task.bytesPerSecond)
    }

    /// Whether work was done since an earlier report.
    public func hasAdvanced(since earlier: JobProgress) -> Bool {
        step != earlier.step || fraction != earlier.fraction || completedBytes != earlier.completedBytes
    }

    /// Returns the task with this progress and the remaining time.
    public func applied(to task: ClusterTask) -> ClusterTask {
        var task = task
        (task.step, task.fraction, task.remainingSeconds) = (step, fraction, nil)
        (task.completedBytes, task.totalBytes, task.bytesPerSecond) = (completedBytes, totalBytes, bytesPerSecond)
        guard let completedBytes, let totalBytes, totalBytes > 0 else { return task }
        let completed = min(completedBytes, totalBytes)
        task.fraction = fraction ?? Double(completed) / Double(totalBytes)
        if let bytesPerSecond, bytesPerSecond > 0 {
            task.remainingSeconds = (Double(totalBytes - completed) / Double(bytesPerSecond)).rounded(.up)
        }
        return task
    }
}

/// Calculates a moving average of the rate from readings of a byte counter.
struct RateEstimator {
    private static let window = Duration.seconds(20)
    private static let interval = Duration.seconds(1)
    private var samples: [(time: Duration, bytes: UInt64)] = []

    /// Adds a reading. A counter that decreases starts a new measurement.
    ///
    /// - Returns: Bytes per second; nil until the readings cover one second.
    mutating func add(_ bytes: UInt64, at time: Duration) -> UInt64? {
        if let last = samples.last, bytes < last.bytes { samples = [] }
        if samples.last.map({ time - $0.time >= Self.interval }) ?? true { samples.append((time, bytes)) }
        while samples.count > 1, time - samples[1].time >= Self.window { samples.removeFirst() }
        guard let first = samples.first, time - first.time >= Self.interval else { return nil }
        return UInt64(exactly: (Double(bytes - first.bytes) / ((time - first.time) / .seconds(1))).rounded())
    }
}

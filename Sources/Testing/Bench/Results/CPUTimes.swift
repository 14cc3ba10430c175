/// The time that all CPUs of the host have spent since it started, in clock ticks.
struct CPUTimes {
    private let total: Double
    private let idle: Double
    private let stolen: Double

    /// Reads the first line of `/proc/stat`.
    init() throws(BenchError) {
        let fields = (text("/proc/stat") ?? "").prefix { $0 != "\n" }.split(separator: " ").compactMap { Double($0) }
        guard fields.count >= 8 else { throw BenchError("Failed to read the CPU times from /proc/stat.") }
        // The later fields count guests, which the first two include.
        total = fields.prefix(8).reduce(0, +)
        idle = fields[3] + fields[4]
        stolen = fields[7]
    }

    /// The percentage of all CPUs that the hypervisor of this computer withheld.
    func steal(since earlier: CPUTimes) -> Double { 100 * (stolen - earlier.stolen) / max(total - earlier.total, 1) }

    /// The percentage of all CPUs that was in use.
    func usage(since earlier: CPUTimes) -> Double { 100 - 100 * (idle - earlier.idle) / max(total - earlier.total, 1) }
}

import Foundation

/// What the kernel counts: proc(5). Each is read from one file, so that a hundred machines cost a few milliseconds.
enum KernelCounters {
    /// The unit of ``Processors`` and ``Process``; a hundred on every Linux of today.
    static let ticksPerSecond = Double(sysconf(Int32(_SC_CLK_TCK)))

    /// Time of all processors together since the host booted, in ticks.
    struct Processors: Hashable, Sendable {
        /// All but ``idle``, that of guests included.
        var busy: UInt64
        /// Also while a disk is waited for.
        var idle: UInt64
    }

    /// The number of logical CPUs that are online.
    static var cpuCount: Int { sysconf(Int32(_SC_NPROCESSORS_ONLN)) }

    struct Process: Hashable, Sendable {
        /// Processor time of all its threads, in ticks.
        var ticks: UInt64
        /// Its memory that is in RAM.
        var residentBytes: UInt64
    }

    /// - Parameter text: /proc/stat.
    static func processors(in text: String) -> Processors? {
        guard let line = text.split(separator: "\n", maxSplits: 1).first, line.hasPrefix("cpu ") else { return nil }
        // user, nice, system, idle, iowait, irq, softirq, steal; what follows is contained in user and nice.
        let ticks = line.split(separator: " ").dropFirst().prefix(8).compactMap { UInt64($0) }
        guard ticks.count >= 4 else { return nil }
        let idle = ticks[3] + (ticks.count > 4 ? ticks[4] : 0)
        return Processors(busy: ticks.reduce(0, +) - idle, idle: idle)
    }

    /// - Parameter text: /proc/PID/stat.
    static func process(in text: String) -> Process? {
        // The command between the parentheses may hold anything; fields are counted from its end, which is before the third.
        guard let parenthesis = text.lastIndex(of: ")") else { return nil }
        let fields = text[text.index(after: parenthesis)...].split(separator: " ")
        // utime, stime and rss are fields 14, 15 and 24.
        guard fields.count > 21, let user = UInt64(fields[11]), let system = UInt64(fields[12]), let pages = UInt64(fields[21]) else {
            return nil
        }
        return Process(ticks: user + system, residentBytes: pages * UInt64(sysconf(Int32(_SC_PAGESIZE))))
    }

    /// What each interface received and sent since it was made, in bytes.
    ///
    /// - Parameter text: /proc/net/dev. It shows the interfaces of this network namespace, whatever is mounted at /sys.
    static func interfaces(in text: String) -> [String: (received: UInt64, sent: UInt64)] {
        var all: [String: (received: UInt64, sent: UInt64)] = [:]
        for line in text.split(separator: "\n") {
            // Names may hold a colon, numbers do not. The two lines of the head have none.
            guard let colon = line.lastIndex(of: ":") else { continue }
            let numbers = line[line.index(after: colon)...].split(separator: " ")
            guard numbers.count >= 16, let received = UInt64(numbers[0]), let sent = UInt64(numbers[8]) else { continue }
            all[line[..<colon].trimmingCharacters(in: .whitespaces)] = (received, sent)
        }
        return all
    }
}

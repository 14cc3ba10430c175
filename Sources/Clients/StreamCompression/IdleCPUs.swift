import Glibc

/// Counts the CPUs that no thread needs at this instant.
///
/// A low priority would not protect the guests, because priorities apply only within a cgroup and each VM has its own.
enum IdleCPUs {
    private static let total = sysconf(Int32(_SC_NPROCESSORS_ONLN))
    private static let loadFile = open("/proc/loadavg", O_RDONLY | O_CLOEXEC)

    /// Includes the CPU of the calling thread. It is zero if the kernel does not report its runnable threads.
    @Sendable static func count() -> Int {
        var text = [UInt8](repeating: 0, count: 64)
        let length = max(pread(loadFile, &text, text.count, 0), 0)
        // proc_loadavg(5): "0.20 0.18 0.12 RUNNABLE/ALL PID".
        let field = text[..<length].prefix { $0 != UInt8(ascii: "/") }.split(separator: UInt8(ascii: " ")).last
        return field.flatMap { Int(String(decoding: $0, as: UTF8.self)) }.map { max(total - $0 + 1, 0) } ?? 0
    }
}

/// The CPU time that the calling thread has used.
func threadCPUTime() -> Duration {
    var time = timespec()
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
    return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
}

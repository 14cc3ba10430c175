import CMalloc
import Executors
import Glibc
import ServiceLifecycle

/// Returns freed memory to the system at rest, and lets malloc keep it while the service transfers data (decision 0108).
///
/// By default, glibc raises its thresholds to the size of the largest freed buffer and never lowers them. Each arena then keeps up to
/// 64 MiB. Fixed low thresholds would map and unmap every block of a backup.
struct HeapTrimmer: Service {
    private static let interval = Duration.milliseconds(250)
    /// The page faults in one interval that indicate a transfer: 8 MiB with 4 KiB pages.
    private static let transferFaults = 2_048
    /// A transfer that reuses its buffers causes no faults, but uses more CPU time than this in one interval.
    private static let transferCPUTime = Duration.milliseconds(10)
    /// The quiet intervals after which the transfer has ended.
    private static let quietIntervals = 3

    /// Applies the thresholds for a service at rest. Call it before the first large allocation.
    static func releaseFreedMemory() {
        mallopt(M_MMAP_THRESHOLD, 256 << 10)
        mallopt(M_TRIM_THRESHOLD, 512 << 10)
        malloc_trim(0)
    }

    /// Applies the highest thresholds that glibc would select.
    private static func keepFreedMemory() {
        mallopt(M_MMAP_THRESHOLD, 32 << 20)
        mallopt(M_TRIM_THRESHOLD, 64 << 20)
    }

    func run() async {
        await cancelWhenGracefulShutdown {
            var (last, remaining) = (Usage(), 0)
            while await pause(about: Self.interval) {
                let usage = Usage()
                defer { last = usage }
                if usage.faults - last.faults >= Self.transferFaults
                    || remaining > 0 && usage.cpuTime - last.cpuTime >= Self.transferCPUTime
                {
                    if remaining == 0 { Self.keepFreedMemory() }
                    remaining = Self.quietIntervals
                } else if remaining > 0 {
                    remaining -= 1
                    if remaining == 0 { Self.releaseFreedMemory() }
                }
            }
        }
    }

    /// The totals of this process.
    private struct Usage {
        let faults: Int
        let cpuTime: Duration

        init() {
            var usage = rusage()
            getrusage(RUSAGE_SELF.rawValue, &usage)
            faults = usage.ru_minflt
            cpuTime = [usage.ru_utime, usage.ru_stime].reduce(.zero) { $0 + .seconds($1.tv_sec) + .microseconds($1.tv_usec) }
        }
    }
}

import CMalloc
import Executors
import Foundation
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
    /// The most arenas. It is glibc's default for two CPUs.
    private static let arenas: Int32 = 16

    /// Configures malloc. Call it before the service starts its threads.
    static func configure() {
        mallopt(M_ARENA_MAX, arenas)
        lowerThresholds()
    }

    private static func lowerThresholds() {
        mallopt(M_MMAP_THRESHOLD, 256 << 10)
        mallopt(M_TRIM_THRESHOLD, 512 << 10)
    }

    private static func releaseFreedMemory() {
        lowerThresholds()
        malloc_trim(0)
        // That call skips the free space at the end of each thread's arena, which glibc releases only when 64 KiB are freed there.
        // New threads get the unused arenas first and then all arenas in turn, so these threads reach each one.
        for _ in 0..<2 * arenas {
            Thread.detachNewThread {
                let block = malloc(128 << 10)
                // The compiler would remove an unused allocation.
                malloc_usable_size(block)
                free(block)
                // The next thread would otherwise inherit this arena.
                usleep(100_000)
            }
        }
    }

    /// Applies the highest thresholds that glibc would select.
    private static func keepFreedMemory() {
        mallopt(M_MMAP_THRESHOLD, 32 << 20)
        mallopt(M_TRIM_THRESHOLD, 64 << 20)
    }

    func run() async {
        await cancelWhenGracefulShutdown {
            var (last, remaining) = (Usage(), 0)
            for await _ in ticks(every: Self.interval) {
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

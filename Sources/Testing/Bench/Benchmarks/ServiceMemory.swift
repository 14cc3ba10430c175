import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient

extension Bench {
    /// The memory of the node service shortly after it has defined and listed twenty VMs, and its wakeups and CPU time at rest.
    func serviceMemory(_ benchmark: Benchmark) async throws -> [Row] {
        let client = try apus.client("n1")
        let service = ServiceUsage(node: try apus.lab.node("n1"))
        var names: [VMName] = []
        return try await withCleanup {
            for number in 1...20 {
                let mac = String(format: "52:54:00:77:02:%02x", number)
                let definition = try apus.definition("defined-\(number)", GuestShape(memoryMiB: 512, dirty: nil), mac: mac)
                _ = try await client.createMachine(CreateMachineRequest(definition: definition))
                names.append(definition.name)
            }
            var (resident, anonymous): ([Double], [Double]) = ([], [])
            for _ in 0..<runs {
                guard try await client.machines().count(where: { names.contains($0.machine.name) }) == names.count else {
                    throw BenchError("Node n1 does not list all of its VMs.")
                }
                try await Task.sleep(for: .seconds(1))
                resident.append(try service.residentMegabytes())
                anonymous.append(try service.anonymousMegabytes())
            }
            progress("\(benchmark.rawValue)  anonymous: \(anonymous.map(shortNumber).joined(separator: ", ")) MB")
            // The slower periodic checks run every five seconds.
            let periods = try await service.activity(samples: runs, of: .seconds(5))
            let wakeups = periods.map(\.wakeupsPerSecond)
            progress("\(benchmark.rawValue)  at rest: \(wakeups.map(shortNumber).joined(separator: ", ")) wakeups/s")
            return [
                try Row("apusd-wakeups", unit: "wakeups/s", ours: wakeups, goal: .medianAtMost(40)),
                try Row("apusd-anonymous-memory", unit: "MB", ours: anonymous, goal: .medianAtMost(30)),
                try Row(benchmark.rawValue, unit: "MB", ours: resident),
                try Row("apusd-at-rest", unit: "% of a core", ours: periods.map(\.cpuPercentage)),
            ]
        } cleanup: {
            for name in names { try await client.call(Endpoints.purgeMachine, name) }
        }
    }
}

/// The CPU and memory usage of a service on a lab node.
struct ServiceUsage: Sendable {
    let node: LabNode
    var program = "apusd"

    /// What the service did in one period.
    struct Activity {
        /// The percentage of one core.
        var cpuPercentage: Double
        /// The voluntary and involuntary context switches of all threads.
        var wakeupsPerSecond: Double
    }

    /// Measures the percentage of a core in consecutive periods of 10 seconds.
    func cpuPercentages(samples: Int) async throws -> [Double] {
        try await activity(samples: samples, of: .seconds(10)).map(\.cpuPercentage)
    }

    /// Measures consecutive periods.
    func activity(samples: Int, of period: Duration) async throws -> [Activity] {
        var periods: [Activity] = []
        for _ in 0..<samples {
            let (cpuBefore, start) = (try processorTime(), ContinuousClock.now)
            var (last, switches) = (try contextSwitches(), 0.0)
            // The counts of a thread disappear when it exits. A pool thread is idle for five seconds before, so these readings miss none.
            for _ in 0..<5 {
                try await Task.sleep(for: period / 5)
                let current = try contextSwitches()
                for (thread, count) in current { switches += count - last[thread, default: 0] }
                last = current
            }
            let elapsed = ContinuousClock.now - start
            let share = (try processorTime() - cpuBefore) / elapsed
            periods.append(Activity(cpuPercentage: share * 100, wakeupsPerSecond: switches / (elapsed / .seconds(1))))
        }
        return periods
    }

    /// The context switches of each thread, by thread ID.
    private func contextSwitches() throws -> [String: Double] {
        var counts: [String: Double] = [:]
        for process in services() {
            for thread in try FileManager.default.contentsOfDirectory(atPath: "/proc/\(process)/task") {
                let values = statusValues(["voluntary_ctxt_switches", "nonvoluntary_ctxt_switches"], of: "\(process)/task/\(thread)")
                if !values.isEmpty { counts[thread] = values.reduce(0, +) }
            }
        }
        guard !counts.isEmpty else { throw BenchError("apusd is not running on node \(node.name).") }
        return counts
    }

    /// The numbers in some fields of a status file (proc(5)); empty if the process or thread has exited.
    private func statusValues(_ fields: [String], of task: String) -> [Double] {
        (text("/proc/\(task)/status") ?? "").split(separator: "\n").filter { line in fields.contains { line.hasPrefix($0 + ":") } }
            .compactMap { Double($0.filter(\.isNumber)) }
    }

    private func services() -> [Int32] { node.member.processes(named: program) }

    /// The CPU time of the node service, including threads that have exited.
    func processorTime() throws -> Duration {
        try services().reduce(.zero) { sum, process in
            var clock = clockid_t()
            var time = timespec()
            guard clock_getcpuclockid(process, &clock) == 0, clock_gettime(clock, &time) == 0 else {
                throw BenchError("\(program) on node \(node.name) exited during the measurement.")
            }
            return sum + .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
        }
    }

    /// The CPU time of each thread, by thread ID.
    func threadTimes() throws -> [String: Duration] {
        var times: [String: Duration] = [:]
        for process in services() {
            for thread in try FileManager.default.contentsOfDirectory(atPath: "/proc/\(process)/task") {
                times[thread] = text("/proc/\(process)/task/\(thread)/schedstat").flatMap { Int($0.prefix(while: \.isNumber)) }
                    .map { .nanoseconds($0) }
            }
        }
        return times
    }

    /// Sets the peak resident memory to the current value (proc(5), clear_refs).
    func resetPeakMemory() throws {
        for process in services() {
            let file = try FileHandle(forWritingTo: URL(filePath: "/proc/\(process)/clear_refs"))
            try file.write(contentsOf: Data("5".utf8))
            try file.close()
        }
    }

    /// The current or peak resident memory of the node service, in units of a million bytes.
    func residentMegabytes(isPeak: Bool = false) throws -> Double { try megabytes(isPeak ? "VmHWM" : "VmRSS") }

    /// The resident memory that no file backs: the heap, the stacks and relocated data.
    func anonymousMegabytes() throws -> Double { try megabytes("RssAnon") }

    private func megabytes(_ field: String) throws -> Double {
        let sizes = services().flatMap { statusValues([field], of: "\($0)") }
        guard let kibibytes = sizes.max() else { throw BenchError("apusd is not running on node \(node.name).") }
        return kibibytes * 1_024 / 1e6
    }
}

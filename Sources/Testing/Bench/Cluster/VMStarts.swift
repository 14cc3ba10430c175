import Executors
import Foundation
import Lab

/// The times at which the VMs of a failed node start on another node, in seconds since the failure.
struct VMStarts: Sendable {
    /// A QEMU process exists. Its guest is still stopped.
    var firstProcess: Double
    /// A guest executes instructions.
    var firstRunning: Double
    var lastRunning: Double

    /// The CPU time of a vCPU thread that shows a running guest. The thread of a guest that has never run has about 0.5 ms.
    private static let runningNanoseconds = 5_000_000

    /// Watches the threads of a node's QEMU processes until `count` guests run. It sends no request to Apus or QEMU.
    ///
    /// - Parameter start: The time of the failure, from ``MonotonicTime``.
    static func watch(_ node: LabNode, count: Int, since start: Double) async throws -> VMStarts {
        var (firstProcess, firstRunning): (Double?, Double?)
        var vcpus: [Int32: String] = [:]
        var running: Set<Int32> = []
        var timeout: BenchError { BenchError("Only \(running.count) of \(count) VMs were running on \(node.name) after 60 s.") }
        // The later starts need less precision, and the polling takes CPU time from them.
        var interval: Duration { .milliseconds(firstRunning == nil ? 5 : 50) }
        return try await poll(within: .seconds(start + 60 - MonotonicTime.now), every: interval, else: timeout) { () -> VMStarts? in
            for process in node.member.processes(named: "qemu-system-x86_64") where !running.contains(process) {
                firstProcess = firstProcess ?? MonotonicTime.now - start
                vcpus[process] = vcpus[process] ?? vcpuThread(of: process)
                // The first field of schedstat is the CPU time in nanoseconds.
                let time = vcpus[process].flatMap { text($0 + "/schedstat") }.flatMap { Int($0.prefix(while: \.isNumber)) }
                guard let time, time >= runningNanoseconds else { continue }
                running.insert(process)
                firstRunning = firstRunning ?? MonotonicTime.now - start
            }
            guard let firstProcess, let firstRunning, running.count >= count else { return nil }
            return VMStarts(firstProcess: firstProcess, firstRunning: firstRunning, lastRunning: MonotonicTime.now - start)
        }
    }

    /// Returns the directory of a vCPU thread in `/proc`, or nil if the process has none or has exited.
    private static func vcpuThread(of process: Int32) -> String? {
        let tasks = "/proc/\(process)/task/"
        let threads = (try? FileManager.default.contentsOfDirectory(atPath: tasks)) ?? []
        // QEMU names these threads "CPU 0/KVM", "CPU 0/TCG" or "ALL CPUs/TCG".
        return threads.map { tasks + $0 }.first { text($0 + "/comm")?.contains("CPU") == true }
    }
}

import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient

extension Bench {
    /// Resident memory of the node service that has defined twenty machines and answered for them a few times, and the time that it takes of a
    /// processor when it is left alone.
    func serviceMemory(_ benchmark: Benchmark) async throws -> [Row] {
        let client = try apus.client("n1")
        let service = ServiceUsage(node: try apus.lab.node("n1"))
        var names: [VMName] = []
        do {
            for number in 1...20 {
                let mac = String(format: "52:54:00:77:02:%02x", number)
                let definition = try apus.definition("defined-\(number)", GuestShape(memoryMiB: 512, dirty: nil), mac: mac)
                _ = try await client.createMachine(CreateMachineRequest(definition: definition))
                names.append(definition.name)
            }
            var samples: [Double] = []
            for _ in 0..<runs {
                guard try await client.machines().count(where: { names.contains($0.machine.name) }) == names.count else {
                    throw BenchError("Node n1 does not list all of its VMs.")
                }
                try await Task.sleep(for: .seconds(1))
                samples.append(try service.residentMegabytes())
            }
            progress("\(benchmark.rawValue)  \(apus.name): \(samples.map(shortNumber).joined(separator: ", ")) MB")
            let shares = try await service.cpuPercentages(samples: runs)
            progress("\(benchmark.rawValue)  at rest: \(shares.map(shortNumber).joined(separator: ", ")) % of a core")
            for name in names { try await client.deleteMachine(name) }
            return [
                try Row(benchmark.rawValue, unit: "MB", ours: samples, peer: "limit", peers: [100], goal: .medianAtMost(100)),
                try Row("apusd-at-rest", unit: "% of a core", ours: shares, peer: "limit", peers: [1], goal: .medianAtMost(1)),
            ]
        } catch {
            for name in names { try? await client.deleteMachine(name) }
            throw error
        }
    }
}

/// The CPU and memory usage of `apusd` on a lab node.
struct ServiceUsage: Sendable {
    let node: LabNode

    /// Measures the percentage of a core in consecutive periods of 10 seconds.
    func cpuPercentages(samples: Int) async throws -> [Double] {
        var shares: [Double] = []
        for _ in 0..<samples {
            let before = try processorTime()
            let start = ContinuousClock.now
            try await Task.sleep(for: .seconds(10))
            shares.append((try processorTime() - before) / (ContinuousClock.now - start) * 100)
        }
        return shares
    }

    private func services() -> [Int32] { node.member.processes(named: "apusd") }

    /// The CPU time of the node service, including threads that have exited.
    private func processorTime() throws -> Duration {
        try services().reduce(.zero) { sum, process in
            var clock = clockid_t()
            var time = timespec()
            guard clock_getcpuclockid(process, &clock) == 0, clock_gettime(clock, &time) == 0 else {
                throw BenchError("apusd on node \(node.name) exited during the measurement.")
            }
            return sum + .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
        }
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
    func residentMegabytes(isPeak: Bool = false) throws -> Double {
        let processes = services()
        let sizes = processes.compactMap { process -> Double? in
            text("/proc/\(process)/status")?.split(separator: "\n").first { $0.hasPrefix(isPeak ? "VmHWM:" : "VmRSS:") }
                .flatMap { Double($0.filter(\.isNumber)) }
        }
        guard let kibibytes = sizes.max() else { throw BenchError("apusd is not running on node \(node.name).") }
        return kibibytes * 1_024 / 1e6
    }
}

import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient

extension Bench {
    /// Drains a node of eight idle machines over a limited link, back and forth.
    ///
    /// Held against the time in which a plain TCP connection would carry the bytes that QEMU sent, at the rate measured right before.
    func drain(_ benchmark: Benchmark) async throws -> [Row] {
        let names = try (1...8).map { try VMName("idle\($0)") }
        return try await overLimitedLink {
            do {
                for (number, name) in names.enumerated() { try await bootIdle(name, number: number + 1) }
                let rows = try await drains(benchmark, names)
                for name in names { try await removeIdle(name) }
                return rows
            } catch {
                // What went wrong first is what matters; a machine that stays behind ends with its lab.
                for name in names { try? await removeIdle(name) }
                throw error
            }
        }
    }

    private func drains(_ benchmark: Benchmark, _ names: [VMName]) async throws -> [Row] {
        var (ours, link, cpu): ([Double], [Double], [Double]) = ([], [], [])
        for run in 1...runs {
            let (source, destination) = run % 2 == 1 ? ("n1", "n2") : ("n2", "n1")
            let rate = try await lineRate(from: source, to: destination)
            let client = try apus.client(source)
            let node = try apus.lab.node(source).name
            let known = Set(try await client.ownMigrations().map(\.id))
            let (began, cpuBefore) = (ContinuousClock.now, try CPUTimes())
            try await client.awaitEnd(of: try await client.call(Endpoints.pauseNode, node, body: PauseNodeRequest(drain: true)))
            let seconds = (ContinuousClock.now - began) / .seconds(1)
            cpu.append(try CPUTimes().usage(since: cpuBefore))
            let records = try await client.ownMigrations().filter { !known.contains($0.id) }.compactMap(\.record)
            guard records.count(where: { $0.outcome == .completed }) == names.count else {
                throw BenchError("Not all VMs were live migrated off \(source): \(records.map(\.message).joined(separator: " "))")
            }
            let bytes = records.reduce(0) { $0 + $1.transferredBytes }
            ours.append(seconds)
            link.append(Double(bytes) * 8 / (rate * 1e6))
            progress(
                "\(benchmark.rawValue) \(run)/\(runs)  \(apus.name): \(bytes >> 20) MiB in \(shortNumber(seconds)) s; "
                    + "line rate \(shortNumber(rate)) Mbit/s")
            try await client.awaitEnd(of: try await client.call(Endpoints.resumeNode, node, body: ResumeNodeRequest(failback: false)))
            // The source lets go of a machine a moment after the move.
            try await Task.sleep(for: .seconds(2))
        }
        return [
            try Row(benchmark.rawValue, unit: "s", ours: ours, peer: "their bytes at line rate", peers: link, goal: .ratioAtMost(1.2)),
            try Row(benchmark.rawValue + "-cpu", unit: "% of all cores", ours: cpu, peer: "saturated", peers: [100]),
        ]
    }

    private func bootIdle(_ name: VMName, number: Int) async throws {
        let client = try apus.client("n1")
        let shape = GuestShape(memoryMiB: 256, dirty: nil)
        let definition = try apus.definition(name.rawValue, shape, mac: String(format: "52:54:00:77:05:%02x", number))
        _ = try await client.createMachine(CreateMachineRequest(definition: definition))
        _ = try await client.startMachine(name)
        try await GuestConsole(try apus.lab.node("n1").runtimeFolder + "/machines/\(name)/serial.log").wait(for: shape.readySign)
    }

    private func removeIdle(_ name: VMName) async throws {
        let client = try apus.client("n1")
        _ = try await client.stopMachine(name, force: true)
        try await client.deleteMachine(name)
    }
}

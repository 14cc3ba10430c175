import ClusterAPI
import ClusterModel
import Lab
import NodeClient

extension Bench {
    /// Compares the pause of a QEMU replacement with that of a live migration, for a small and a large guest. No datagram may be lost.
    ///
    /// The guest has private memory for the migration, and shared memory for the replacement. Each pair therefore needs two boots.
    func replacementPause(_ benchmark: Benchmark) async throws -> [Row] {
        var rows: [Row] = []
        for (size, memoryMiB) in [("256M", 256), ("8G", 8_192)] {
            let name = "\(benchmark.rawValue)-\(size)"
            var sampler = PairSampler<Double, Double>(name, progress: progress) { "\(shortNumber($0)) ms; migration \(shortNumber($1)) ms" }
            try await EchoGuest.withShape(apus.lab.tools) { shape in
                var (plain, shared) = (shape, shape)
                (plain.memoryMiB, shared.memoryMiB, shared.hasSharedMemory) = (memoryMiB, memoryMiB, true)
                try await sampler.measure(
                    plan(benchmark).boots.reduce(0, +), ours: { try await apus.withGuest(shared) { try await pauseOfReplacement(shared) } },
                    peer: { try await apus.withGuest(plain) { try await pauseOfMigration(plain) } })
            }
            rows.append(try Row(name, unit: "ms", better: .lower, peer: "live migration", pairs: sampler.pairs, goal: .ratioAtMost(1.5)))
        }
        return rows
    }

    private func pauseOfReplacement(_ guest: GuestShape) async throws -> Double {
        let traffic = try Traffic(from: apus.lab, to: guest, isLossless: true)
        try await Task.sleep(for: .milliseconds(400))
        let result = try await apus.client("n1").call(Endpoints.replaceQEMU, VMName(GuestShape.name))
        _ = try await traffic.end()
        guard result.isMemoryHandedOver, let pause = result.pauseMilliseconds else { throw BenchError("Unexpected result: \(result)") }
        return pause
    }

    private func pauseOfMigration(_ guest: GuestShape) async throws -> Double {
        let pause = try await apus.trial(of: guest, Route()).move.pause()
        try await apus.waitUntilReleased(GuestShape.name, by: Route().source)
        return pause
    }
}

import Lab

extension Bench {
    /// Network and disk rates of the same guest under Apus and under libvirt. One guest is paused while the other is measured.
    func guestLoad(_ benchmark: Benchmark) async throws -> [Row] {
        let isEncrypted = benchmark == .encryptedDisk
        let virsh = isEncrypted ? try await requireVirsh(benchmark).withLUKSDisk() : try requireVirsh(benchmark)
        let guest = GuestShape(memoryMiB: 512, dirty: nil, servesLoad: true, isEncrypted: isEncrypted)
        let storage = apus.lab.description.storage
        let metrics = LoadMetric.all(on: storage, diskGoal: .ratioAtLeast(benchmark.stage == .directoryVMs ? 0.95 : 0.9))
        let prefix = isEncrypted ? "encrypted" : benchmark == .localDirectory ? "directory" : storage.hasSAN ? "guest" : "\(storage)"
        func rates(_ side: some Side) async throws -> [String: Double] {
            try await side.whileRunning { try await LoadMetric.rates(of: metrics, in: side.lab) }
        }
        var sampler = LoadMetric.sampler(of: metrics, for: benchmark, progress: progress)
        for count in plan(benchmark).boots {
            try await withPausedGuests(guest, apus, virsh) {
                // In the first pass, the guest fills its disk and TCG translates its code.
                _ = (try await rates(apus), try await rates(virsh))
                try await sampler.measure(count, ours: { try await rates(apus) }, peer: { try await rates(virsh) })
            }
        }
        return try metrics.map { metric in
            // A missing rate counts as zero, which `Row` rejects.
            try Row(
                "\(prefix)-\(metric.name)", unit: metric.unit, better: .higher,
                peer: "libvirt \(virsh.version)", pairs: sampler.pairs.map { $0.value { $0[metric.key] ?? 0 } }, goal: metric.goal)
        }
    }
}

/// A measurement of `apus-lab-client load`, and its row.
struct LoadMetric {
    var key: String
    var name: String
    var unit: String
    var goal: Goal?

    static let network = [
        LoadMetric(key: "receiveMbit", name: "net-receive", unit: "Mbit/s", goal: .level),
        LoadMetric(key: "sendMbit", name: "net-send", unit: "Mbit/s", goal: .level),
        LoadMetric(key: "requests", name: "net-requests", unit: "requests/s"),
    ]

    static func all(on storage: LabStorage, diskGoal: Goal) -> [LoadMetric] {
        let random = ["read", "write"].flatMap { operation in
            [1, 32].map { LoadMetric(key: "\(operation)\($0)", name: "disk-\(operation)-\($0)", unit: "IOPS", goal: diskGoal) }
        }
        let sequential = ["read", "write"].map {
            LoadMetric(key: "\($0)MB", name: "disk-\($0)-sequential", unit: "MB/s", goal: storage == .local ? diskGoal : nil)
        }
        return storage.hasSAN ? network + random : random + sequential
    }

    /// Measures the running guest of a lab, and returns the rates by key.
    static func rates(
        of metrics: [LoadMetric], in lab: Lab, at address: String = GuestShape.address, seconds: Double = 0.2
    ) async throws -> [String: Double] {
        let command = [lab.tools.client, "load", address, "--seconds", "\(seconds)"] + metrics.flatMap { ["--only", $0.key] }
        return try decode(await lab.client.exec(command, seconds: 300), "apus-lab-client load")
    }

    static func sampler(
        of metrics: [LoadMetric], for benchmark: Benchmark, progress: @escaping @Sendable (String) -> Void
    ) -> PairSampler<[String: Double], [String: Double]> {
        PairSampler(benchmark.rawValue, progress: progress) { ours, peer in
            metrics.map { "\($0.key) \(shortNumber(ours[$0.key] ?? 0))/\(shortNumber(peer[$0.key] ?? 0))" }.joined(separator: ", ")
        }
    }
}

import Lab

/// Measures how the cost of copying a thin disk depends on its size, on its data and on the latency of the site link.
struct LargeDiskBench: Sendable {
    private typealias Costs = [LargeDiskLab.Operation: LargeDiskLab.Cost]
    let settings: StageSettings

    func rows(of benchmark: Benchmark) async throws -> [Row] {
        let name = benchmark.rawValue
        let reference = LargeDiskLab.Disk(sizeGiB: 4_096, dataGiB: 1)
        switch benchmark {
        case .largeDisk:
            return try await scaling(name, reference, against: .init(sizeGiB: 4, dataGiB: 1), runs: settings.runs, time: 2, memory: 1.5)
        case .largeData:
            let disk = LargeDiskLab.Disk(sizeGiB: 4_096, dataGiB: 10)
            return try await scaling(name, disk, against: reference, runs: settings.longRuns, time: 11, memory: 1.1)
        case .siteLatency: return try await latency(name, reference)
        default: throw BenchError("\(name) is not a benchmark of large disks.")
        }
    }

    private func scaling(
        _ name: String, _ disk: LargeDiskLab.Disk, against baseline: LargeDiskLab.Disk, runs: Int, time: Double, memory: Double
    ) async throws -> [Row] {
        let operations = LargeDiskLab.Operation.allCases
        var (ours, peers): ([Costs], [Costs]) = ([], [])
        for run in 1...runs {
            peers.append(try await measure(operations, in: .up(baseline, settings), "\(name) \(run)/\(runs)  \(baseline)"))
            ours.append(try await measure(operations, in: .up(disk, settings), "\(name) \(run)/\(runs)  \(disk)"))
        }
        return try operations.flatMap { operation in
            let (ours, peers) = (ours.compactMap { $0[operation] }, peers.compactMap { $0[operation] })
            let name = "\(name)-\(operation.rawValue)"
            return [
                try Row(
                    name, unit: "s", ours: ours.map(\.seconds), peer: "\(baseline)", peers: peers.map(\.seconds), goal: .ratioAtMost(time)),
                try Row(
                    name + "-memory", unit: "MB", ours: ours.map(\.megabytes), peer: "\(baseline)", peers: peers.map(\.megabytes),
                    goal: .ratioAtMost(memory)),
            ]
        }
    }

    private func latency(_ name: String, _ disk: LargeDiskLab.Disk) async throws -> [Row] {
        let operations: [LargeDiskLab.Operation] = [.firstCopy, .comparison]
        var (far, near): ([Costs], [Costs]) = ([], [])
        var capacities: [Double] = []
        for run in 1...settings.runs {
            for roundTrip in [1, 50] {
                let lab = try await LargeDiskLab.up(disk, settings)
                // `LabLink.delay` takes only whole milliseconds for each direction.
                try await lab.sites.hq.switches.check([settings.tools.scripts + "/link-delay.sh", "\(Double(roundTrip) / 2)"])
                let costs = try await measure(operations, in: lab, "\(name) \(run)/\(settings.runs)  \(roundTrip) ms")
                if roundTrip == 1 {
                    near.append(costs)
                } else {
                    far.append(costs)
                    capacities.append(try await linkMegabytesPerSecond(lab.sites))
                }
            }
        }
        let rates = near.compactMap { $0[.firstCopy] }.map { disk.dataBytes / 1e6 / $0.seconds }
        let link = try Row(
            name + "-link", unit: "MB/s", ours: capacities, peer: "first copy at 1 ms", peers: rates, goal: .ratioAtLeast(1.5))
        return try operations.map { operation in
            try Row(
                "\(name)-\(operation.rawValue)", unit: "s", ours: far.compactMap { $0[operation]?.seconds }, peer: "at 1 ms",
                peers: near.compactMap { $0[operation]?.seconds }, goal: .ratioAtMost(1.3))
        } + [link]
    }

    private func measure(_ operations: [LargeDiskLab.Operation], in lab: LargeDiskLab, _ title: String) async throws -> Costs {
        var costs = Costs()
        for operation in operations {
            let cost = try await lab.run(operation)
            settings.progress("\(title)  \(operation.rawValue): \(shortNumber(cost.seconds)) s, \(shortNumber(cost.megabytes)) MB")
            costs[operation] = cost
        }
        return costs
    }

    /// The throughput of eight plain TCP connections from `hq` to `dr`.
    private func linkMegabytesPerSecond(_ sites: TwoSiteLab) async throws -> Double {
        let (sender, receiver, client) = (try sites.hq.node("n1"), try sites.dr.node("n1"), settings.tools.client)
        let ports = (5_001...5_008).map { ["--port", String($0)] }
        let sinks = try ports.map { try receiver.start([client, "sink"] + $0, seconds: 60) }
        try await waitUntil("the sinks listen") {
            try await receiver.member.check(["ss", "-Htln"]).matches(of: /:500[1-8]\s/).count == ports.count
        }
        let before = try await sites.link.sentBytes(from: .hq)
        let seconds = try await timed {
            let streams = try ports.map { try sender.start([client, "stream", sites.dr.clusterAddresses[0], "--seconds", "5"] + $0) }
            for command in streams + sinks {
                let result = try await command.result()
                guard result.isSuccess else { throw BenchError("Cannot measure the capacity of the link: \(result.errors)") }
            }
        }
        return Double(try await sites.link.sentBytes(from: .hq) - before) / 1e6 / seconds
    }
}

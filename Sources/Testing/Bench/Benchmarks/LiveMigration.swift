extension Bench {
    /// Migrates the same guest with Apus and with `virsh migrate --tls`.
    ///
    /// - Parameters:
    ///   - total: The goal for the duration of the command, as a ratio.
    ///   - gap: The goal for the longest TCP gap, as a ratio.
    func liveMigration(_ benchmark: Benchmark, _ guest: GuestShape, total: Double? = nil, gap: Double? = nil) async throws -> [Row] {
        guard let peer = virsh?.encrypted else { throw BenchError("\(benchmark.rawValue) needs libvirt.") }
        func trial(_ side: some Side, run: Int) async throws -> Trial {
            let trial = try await side.trial(of: guest)
            progress(
                "\(benchmark.rawValue) \(run)/\(runs)  \(side.name): \(shortNumber(trial.move.seconds)) s, "
                    + "pause \(shortNumber(try trial.move.pause())) ms, gap \(shortNumber(trial.traffic.tcpGap)) ms, "
                    + "\(shortNumber(trial.traffic.lostDatagrams)) datagrams lost")
            return trial
        }
        var (ours, theirs): ([Trial], [Trial]) = ([], [])
        // The sides alternate, so other load on the host affects both.
        for run in 1...runs {
            ours.append(try await trial(apus, run: run))
            do { theirs.append(try await trial(peer, run: run)) } catch  where !Task.isCancelled {
                // A failure of the peer does not invalidate the other runs. The row "-completed" shows it.
                progress("\(benchmark.rawValue) \(run)/\(runs)  \(peer.name) failed: \(error)")
            }
        }
        func row(_ suffix: String, _ unit: String, _ goal: Goal?, _ value: (Trial) throws -> Double) throws -> Row {
            try Row(benchmark.rawValue + suffix, unit: unit, ours: ours.map(value), peer: peer.name, peers: theirs.map(value), goal: goal)
        }
        return [
            try row("", "s", total.map(Goal.ratioAtMost)) { $0.move.seconds },
            try row("-pause", "ms", .ratioAtMost(1)) { try $0.move.pause() },
            try row("-gap", "ms", gap.map(Goal.ratioAtMost)) { $0.traffic.tcpGap },
            try row("-udp-gap", "ms", nil) { $0.traffic.udpGap },
            try row("-lost", "datagrams", .everyRunZero) { $0.traffic.lostDatagrams },
            try row("-late", "datagrams", nil) { $0.traffic.lateDatagrams },
            try Row(
                benchmark.rawValue + "-completed", unit: "migrations", ours: [Double(ours.count)], peer: peer.name,
                peers: [Double(theirs.count)]),
        ]
    }
}

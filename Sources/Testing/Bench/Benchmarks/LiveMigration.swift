extension Bench {
    /// Moves the same guest with Apus, with virsh encrypted as ours is, and with plain virsh in turn, so that whatever else the machine does
    /// meets all.
    func liveMigration(_ benchmark: Benchmark, _ guest: GuestShape, ratio: Double) async throws -> [Row] {
        guard let virsh else { throw BenchError("\(benchmark.rawValue) needs libvirt.") }
        var (ours, theirs, plain): ([Trial], [Trial], [Trial]) = ([], [], [])
        let encrypted = virsh.encrypted
        for run in 1...runs {
            let mine = try await apus.trial(of: guest)
            ours.append(mine)
            progress("\(benchmark.rawValue) \(run)/\(runs)  \(apus.name): \(words(mine))")
            theirs.append(try await encrypted.trial(of: guest))
            progress("\(benchmark.rawValue) \(run)/\(runs)  \(encrypted.name): \(words(theirs[run - 1]))")
            plain.append(try await virsh.trial(of: guest))
            progress("\(benchmark.rawValue) \(run)/\(runs)  \(virsh.name): \(words(plain[run - 1]))")
        }
        let name = benchmark.rawValue
        let beyond = try ours.map { trial in
            guard let blackout = trial.move.blackoutMilliseconds else { throw BenchError("\(name): apus reported no downtime.") }
            return trial.gapMilliseconds - blackout
        }
        return [
            try Row(
                name, unit: "s", ours: ours.map(\.move.seconds), peer: encrypted.name, peers: theirs.map(\.move.seconds),
                goal: .ratioAtMost(ratio)),
            try Row(name + "-plain", unit: "s", ours: ours.map(\.move.seconds), peer: virsh.name, peers: plain.map(\.move.seconds)),
            try Row(
                name + "-gap", unit: "ms", ours: ours.map(\.gapMilliseconds), peer: encrypted.name, peers: theirs.map(\.gapMilliseconds),
                goal: .ratioAtMost(0.5)),
            try Row(
                name + "-gap-plain", unit: "ms", ours: ours.map(\.gapMilliseconds), peer: virsh.name, peers: plain.map(\.gapMilliseconds)),
            try Row(
                name + "-gap-beyond-blackout", unit: "ms", ours: beyond, peer: "limit", peers: [60], goal: .medianAtMost(60)),
            try Row(
                name + "-lost", unit: "datagrams", ours: ours.map(\.lostDatagrams), peer: encrypted.name,
                peers: theirs.map(\.lostDatagrams),
                goal: .everyRunZero),
        ]
    }

    /// Counts the datagrams that are lost when a guest with two network queues migrates. Each queue carries a flow.
    func multiqueueMigration(_ benchmark: Benchmark) async throws -> [Row] {
        guard let encrypted = virsh?.encrypted else { throw BenchError("\(benchmark.rawValue) needs libvirt.") }
        let guest = GuestShape(memoryMiB: 512, dirty: nil, queues: 2)
        var (ours, theirs): ([Trial], [Trial]) = ([], [])
        for run in 1...runs {
            ours.append(try await apus.trial(of: guest))
            progress("\(benchmark.rawValue) \(run)/\(runs)  \(apus.name): \(words(ours[run - 1]))")
            theirs.append(try await encrypted.trial(of: guest))
            progress("\(benchmark.rawValue) \(run)/\(runs)  \(encrypted.name): \(words(theirs[run - 1]))")
        }
        return [
            try Row(
                benchmark.rawValue + "-lost", unit: "datagrams", ours: ours.map(\.lostDatagrams), peer: encrypted.name,
                peers: theirs.map(\.lostDatagrams), goal: .everyRunZero)
        ]
    }

    private func words(_ trial: Trial) -> String {
        let blackout = trial.move.blackoutMilliseconds.map { ", blackout \(shortNumber($0)) ms" } ?? ""
        let (gap, lost) = (shortNumber(trial.gapMilliseconds), shortNumber(trial.lostDatagrams))
        return "\(shortNumber(trial.move.seconds)) s, gap \(gap) ms\(blackout), \(lost) datagrams lost"
    }
}

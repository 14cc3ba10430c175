/// The goals of a live migration benchmark.
struct MigrationGoals {
    /// The duration of the command.
    var total: Goal?
    var pause: Goal?
    /// The longest wait of a TCP client.
    var gap: Goal?
}

extension Bench {
    /// Linux retransmits a lost TCP request after 200 ms at the earliest.
    private static let retransmissionMilliseconds = 200.0

    /// Migrates the same guest with Apus and with `virsh migrate --tls` or the baseline.
    func liveMigration(_ benchmark: Benchmark, _ guest: GuestShape, _ goals: MigrationGoals = MigrationGoals()) async throws -> [Row] {
        let peer: any Side = try baseline ?? requireVirsh(benchmark).encrypted
        let pairs = try await migrationPairs(benchmark.rawValue, guest, plan(benchmark), ours: apus, peer: peer)
        func row(
            _ suffix: String, _ unit: String, _ goal: Goal?, of pairs: [Pair<Trial, Trial>], _ value: (Trial) throws -> Double
        ) throws -> Row {
            try Row(
                benchmark.rawValue + suffix, unit: unit, better: .lower, peer: peer.name, pairs: pairs.map { try $0.value(value) },
                goal: baseline == nil ? goal : .level)
        }
        // The gap of libvirt has two modes, and a median shows only one of them.
        let modes = Dictionary(grouping: pairs) { $0.peer.traffic.tcpGap < Self.retransmissionMilliseconds ? "-gap-short" : "-gap-long" }
        return try [
            row("", "s", goals.total, of: pairs) { $0.move.seconds },
            row("-pause", "ms", goals.pause, of: pairs) { try $0.move.pause() },
            row("-gap", "ms", goals.gap, of: pairs) { $0.traffic.tcpGap },
        ] + modes.sorted { $0.key > $1.key }.map { try row($0.key, "ms", nil, of: $0.value) { $0.traffic.tcpGap } }
    }

    /// Checks the instrument: compares two libvirt labs with each other, and then delays the command in one of them by 15%.
    func controls(_ benchmark: Benchmark, _ guest: GuestShape) async throws -> [Row] {
        let peer = try requireVirsh(benchmark).encrypted
        var twin = try await VirshSide.up(settings.tools, like: facts, prefix: VirshSide.twinPrefix).encrypted
        func row(_ suffix: String) async throws -> Row {
            let name = benchmark.rawValue + suffix
            let pairs = try await migrationPairs(name, guest, plan(benchmark), ours: twin, peer: peer)
            return try Row(name, unit: "s", better: .lower, peer: peer.name, pairs: pairs.map { $0.value(\.move.seconds) })
        }
        let same = try await row("-same")
        twin.plantedDelay = .seconds(0.15 * same.ours)
        return [same, try await row("-delayed")]
    }

    /// Boots the guest on both sides, and migrates it back and forth. Repeats this for each boot of the plan.
    private func migrationPairs(
        _ name: String, _ guest: GuestShape, _ plan: PairPlan, ours: some Side, peer: some Side
    ) async throws -> [Pair<Trial, Trial>] {
        func describe(_ trial: Trial, _ side: some Side) -> String {
            "\(side.name) \(shortNumber(trial.move.seconds)) s, pause \(trial.move.blackoutMilliseconds.map(shortNumber) ?? "?") ms, "
                + "gap \(shortNumber(trial.traffic.tcpGap)) ms, \(trial.traffic.lostDatagrams) datagrams lost"
        }
        var sampler = PairSampler<Trial, Trial>(name, progress: progress) { "\(describe($0, ours)); \(describe($1, peer))" }
        for count in plan.boots {
            var (ourRoute, peerRoute) = (Route(), Route())
            try await withPausedGuests(guest, ours, peer) {
                try await sampler.measure(
                    count, ours: { try await ours.migrate(guest, &ourRoute) }, peer: { try await peer.migrate(guest, &peerRoute) })
            }
        }
        return sampler.pairs
    }
}

import Foundation
import Lab
import Processes

extension Bench {
    private static let databaseRate = "500Mbit"

    /// A guest whose memory holds PostgreSQL and its data.
    func databaseGuest() async throws -> GuestShape {
        let result = try await hostCommand([settings.tools.scripts + "/guest/database.sh"], seconds: 900)
        guard result.isSuccess else { throw BenchError("Failed to build the database guest: \(result.errors)") }
        return GuestShape(memoryMiB: 768, dirty: nil, databaseInitrd: result.output.trimmingCharacters(in: .whitespacesAndNewlines))
    }

    /// Migrates the database guest over a limited link, with Apus and with libvirt at its defaults and at its best.
    func databaseMigration(_ benchmark: Benchmark) async throws -> [Row] {
        var guest = try await databaseGuest()
        guest.migratesQuickly = benchmark == .databaseQuick
        let (name, standard) = (benchmark.rawValue, try requireVirsh(benchmark).encrypted)
        var (best, megabits) = (standard, 0.0)
        var sampler = PairSampler<Move, (standard: Move, best: Move)>(name, progress: progress) {
            "\(shortNumber($0.seconds)) s, \(($0.transferredBytes ?? 0) >> 20) of \(($0.uncompressedBytes ?? 0) >> 20) MiB; "
                + "libvirt \(shortNumber($1.standard.seconds)) s, at its best \(shortNumber($1.best.seconds)) s"
        }
        try await overLimitedLink(Self.databaseRate) {
            megabits = try await lineRate(from: "n1", to: "n2")
            var (ourRoute, peerRoute, isBestFirst) = (Route(), Route(), false)
            try await withPausedGuests(guest, apus, standard) {
                best = try await fastest(standard, guest, &peerRoute)
                try await sampler.measure(
                    plan(benchmark).pairs, ours: { try await apus.migrate(guest, &ourRoute).move },
                    peer: {
                        // The settings alternate in their order, and therefore in their direction.
                        isBestFirst.toggle()
                        let first = try await (isBestFirst ? best : standard).migrate(guest, &peerRoute).move
                        let second = try await (isBestFirst ? standard : best).migrate(guest, &peerRoute).move
                        return isBestFirst ? (second, first) : (first, second)
                    })
            }
        }
        func row(_ suffix: String, _ peer: String, _ goal: Double, _ seconds: (Move, (standard: Move, best: Move)) -> Double) throws -> Row
        {
            let pairs = sampler.pairs.map { $0.values { ($0.seconds, seconds($0, $1)) } }
            return try Row(name + suffix, unit: "s", better: .lower, peer: peer, pairs: pairs, goal: .ratioAtMost(goal))
        }
        return try [
            row("", standard.name, 0.45) { $1.standard.seconds },
            row("-best", best.name, 0.85) { $1.best.seconds },
            row("-line", "line rate", 0.45) { move, _ in Double(move.uncompressedBytes ?? 0) * 8 / (megabits * 1e6) },
            Row(
                name + "-sent", unit: "% of the bytes",
                ours: sampler.pairs.map { 100 * Double($0.ours.transferredBytes ?? 0) / Double($0.ours.uncompressedBytes ?? 1) }),
        ]
    }

    /// Migrates the guest in both directions with each setting of libvirt's compression, and returns the fastest.
    private func fastest(_ virsh: VirshSide, _ guest: GuestShape, _ route: inout Route) async throws -> VirshSide {
        var best = (side: virsh, seconds: Double.infinity)
        for (connections, level) in [(1, 1), (2, 1), (4, 1), (2, 3)] {
            var side = virsh
            side.compression = VirshSide.Compression(connections: connections, level: level)
            let seconds = try await (side.migrate(guest, &route).move.seconds + side.migrate(guest, &route).move.seconds) / 2
            progress("\(side.name): \(shortNumber(seconds)) s")
            if seconds < best.seconds { best = (side, seconds) }
        }
        return best.side
    }

    /// Compares migrations with and without compression where it cannot help: with random data, and on an unlimited link.
    func compressionCost(_ benchmark: Benchmark) async throws -> [Row] {
        var plain = apus
        plain.migrationOptions = ["--no-compression"]
        func row(_ suffix: String, _ guest: GuestShape) async throws -> Row {
            let name = benchmark.rawValue + suffix
            var sampler = PairSampler<Double, Double>(name, progress: progress) {
                "\(shortNumber($0)) s; uncompressed \(shortNumber($1)) s"
            }
            var route = Route()
            func seconds(_ side: ApusSide) async throws -> Double {
                defer { route = route.reversed }
                return try await side.trial(of: guest, route).move.seconds
            }
            try await apus.withGuest(guest) {
                try await sampler.measure(plan(benchmark).pairs, ours: { try await seconds(apus) }, peer: { try await seconds(plain) })
            }
            return try Row(name, unit: "s", better: .lower, peer: "--no-compression", pairs: sampler.pairs, goal: .level)
        }
        return [
            try await overLimitedLink("2Gbit") { try await row("-random", GuestShape(memoryMiB: 512, dirty: (350, 1))) },
            try await row("-unlimited", databaseGuest()),
        ]
    }
}

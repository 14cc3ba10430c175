import ClusterModel
import Executors
import Lab

extension Bench {
    /// Moves a large machine with little active memory back and forth over a limited link.
    ///
    /// Ours is what QEMU sent, which is the memory that holds anything, by the time of the whole command. It is held against what a
    /// plain TCP connection carries between the same two nodes right before.
    func quickMigration(_ benchmark: Benchmark) async throws -> [Row] {
        try await overLimitedLink("1Gbit") { try await limitedQuickMigration(benchmark) }
    }

    /// Runs `body` while the migration network is limited to a rate.
    func overLimitedLink<Result>(_ rate: String, _ body: () async throws -> Result) async throws -> Result {
        guard let limit = BitRate(rate) else { throw BenchError("\(rate) is not a valid rate.") }
        let labs = [apus.lab, virsh?.lab].compactMap(\.self)
        for lab in labs { try await lab.limit(to: limit) }
        return try await withCleanup(body) { for lab in labs { try await lab.limit(to: nil) } }
    }

    private func limitedQuickMigration(_ benchmark: Benchmark) async throws -> [Row] {
        var (ours, line): ([Double], [Double]) = ([], [])
        // 1 MB a second: what was filled stays active, and the guest is alive.
        try await apus.withGuest(GuestShape(memoryMiB: 8_192, dirty: (1_024, 1))) {
            for run in 1...runs {
                let (source, destination) = run % 2 == 1 ? ("n1", "n2") : ("n2", "n1")
                let rate = try await lineRate(from: source, to: destination)
                let move = try await apus.move(GuestShape.name, from: source, to: destination, ["--quick"])
                guard let bytes = move.transferredBytes else { throw BenchError("apus did not report the transferred bytes.") }
                line.append(rate)
                ours.append(Double(bytes) * 8 / move.seconds / 1e6)
                let sent = "\(bytes >> 20) MiB in \(shortNumber(move.seconds)) s"
                progress("\(benchmark.rawValue) \(run)/\(runs)  \(apus.name): \(sent); line rate \(shortNumber(rate)) Mbit/s")
                // The source lets go of the machine a moment after the move, and refuses a machine of the same name until then.
                try await Task.sleep(for: .seconds(2))
            }
        }
        return [try Row(benchmark.rawValue, unit: "Mbit/s", ours: ours, peer: "line rate (TCP)", peers: line)]
    }

    /// Payload bits a second, in units of a million, of one plain TCP connection over the migration network.
    func lineRate(from source: String, to destination: String, seconds: Double = 3) async throws -> Double {
        struct Rate: Decodable { var bitsPerSecond: Double }
        let client = apus.lab.tools.client
        let receiver = try apus.lab.node(destination)
        let sink = try receiver.start([client, "sink"], seconds: 30)
        guard let address = receiver.address(on: .migration) else { throw BenchError("\(destination) has no migration address.") }
        // Until it listens: a connection that is refused is tried again.
        _ = try await retry(within: .seconds(20), every: .milliseconds(100)) {
            try await apus.lab.node(source).member.check([client, "stream", address, "--seconds", "\(seconds)"], seconds: 20)
        }
        // The last line; the first says that it listens.
        var result = try await sink.result()
        result.output = result.output.split(separator: "\n").last.map(String.init) ?? ""
        let rate: Rate = try decode(result, "apus-lab-client sink")
        guard rate.bitsPerSecond > 0 else { throw BenchError("No data arrived over the migration network from \(source).") }
        return rate.bitsPerSecond / 1e6
    }
}

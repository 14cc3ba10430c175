import Lab

extension Bench {
    /// Network and disk rates of the same guest under Apus and under libvirt. One guest is paused while the other is measured.
    func guestLoad(_ benchmark: Benchmark) async throws -> [Row] {
        guard let virsh else { throw BenchError("\(benchmark.rawValue) needs libvirt.") }
        let guest = GuestShape(memoryMiB: 512, dirty: nil, servesLoad: true)
        var (ours, theirs): ([GuestRates], [GuestRates]) = ([], [])
        try await apus.withGuest(guest) {
            try await virsh.withGuest(guest) {
                for run in 1...runs {
                    ours.append(try await GuestRates.measure(apus, pausing: virsh))
                    theirs.append(try await GuestRates.measure(virsh, pausing: apus))
                    progress("\(benchmark.rawValue) \(run)/\(runs)")
                }
            }
        }
        let storage = apus.lab.description.storage
        let prefix = storage.hasSAN ? "guest-" : "\(storage)-"
        func row(_ name: String, _ unit: String, _ rate: KeyPath<GuestRates, Double>, ratio: Double) throws -> Row {
            try Row(
                prefix + name, unit: unit, ours: ours.map { $0[keyPath: rate] }, peer: "libvirt \(virsh.version)",
                peers: theirs.map { $0[keyPath: rate] }, goal: .ratioAtLeast(ratio))
        }
        let ratio = storage.hasSAN ? 0.75 : storage == .ceph ? 0.8 : 0.9
        let random = [
            try row("disk-read-1", "IOPS", \.read1, ratio: ratio), try row("disk-read-32", "IOPS", \.read32, ratio: ratio),
            try row("disk-write-1", "IOPS", \.write1, ratio: ratio), try row("disk-write-32", "IOPS", \.write32, ratio: ratio),
        ]
        guard storage.hasSAN else {
            return try random + [
                row("disk-read-sequential", "MB/s", \.readMB, ratio: ratio), row("disk-write-sequential", "MB/s", \.writeMB, ratio: ratio),
            ]
        }
        return [
            try row("net-receive", "Mbit/s", \.receiveMbit, ratio: 1), try row("net-send", "Mbit/s", \.sendMbit, ratio: 1),
            try row("net-requests", "requests/s", \.requests, ratio: 1),
        ] + random
    }
}

/// The output of `apus-lab-client load`.
private struct GuestRates: Decodable {
    var receiveMbit: Double
    var sendMbit: Double
    var requests: Double
    var read1: Double
    var read32: Double
    var write1: Double
    var write32: Double
    var readMB: Double
    var writeMB: Double

    static func measure(_ side: some Side, pausing other: some Side) async throws -> GuestRates {
        try await other.setPaused(true)
        let result = try await side.lab.client.exec([side.lab.tools.client, "load", GuestShape.address], seconds: 300)
        try await other.setPaused(false)
        return try decode(result, "apus-lab-client load")
    }
}

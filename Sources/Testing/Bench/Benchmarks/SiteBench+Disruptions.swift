import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Lab

/// Replication during link outages and backups.
extension SiteBench {
    /// Counts the bytes on the link for a cycle of 1 GiB, with and without three outages.
    func linkCuts(_ name: String) async throws -> [Row] {
        let shape = GuestShape(memoryMiB: 256, dirty: nil, diskWorkloads: ["apus.churn=/dev/vda:200000"])
        let console = try await boot(GuestShape.name, shape, diskMiB: [1_024], readySign: "CHURN")
        try await hq.setPaused(true, on: "n1")
        try await replicate(GuestShape.name, every: "24h")
        // The cycle of a large VM lasts for many checkpoints.
        try await lab.link.limit(to: BitRate("50Mbit"))
        var (ours, peers): ([Double], [Double]) = ([], [])
        for run in 1...settings.longRuns {
            peers.append(try await cycleMegabytes(console, cutsAtMiB: []))
            ours.append(try await cycleMegabytes(console, cutsAtMiB: [210, 470, 730]))
            settings.progress("\(name) \(run)/\(settings.longRuns): \(shortNumber(ours[run - 1])) and \(shortNumber(peers[run - 1])) MB")
        }
        return [try Row(name, unit: "MB", ours: ours, peer: "uninterrupted", peers: peers, goal: .ratioAtMost(1.15))]
    }

    /// Samples the age of the newest recovery point during the first ten minutes of a throttled backup.
    func ageDuringBackup(_ name: String) async throws -> [Row] {
        let shape = GuestShape(memoryMiB: 256, dirty: nil, diskWorkloads: ["apus.churn=/dev/vda:1000"])
        let console = try await boot(GuestShape.name, shape, diskMiB: [1_024], readySign: "CHURN")
        try await replicate(GuestShape.name)
        let age = try await withTemporaryDirectory { folder in
            let (san, address) = (lab.hq.san, LabNetwork.sanAddress + ":8123")
            let server = try san.start(["rclone", "serve", "restic", "--addr", address, "--rc", "--rc-no-auth", folder], seconds: 3_600)
            defer { server.terminate() }
            try await waitUntil("the backup server listens") { try await san.check(["ss", "-Htln"]).contains(address) }
            try await lab.hq.apus(["backup", "add", "bench", GuestShape.name, "--to", "rest:http://\(address)/apus", "--no-verify"])
            try await san.check(["rclone", "rc", "core/bwlimit", "rate=1M"])
            async let backup = lab.hq.apus(["backup", "run", "bench"], seconds: 1_800)
            var age = 0.0
            for minute in 1...10 {
                let blocks = console.churnedBlocks
                for await _ in ticks(every: .seconds(1), startsNow: true).prefix(60) {
                    age = max(age, try await -newestPointTime().timeIntervalSinceNow)
                }
                guard console.churnedBlocks > blocks else { throw BenchError("The guest has stopped writing: \(console.text.suffix(300))") }
                settings.progress("\(name) \(minute)/10: \(shortNumber(age)) s")
            }
            // restic buffers far less than the remainder, so it is still reading the disk.
            let stored = try await directoryBytes(folder)
            guard (400e6...750e6).contains(stored) else {
                throw BenchError("The backup did not run at 1 MiB/s for ten minutes: it stored \(Int(stored)) bytes.")
            }
            try await san.check(["rclone", "rc", "core/bwlimit", "rate=off"])
            _ = try await backup
            return age
        }
        return [try Row(name, unit: "s", ours: [age], goal: .medianAtMost(90))]
    }

    /// Lets the guest rewrite its disk, and replicates it while the guest is paused. Every cycle therefore has the same amount of data.
    private func cycleMegabytes(_ console: GuestConsole, cutsAtMiB: [UInt64]) async throws -> Double {
        let (vm, stale) = (try VMName(GuestShape.name), console.churnedBlocks)
        try await hq.setPaused(false, on: "n1")
        try await waitUntil("the guest writes") { console.churnedBlocks > stale }
        let end = console.churnedBlocks + 16_384
        try await waitUntil("the guest has rewritten its disk", seconds: 900) { console.churnedBlocks >= end }
        try await hq.setPaused(true, on: "n1")

        let previous = try await newestPointTime()
        let before = try await lab.link.sentBytes(from: .hq)
        async let cycle: Void = syncUntilSuccess()
        for mebibytes in cutsAtMiB {
            try await waitUntil("the cycle has sent \(mebibytes) MiB", seconds: 600) {
                try await lab.link.sentBytes(from: .hq) - before >= mebibytes << 20
            }
            try await lab.link.cut()
            try await Task.sleep(for: .seconds(30))
            guard try await newestPointTime() == previous else { throw BenchError("The cycle ended before the link was cut.") }
            try await lab.link.restore()
        }
        try await cycle
        let sent = try await lab.link.sentBytes(from: .hq) - before
        if let difference = try await LabImage.disk("disk0", of: vm, in: lab.dr).difference(from: .disk("disk0", of: vm, in: lab.hq)) {
            throw BenchError("The replica differs from the VM: \(difference)")
        }
        return Double(sent) / 1e6
    }

    /// An outage makes `apus replica sync` fail.
    private func syncUntilSuccess() async throws {
        _ = try await retry(within: .seconds(900), every: .seconds(1)) {
            try await lab.hq.apus(["replica", "sync", GuestShape.name], seconds: 900)
        }
    }

    private func newestPointTime() async throws -> Date {
        let points = try await lab.dr.node("n1").client.call(Endpoints.recoveryPoints, VMName(GuestShape.name))
        guard let time = points.map(\.capturedAt).max() else { throw BenchError("dr has no recovery point.") }
        return time
    }
}

extension GuestConsole {
    /// The number of 64 KiB blocks that a guest with `apus.churn` has reported.
    fileprivate var churnedBlocks: Int { text.suffix(300).matches(of: /CHURN (\d+)\s/).last.flatMap { Int($0.1) } ?? 0 }
}

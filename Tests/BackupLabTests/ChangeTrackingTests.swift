import ClusterAPI
import ClusterModel
import Foundation
import Lab
import Testing

@testable import ClusterTesting

/// Goal: change tracking misses no write, survives routine events, and does not freeze a guest.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct ChangeTrackingTests {
    private let name = VMName(unchecked: "db")

    /// Starts a guest that writes to the first 8 MiB of two disks. The rest of `root` has 40 MiB of random data.
    private func startGuest(in shell: ShellLab) async throws -> StepGuest {
        try await shell.run(
            """
            { head -c 8M /dev/zero; head -c 40M /dev/urandom; } >base.img
            cat >db.yaml <<END
            name: db
            memory: 32 MiB
            firmware: { kernel: \(try await StepGuest.kernel(in: shell.lab)) }
            disks: [{ name: root, thin: true }, { name: data, size: 8 MiB, thin: true }]
            END
            apus vm create db.yaml --image $PWD/base.img; apus vm snapshot create db empty; apus vm start db --on n1
            """)
        let guest = StepGuest("db", in: shell.lab)
        try await guest.nextLine()
        return guest
    }

    /// Runs the plan, and returns the MiB that n1 has read.
    private func backUp(_ shell: ShellLab) async throws -> Int {
        try await shell.run("apus backup run nightly")
        let log = try String(contentsOfFile: shell.lab.nodes[0].serviceLog, encoding: .utf8)
        let line = try #require(log.split(separator: "\n").last { $0.contains("backup completed") })
        return try #require(line.firstMatch(of: /(\d+) MiB/).flatMap { Int($0.1) })
    }

    /// Requires that the newest backup equals the disks of the stopped or paused VM.
    private func compareBackup(_ shell: ShellLab, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        try await shell.run(
            """
            rm -rf out; apus backup restore db --as copy --stopped; apus vm backup db $PWD/out; apus vm backup copy $PWD/out
            cmp out/{db,copy}-root.img; cmp out/{db,copy}-data.img; apus vm delete copy --yes --purge
            """, sourceLocation: sourceLocation)
    }

    @Test("Backups stay incremental after a cancellation and a shutdown, but not after untracked writes", .timeLimit(.minutes(10)))
    func backups() async throws {
        try await ShellLab.with { shell in
            let guest = try await startGuest(in: shell)
            func writeBothDisks() async throws { for _ in 0..<3 { try await guest.nextLine() } }
            try await shell.run("apus backup add nightly db --to nas --no-verify --at $(date -d '12 hours' +%H:%M)")
            #expect(try await backUp(shell) >= 40)

            try await writeBothDisks()
            let hold = try shell.lab.nodes[0].hold("backup-exported")
            try await shell.run(
                """
                apus backup run nightly & run=$!
                timeout 60 sh -c 'until grep -q reached /run/apus/hold/backup-exported; do sleep 0.1; done'
                apus vm backup db --cancel; wait $run || true
                """)
            try hold.release()
            #expect(try await shell.client.call(Endpoints.keptBackups, name).count == 1)
            #expect(try await backUp(shell) <= 16, "after a cancellation")

            try await writeBothDisks()
            try await shell.run("apus vm stop db")
            #expect(try await backUp(shell) <= 16, "after a shutdown")
            try await compareBackup(shell)

            try await shell.run("apus vm start db")
            try await writeBothDisks()
            // The guest never writes to this block, so after the restart only the saved changes mark it.
            try await monitor(shell, #"qemu-io -d /machine/peripheral/disk0/virtio-backend \"write 40M 4k\""#)
            try await shell.run("apus vm stop db; apus vm start db")
            try await writeBothDisks()
            try await shell.run("apus vm pause db")
            #expect(try await backUp(shell) <= 20, "after two starts")
            try await compareBackup(shell)

            try await shell.run("apus vm resume db; apus vm stop db; apus vm snapshot revert db empty --yes")
            #expect(try await backUp(shell) >= 40, "after a revert")

            try await shell.run("apus vm move db --to n2; apus vm start db")
            try await writeBothDisks()
            try await shell.run("apus vm stop db; apus vm move db --to n1")
            #expect(try await backUp(shell) >= 40, "after a run on another node")
        }
    }

    @Test("QEMU responds while replication cycles end and begin during a storage stall", .timeLimit(.minutes(10)))
    func storageStall() async throws {
        try await TwoSites.run { sites in
            let (hq, shell) = (sites.hq, ShellLab(lab: sites.hq.lab, folder: "/var/lib/apus"))
            let guest = try await startGuest(in: shell)
            try await hq.apus("replica add db --to dr --every 1h --bandwidth 2Mbit")
            try await requireEventually(within: 120, every: 500) {
                try await hq.client().call(Endpoints.replicas).first?.progress?.sentBytes ?? 0 > 0
            }
            let target = try #require(hq.lab.san.processes(named: "tgtd").first)
            do {
                try #require(kill(target, SIGSTOP) == 0)
                defer { kill(target, SIGCONT) }
                // The guest writes twice per second, so it then waits for a write.
                try await Task.sleep(for: .seconds(1))
                // A new limit cancels the cycle, and the next one begins.
                try await hq.apus("replica add db --bandwidth 1Gbit")
                for _ in 0..<20 {
                    #expect(try await monitor(shell, "info status").contains("running"))
                    try await Task.sleep(for: .milliseconds(500))
                }
            }
            try await guest.nextLine()
            try await expectEventually(within: 120, every: 500) { try await hq.attempt("replica sync db").isSuccess }
        }
    }

    /// Runs a command at the second monitor of the VM on n1. It fails if QEMU's main loop is blocked.
    @discardableResult
    private func monitor(_ shell: ShellLab, _ command: String) async throws -> String {
        try await shell.lab.nodes[0].monitor(of: "db", "human-monitor-command", #"{"command-line":"\#(command)"}"#, seconds: 20)
    }
}

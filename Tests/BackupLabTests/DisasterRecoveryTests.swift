import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: backups restore byte for byte although the administrator makes mistakes and the storage is unwell.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct DisasterRecoveryTests {
    private let directory: TemporaryPath
    private var folder: String { directory.path }
    /// Twelve hours from now, so that the plans run only on request.
    private let time = "\((Int(Date().timeIntervalSince1970) / 3_600 + 12) % 24):00 --time-zone UTC"

    init() throws { directory = try .directory("recovery", in: "/tmp") }

    /// The steps of Docs/disaster-recovery.md.
    @Test("a new cluster recovers from a read-only repository, despite a mistyped key and a power cut", .timeLimit(.minutes(8)))
    func drill() async throws {
        let user = UserName(unchecked: "anna")
        let definitions = try await ShellLab.with(in: folder) { old in
            try await old.createMachine("db", mebibytes: 16, isThin: true)
            try await old.createMachine("web", mebibytes: 192)
            try await old.client.call(
                Endpoints.setUser, user, body: UserRequest(role: .administrator, password: Secret("correct horse")))
            try await old.run("apus vm set db priority=high; apus vm start db")
            try await old.run("apus backup add nightly --to nas --keep 7d,10y --no-verify --at \(time)")
            try await old.run("apus backup run nightly; apus backup key >key")
            return try await old.client.machines().map(\.machine.definition)
        }
        try await ShellLab.with(in: folder) { new in
            try await mountReadOnly(in: new)
            try await new.refuse("head -c -2 key | apus backup repository add /run/nas --key-file -", with: "uses a different key")
            try await new.run("apus backup repository add /run/nas --key-file key")
            try await cutPowerDuringRecovery(in: new)
            try await mountReadOnly(in: new)
            let summary = try await new.run("apus backup recover /run/nas", on: 1)
            #expect(summary.contains("2 of the 2 VMs") && !summary.contains("Restoring db"), "\(summary)")
            for name in ["db", "web"] { try await new.compare(name, with: name) }
            #expect(try await new.client.machines().map(\.machine.definition) == definitions)
            #expect(try await new.client.call(Endpoints.users).map(\.name) == [user])
            #expect(try await new.run("apus vm show db").contains("high"))
            let plan = try #require(try await new.client.call(Endpoints.backupPlans).first?.plan)
            #expect(plan.repository == "/run/nas" && plan.keep == BackupRetention(days: 7, years: 10))
            try await new.run("apus backup recover /run/nas --start")
            #expect(try await new.client.machines().map(\.state) == [.running, .stopped])
        }
    }

    private func mountReadOnly(in shell: ShellLab) async throws {
        for node in 0...1 {
            try await shell.run("mkdir -p /run/nas; mount --bind nas /run/nas; mount -o remount,bind,ro /run/nas", on: node)
        }
    }

    private func cutPowerDuringRecovery(in shell: ShellLab) async throws {
        let client = shell.client
        try await client.call(Endpoints.recoverCluster, body: RecoverClusterRequest(location: "/run/nas"))
        try await requireEventually(within: 90, every: 20, "The second VM was never seen incomplete.") {
            try await client.machines().contains { $0.machine.name.rawValue == "web" && $0.machine.isIncomplete }
        }
        for node in shell.lab.nodes { try await node.powerOff() }
        for node in shell.lab.nodes { try await node.powerOn() }
        try await requireEventually(within: 90, every: 500) {
            try await shell.lab.nodes[1].exec(try shell.words("apus backup repository add /nonexistent")).errors.contains(
                "no restic repository")
        }
    }

    @Test("mistakes and damage lose no backup and restore no wrong disk", .timeLimit(.minutes(8)))
    func mistakes() async throws {
        try await ShellLab.with(in: folder) { shell in
            try await shell.createMachine("db", mebibytes: 40)
            try await shell.createMachine("db-new", mebibytes: 4)
            let added = try await shell.run("apus backup add nightly --to nas --keep 7d,10y --no-verify --at \(time)")
            #expect(added.contains("local file system of n1, n2"), "\(added)")
            try await shell.run("apus backup run nightly")
            try await unmountedShare(shell)
            try await damagedPack(shell)
            try await planChanges(shell)
            try await swappedNames(shell)
            try await backupOfDrill(shell)
            try await restoreOverOldData(shell)
        }
    }

    /// The empty ranges of a backup must replace the data of a purged VM.
    private func restoreOverOldData(_ shell: ShellLab) async throws {
        try await shell.run(
            """
            head -c 1M /dev/urandom >sparse.img; truncate -s 64M sparse.img
            echo '{name: sparse, memory: 64 MiB, disks: [{name: root}]}' >sparse.yaml
            apus vm create sparse.yaml --image \(folder)/sparse.img
            apus backup add once sparse --to once --no-verify --at \(time); apus backup run once
            """)
        try await shell.createMachine("junk", mebibytes: 64)
        let used = try await shell.client.machine(VMName(unchecked: "junk")).machine.extents
        try await shell.run("apus vm delete junk --yes --purge; apus backup restore sparse --as clean --stopped")
        #expect(try await shell.client.machine(VMName(unchecked: "clean")).machine.extents == used)
        try await shell.compare("clean", with: "sparse")
    }

    private func unmountedShare(_ shell: ShellLab) async throws {
        try await shell.run("mount -t tmpfs none nas")
        try await shell.refuse("apus backup add nightly --keep 8d,10y", with: "Mount the share on n1")
        try await shell.run("mount -t tmpfs none nas", on: 1)
        try await shell.refuse("apus backup add nightly --keep 8d,10y", with: "--new-repository")
        try await shell.run("test -z \"$(ls nas)\"; RESTIC_PASSWORD=$(apus backup key) restic -q --no-cache -r nas init")
        try await shell.refuse("apus backup check", with: "but the cluster uses repository")
        for node in 0...1 { try await shell.run("umount nas", on: node) }
        async let check = shell.run("apus backup check")
        let isListed = try await eventually(within: 30) {
            try await shell.client.tasks().contains { $0.title.hasPrefix("Checking the repository") && $0.outcome == nil }
        }
        _ = try await check
        #expect(isListed)
    }

    private func damagedPack(_ shell: ShellLab) async throws {
        try await shell.run("printf rot | dd of=$(find nas/data -size +15M | head -1) bs=1 seek=9000000 conv=notrunc")
        try await shell.refuse("apus backup check", with: "damaged: db")
        #expect(try await shell.run("apus vm show db").contains("The newest backup was damaged."))
        #expect(try await shell.run("apus cluster status || true").contains("failed its integrity check"))
        try await shell.refuse("apus backup restore db --as copy --stopped", with: "is damaged")
        // The run stores the data again, which heals the first backup too.
        let first = try #require(try await shell.client.call(Endpoints.keptBackups, VMName(unchecked: "db")).first).id.prefix(8)
        try await shell.run("apus backup run nightly")
        #expect(try await shell.run("apus backup restore db --id \(first) --as copy --stopped").contains("Using backup \(first) of db"))
        try await shell.compare("copy", with: "db")
        try await shell.run("apus vm delete copy --yes")
    }

    private func planChanges(_ shell: ShellLab) async throws {
        // Three yearly backups of another cluster.
        try await shell.run(
            """
            export RESTIC_PASSWORD=$(apus backup key)
            for year in 2001 2002 2003; do
              restic -q --no-cache -r nas backup --host \(UUID()) --tag machine=other,plan=nightly --time "$year-06-01 01:30:00" db.yaml
            done
            """)
        let other = VMName(unchecked: "other")
        #expect(try await shell.run("apus backup add nightly --every 12h --keep 1d").contains("does not prune 3 backups"))
        try await shell.refuse("apus backup add nightly --adopt", with: "2001-06-01")
        let plan = try #require(try await shell.client.call(Endpoints.backupPlans).first?.plan)
        #expect(plan.intervalMinutes == 720 && plan.isVerified == false && plan.timeZone == "UTC", "\(plan)")
        try await shell.run("apus backup add nightly --every 1d; apus backup run nightly")
        #expect(try await shell.client.call(Endpoints.keptBackups, other).count == 3)
        try await shell.run("apus backup add nightly --adopt --yes; apus backup run nightly")
        #expect(try await shell.client.call(Endpoints.keptBackups, other).count == 1)
        // Backups of the last 24 hours stay, and so do those at the former location.
        try await shell.run("apus backup add nightly --to next")
        #expect(try await shell.client.call(Endpoints.keptBackups, VMName(unchecked: "db")).count == 4)
    }

    private func backupOfDrill(_ shell: ShellLab) async throws {
        let id = try await shell.client.machine(VMName(unchecked: "db-old")).machine.definition.id
        let tags = "machine=db-old,plan=nightly,cluster=\(UUID())"
        try await shell.run("RESTIC_PASSWORD=$(apus backup key) restic -q --no-cache -r nas backup --host \(id) --tag \(tags) db.yaml")
        try await shell.refuse("apus backup restore db-old --as copy --stopped", with: "Another cluster created the newest backup")
    }

    private func swappedNames(_ shell: ShellLab) async throws {
        let id = try await shell.client.machine(VMName(unchecked: "db-new")).machine.definition.id
        try await shell.run("apus vm rename db db-old; apus vm rename db-new db; apus vm delete db --yes")
        try await shell.refuse("apus backup restore db --stopped", with: "exists as db-old")
        try await shell.refuse("apus backup restore db --stopped --at 2026-24-12", with: "2026-24-12")
        try await shell.run("apus backup restore db --stopped --uuid \(id)")
        try await shell.compare("db", with: "db-new")
        try await shell.refuse("apus vm restore db", with: "--as")
        try await shell.run("apus vm restore db --as db-deleted")
        try await shell.compare("db-deleted", with: "db-new")
    }
}

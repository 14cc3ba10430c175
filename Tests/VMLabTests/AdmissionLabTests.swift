import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: urgent operations do not wait for long work, and no copy sees the disks of an interrupted revert.
///
/// Method: zeroing a 4 TiB disk on throttled storage takes days, so it ends only if it is canceled. Commands go to n2, and the VM runs on n1.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct AdmissionLabTests {
    private let name = VMName(unchecked: "db")
    private let model = DiskModel(image: "base")

    @Test("A crash, a stop and a cluster shutdown cancel long work, and a backup completes a revert", .timeLimit(.minutes(10)))
    func pairs() async throws {
        try await ShellLab.with(csvGiB: 5 << 10) { shell in
            let guest = StepGuest("db", in: shell.lab)
            try await create(in: shell)
            try await backUpAfterInterruptedRevert(guest, shell)
            try await shell.lab.throttleStorage(megabitsPerSecond: 200)
            try await shell.run("apus vm start db")
            let first = try await guest.nextLine()
            try await duringZeroing(shell, isCanceledBecause: "its QEMU process has ended") {
                try #require(shell.lab.nodes[0].signal(SIGKILL, processesNamed: "qemu-system-x86_64") == 1)
                #expect(try await guest.nextLine().boot != first.boot)
            }
            for (option, reason) in [("--force", "powered off"), ("", "shut down")] {
                try await duringZeroing(shell, isCanceledBecause: reason) { try await shell.run("apus vm stop db \(option)", on: 1) }
                try await shell.run("apus vm start db")
                try await guest.nextLine()
            }
            try await shell.run("apus vm migrate db --to n2 --bandwidth 1Mbit --detach; apus vm stop db --force; apus vm start db")
            #expect(try await shell.client.migrations().map(\.record?.outcome) == [.cancelled])
            try await guest.nextLine()
            try await duringZeroing(shell, isCanceledBecause: "shut down") { try await shutDownDuringDrain(shell) }
        }
    }

    /// The drain waits for the zeroing, so it ends only if the shutdown takes it over.
    private func shutDownDuringDrain(_ shell: ShellLab) async throws {
        async let drain = shell.run("apus node pause n1 --drain")
        try #require(try await eventually(within: 60) { try await shell.run("apus events").contains("waits for the disk zeroing") })
        #expect(try await shell.run("apus cluster shutdown --yes", on: 1).contains("All VMs are stopped"))
        #expect(try await drain.contains("apus node resume n1"))
        #expect(try await shell.client.machine(name).processID == nil)
    }

    private func create(in shell: ShellLab) async throws {
        try model.content(of: "root", byteCount: DiskModel.rootMiB << 20).write(to: URL(filePath: shell.folder + "/base.img"))
        let definition = """
            name: db
            memory: 32 MiB
            firmware: { kernel: \(try await StepGuest.kernel(in: shell.lab)) }
            disks: [{ name: root, thin: true }, { name: data, size: \(DiskModel.dataMiB) MiB, thin: true }]
            """
        try Data(definition.utf8).write(to: URL(filePath: shell.folder + "/db.yaml"))
        try await shell.run("apus vm create db.yaml --image $PWD/base.img")
    }

    /// Kills the node service after it has reverted the first of two disks.
    private func backUpAfterInterruptedRevert(_ guest: StepGuest, _ shell: ShellLab) async throws {
        let node = shell.lab.nodes[0]
        try await shell.run("apus vm snapshot create db empty; apus vm backup db $PWD/before; apus vm start db")
        for _ in 0..<3 { try await guest.nextLine() }
        let hold = try node.hold("disk-reverted")
        async let revert = shell.run("apus vm stop db; apus vm snapshot revert db empty --yes")
        try #require(try await eventually(within: 60) { try hold.isReached })
        let task = try #require(try await shell.client.tasks().first { $0.title == "Reverting db" })
        try await shell.refuse("apus task cancel \(task.id)", with: "The revert has begun")
        try #require(node.signal(SIGKILL, processesNamed: "apusd") == 1)
        try hold.release()
        // The log has the revert, so the command succeeds.
        _ = try await revert
        // The request fails until the service has restarted.
        try #require(try await eventually(within: 90) { (try? await shell.client.machine(name))?.state == .stopped })
        #expect(try await shell.client.machine(name).machine.reverting != nil)
        try await shell.run("apus vm backup db $PWD/after; for disk in root data; do cmp before/db-$disk.img after/db-$disk.img; done")
    }

    /// Runs `body` while a large disk is being added, and checks that the change is undone and its space is freed.
    private func duringZeroing(_ shell: ShellLab, isCanceledBecause reason: String, _ body: () async throws -> Void) async throws {
        let client = shell.client
        let free = try await client.disks().compactMap(\.freeByteCount)
        async let change = shell.run("apus vm set db disk.big=4TiB", on: 1, succeeds: false)
        try #require(try await eventually(within: 60) { try await client.machine(name).machine.extents["big"] != nil })
        #expect(try await shell.run("apus vm snapshot list db", on: 1).contains("empty"))
        try await body()
        let message = try await change
        #expect(message.contains("The disk zeroing of db was canceled") && message.contains(reason), "\(message)")
        #expect(try await eventually(within: 60) { try await client.machine(name).machine.extents["big"] == nil })
        #expect(try await eventually(within: 60) { try await client.disks().compactMap(\.freeByteCount) == free })
        #expect(try await client.machine(name).machine.definition.disks.count == 2)
    }
}

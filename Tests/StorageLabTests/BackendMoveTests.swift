import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: a guest loses no write and never reboots while its disk moves between data paths.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct BackendMoveTests {
    @Test("A writing guest moves from the SAN to Ceph and back, despite kills and a stall", .timeLimit(.minutes(12)))
    func sanAndCeph() async throws {
        try await ClusterStage.run(nodes: 2, hasWitness: true, storage: .mixed) { stage in
            let shell = stage.shell
            try await GuestMachine.prepare(stage)
            let guest = try await startGuest(in: stage)
            try await stage.lab.makeCephVolume(label: "csv2")

            // Before the commit, the disk stays.
            try await killService(at: "disks-copying", moving: guest, to: "csv2")
            try await verify(guest, isOnSAN: true)
            try await stallDestination(of: guest)
            try await verify(guest, isOnSAN: true)
            try await killService(at: "disks-mirrored", moving: guest, to: "csv2")
            try await verify(guest, isOnSAN: true)

            try await shell.run("apus disk drain csv1 --to csv2; apus disk resume csv1")
            try await verify(guest, isOnSAN: false)

            try await killService(at: "disks-committed", moving: guest, to: "csv1")
            try await verify(guest, isOnSAN: true)
            try await shell.run("apus disk drain csv2 --to csv1; apus disk remove csv2")
            try await verify(guest, isOnSAN: true)
        }
    }

    @Test("One server grows into a cluster while its VMs run", .timeLimit(.minutes(12)))
    func growth() async throws {
        try await TestLab.run(prefix: labPrefix.own, nodes: 2, storage: .ceph) { lab in
            try await lab.formCluster(of: [lab.nodes[0]], witness: .none)
            let (stage, shell) = (ClusterStage(lab, hasWitness: false), ShellLab(lab: lab, folder: "/var/lib/apus"))
            try await lab.makeLocalVolume(label: "local")
            try await MinimalGuest.build(lab.tools).makeImage(at: lab.nodes[0].stateFolder + "/guest.img")
            let guest = try await startGuest(in: stage)
            try await createOtherVMs(shell)

            try await lab.makeCephVolume(label: "ceph")
            try await shell.run("apus disk drain local; apus disk remove local; rm \(lab.localVolumePath("local"))")
            try await verify(guest, isOnSAN: false)
            try await shell.run("apus vm resume spare")
            #expect(try await shell.client.machine(VMName(unchecked: "spare")).state == .running)
            try await shell.run("apus vm stop spare --force; apus vm snapshot revert spare first --yes")
            for name in ["spare", "stopped"] { try await shell.compare(name, with: "stopped") }

            let token = try await stage.client(of: ClusterStage.n2).call(Endpoints.makeToken, body: TokenRequest()).token
            try await shell.run("apus node add \(token) --skip-validation")
            _ = try await guest.settle()
            // The new node starts its data path in the background.
            try #require(try await eventually(within: 60) { try await !guest.client(ClusterStage.n2).disks().isEmpty })
            let record = try await guest.record(of: guest.start(to: ClusterStage.n2))
            try #require(record.outcome == .completed, "\(record.message)")
            try await verify(guest, isOnSAN: false)
        }
    }

    private func startGuest(in stage: ClusterStage) async throws -> GuestMachine {
        let guest = GuestMachine(stage, number: 1)
        try await guest.create(bootsFromDisk: false)
        _ = try await guest.client(n1).startMachine(guest.name)
        try await guest.waitForGuest()
        if try guest.processes(on: n1).isEmpty { try await guest.bring(to: n1) }
        return guest
    }

    /// A stopped VM, and a paused one with a thin disk, a snapshot, UEFI variables, a CD-ROM image and, where FUSE exists, a TPM.
    private func createOtherVMs(_ shell: ShellLab) async throws {
        try await shell.createMachine("stopped", mebibytes: 2)
        let tpm = FileManager.default.fileExists(atPath: "/dev/fuse") ? "guest: windows, " : ""
        try await shell.run(
            """
            apus image add $PWD/stopped.img --name virtio-win
            echo '{name: spare, memory: 128 MiB, firmware: uefi, \(tpm)disks: [{name: root, size: 2 MiB, thin: true}]}' >spare.yaml
            apus vm create spare.yaml --image virtio-win
            apus vm set spare cdrom=virtio-win
            apus vm snapshot create spare first
            apus vm start spare
            apus vm pause spare
            """)
    }

    /// Starts a move, and returns when it waits at a pause point and the guest has written through the mirror.
    private func hold(
        at point: String, moving guest: GuestMachine, to volume: String
    ) async throws -> (move: Task<VMStatus, any Error>, held: HeldPhase) {
        let (node, client) = (try guest.stage.node(n1), try guest.client(n1))
        let held = try node.hold(point)
        let move = Task { try await client.call(Endpoints.moveDisks, guest.name, body: MoveDisksRequest(volume: volume)) }
        try #require(try await eventually(within: 60) { try held.isReached }, "The move did not reach \(point).")
        try await guest.awaitRecords(beyond: guest.lastRecord() + 10)
        return (move, held)
    }

    private func killService(at point: String, moving guest: GuestMachine, to volume: String) async throws {
        let (move, held) = try await hold(at: point, moving: guest, to: volume)
        try guest.stage.signal(n1, SIGKILL, "apusd")
        try held.release()
        _ = await move.result
        try await guest.stage.settle()
    }

    private func stallDestination(of guest: GuestMachine) async throws {
        let (move, held) = try await hold(at: "disks-copying", moving: guest, to: "csv2")
        let ceph = try guest.stage.lab.ceph()
        do {
            ceph.freeze()
            defer { ceph.thaw() }
            try held.release()
            await #expect { try await move.value } throws: { "\($0)".contains("to unblock the guest") }
            try await guest.awaitRecords(beyond: guest.lastRecord() + 10)
        }
        try await ceph.waitUntilActive()
    }

    /// Waits for the cleanup of a move, and checks the journal at the location in the log.
    private func verify(_ guest: GuestMachine, isOnSAN: Bool, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let client = try guest.client(n1)
        let isOver = try await eventually(within: 120) { try await client.machine(guest.name).machine.moves == nil }
        try #require(isOver, "The move was not cleaned up.", sourceLocation: sourceLocation)
        try await guest.awaitJournal(beyond: guest.lastRecord() + 10, within: 60)
        let journal = try await guest.journal()
        #expect(journal.good && journal.boots == 1, "\(journal)", sourceLocation: sourceLocation)
        let id = try await client.machine(guest.name).machine.extents["root"]?.disk
        let volume = try #require(try await client.disks().first { $0.id == id }, sourceLocation: sourceLocation)
        #expect((volume.backend == nil) == isOnSAN, sourceLocation: sourceLocation)
    }
}

import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: a stalled backend affects only the VMs on it, and reboots none of them.
@Suite(
    .serialized, .cluster(nodes: 3, hasWitness: false, storage: .mixed), .enabled(if: geteuid() == 0, "The lab needs root."),
    .tags(.failureDetection))
struct MixedStorageTests {
    @Test("Ceph stalls, then the SAN stalls, and then VMs on both fail over", .timeLimit(.minutes(10)))
    func stalls() async throws {
        let stage = try await ClusterStage.settled()
        try await stage.pauseExtraNodes()
        try await stage.lab.makeVolume()
        try await stage.lab.makeVolume(lun: 3, label: "csv2")
        let (onSAN, onCeph) = (GuestMachine(stage, number: 1), GuestMachine(stage, number: 2))
        let guests = [onSAN, onCeph]
        try await start(onSAN, on: "csv1")
        try await start(onCeph, on: "csv2")
        for guest in guests { try await guest.awaitRecords(beyond: 0) }
        let processes = try guests.map { try $0.processes(on: n2) }

        let ceph = try stage.lab.ceph()
        do {
            ceph.freeze()
            defer { ceph.thaw() }
            try await expectService(for: onSAN, on: "csv1", whileStalled: "csv2")
        }
        try await onCeph.awaitRecords(beyond: onCeph.lastRecord())

        let target = try #require(stage.lab.san.processes(named: "tgtd").first)
        do {
            try #require(kill(target, SIGSTOP) == 0)
            defer { kill(target, SIGCONT) }
            try await expectService(for: onCeph, on: "csv2", whileStalled: "csv1")
        }
        try await onSAN.awaitRecords(beyond: onSAN.lastRecord())
        #expect(try guests.map { try $0.processes(on: n2) } == processes)
        #expect(try guests.map { try $0.bootCount(on: n2) } == [1, 1])

        try await stage.powerOff([n2])
        for guest in guests {
            try await guest.waitUntil(within: 90, every: 200) { try !guest.processes(on: n1).isEmpty }
            try await guest.awaitRecords(beyond: guest.lastRecord())
            try await guest.checkJournal()
        }
    }

    private func start(_ guest: GuestMachine, on volume: String) async throws {
        let definition = VMDefinition.sample(
            guest.name, id: guest.id, memoryMiB: guest.memoryMiB, firmware: try await guest.directBoot(),
            disks: [VMDisk(name: "root", byteCount: 64 << 20)],
            interfaces: [VMInterface(name: "net0", mac: try #require(MACAddress(guest.mac)), bridge: "br0")])
        _ = try await guest.client(n2).createMachine(CreateMachineRequest(definition: definition, volume: volume))
        _ = try await guest.client(n2).startMachine(guest.name)
    }

    /// Verifies that commands, VM starts and guest writes work on one volume while the other one is stalled.
    private func expectService(for guest: GuestMachine, on volume: String, whileStalled stalled: String) async throws {
        let shell = ShellLab(lab: guest.stage.lab, folder: "/var/lib/apus")
        try await requireEventually(within: 60, every: 500) {
            try await guest.client(n1).events(after: 0).contains { $0.sentence.contains("n2 cannot access the volume \(stalled)") }
        }
        #expect(try await shell.run("apus disk list").contains(volume))
        // Without --volume, the cluster must choose the volume that responds.
        try await shell.run(
            """
            echo '{name: on-\(volume), memory: 64 MiB, disks: [{name: root, size: 1 MiB}]}' >vm.yaml
            apus vm create vm.yaml && apus vm start on-\(volume) && apus vm stop on-\(volume) --force
            """, on: 1)
        try await guest.awaitRecords(beyond: guest.lastRecord())
    }
}

import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: every disk bus and adapter model supports the same operations as virtio, and loses no write.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .timeLimit(.minutes(30)))
struct DeviceModelTests {
    private static let journalByteCount: UInt64 = 4 << 20
    private let name = VMName(unchecked: "db")

    @Test(
        "A guest is limited, backed up, paused by an I/O error, migrated, moved to another volume and saved",
        arguments: zip([DiskBus.virtioSCSI, .sata, .pvscsi, .ide], [AdapterModel.virtio, .e1000e, .vmxnet3, .e1000]))
    func operations(bus: DiskBus, model: AdapterModel) async throws {
        try await ShellLab.with { shell in
            try await start(bus: bus, model: model, in: shell)
            var last = try await verifyGuest(beyond: 0, in: shell)
            // The destination must build the hot-plugged devices, and none of the pending changes.
            try await shell.run(
                """
                apus vm set db iops.root=200 disk.data=8MiB bus.data=virtio-scsi network.wan=br0
                apus vm set db bus.root=virtio model.lan=virtio
                """)
            if bus == .pvscsi { try await verifyRejectedMigration(in: shell) } else { try await failWrites(in: shell) }
            try await shell.run("apus vm migrate db --to n2")
            last = try await verifyGuest(beyond: last, in: shell)
            try await verifySeed(on: bus.isVirtio ? "/dev/vda" : "/dev/sr0", in: shell)
            try await moveDisks(in: shell)
            last = try await verifyGuest(beyond: last, in: shell)
            #expect(try await shell.lab.nodes[1].activeLimits(of: name) == [#""iops": 200"#])

            try await shell.run("apus vm set db disk.data=none network.wan=none; apus vm save db; apus vm start db")
            _ = try await verifyGuest(beyond: last, in: shell)
            let running = try await shell.client.machine(name).machine.definition
            #expect(running.disks.map(\.effectiveBus) == [bus])
            #expect(running.interfaces.map(\.effectiveModel) == [model])
        }
    }

    private func start(bus: DiskBus, model: AdapterModel, in shell: ShellLab) async throws {
        let guest = try await LabGuest.build(shell.lab.tools, drivers: .all)
        let firmware = try await guest.directBoot(options: ["apus.journal=40:/dev/sda:0:\(Self.journalByteCount)"])
        var adapter = VMInterface(name: "lan", mac: try #require(MACAddress("52:54:00:00:01:0a")), bridge: "br0")
        adapter.model = model
        var definition = VMDefinition(
            name: name, id: UUID(), memoryMiB: 256, vcpus: 1, cpuModel: "Nehalem",
            machineType: bus == .ide ? "pc-i440fx-7.2" : "pc-q35-7.2",
            firmware: firmware, disks: [VMDisk(name: "root", byteCount: 8 << 20, bus: bus)], interfaces: [adapter])
        definition.cloudInit = CloudInit()
        _ = try await shell.client.createMachine(CreateMachineRequest(definition: definition))
        try await shell.run("apus vm start db --on n1")
        try await GuestConsole(shell.lab.nodes[0].folder(of: name) + "/serial.log").wait(for: "JOURNAL starts", seconds: 180)
    }

    /// Requires that the guest responds and writes, and that backups of it have an intact journal from one boot.
    ///
    /// - Returns: The last record of the journal.
    private func verifyGuest(beyond earlier: UInt64, in shell: ShellLab) async throws -> UInt64 {
        try await requireEventually(within: 90) { try await shell.lab.guestResponds(at: "10.77.1.10") }
        var records: [UInt64] = []
        try await requireEventually(within: 90, every: 500) {
            try await shell.run("rm -rf out; apus vm backup db $PWD/out")
            let journal = try await shell.lab.journalReport(shell.folder + "/out/db-root.img", offset: 0, byteCount: Self.journalByteCount)
            try #require(journal.good && journal.boots == 1 && journal.last >= earlier, "\(journal)")
            records.append(journal.last)
            return journal.last > records[0]
        }
        return try #require(records.last)
    }

    /// Requires that the guest on n2 reads its cloud-init instance ID from a device.
    private func verifySeed(on device: String, in shell: ShellLab) async throws {
        let script = #"""
            my $console = IO::Socket::UNIX->new("/run/apus/machines/db/serial.sock") or die "console: $!";
            print $console "\n$ARGV[0]\n";
            while (<$console>) { exit 0 if /instance-id: $ARGV[1]/i }
            die "The console was closed.";
            """#
        let id = try await shell.client.machine(name).machine.definition.id.uuidString
        let command = "strings \(device) | grep instance-id"
        try await shell.lab.nodes[1].check(["perl", "-MIO::Socket::UNIX", "-e", script, command, id], seconds: 90)
    }

    private func moveDisks(in shell: ShellLab) async throws {
        try await shell.lab.makeVolume(lun: 3, label: "csv2")
        try await shell.run("apus vm move-disks db csv2", on: 1)
        let target = try await shell.lab.diskID(lun: 3)
        try await requireEventually(within: 60, every: 200) {
            let machine = try await shell.client.machine(name).machine
            return machine.moves == nil && machine.extents["root"]?.disk == target
        }
    }

    /// Fails a write after the preflight check, so that only the check at the switchover keeps QEMU from crashing.
    private func verifyRejectedMigration(in shell: ShellLab) async throws {
        let hold = try shell.lab.nodes[0].hold("preparing")
        async let migration: Void = shell.refuse("apus vm migrate db --to n2", with: "PVSCSI")
        try await shell.run("timeout 60 sh -c 'until grep -q reached /run/apus/hold/preparing; do sleep 0.1; done'")
        try await insertFault(in: shell)
        try hold.release()
        try await migration
        try await wait(for: .ioError, in: shell)
        try await shell.refuse("apus vm migrate db --to n2", with: "PVSCSI")
        try await setDrive("disk0", in: shell)
        try await shell.lab.nodes[0].monitor(of: "db", "blockdev-del", #"{"node-name":"fault"}"#)
        try await wait(for: .running, in: shell)
    }

    private func failWrites(in shell: ShellLab) async throws {
        try await insertFault(in: shell)
        try await wait(for: .ioError, in: shell)
    }

    /// Makes all writes to the first disk fail on n1.
    private func insertFault(in shell: ShellLab) async throws {
        let node = #"{"driver":"blkdebug","node-name":"fault","image":"disk0","inject-error":[{"event":"none","iotype":"write"}]}"#
        try await shell.lab.nodes[0].monitor(of: "db", "blockdev-add", node)
        try await setDrive("fault", in: shell)
    }

    private func setDrive(_ node: String, in shell: ShellLab) async throws {
        try await shell.lab.nodes[0].monitor(
            of: "db", "qom-set", #"{"path":"/machine/peripheral/disk0","property":"drive","value":"\#(node)"}"#)
    }

    private func wait(for state: VMRunState, in shell: ShellLab) async throws {
        try await requireEventually(within: 60, every: 200, "\(state)") { try await shell.client.machine(name).state == state }
    }
}

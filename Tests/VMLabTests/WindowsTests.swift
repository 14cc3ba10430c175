import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// The devices of a machine that is made for Windows, as another guest sees them.
///
/// Goal: what its TPM keeps is never lost, wherever the machine runs.
@Suite(
    .serialized, .machinesWithoutBoot, .enabled(if: geteuid() == 0, "The lab needs root."),
    .enabled(if: FileManager.default.fileExists(atPath: "/dev/fuse"), "A TPM needs /dev/fuse."), .tags(.failureDetection))
struct WindowsTests {
    /// Gives a command to the TPM, and prints its answer in hexadecimal digits.
    private static func ask(_ bytes: [UInt8]) -> String {
        let text = bytes.map { "\\x" + ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
        return "exec 3<>/dev/tpm0; printf '\(text)' >&3; dd bs=4096 count=1 <&3 2>/dev/null | hexdump -v -e '1/1 \"%02x\"'"
    }
    /// TPM2_NV_DefineSpace of 8 bytes at 01500001h, in the name of the owner (TPM 2.0 part 3, 31.3).
    private static let defineSpace = ask([
        0x80, 0x02, 0, 0, 0, 0x2d, 0, 0, 0x01, 0x2a, 0x40, 0, 0, 0x01, 0, 0, 0, 0x09, 0x40, 0, 0, 0x09, 0, 0, 0, 0, 0, 0, 0, 0, 0x0e, 0x01,
        0x50, 0, 0x01, 0, 0x0b, 0, 0x04, 0, 0x04, 0, 0, 0, 0x08,
    ])
    /// TPM2_NV_ReadPublic of it (31.6).
    private static let readSpace = ask([0x80, 0x01, 0, 0, 0, 0x0e, 0, 0, 0x01, 0x69, 0x01, 0x50, 0, 0x01])

    @Test("Secure Boot, a tablet, and a TPM that keeps what it has when its machine moves and when its node dies", .timeLimit(.minutes(10)))
    func devices() async throws {
        let stage = try MachinesTrait.get().stage
        for node in ClusterStage.nodes {
            try await stage.lab.guest().makeImage(at: stage.node(node).stateFolder + "/signed.img", options: ["--signed"])
        }
        try await verifyKeyEnrollment(in: stage)
        let machine = GuestMachine(stage, number: 6)
        let definition = VMDefinition(
            name: machine.name, id: machine.id, memoryMiB: 256, vcpus: 1, cpuModel: "Nehalem", machineType: "pc-q35-7.2", firmware: .uefi,
            disks: [VMDisk(name: "root", byteCount: 64 << 20)], interfaces: [], guest: .windows)
        let client = try machine.client(n1)
        _ = try await client.createMachine(CreateMachineRequest(definition: definition, image: "/var/lib/apus/signed.img"))
        _ = try await client.startMachine(machine.name)
        try await awaitBoot(of: machine, on: n1)
        #expect(try await machine.run("dmesg | grep -c 'Secure boot enabled'", on: n1) == "1")
        #expect(try await client.machine(machine.name).machine.definition.secureBootKeys == .of2023)
        #expect(try await newKeys(of: machine) == "1")
        // A USB controller (PCI class code 0c0330h).
        #expect(try await machine.run("grep -l 0x0c0330 /sys/bus/pci/devices/*/class | wc -l", on: n1) == "1")
        #expect(try await machine.run("cat /sys/class/tpm/tpm0/tpm_version_major", on: n1) == "2")
        let measured = try await machine.run("cat /sys/class/tpm/tpm0/pcr-sha256/7", on: n1)
        #expect(measured.count == 64 && measured.contains { $0 != "0" })
        #expect(try await machine.run(Self.defineSpace, on: n1).hasPrefix("80020000001300000000"))

        for (round, node) in [n2, n1, n2].enumerated() {
            try await migrate(machine, to: node, isVolumeStale: round == 2)
            #expect(try await machine.run("cat /sys/class/tpm/tpm0/pcr-sha256/7", on: node) == measured)
            #expect(try await machine.run(Self.readSpace, on: node).hasPrefix("80010000003e00000000"))
        }

        // After a drain the TPM must write to the new volume.
        try await stage.lab.makeVolume(lun: 3, label: "csv2")
        #expect(try await client.call(Endpoints.drainVolume, body: DrainVolumeRequest(volume: "csv1")).extents.isEmpty)
        try await client.call(Endpoints.resumeVolume, body: VolumeRequest(volume: "csv1"))

        // What it was told just before the end counts, too.
        let second = Self.defineSpace.replacing("\\x50\\x00\\x01", with: "\\x50\\x00\\x02")
        #expect(try await machine.run(second, on: n2).hasPrefix("80020000001300000000"))
        // A node that fails during a migration can leave the header's entry for a volatile state that is incomplete.
        try await withTPMState(of: machine, at: 24) { try $0.write(contentsOf: [0, 0, 1, 0, 0, 0x20, 0, 0, 0, 0x20, 0, 0] as [UInt8]) }
        try await stage.node(n2).powerOff()
        try await machine.waitUntil(within: 90, "It does not run elsewhere.") {
            let status = await machine.seen(from: n1)
            return status?.owner == n1 && status?.state == .running
        }
        try await awaitBoot(of: machine, on: n1)
        #expect(try await machine.run(Self.readSpace, on: n1).hasPrefix("80010000003e00000000"))
        let read = Self.readSpace.replacing("\\x50\\x00\\x01", with: "\\x50\\x00\\x02")
        #expect(try await machine.run(read, on: n1).hasPrefix("80010000003e00000000"))
        try await stage.node(n2).powerOn()
        try await machine.delete()
        #expect(try companions(of: machine).isEmpty)
    }

    @Test("The TPM keeps its state when a running VM is encrypted, migrates, gets a new QEMU and restarts", .timeLimit(.minutes(10)))
    func encryption() async throws {
        let stage = try MachinesTrait.get().stage
        try await stage.lab.guest().makeImage(at: stage.node(n1).stateFolder + "/signed.img", options: ["--signed"])
        let machine = GuestMachine(stage, number: 8)
        let definition = VMDefinition(
            name: machine.name, id: machine.id, memoryMiB: 256, vcpus: 1, cpuModel: "Nehalem", machineType: "pc-q35-7.2", firmware: .uefi,
            disks: [VMDisk(name: "root", byteCount: 64 << 20)], interfaces: [], guest: .windows)
        let client = try machine.client(n1)
        _ = try await client.createMachine(CreateMachineRequest(definition: definition, image: "/var/lib/apus/signed.img"))
        _ = try await client.startMachine(machine.name)
        try await awaitBoot(of: machine, on: n1)
        #expect(try await machine.run(Self.defineSpace, on: n1).hasPrefix("80020000001300000000"))

        let key = AddEncryptionKeyRequest(key: Secret(String(repeating: "5e", count: 32)), isCurrent: true)
        _ = try await client.call(Endpoints.addEncryptionKey, body: key)
        try await client.call(Endpoints.encryptVM, machine.name, body: EncryptVMRequest(isEncrypted: true))
        // One index is defined before the encryption, one after it, and one after the migration.
        func atIndex(_ index: Int, _ command: String) -> String { command.replacing("\\x50\\x00\\x01", with: "\\x50\\x00\\x0\(index)") }
        #expect(try await machine.run(atIndex(2, Self.defineSpace), on: n1).hasPrefix("80020000001300000000"))
        try await machine.migrate(to: n2)
        #expect(try await machine.run(atIndex(3, Self.defineSpace), on: n2).hasPrefix("80020000001300000000"))
        let measured = try await machine.run("cat /sys/class/tpm/tpm0/pcr-sha256/7", on: n2)
        for index in 4...5 {
            _ = try await client.call(Endpoints.replaceQEMU, machine.name)
            #expect(try await machine.run("cat /sys/class/tpm/tpm0/pcr-sha256/7", on: n2) == measured)
            #expect(try await machine.run(atIndex(index, Self.defineSpace), on: n2).hasPrefix("80020000001300000000"))
        }
        // The TPM restarts at a reset, and its directory has been renamed since it opened its state.
        try await stage.shell.run("apus vm reset \(machine.name)")
        try await awaitBoot(of: machine, on: n2)
        #expect(try await machine.run(atIndex(5, Self.readSpace), on: n2).hasPrefix("80010000003e00000000"))

        try await stage.shell.run("apus vm stop \(machine.name) --force")
        try await stage.shell.run("rm -f /run/apus/machines/\(machine.name)/serial.log; apus vm start \(machine.name) --on n1")
        try await awaitBoot(of: machine, on: n1)
        for index in 1...5 { #expect(try await machine.run(atIndex(index, Self.readSpace), on: n1).hasPrefix("80010000003e00000000")) }
        try await machine.delete()
    }

    @Test(
        "A machine whose firmware trusts old keys alone trusts new ones from the next start after somebody agreed", .timeLimit(.minutes(6)))
    func keys() async throws {
        let stage = try MachinesTrait.get().stage
        try await stage.lab.guest().makeImage(at: stage.node(n1).stateFolder + "/signed.img", options: ["--signed"])
        let machine = GuestMachine(stage, number: 5)
        var definition = VMDefinition.sample(
            machine.name, id: machine.id, memoryMiB: 256, firmware: .uefi, disks: [VMDisk(name: "root", byteCount: 64 << 20)])
        let client = try machine.client(n1)
        let made = try await client.createMachine(CreateMachineRequest(definition: definition, image: "/var/lib/apus/signed.img")).machine
        // As machines are that an earlier version made.
        let variables = try #require(made.firmwareVariables)
        let lun = try #require(try await client.disks().first { $0.id == variables.disk }?.lun)
        let volume = try FileHandle(forUpdating: URL(filePath: stage.lab.backingFile(lun: lun)))
        try volume.seek(toOffset: variables.byteOffset)
        try volume.write(contentsOf: Data(contentsOf: URL(filePath: "/usr/share/OVMF/OVMF_VARS_4M.ms.fd")))
        try volume.close()
        definition.guest = .windows
        #expect(try await change(to: definition, client).machine.definition.hasOldKeys)
        _ = try await client.startMachine(machine.name)
        try await awaitBoot(of: machine, on: n1)
        #expect(try await newKeys(of: machine) == "0")

        definition.secureBootKeys = .of2023
        let planned = try await change(to: definition, client)
        #expect(planned.machine.definition.hasOldKeys && planned.planned?.hasOldKeys == false)
        _ = try await client.stopMachine(machine.name, force: true)
        try? FileManager.default.removeItem(atPath: machine.folder(on: n1) + "/serial.log")
        let started = try await client.startMachine(machine.name)
        #expect(started.planned == nil && !started.machine.definition.hasOldKeys)
        try await awaitBoot(of: machine, on: n1)
        #expect(try await newKeys(of: machine) == "1")
        #expect(try await machine.run("dmesg | grep -c 'Secure boot enabled'", on: n1) == "1")
        try await machine.delete()
    }

    @Test("Secure Boot and the TPM are switched separately, and the TPM keeps its state", .timeLimit(.minutes(20)))
    func switching() async throws {
        let stage = try MachinesTrait.get().stage
        try await stage.lab.guest().makeImage(at: stage.node(n1).stateFolder + "/signed.img", options: ["--signed"])
        let machine = GuestMachine(stage, number: 4)
        var definition = VMDefinition.sample(
            machine.name, id: machine.id, memoryMiB: 256, firmware: .uefi, disks: [VMDisk(name: "root", byteCount: 64 << 20)])
        definition.tpm = true
        let client = try machine.client(n1)
        _ = try await client.createMachine(CreateMachineRequest(definition: definition, image: "/var/lib/apus/signed.img"))
        for (round, secureBoot) in [false, true, false].enumerated() {
            try? FileManager.default.removeItem(atPath: machine.folder(on: n1) + "/serial.log")
            _ = try await client.startMachine(machine.name)
            try await awaitBoot(of: machine, on: n1)
            let keys = try await newKeys(of: machine)
            if secureBoot { #expect(keys == "1") }
            #expect(try await machine.run("dmesg | grep -c 'Secure boot enabled'", on: n1) == (secureBoot ? "1" : "0"))
            #expect(try await machine.run("ls /sys/class/tpm | wc -l", on: n1) == (secureBoot ? "0" : "1"))
            if round == 0 { #expect(try await machine.run(Self.defineSpace, on: n1).hasPrefix("80020000001300000000")) }
            for node in round < 2 ? [n2, n1] : [] {
                try await machine.migrate(to: node)
                _ = try await machine.settle()
            }
            if !secureBoot { #expect(try await machine.run(Self.readSpace, on: n1).hasPrefix("80010000003e00000000")) }
            // The first change waits for the next start, and the others apply to a stopped VM.
            if round > 0 { _ = try await client.stopMachine(machine.name, force: true) }
            (definition.secureBoot, definition.tpm) = (!secureBoot, secureBoot)
            #expect(try await (change(to: definition, client).planned != nil) == (round == 0))
            if round == 0 { _ = try await client.stopMachine(machine.name, force: true) }
        }
        try await machine.delete()
    }

    /// Migrates the VM, and checks that the destination writes the TPM state only if the volume does not have it.
    private func migrate(_ machine: GuestMachine, to node: NodeName, isVolumeStale: Bool) async throws {
        let destination = try machine.stage.node(node)
        func writeCount() throws -> Int {
            try String(contentsOfFile: destination.serviceLog, encoding: .utf8).ranges(of: "writing the TPM state").count
        }
        let (hold, writes) = (try destination.hold("accepting"), try writeCount())
        let migration = try await machine.start(to: node)
        try #require(try await eventually(within: 60) { try hold.isReached })
        let state = try await withTPMState(of: machine, at: 192) { try $0.read(upToCount: 1_024) }
        if isVolumeStale { try await withTPMState(of: machine, at: 192) { try $0.write(contentsOf: Data(count: 1_024)) } }
        try hold.release()
        let record = try await machine.record(of: migration)
        #expect(record.outcome == .completed, "\(record.message)")
        _ = try await machine.settle()
        #expect(try writeCount() == writes + (isVolumeStale ? 1 : 0))
        #expect(try await withTPMState(of: machine, at: 192) { try $0.read(upToCount: 1_024) } == state)
        let localCopy = try machine.folder(on: node) + "/tpm-arrived"
        #expect(try await eventually(within: 30) { !FileManager.default.fileExists(atPath: localCopy) })
    }

    /// Opens the backing file of the volume at an offset in the VM's TPM state.
    private func withTPMState<Value>(
        of machine: GuestMachine, at offset: UInt64, _ body: (FileHandle) throws -> Value
    ) async throws -> Value {
        let client = try machine.client(n1)
        let extent = try #require(try await client.machine(machine.name).machine.firmwareVariables)
        let lun = try #require(try await client.disks().first { $0.id == extent.disk }?.lun)
        let volume = try FileHandle(forUpdating: URL(filePath: machine.stage.lab.backingFile(lun: lun)))
        try volume.seek(toOffset: extent.byteOffset + 540_672 + offset)
        return try body(volume)
    }

    /// How many of Microsoft's certificates of 2023 the guest's kernel has found in the firmware.
    private func newKeys(of machine: GuestMachine) async throws -> String? {
        var count: String?
        // What is typed before the shell has begun is lost.
        _ = try await eventually(within: 120) {
            count = try? await machine.run("dmesg | grep -c 'Microsoft UEFI CA 2023'", on: n1, within: 10)
            return count != nil
        }
        return count
    }

    /// Enables Secure Boot on a stopped VM, and reads its UEFI variables from the volume.
    private func verifyKeyEnrollment(in stage: ClusterStage) async throws {
        let machine = GuestMachine(stage, number: 12)
        var definition = VMDefinition.sample(
            machine.name, id: machine.id, memoryMiB: 256, firmware: .uefi, disks: [VMDisk(name: "root", byteCount: 4 << 20)])
        let client = try machine.client(n1)
        _ = try await client.createMachine(CreateMachineRequest(definition: definition))
        definition.secureBoot = true
        let changed = try await change(to: definition, client).machine
        let variables = try #require(changed.firmwareVariables)
        let lun = try #require(try await client.disks().first { $0.id == variables.disk }?.lun)
        let volume = try FileHandle(forReadingFrom: URL(filePath: stage.lab.backingFile(lun: lun)))
        try volume.seek(toOffset: variables.byteOffset)
        let store = try volume.read(upToCount: 256 << 10) ?? Data()
        let hasKeys = store.range(of: Data("UEFI CA 2023".utf8)) != nil
        #expect(hasKeys, "The UEFI variables lack the keys of 2023.")
        try await machine.delete()
    }

    private func change(to definition: VMDefinition, _ client: NodeClient) async throws -> VMStatus {
        try await client.changeMachine(definition.name, ChangeMachineRequest(definition: definition, basis: nil))
    }

    private func awaitBoot(of machine: GuestMachine, on node: NodeName) async throws {
        // If the kernel prints nothing, the marker follows the escape sequences of GRUB on the same line.
        let log = try URL(filePath: machine.folder(on: node) + "/serial.log")
        let boots = try await eventually(within: 180, every: 500) { try Data(contentsOf: log).range(of: Data("BOOTED".utf8)) != nil }
        if !boots { throw MissedDeadline("It does not boot. \(await machine.story())") }
    }

    /// Processes that serve its TPM.
    private func companions(of machine: GuestMachine) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: "/proc").filter { process in
            let words = FileManager.default.contents(atPath: "/proc/\(process)/cmdline").map { String(decoding: $0, as: UTF8.self) } ?? ""
            return words.contains("/machines/\(machine.name)/tpm")
        }
    }
}

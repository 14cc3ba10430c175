import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: everything that the node service writes for an encrypted VM reads back intact, and reaches no disk as plaintext.
///
/// Method: the disks contain a marker. A search of the SAN's backing file must miss it, until an unencrypted VM has the same data.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct EncryptedDataTests {
    private let marker = "SECRET-MARKER"
    private let key = AddEncryptionKeyRequest(key: Secret(String(repeating: "5e", count: 32)), isCurrent: true)

    @Test("Stopped VMs are created, grown, cloned, imported, backed up and restored", .timeLimit(.minutes(10)))
    func stoppedVMs() async throws {
        try await ShellLab.with(csvGiB: 4) { shell in
            try await shell.run(
                """
                yes \(marker) | head -c 12M >base.img; head -c 4M /dev/zero >zero.img
                echo '{name: web, memory: 64 MiB, encrypted: true, firmware: uefi, tpm: true,
                  disks: [{name: root}, {name: thin, thin: true}, {name: blank, size: 4 MiB}]}' >web.yaml
                """)
            let create = "apus vm create web.yaml --image root=$PWD/base.img --image thin=$PWD/base.img"
            try await shell.refuse(create, with: "no encryption key")
            _ = try await shell.client.call(Endpoints.addEncryptionKey, body: key)
            try await shell.run(create)
            var content = ["root": "base.img", "thin": "base.img", "blank": "zero.img"]
            try await expectDisks(of: "web", content, shell)
            try await shell.refuse("apus vm backup web $PWD/refused", with: "--plaintext")
            var edited = try await shell.client.machine(VMName("web")).machine.definition
            edited.isEncrypted = false
            let change = ChangeMachineRequest(definition: edited, basis: nil)
            let refusal = await #expect(throws: APIError.self) { try await shell.client.changeMachine(change.definition.name, change) }
            #expect(refusal?.message.contains("apus vm decrypt web") == true)

            try await shell.run("apus backup add nightly web --to nas --no-verify; apus vm backup web")
            let original = content
            try await shell.run("apus vm set web disk.root=16MiB disk.more=4MiB disk.sparse=4MiB,thin; cat base.img zero.img >grown.img")
            content.merge(["root": "grown.img", "more": "zero.img", "sparse": "zero.img"]) { $1 }
            try await expectDisks(of: "web", content, shell)

            try await shell.run("apus vm clone web copy; apus vm set copy template=yes; apus vm clone copy deployed")
            for name in ["copy", "deployed"] { try await expectDisks(of: name, content, shell) }
            #expect(try await encryption(of: "copy", shell) != encryption(of: "web", shell))

            try await shell.run("apus backup restore web --as restored --stopped", on: 1)
            try await expectDisks(of: "restored", original, shell)
            let before = try await encryption(of: "web", shell)
            try await shell.run("apus backup restore web --in-place --yes --stopped")
            try await expectDisks(of: "web", original, shell)
            #expect(try await encryption(of: "web", shell) == before)

            // The policy of the volume encrypts an import.
            _ = try await shell.client.call(Endpoints.setVolumeEncryption, body: VolumeEncryptionRequest(volume: "csv1", isRequired: true))
            try await shell.run("qemu-img convert -O vhdx base.img file.vhdx")
            try await shell.run("apus vm import $PWD/file.vhdx --memory 64MiB --firmware bios --thin --yes")
            let disk = try #require(await shell.client.machine(VMName("file")).machine.definition.disks.first)
            try await expectDisks(of: "file", [disk.name: "base.img"], shell)
            try await shell.run("apus vm snapshot create file first; apus vm set file firmware=uefi")
            _ = try await shell.client.call(Endpoints.setVolumeEncryption, body: VolumeEncryptionRequest(volume: "csv1", isRequired: false))

            // Every store of UEFI variables begins with a firmware volume header.
            for text in [marker, "_FVH"] { #expect(try await !shell.lab.volumeContains(text), "\(text)") }
            try await shell.run(
                "echo '{name: plain, memory: 64 MiB, firmware: uefi, disks: [{name: root}]}' >plain.yaml; "
                    + "apus vm create plain.yaml --image $PWD/base.img")
            for text in [marker, "_FVH"] { #expect(try await shell.lab.volumeContains(text), "\(text)") }
            try await expectNoHelpers(shell)
        }
    }

    @Test("A running VM is saved, cloned, backed up and restored live", .timeLimit(.minutes(10)))
    func runningVM() async throws {
        try await ShellLab.with(csvGiB: 4) { shell in
            _ = try await shell.client.call(Endpoints.addEncryptionKey, body: key)
            // The guest writes to the first 8 MiB of its disks.
            try await shell.run(
                """
                { head -c 8M /dev/zero; yes \(marker) | head -c 24M; } >base.img
                cat >db.yaml <<END
                name: db
                memory: 32 MiB
                encrypted: true
                firmware: { kernel: \(try await StepGuest.kernel(in: shell.lab)) }
                disks: [{ name: root }, { name: data, size: 8 MiB, thin: true }]
                END
                apus vm create db.yaml --image $PWD/base.img; apus vm start db --on n1
                """)
            let guest = StepGuest("db", in: shell.lab)
            let first = try await guest.nextLine()
            try await shell.run("apus vm save db; apus vm start db --on n1")
            #expect(try await guest.nextLine().boot == first.boot)
            try await shell.run("apus vm clone db copy")
            try await expectMarkerData(in: "copy", shell)

            // The backup waits while more blocks are overwritten than its buffer holds.
            try await shell.run("apus backup add nightly db --to nas --no-verify")
            let hold = try shell.lab.nodes[0].hold("backup-exported")
            async let backup = shell.run("apus vm backup db")
            try await shell.run("timeout 120 sh -c 'until grep -q reached /run/apus/hold/backup-exported; do sleep 0.1; done'")
            try await overwriteMarkerData(shell)
            let service = try #require(shell.lab.nodes[0].member.processes(named: "apusd").first)
            let spools = try openFiles(of: service, containing: "/spool-").map { try Data(contentsOf: URL(filePath: $0)) }
            #expect(spools.reduce(0) { $0 + $1.count } >= 16 << 20)
            #expect(spools.allSatisfy { $0.starts(with: "LUKS".utf8) && $0.range(of: Data(marker.utf8)) == nil })
            try hold.release()
            _ = try await backup

            try await shell.run("apus backup restore db --in-place --yes")
            try await requireEventually(within: 120) { try await shell.client.machine(VMName("db")).machine.origin == nil }
            #expect(try await guest.nextLine().step > first.step)
            try await shell.run("apus vm stop db; apus vm start db; apus vm save db")
            try await expectMarkerData(in: "db", shell)

            // The guest pads its blocks with dots, in its memory and on its disks. Its code contains the other text.
            for text in [marker, String(repeating: ".", count: 32), "a disk request failed"] {
                #expect(try await !shell.lab.volumeContains(text), "\(text)")
            }
            try await shell.run(
                "sed '/encrypted/d; s/^name: db/name: plain/' db.yaml >plain.yaml; apus vm create plain.yaml --image $PWD/base.img; "
                    + "apus vm start plain --on n1")
            try await StepGuest("plain", in: shell.lab).nextLine()
            try await shell.run("apus vm save plain")
            #expect(try await shell.lab.volumeContains("a disk request failed"))
            try await expectNoHelpers(shell)
        }
    }

    @Test("A change to UEFI that was interrupted does not keep the previous content of the new space", .timeLimit(.minutes(10)))
    func interruptedChangeToUEFI() async throws {
        try await ShellLab.with(csvGiB: 1) { shell in
            _ = try await shell.client.call(Endpoints.addEncryptionKey, body: key)
            let (node, stage) = (shell.lab.nodes[0], ClusterStage(shell.lab, hasWitness: true))
            // The first three cases find the start of the first VM's disk: their own header, a foreign one, and random data. The last one
            // finds the valid variable store of another VM.
            for (name, isEncrypted) in [("first", true), ("second", true), ("plain", false), ("last", false)] {
                try await shell.run(
                    "echo '{name: \(name), memory: 128 MiB, encrypted: \(isEncrypted), disks: [{name: root, size: 4 MiB}]}' >vm.yaml; "
                        + "apus vm create vm.yaml")
                let held = try node.hold("variables-allocated")
                async let change = shell.run("apus vm set \(name) firmware=uefi", succeeds: false)
                try await shell.run("timeout 120 sh -c 'until grep -q reached /run/apus/hold/variables-allocated; do sleep 0.1; done'")
                try stage.signal(n1, SIGKILL, "apusd")
                try held.release()
                _ = try await change
                try await stage.settle()

                // The restarted service reports its saved copy of the VM until it has read the configuration.
                try await requireEventually(within: 60) { try await shell.client.machine(VMName(name)).machine.firmwareVariables != nil }
                let variables = try #require(await shell.client.machine(VMName(name)).machine.firmwareVariables)
                let other = try await shell.client.machine(VMName(name == "last" ? "plain" : "first")).machine
                let old = try #require(name == "last" ? other.firmwareVariables : other.extents["root"])
                let file = try shell.lab.backingFile(lun: 2)
                let range = ["skip=\(old.byteOffset >> 20)", "seek=\(variables.byteOffset >> 20)", "count=\(variables.byteCount >> 20)"]
                try await shell.lab.san.check(["dd", "if=\(file)", "of=\(file)", "bs=1M", "conv=notrunc,fsync"] + range)
                try await writeMarker(atEndOf: variables, shell)

                // Secure Boot needs a valid store, and the start needs the right passphrase.
                try await shell.run("apus vm set \(name) firmware=uefi; apus vm set \(name) secureBoot=yes")
                #expect(try await !shell.lab.volumeContains(marker), "\(name)")
                try await shell.run("apus vm start \(name); apus vm stop \(name) --force")
            }

            // A VM that has used UEFI keeps its own variables while it has another firmware.
            let variables = try #require(await shell.client.machine(VMName("last")).machine.firmwareVariables)
            try await shell.run("apus vm set last secureBoot=no; apus vm set last firmware=bios")
            try await writeMarker(atEndOf: variables, shell)
            try await shell.run("apus vm set last firmware=uefi")
            #expect(try await shell.lab.volumeContains(marker))
        }
    }

    private func writeMarker(atEndOf extent: ClusterModel.Extent, _ shell: ShellLab) async throws {
        let (file, block) = (try shell.lab.backingFile(lun: 2), (extent.byteOffset + extent.byteCount) / 512 - 1)
        try await shell.lab.san.check(["sh", "-c", "echo \(marker) | dd of=\(file) bs=512 seek=\(block) conv=notrunc,fsync"])
    }

    private func encryption(of name: String, _ shell: ShellLab) async throws -> VMEncryption {
        try #require(await shell.client.machine(VMName(name)).machine.encryption, "\(name) is not encrypted")
    }

    /// Writes the disks of an encrypted VM to `out/`.
    private func export(_ name: String, _ shell: ShellLab) async throws {
        _ = try await encryption(of: name, shell)
        try await shell.run("rm -rf out")
        var request = BackupRequest(folder: shell.folder + "/out")
        request.allowsPlaintext = true
        _ = try await shell.client.call(Endpoints.backUpMachine, VMName(name), body: request)
    }

    /// - Parameter files: The expected content, by disk name.
    private func expectDisks(of name: String, _ files: [String: String], _ shell: ShellLab) async throws {
        try await export(name, shell)
        try await shell.run(files.map { "cmp \($0.value) out/\(name)-\($0.key).img" }.joined(separator: "; "))
    }

    private func expectMarkerData(in name: String, _ shell: ShellLab) async throws {
        try await export(name, shell)
        try await shell.run("cmp --ignore-initial=8M base.img out/\(name)-root.img")
    }

    /// Writes through the guest's device, at the second monitor of the VM.
    private func overwriteMarkerData(_ shell: ShellLab) async throws {
        let command = #"qemu-io -d /machine/peripheral/disk0/virtio-backend \"write 8M 24M\""#
        try await shell.lab.nodes[0].monitor(of: "db", "human-monitor-command", #"{"command-line":"\#(command)"}"#)
    }

    private func openFiles(of process: Int32, containing text: String) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: "/proc/\(process)/fd").map { "/proc/\(process)/fd/\($0)" }.filter {
            // Other descriptors can close during the listing.
            (try? FileManager.default.destinationOfSymbolicLink(atPath: $0))?.contains(text) == true
        }
    }

    private func expectNoHelpers(_ shell: ShellLab) async throws {
        try await expectEventually(within: 30) { shell.lab.nodes.allSatisfy { $0.member.processes(named: "qemu-nbd").isEmpty } }
    }
}

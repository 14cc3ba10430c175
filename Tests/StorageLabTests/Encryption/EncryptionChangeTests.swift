import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: a running VM is encrypted without a lost write or a reboot, and none of its earlier data remains on the volume.
///
/// Method: the step guest writes to a thick and a thin disk. Each check compares every byte with ``DiskModel``.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct EncryptionChangeTests {
    /// A VM with the step guest. It also has a detached disk with a marker.
    private struct Subject {
        let shell: ShellLab
        let guest: StepGuest
        var boot: Int
        let name = VMName(unchecked: "db")

        nonisolated(nonsending) func machine() async throws -> VirtualMachine { try await shell.client.machine(name).machine }

        init(in shell: ShellLab) async throws {
            self.shell = shell
            try await Self.addKey("5e", in: shell)
            try await shell.run(
                """
                yes DETACHED-MARKER | head -c 2M >old.img
                cat >db.yaml <<END
                name: db
                memory: 32 MiB
                firmware: { kernel: \(try await StepGuest.kernel(in: shell.lab)) }
                disks: [{ name: root, size: \(DiskModel.rootMiB) MiB }, { name: data, size: \(DiskModel.dataMiB) MiB, thin: true }, { name: old }]
                END
                apus vm create db.yaml --image old=$PWD/old.img; apus vm set db disk.old=none; apus vm start db --on n1
                """)
            guest = StepGuest("db", in: shell.lab)
            boot = try await guest.nextLine().boot
        }

        static func addKey(_ digits: String, in shell: ShellLab) async throws {
            let request = AddEncryptionKeyRequest(key: Secret(String(repeating: digits, count: 32)), isCurrent: true)
            _ = try await shell.client.call(Endpoints.addEncryptionKey, body: request)
        }

        func convert(isEncrypted: Bool = true) async throws {
            try await shell.client.call(Endpoints.encryptVM, name, body: EncryptVMRequest(isEncrypted: isEncrypted))
        }

        /// Kills the node service when a conversion has reached a pause point, and the guest has written since.
        func killService(at point: String) async throws {
            let held = try shell.lab.nodes[0].hold(point)
            let conversion = Task { [shell, name] in
                try await shell.client.call(Endpoints.encryptVM, name, body: EncryptVMRequest(isEncrypted: true))
            }
            try await requireEventually(within: 90) { try held.isReached }
            for _ in 0..<2 { try await guest.nextLine() }
            let stage = ClusterStage(shell.lab, hasWitness: true)
            try stage.signal(n1, SIGKILL, "apusd")
            try held.release()
            await #expect(throws: (any Error).self) { try await conversion.value }
            try await stage.settle()
        }

        /// Waits for the cleanup, and verifies the disks. The guest must not have rebooted.
        func verify(isEncrypted: Bool, sourceLocation: SourceLocation = #_sourceLocation) async throws {
            let (client, name) = (shell.client, name)
            try await requireEventually(within: 120) {
                let machine = try await client.machine(name).machine
                return machine.moves == nil && machine.erasure == nil
            }
            #expect(try await (machine().encryption != nil) == isEncrypted, sourceLocation: sourceLocation)
            try await guest.nextLine()
            let first = try await guest.nextLine()
            #expect(first.boot == boot, sourceLocation: sourceLocation)
            try await verifyDisks(from: first.step) { try await guest.nextLine().step }
        }

        func verifyDisks(from first: Int, to last: () async throws -> Int) async throws {
            try await shell.run("rm -rf out")
            var request = BackupRequest(folder: shell.folder + "/out")
            request.allowsPlaintext = true
            _ = try await shell.client.call(Endpoints.backUpMachine, name, body: request)
            let disks = try ["root", "data"].map { ($0, try Data(contentsOf: URL(filePath: "\(shell.folder)/out/db-\($0).img"))) }
            try await DiskModel().verify(Dictionary(uniqueKeysWithValues: disks), of: "db", steps: first...last())
        }

        /// The texts in the files of a volume that show the guest's blocks, its code in memory, and the detached disk.
        func markers(in path: String) async throws -> Set<String> {
            let patterns = Self.allMarkers.map { "-e '\($0)'" }.joined(separator: " ")
            // `tr` keeps the lines short. `grep` fails with 1 if nothing matches.
            let search = "find \(path) -type f -exec cat {} + | tr -s '\\0' '\\n' | grep -aoF \(patterns) | sort -u"
            let result = try await shell.lab.san.exec(["bash", "-ec", "test -e \(path); " + search], seconds: 240)
            try #require(result.isSuccess && result.errors.isEmpty, "\(result.errors)")
            return Set(result.output.split(separator: "\n").map(String.init))
        }

        static let allMarkers: Set = [String(repeating: ".", count: 64), "a disk request failed", "DETACHED-MARKER"]
    }

    @Test("A conversion survives kills, and erases the disks, the saved memory and a detached disk", .timeLimit(.minutes(15)))
    func kills() async throws {
        try await ShellLab.with(csvGiB: 1) { shell in
            let vm = try await Subject(in: shell)
            let volume = try shell.lab.backingFile(lun: 2)
            for point in ["disks-copying", "disks-mirrored"] {
                try await vm.killService(at: point)
                try await vm.verify(isEncrypted: false)
            }
            try await vm.killService(at: "disks-committed")
            try await vm.verify(isEncrypted: true)
            #expect(try await vm.markers(in: volume).isEmpty)

            try await vm.convert(isEncrypted: false)
            try await vm.verify(isEncrypted: false)
            try await vm.killService(at: "disks-erasing")
            try await vm.verify(isEncrypted: true)
            #expect(try await vm.markers(in: volume).isEmpty)

            // A saved VM is converted without QEMU, together with its memory.
            try await vm.convert(isEncrypted: false)
            try await shell.run("apus vm save db")
            #expect(try await vm.markers(in: volume) == Subject.allMarkers)
            try await vm.convert()
            #expect(try await vm.markers(in: volume).isEmpty)
            try await shell.run("apus vm start db --on n1")
            try await vm.verify(isEncrypted: true)
        }
    }

    @Test("An encrypted VM changes its disks, moves, migrates, gets a new key and fails over", .timeLimit(.minutes(15)))
    func operations() async throws {
        try await ShellLab.with(csvGiB: 1) { shell in
            var vm = try await Subject(in: shell)
            try await shell.lab.makeVolume(lun: 3, label: "csv2")
            try await vm.convert()
            await #expect { try await vm.convert() } throws: { "\($0)".contains("already encrypted") }
            try await shell.run("apus vm set db disk.data=16MiB; apus vm move-disks db csv2")
            try await vm.verify(isEncrypted: true)
            try await shell.run("apus vm move-disks db csv1; apus vm migrate db --to n2; apus vm migrate db --to n1 --quick")
            try await vm.verify(isEncrypted: true)

            let first = try #require(await vm.machine().encryption?.key)
            try await Subject.addKey("7a", in: shell)
            try await vm.convert()
            _ = try await shell.client.call(Endpoints.removeEncryptionKey, first.rawValue)
            try await shell.run("apus vm migrate db --to n2")
            try await vm.verify(isEncrypted: true)
            #expect(try await shell.run("find /run/apus/machines/db -name 'luks-*'", on: 1).isEmpty)

            let last = try await vm.guest.nextLine()
            try await shell.lab.nodes[1].powerOff()
            let restarted = try await waitForValue(within: 120) { try vm.guest.newLines().first { $0.boot != last.boot } }
            #expect(try #require(restarted).step >= last.step)
            vm.boot = try #require(restarted).boot
            try await vm.verify(isEncrypted: true)
        }
    }

    @Test("A VM on Ceph or NFS is encrypted, and then migrates", .timeLimit(.minutes(12)), arguments: [LabStorage.ceph, .nfs])
    func backends(storage: LabStorage) async throws {
        try await ShellLab.with(csvGiB: 1, storage: storage) { shell in
            let vm = try await Subject(in: shell)
            try await vm.convert()
            try await shell.run("apus vm migrate db --to n2")
            try await vm.verify(isEncrypted: true)
        }
    }

    @Test("A VM on a volume in a directory is encrypted, and its disk is converted", .timeLimit(.minutes(10)))
    func directory() async throws {
        try await LabStorage.$createsDirectories.withValue(true) {
            try await ShellLab.with(nodes: 1, storage: .local) { shell in
                var vm = try await Subject(in: shell)
                try await vm.convert()
                try await vm.verify(isEncrypted: true)
                try await shell.run("apus vm stop db; apus vm convert-disks db thin --disk root; apus vm start db")
                vm.boot = try await vm.guest.nextLine().boot
                try await shell.run("apus vm replace-qemu db")
                try await vm.verify(isEncrypted: true)
            }
        }
    }
}

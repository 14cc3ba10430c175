import ClusterAPI
import ClusterModel
import Foundation
import NodeClient
import Testing

@testable import ClusterTesting
@testable import Lab

/// One pass over the main path of the everyday operations. The suites in `Tests/extended.txt` cover their failure cases.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct EverydayTests {
    @Test("Everyday operations keep the memory and the disks of a guest", .timeLimit(.minutes(15)))
    func pass() async throws {
        try await ShellLab.with { shell in
            let pass = EverydayPass(shell: shell, guest: StepGuest("db", in: shell.lab))
            try await pass.apply()
            try await pass.limits()
            try await pass.pauseAndSave()
            try await pass.restartAndReset()
            try await pass.convert(to: "thin")
            try await pass.memorySnapshot()
            try await pass.convert(to: "thick")
            try await pass.shutdownAndStartOrder()
            try await pass.importFromVMware()
            try await pass.powerShell()
            try await pass.ansible()
            if ShellLab.hasOpenTofu { try await shell.testOpenTofu("basics") }
        }
    }
}

/// Each step leaves the VMs `db` and `app` running on n1. Commands go to n2, which forwards them.
private struct EverydayPass {
    let shell: ShellLab
    /// The guest of `db`.
    let guest: StepGuest
    let model = DiskModel(image: "base")

    func apply() async throws {
        try model.content(of: "root", byteCount: DiskModel.rootMiB << 20).write(to: URL(filePath: shell.folder + "/base.img"))
        let common = """
            memory: 32 MiB
            firmware: { kernel: \(try await StepGuest.kernel(in: shell.lab)) }
            disks: [{ name: root, size: \(DiskModel.rootMiB) MiB }, { name: data, size: \(DiskModel.dataMiB) MiB }]
            networks: [{ name: lan, bridge: br0 }]
            state: running
            """
        let documents = """
            name: db
            image: base
            \(common)
            ---
            name: app
            policy: { after: [db] }
            cloudInit: { userData: "#!/bin/everyday" }
            \(common)
            """
        try Data(documents.utf8).write(to: URL(filePath: shell.folder + "/vms.yaml"))
        try await shell.run("apus image add base.img; apus apply vms.yaml --check && exit 1; test $? = 3; apus apply vms.yaml")
        try await run("apus apply vms.yaml --check; apus export | apus apply - --check --prune --all")
        for name in ["db", "app"] where try await status(name).owner != ClusterStage.n1 {
            try await run("apus vm migrate \(name) --to n1")
        }
        try await shell.run("grep -q /bin/everyday /run/apus/machines/app/seed.iso")
        try await guest.nextLine()
    }

    func limits() async throws {
        let node = shell.lab.nodes[0]
        try await run("apus vm set db iops.root=200 bandwidth.root=2MiB/s rate.lan=8Mbit/s")
        let expected = [#""bps": 2097152"#, #""iops": 200"#, "over 1000000 bytes", "over 1000000 bytes"]
        #expect(try await node.activeLimits(of: VMName(unchecked: "db")) == expected)
        try await run("apus vm migrate db --to n2")
        #expect(try await shell.lab.nodes[1].activeLimits(of: VMName(unchecked: "db")) == expected)
        try await run("apus vm migrate db --to n1")
        try await run("apus vm set db iops.root=none bandwidth.root=none rate.lan=none")
        #expect(try await node.activeLimits(of: VMName(unchecked: "db")).isEmpty)
    }

    func pauseAndSave() async throws {
        let before = try await guest.nextLine()
        try await run("apus vm pause db")
        #expect(try await status().state == .paused)
        let paused = try await verifyDisks(steps: before.step...Int.max)
        try await verifyDisks(steps: paused...paused)
        try await run("apus vm resume db")
        #expect(try await guest.nextLine().boot == before.boot)

        try await run("apus vm save db")
        let saved = try await status()
        #expect(saved.savedAt != nil && shell.lab.nodes[0].processes(of: saved.machine.definition.id).isEmpty)
        try await run("apus vm start db")
        #expect(try await guest.nextLine().boot == before.boot)
        #expect(try await status().savedAt == nil)
    }

    func restartAndReset() async throws {
        let first = try await guest.nextLine()
        try await run("apus vm set db memory=48MiB; apus vm reset db")
        let second = try await guest.nextLine()
        #expect(second.boot != first.boot && second.step >= first.step)
        #expect(try await status().machine.definition.memoryMiB == 32)

        try await run("apus vm restart db")
        let third = try await guest.nextLine()
        #expect(third.boot != second.boot && third.step >= second.step)
        #expect(try await status().machine.definition.memoryMiB == 48)
    }

    func convert(to provisioning: String) async throws {
        let before = try await guest.nextLine()
        try await run("apus vm stop db")
        let last = try guest.newLines().last ?? before
        try await run("apus vm convert-disks db \(provisioning)")
        #expect(try await status().machine.definition.disks.map { $0.isThin == true ? "thin" : "thick" } == [provisioning, provisioning])
        try await verifyDisks(steps: last.step...last.step)
        try await run("apus vm start db")
    }

    func memorySnapshot() async throws {
        let before = try await guest.nextLine()
        try await run("apus vm snapshot create db first --memory")
        let after = try await guest.nextLine()
        for _ in 0..<2 { try await guest.nextLine() }
        try await run("apus vm stop db --force; apus vm snapshot revert db first --yes")
        try await verifyDisks(steps: before.step...after.step)
        try await run("apus vm start db; apus vm snapshot delete db first --yes")
        #expect(try await guest.nextLine().boot == before.boot)
    }

    func shutdownAndStartOrder() async throws {
        // The guest has no agent, so `db` does not become ready.
        try await run("apus vm set db ready=agent; apus cluster shutdown --yes")
        // A standby check can run a QEMU without a guest at any time.
        for name in ["db", "app"] {
            let id = try await status(name).machine.definition.id
            #expect(shell.lab.nodes.flatMap { $0.processes(of: id) }.isEmpty, "\(name)")
        }
        try await run("apus node resume n1; apus node resume n2")
        for _ in 0..<4 { try await guest.nextLine() }
        let waiting = try await status("app")
        #expect(waiting.state == .starting && waiting.note?.contains("db") == true, "\(waiting)")
        try await run("apus vm set db ready=running")
        try await StepGuest("app", in: shell.lab).nextLine()
    }

    func importFromVMware() async throws {
        try await run(
            """
            mkdir vmware
            qemu-img convert -f raw -O vmdk base.img vmware/old.vmdk
            cat >vmware/old.vmx <<END
            config.version = "8"
            displayName = "old"
            memSize = "64"
            scsi0.present = "TRUE"
            scsi0:0.present = "TRUE"
            scsi0:0.fileName = "old.vmdk"
            END
            apus vm import $PWD/vmware --yes
            apus vm backup old $PWD/imported
            cmp base.img imported/old-*.img
            """)
        #expect(try await status("old").machine.definition.memoryMiB == 64)
    }

    /// `Lab/setup.sh` installs PowerShell only if the host has micromamba.
    func powerShell() async throws {
        guard FileManager.default.isExecutableFile(atPath: "/var/cache/apus-lab/powershell/bin/pwsh") else {
            print("PowerShell is not installed, so the test of its module is skipped. Run: Lab/setup.sh browser")
            return
        }
        // The test runs the installation command of the manual.
        try #require(FileManager.default.fileExists(atPath: Checkout.url("Docs/powershell.md").path))
        let programs = URL(filePath: try LabTools.find().apusd).deletingLastPathComponent().path
        let script = Checkout.url("PowerShell").path + "/tests/run.sh"
        let result = try await Command.run(["env", "APUS_PROGRAMS=\(programs)", script, "Basics", labPrefix.own], seconds: 300)
        #expect(result.isSuccess, "\(result.output)\(result.errors)")
    }

    func ansible() async throws {
        try await run(
            """
            export LC_ALL=C.UTF-8 PYTHONDONTWRITEBYTECODE=1 ANSIBLE_HOME=$PWD/home ANSIBLE_REMOTE_TMP=$PWD/home
            export ANSIBLE_COLLECTIONS_PATH=\(Checkout.url("Ansible").path)
            ansible localhost -m apus.cluster.vm -a 'name=old state=absent socket=/run/apus/apusd.sock'
            """)
        #expect(try await shell.client.machines().map(\.machine.name.rawValue).sorted() == ["app", "db"])
    }

    private func run(_ line: String, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        try await shell.run(line, on: 1, sourceLocation: sourceLocation)
    }

    private func status(_ name: String = "db") async throws -> VMStatus { try await shell.client.machine(VMName(unchecked: name)) }

    /// Backs up `db` to files and compares them with the model. Returns their step.
    @discardableResult
    private func verifyDisks(steps: ClosedRange<Int>) async throws -> Int {
        try await run("rm -rf out; apus vm backup db $PWD/out")
        var disks: [String: Data] = [:]
        for disk in ["root", "data"] { disks[disk] = try Data(contentsOf: URL(filePath: "\(shell.folder)/out/db-\(disk).img")) }
        return try model.verify(disks, of: "db", steps: steps)
    }
}

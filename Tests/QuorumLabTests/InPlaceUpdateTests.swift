import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: a single server installs a new QEMU while its VMs run. Scripts replace systemd and apt, as in ``ReleaseUpdateTests``.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct InPlaceUpdateTests {
    /// Like dpkg, it renames a new file over the program.
    private static let work = #"""
        #!/bin/sh
        folder=$1 qemu=/usr/bin/qemu-system-x86_64
        { read -r update; read -r action; } <"$folder/order"
        case $action in
          look) cp /run/apus/plan "$folder/plan"; end=due ;;
          install) cp $qemu $qemu.new; mv $qemu.new $qemu; end=installed ;;
        esac
        echo "$update $end" >"$folder/phase"
        rm "$folder/order"
        """#

    @Test("A single server replaces QEMU in an update, and rejects an update that needs a drain", .timeLimit(.minutes(6)))
    func singleServer() async throws {
        try await ShellLab.with(nodes: 1, storage: .local) { shell in
            let (node, name) = (shell.lab.nodes[0], VMName(unchecked: "web"))
            try await ReleaseUpdateTests().play(on: node)
            try Data(Self.work.utf8).write(to: URL(filePath: node.runtimeFolder + "/work"))
            try await shell.run("install -m 755 /run/apus/work /usr/lib/apus/host-update")
            try await shell.createMachine("web", mebibytes: 1)
            try await shell.run("apus vm set web sharedMemory=yes; apus vm start web")
            let first = try await shell.client.machine(name)
            #expect(first.qemu?.isOutdated == false && first.qemu?.hasSharedMemory == true)

            try await shell.run("printf 'Inst qemu-system-x86 (1:7.2)\\nInst libc6 (2.36)\\n' >/run/apus/plan")
            try await shell.refuse("apus cluster update", with: "the update changes more than QEMU")
            #expect(try await shell.client.machine(name).processID == first.processID)

            let output = try await shell.run("sed -i /libc6/d /run/apus/plan; apus cluster update")
            let second = try await shell.client.machine(name)
            #expect(second.processID != first.processID && second.qemu?.isOutdated == false && second.state == .running, "\(output)")
            #expect(second.guest?.startedAt == first.guest?.startedAt && output.contains("Replacing the QEMU processes"), "\(output)")

            try await shell.run("cd /usr/bin; cp qemu-system-x86_64 new; mv new qemu-system-x86_64")
            #expect(try await shell.run("apus vm list").contains("QEMU is outdated."))
            #expect(try await shell.run("apus vm replace-qemu --outdated").contains("Its memory was handed over."))
            #expect(try await shell.run("apus vm replace-qemu --outdated").contains("No VM runs an outdated QEMU."))
        }
    }
}

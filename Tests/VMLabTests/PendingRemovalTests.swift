import Foundation
import Testing

@testable import ClusterTesting

/// The VM has no operating system, so it ignores removal requests. QEMU completes them at a reset.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct PendingRemovalTests {
    @Test("A pending removal survives other operations, completes late, and can be canceled", .timeLimit(.minutes(15)))
    func lifecycle() async throws {
        let folder = try TemporaryPath.directory("removals", in: "/tmp")
        try await ShellLab.with(in: folder.path) { shell in
            func wait(for text: String, in command: String) async throws {
                try await requireEventually(within: 60, every: 500, "\(command): \(text)") { try await shell.run(command).contains(text) }
            }
            try await shell.createMachine("a", mebibytes: 2, isThin: true)
            try await shell.run("apus vm set a disk.spare=2MiB,thin; apus vm start a --on n1")

            try await shell.refuse("apus vm set a disk.root=none description=changed", with: "its removal is pending")
            let shown = try await shell.run("apus vm show a", on: 1)
            #expect(shown.contains("removal of disk root") && !shown.contains("changed\n"))
            try await shell.refuse("apus vm delete-disk a root --yes", with: "has not released")
            try await shell.compare("a", with: "a")
            try await shell.run("apus vm set a tags=web; apus vm snapshot create a one; apus vm save a; apus vm resume a")
            try await shell.run("apus vm migrate a --to n2; apus vm list | grep -q 'removal of disk root'; apus vm reset a")
            try await wait(for: "removal of disk root from a is complete", in: "apus events")
            try await shell.run("apus vm backup a \(folder)/without; test ! -e without/a-root.img; apus vm migrate a --to n1")
            try await shell.run("apus vm set a disk.root=2MiB,thin")
            try await shell.compare("a", with: "a")

            try await shell.refuse("apus vm set a disk.root=none", with: "its removal is pending")
            try await shell.run("apus vm cancel-removal a; apus vm reset a", on: 1)
            try await wait(for: "ejected disk root", in: "apus events")
            try await shell.compare("a", with: "a")

            try await shell.refuse("apus vm set a network.lan=none", with: "did not release adapter lan")
            try await shell.run("apus vm reset a")
            try await wait(for: "removal of adapter lan from a is complete", in: "apus events")
            try await shell.run("apus vm migrate a --to n2; apus vm set a network.lan=br0")
            #expect(try await !shell.run("apus events").contains("do not match"))
        }
    }
}

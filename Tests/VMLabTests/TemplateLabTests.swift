import Foundation
import Testing

@testable import ClusterTesting

@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct TemplateLabTests {
    @Test("A template stays unchanged, and its VMs get its data and their own settings", .timeLimit(.minutes(10)))
    func deploy() async throws {
        try await ShellLab.with { shell in
            try await shell.createMachine("base", mebibytes: 2, isThin: true)
            try await shell.refuse("apus vm deploy base web", with: "is not a template")
            try await shell.run(
                "apus vm snapshot create base secret; apus vm set base boot=network template=yes; apus vm set base tags=web")
            for command in ["start base", "set base vcpus=2", "snapshot create base first"] {
                try await shell.refuse("apus vm \(command)", with: "is a template")
            }
            try await shell.run("apus vm deploy base web --count 2 --ip 192.0.2.11/24 --gateway 192.0.2.1", on: 1)
            try await shell.compare("web2", with: "base")
            try await shell.refuse("apus vm deploy base db web1", with: "already exists")
            try await shell.refuse("apus vm snapshot revert web2 secret --yes", with: "has no snapshot")
            try await shell.refuse("apus vm deploy base db --ip 192.0.2.12/24", with: "web2 already has the address")
            try await shell.refuse("apus vm show db", with: "no VM db")
            try await shell.run("apus vm start web2 --on n1; grep -q 192.0.2.12/24 /run/apus/machines/web2/seed.iso")
            try await shell.refuse("apus vm set web2 template=yes", with: "Only a stopped VM")
            // The running guest keeps its option ROM, so the destination must create it too.
            try await shell.run("apus vm set web2 boot=none; apus vm migrate web2 --to n2")
            try await shell.run("apus vm set base template=no vcpus=2; apus vm start base")
        }
    }

    @Test("Simultaneous deployments succeed, also from a UEFI template that has moved", .timeLimit(.minutes(10)))
    func concurrent() async throws {
        try await ShellLab.with { shell in
            try await shell.createMachine("base", mebibytes: 8, isThin: true)
            try await shell.run("apus vm set base firmware=uefi template=yes; apus vm move base --to n2")
            try await shell.run("apus vm deploy base a --count 10 & apus vm deploy base b --count 10; wait $!")
            for name in ["a10", "b10"] { try await shell.compare(name, with: "base") }
            let race = "for vm in c d e; do apus vm deploy base $vm --ip 192.0.2.13/24 & done; wait"
            #expect(try await shell.run(race).ranges(of: "already has the address").count == 2)
            #expect(try await shell.run("apus vm deploy base large --disk-size 1G --memory 128M --start").contains("running"))
        }
    }

    @Test("A deployment that fills the volume keeps its complete VMs, and can be continued", .timeLimit(.minutes(10)))
    func partialFailure() async throws {
        try await ShellLab.with(csvGiB: 1) { shell in
            try await shell.createMachine("base", mebibytes: 2)
            try await shell.run("apus vm set base template=yes")
            try await shell.refuse("apus vm deploy base web --count 2 --disk-size 520M", with: "Created: web1. Not created: web2.")
            try await shell.refuse("apus vm show web2", with: "no VM web2")
            try await shell.run("apus vm backup web1 \(shell.folder)/out; cmp -n 2M base.img out/web1-root.img")
            try await shell.run("apus vm start web1; apus vm deploy base web2")
            try await shell.compare("web2", with: "base")
        }
    }
}

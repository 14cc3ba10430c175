import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: an in-place restore keeps the VM's identity and its replaced disks, and a failed one leaves the VM running.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct InPlaceRestoreTests {
    private let web = VMName(unchecked: "web")

    @Test("a VM is backed up with its plan and restored in place", .timeLimit(.minutes(8)))
    func rollback() async throws {
        try await ShellLab.with { shell in
            let client = shell.client
            func backUp() async throws -> String {
                try await shell.run("apus vm backup web", on: 1)
                return try #require(await client.call(Endpoints.keptBackups, web).first).id
            }
            // The VM has no guest that writes, so a predecessor with the same name provides a backup with different data.
            try await shell.createMachine("web", mebibytes: 16)
            try await shell.refuse("apus vm backup web", with: "No backup plan includes web")
            try await shell.run("apus backup add nightly --to nas --no-verify")
            let first = try await backUp()
            try await shell.run("apus vm delete web --yes; mv web.img first.img")
            try await shell.createMachine("web", mebibytes: 16)
            let second = try await backUp()
            try await shell.run("apus vm start web --on n1")
            let before = try await client.machine(web)

            try await shell.refuse("apus backup restore web --in-place --yes --volume missing", with: "missing")
            #expect(try await client.machine(web).processID == before.processID)

            try await shell.run("apus backup restore web --in-place --yes --stopped --id \(first)", on: 1)
            try await shell.compare("web", with: "first")
            let replaced = try #require(await client.call(Endpoints.deletedMachines).first).definition.id
            // An incremental backup must notice that the disks were replaced.
            let third = try await backUp()
            try await shell.run("apus backup restore web --id \(third) --as copy --stopped")
            try await shell.compare("copy", with: "first")

            try await shell.run("apus backup restore web --in-place --yes --id \(second)")
            try #require(await eventually(within: 90) { try await client.machine(web).machine.origin == nil })
            let after = try await client.machine(web).machine.definition
            #expect(after.id == before.machine.definition.id)
            #expect(after.interfaces.map(\.mac) == before.machine.definition.interfaces.map(\.mac))
            try await shell.run("apus vm migrate web --to n2; apus vm stop web --force; apus vm restore \(replaced) --as old")
            for name in ["web", "old"] { try await shell.compare(name, with: "web") }
            #expect(try await client.machines().count == 3)
            #expect(try await shell.run("apus audit root n2").contains("Restoring web in place"))

            try await shell.run("apus vm set web template=yes; apus backup restore web --in-place --yes --id \(first)")
            try await shell.refuse("apus vm start web", with: "is a template")
            try await shell.compare("web", with: "first")
        }
    }
}

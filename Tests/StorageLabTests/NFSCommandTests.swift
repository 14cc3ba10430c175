import ClusterModel
import Foundation
import Lab
import Testing

@testable import ClusterTesting

/// Goal: the commands for NFS volumes reject mistakes with a remedy, and keep the other files on the share.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct NFSCommandTests {
    @Test("A volume on a share is added, grown, removed and attached again", .timeLimit(.minutes(8)))
    func lifeCycle() async throws {
        try await ClusterStage.run(nodes: 2, hasWitness: true, storage: .nfs) { stage in
            try await stage.settle()
            let (shell, source) = (stage.shell, "\(LabNetwork.sanAddress):/volumes")
            let (add, directory) = ("apus disk add nfs \(LabShare.name)", NFSFile.directory(on: LabShare.name))
            try await shell.refuse("\(add) --size 64M --label data", with: "does not exist")
            try await shell.refuse("apus disk add nfs \(source) --size 64M --label data", with: "apus share add")
            try await shell.refuse("apus share add smb //\(LabNetwork.sanAddress)/volumes --use volumes", with: "NFS")
            try await shell.run("apus share add \(LabShare.name) \(source) --use volumes")
            try await shell.refuse("\(add) --size 64M --label data --file ../data.img", with: "without a directory")

            let output = try await shell.run("\(add) --size 64M --label data")
            #expect(output.contains("Volume data is ready") && output.contains("without a BMC or a watchdog"), "\(output)")
            try await shell.run("echo foreign >\(directory)/other.img")
            try await shell.refuse("\(add) --size 64M --label other", with: "other.img")
            #expect(try await shell.run("cat \(directory)/other.img") == "foreign\n")

            #expect(try await shell.run("apus disk grow data --size 96M; apus disk show data").contains("\(directory)/data.img"))
            try await shell.refuse("apus share remove \(LabShare.name)", with: "data")
            try await shell.run("apus disk remove data")
            #expect(try await shell.run("\(add) --label data").contains("96 MiB"))
        }
    }
}

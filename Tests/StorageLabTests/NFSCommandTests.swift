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
            #expect(try await shell.run("cd \(directory); echo *.owner") == "data.img.owner\n")

            // The metadata takes 18 MiB, and a VM can use all of the rest.
            let create = "apus vm create --volume data"
            for size in [78, 79] {
                try await shell.run("echo '{name: vm\(size), memory: 64 MiB, disks: [{name: root, size: \(size) MiB}]}' >/run/\(size).yaml")
            }
            try await shell.run("\(create) /run/79.yaml", succeeds: false)
            try await shell.run("\(create) /run/78.yaml")
        }
    }

    @Test("A file belongs to one cluster at a time", .timeLimit(.minutes(8)))
    func twoClusters() async throws {
        try await TestLab.run(prefix: labPrefix.own, nodes: 2, storage: .nfs) { lab in
            let shell = ShellLab(lab: lab, folder: "/run")
            let (add, directory) = ("apus disk add nfs \(LabShare.name) --label data", NFSFile.directory(on: LabShare.name))
            for (index, node) in lab.nodes.enumerated() {
                try await lab.formCluster(of: [node], witness: .none)
                try await shell.run("apus share add \(LabShare.name) \(LabNetwork.sanAddress):/volumes --use volumes", on: index)
            }
            try await shell.run("\(add) --size 64M", on: 1)
            #expect(try await shell.run(add).contains("belongs to the cluster lab"))
            try await shell.refuse("apus disk take-over data --from lab", with: "is still writing to the volume data")

            try await shell.run("apus disk remove data", on: 1)
            #expect(try await shell.run(add).contains("Volume data is ready"))
            let claim = try await shell.run("cat \(directory)/data.img.owner")

            // The header protects the file. The first cluster must not remove the claim of its successor either.
            #expect(try await shell.run(add, on: 1).contains("belongs to the cluster lab"))
            try await shell.run("apus disk remove data", on: 1)
            #expect(try await shell.run("cat \(directory)/data.img.owner") == claim)
            #expect(try await shell.run("rm \(directory)/data.img.owner; \(add)", on: 1).contains("belongs to the cluster lab"))
        }
    }
}

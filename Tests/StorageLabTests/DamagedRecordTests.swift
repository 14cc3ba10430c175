import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct DamagedRecordTests {
    @Test("The remedy in the error recovers a VM whose ownership record is damaged", .timeLimit(.minutes(6)))
    func remedy() async throws {
        try await ShellLab.with(csvGiB: 1) { shell in
            try await shell.createMachine("web", mebibytes: 4)
            let slot = try await shell.client.machine(VMName("web")).machine.ownershipSlot
            // The slots start 2 MiB into the volume, and each has two copies of 4 KiB.
            let copies = ["of=\(try shell.lab.backingFile(lun: 2))", "bs=8K", "seek=\(256 + slot.index)", "count=1", "conv=notrunc,fsync"]
            try await shell.lab.san.check(["dd", "if=/dev/urandom"] + copies)
            try await shell.refuse("apus vm start web", with: "apus vm clone NAME NEW-NAME")

            try await shell.run("apus vm clone web copy; apus vm delete web --purge --yes")
            try await shell.compare("copy", with: "web")
            try await shell.run("apus vm rename copy web; apus vm start web")
        }
    }
}

import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: a VM shows Secure Boot only if its UEFI variables enforce it.
///
/// Method: the test edits the variables in the backing file of the volume, as an earlier release or a crash would have left them.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct SecureBootEnforcementTests {
    private let name = VMName(unchecked: "web")

    @Test("A start repairs the variables or is refused, and a VM without keys is corrected", .timeLimit(.minutes(8)))
    func enforcement() async throws {
        try await ShellLab.with(csvGiB: 1, nodes: 1) { shell in
            try await shell.run("echo '{name: web, memory: 128 MiB, firmware: uefi, disks: [{name: c, size: 4 MiB}]}' >web.yaml")
            try await shell.run("apus vm create web.yaml; apus vm set web guest=windows tpm=no; apus vm set web guest=windows")
            #expect(try await !status(shell).machine.definition.hasSecureBoot)

            try await shell.run("apus vm set web secureBoot=yes; apus vm set web secureBoot=no")
            let disabled = try [UInt8](#require(await open(shell).read(upToCount: 540_672)))
            try await shell.run("apus vm set web secureBoot=yes")
            for (index, bytes) in [disabled, try template("OVMF_VARS_4M.fd")].enumerated() {
                try await write(bytes, shell)
                // The second start finds nothing to repair.
                for _ in 0..<2 { try await shell.run("apus vm start web; apus vm stop web --force") }
                try await requireEventually(within: 30) {
                    try await shell.run("apus events").ranges(of: "enabled again").count == index + 1
                }
                #expect(try await open(shell).read(upToCount: 540_672)?.range(of: Data("Microsoft UEFI CA 2023".utf8)) != nil)
            }
            try await write([UInt8](repeating: 0, count: 4_096), shell)
            try await shell.refuse("apus vm start web", with: "apus vm set web secureBoot=no")
            try await shell.run("apus vm set web secureBoot=no")

            // Release 0.5.0 stored Secure Boot without a key set, and started such a VM without keys.
            try await write(template("OVMF_VARS_4M.ms.fd"), shell)
            try await shell.run("apus vm set web guest=none; apus vm set web guest=windows tpm=no; apus vm start web")
            #expect(try await status(shell).machine.definition.hasOldKeys)
            try await shell.run("apus vm pause web")
            try await write(template("OVMF_VARS_4M.fd"), shell)
            let stage = ClusterStage(shell.lab, hasWitness: false)
            try stage.signal(n1, SIGKILL, "apusd")
            try await requireEventually(within: 90) { await (try? status(shell))?.isSecureBootInactive == true }
            #expect(try await !shell.run("apus vm show web").contains("with Secure Boot"))
            try await shell.run("apus vm stop web --force")
            try await requireEventually(within: 60) { try await status(shell).machine.definition.secureBoot == false }
        }
    }

    private func status(_ shell: ShellLab) async throws -> VMStatus { try await shell.client.machine(name) }

    private func template(_ file: String) throws -> [UInt8] { try [UInt8](Data(contentsOf: URL(filePath: "/usr/share/OVMF/" + file))) }

    private func write(_ bytes: [UInt8], _ shell: ShellLab) async throws { try await open(shell).write(contentsOf: Data(bytes)) }

    /// Opens the backing file of the volume at the variables.
    private func open(_ shell: ShellLab) async throws -> FileHandle {
        let extent = try #require(await status(shell).machine.firmwareVariables)
        let volume = try FileHandle(forUpdating: URL(filePath: shell.lab.backingFile(lun: 2)))
        try volume.seek(toOffset: extent.byteOffset)
        return volume
    }
}

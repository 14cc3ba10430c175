import ClusterModel
import Executors
import QEMU
import QMP

extension QMPClient {
    /// Gives QEMU, or the storage daemon of its TPM, the passphrases that it needs to open attachments. Safe to repeat.
    ///
    /// They pass through a file, because commands can appear in traces and error messages.
    func addSecrets(of attachments: some Sequence<DiskAttachment>, for process: MachineProcess) async throws {
        for secret in Set(attachments.flatMap(\.luksSecrets)) where try await !attempt(.qomList("/objects/" + secret.id)) {
            let path = try secret.writeFile(in: process.folder, for: process.user)
            let result = await Result { () async throws in
                try await execute(QMPCommands.ObjectAdd(type: "secret", id: secret.id, properties: ["file": .text(path)]))
            }
            try secret.removeFile(in: process.folder)
            _ = try result.get()
        }
    }
}

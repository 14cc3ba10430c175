import ClusterModel
import DiskImages
import Foundation
import Logging
import QEMU

/// Mirrors a disk or the UEFI variables of a running VM to another data path (decision 0082), or into or out of a LUKS container.
///
/// The mirror replaces the protocol node of the disk, so reopening the disk removes it from QEMU.
package struct DiskMirror: Sendable {
    /// One location of the disk, as the node service and QEMU access it.
    package struct Location: Sendable {
        let bytes: any ImageBytes
        let attachment: DiskAttachment
        package init(_ bytes: any ImageBytes, _ attachment: DiskAttachment) { (self.bytes, self.attachment) = (bytes, attachment) }
    }

    private let copy: LiveCopy
    private let server: Task<Void, Never>
    private let bothLocations: DiskAttachment
    private let clientCount: Int
    private let reopen: @Sendable (DiskAttachment) async throws -> Void

    /// Makes QEMU send its writes to the copy. The caller must call ``close()``.
    ///
    /// - Parameter timeout: How long the guest waits for the copy, at most once.
    package init(
        of disk: String, in local: LocalMachine, from source: Location, to destination: Location, timeout: Duration = .seconds(10),
        logger: Logger
    ) async throws {
        let (machine, isVariables) = (local.machine, disk == VirtualMachine.firmwareVariablesName)
        // The TPM state follows the variables at a multiple of 4 KiB, and another process writes it.
        copy = LiveCopy(of: source.bytes, to: destination.bytes, chunkSize: isVariables ? 4 << 10 : 64 << 10, timeout: timeout)
        clientCount = isVariables && machine.definition.hasTPM ? 2 : 1
        bothLocations = .mirror(source.attachment, copy: destination.attachment)
        reopen = { try await local.reopen([disk], of: machine, [disk: $0], logger: logger) }
        // QEMU keeps reconnecting to the socket of an abandoned copy.
        let socket = local.process.folder.file("move-\(UUID().uuidString.prefix(6)).sock")
        server = try await copy.listen(at: socket, for: local.process.user.userID)
        do {
            try await reopen(.mirror(source.attachment, copy: .ignoringErrors(.nbd(socket: socket, export: ""), byteCount: byteCount)))
        } catch {
            close()
            throw error
        }
    }

    package var byteCount: UInt64 { copy.byteCount }

    /// Copies the disk. A failure does not affect the guest.
    package func run(progress: @Sendable (UInt64) -> Void) async throws { try await copy.run(progress: progress) }

    /// Makes QEMU write to both locations itself. From its success on, both have every acknowledged write, even without this process.
    package func finish() async throws { try await copy.finish(clientCount: clientCount) { try await reopen(bothLocations) } }

    /// Ends the copy, and releases the writes that wait for it.
    package func close() { server.cancel() }
}

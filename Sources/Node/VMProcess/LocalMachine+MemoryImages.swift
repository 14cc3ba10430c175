import ClusterAPI
import ClusterModel
import DiskImages
import Executors
import MachineRules
import MigrationRules
import NodeContext
import QEMU
import QMP

/// Transfers the memory of a guest to and from a disk. QEMU treats the transfer as a migration through a local socket.
extension LocalMachine {
    /// Loads an image into a QEMU that waits for a migration, and verifies it. The guest remains stopped.
    package nonisolated func loadMemory(_ image: MemoryImage, from source: any ImageBytes, _ progress: DiskProgress) async throws {
        try await monitor.execute(.migrateIncoming(at: "unix:" + memorySocket))
        try await StoredStream(byteCount: image.byteCount, checksum: image.checksum)
            .send(from: source, to: memorySocket) { progress.advance(to: $0) }
        let timeout = APIError(.timeout, "QEMU did not load the memory within 60 s.")
        try await poll(within: .seconds(60), every: .milliseconds(10), else: timeout) { try await arrival() == .received }
    }

    /// Writes the memory of a stopped guest. Its disks are inactive afterward.
    package nonisolated func saveMemory(to target: any ImageBytes, _ progress: DiskProgress) async throws -> StoredStream {
        // Earlier migrations leave settings behind that need a QEMU at the other end.
        let unwanted: [QMPMigrationCapability] = [
            .returnPath, .pauseBeforeSwitchover, .multifd, .postcopyRAM, .postcopyPreempt, .dirtyBitmaps, .xbzrle, .autoConverge,
            .ignoreShared,
        ]
        try await monitor.execute(.migrateSetCapabilities(Dictionary(uniqueKeysWithValues: unwanted.map { ($0, false) })))
        try await monitor.execute(
            .migrateSetParameters(QMPMigrationParameters(maxBandwidthBytesPerSecond: 1 << 40, tlsCredentials: "")))
        let stream = try await StoredStream.receive(
            at: memorySocket, from: process.user.userID, into: target, progress: { progress.advance(to: $0) },
            connect: { _ = try await monitor.execute(.migrate(to: "unix:" + memorySocket)) })
        let result = try await memoryTransferOutcome()
        guard result.status == .completed else {
            throw APIError(.failed, "QEMU failed to save the memory: \(result.errorText ?? "check the QEMU log").")
        }
        return stream
    }

    /// Waits until QEMU has ended a transfer whose socket is closed.
    package nonisolated func memoryTransferOutcome() async throws -> QMPMigrationInfo {
        let timeout = APIError(.timeout, "QEMU did not end the memory transfer within 30 s.")
        return try await poll(within: .seconds(30), every: .milliseconds(10), else: timeout) { () -> QMPMigrationInfo? in
            let info = try await monitor.execute(.queryMigrate)
            guard info.status.isFinal || info.status == .notStarted else { return nil }
            return try await condition() == .switchingOver ? nil : info
        }
    }

    private nonisolated var memorySocket: String { process.folder.file("saved.sock") }
}

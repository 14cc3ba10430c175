import ClusterAPI
import ClusterModel
import Foundation
import Logging
import QEMU
import QMP
import VMProcess

/// A connection to the storage daemon of a TPM whose state arrived in a local file (decision 0028).
///
/// The daemon serves one client at a time, so every connection must be closed.
package struct IncomingTPM: Sendable {
    /// Reads so many bytes from the start of the TPM's state on the volume.
    package typealias VolumeReader = @Sendable (_ byteCount: Int) async throws -> [UInt8]

    private let monitor: QMPClient
    private let path: String
    private let readVolume: VolumeReader

    /// - Returns: nil if the VM has no local file.
    package static func connect(in folder: MachineFolder, logger: Logger, readVolume: @escaping VolumeReader) async throws -> IncomingTPM? {
        let path = MachineTPM.arrivedState(in: folder)
        guard FileManager.default.fileExists(atPath: path) else { return nil }
        let monitor = try await QMPClient.connect(to: MachineTPM.storageSocket(in: folder), within: .seconds(2), logger: logger)
        return IncomingTPM(monitor: monitor, path: path, readVolume: readVolume)
    }

    /// Whether the TPM uses the volume. The local file is outdated from then on.
    package var usesVolume: Bool {
        get async throws {
            try await !monitor.execute(.queryNamedBlockNodes).contains { $0.nodeName == MachineTPM.stateNode && $0.file.contains(path) }
        }
    }

    /// Connects the daemon to the volume, unless it is connected. This writes nothing.
    package func openVolume(_ attachment: @Sendable () async throws -> DiskAttachment) async throws {
        let known = try await monitor.execute(.queryNamedBlockNodes).compactMap(\.nodeName)
        if known.contains(MachineTPM.extentNode) { return }
        let nodes = MachineTPM(beside: try await attachment(), isIncoming: true).nodesOnVolume.opened
        for options in try nodes.map(LocalMachine.members) where !known.contains(where: { .text($0) == options["node-name"] }) {
            try await monitor.execute(.blockdevAdd(options))
        }
    }

    /// The bytes to write at the start of the state on the volume; nil if the volume has the state.
    ///
    /// After a migration it normally has, because the source's TPM stores every change there.
    package func pendingWrite() async throws -> [UInt8]? {
        let byteCount = Int(MachineTPM.stateByteCount)
        guard let bytes = MachineFolder.lastBytes(of: path, byteCount: byteCount), bytes.count == byteCount else {
            throw APIError(.failed, "Failed to read the TPM state from \(path).")
        }
        guard let arrived = TPMStateFile(bytes) else { return bytes }
        let blocks = arrived.usedBlocks
        return try await TPMStateFile(readVolume(blocks.count))?.hasSameState(as: arrived) == true ? nil : blocks
    }

    /// Shortens a ``switchToVolume()`` that is the next command. It changes nothing.
    package func stageSwitch() async throws { await monitor.stage(.blockdevReopen(try LocalMachine.members(MachineTPM.stateOnVolume))) }

    /// Makes the TPM use the volume, which must have its state. Only the owner of the VM may call this.
    package func switchToVolume() async throws {
        try await monitor.execute(.blockdevReopen(LocalMachine.members(MachineTPM.stateOnVolume)))
    }

    /// Removes the local file after ``switchToVolume()``.
    package func removeLocalFile() async throws {
        if try await monitor.execute(.queryNamedBlockNodes).contains(where: { $0.nodeName == MachineTPM.arrivedNode }) {
            try await monitor.execute(.blockdevDel(nodeName: MachineTPM.arrivedNode))
        }
        // The previous client of the daemon may have removed it while this one waited.
        guard unlink(path) == 0 || errno == ENOENT else {
            throw APIError(.failed, "Failed to remove \(path): \(String(cString: strerror(errno))).")
        }
    }

    package func close() async { await monitor.close() }
}

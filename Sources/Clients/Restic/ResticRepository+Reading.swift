public import ClusterModel
import Executors
import Foundation

/// Read access to the contents of a backup. It writes nothing to the repository, not even a lock.
extension ResticRepository {
    /// A backup that can be read.
    public struct OpenBackup: Sendable {
        /// The VM's definition file.
        public let definition: String
        fileprivate let mount: SnapshotMount
        fileprivate let hasTables: Bool

        /// Opens a disk whose size is `byteCount` according to the definition.
        public func disk(_ name: String, byteCount: UInt64) async throws -> PiecedDisk {
            try await PiecedDisk(name, in: mount, byteCount: byteCount, hasTable: hasTables)
        }

        /// Opens all disks of a definition, by name.
        public func disks(of definition: VMDefinition) async throws -> [String: PiecedDisk] {
            var disks: [String: PiecedDisk] = [:]
            for one in definition.disks { disks[one.name] = try await disk(one.name, byteCount: one.byteCount) }
            return disks
        }

        /// The UEFI variables and the TPM state; nil if the VM had none.
        public func variables() async throws -> [UInt8]? {
            try await mount.read { folder in
                let path = folder + "/" + PieceFolder.variablesName
                return access(path, F_OK) != 0 && errno == ENOENT ? nil : [UInt8](try Data(contentsOf: URL(filePath: path)))
            }
        }
    }

    /// Opens a backup for as long as `body` runs. There is no limit on the duration; each read has a deadline.
    ///
    /// - Parameters:
    ///   - backup: The backup to open.
    ///   - path: A private directory for the mount.
    ///   - body: Reads the backup.
    public func reading<Value: Sendable>(
        _ backup: Backup, at path: String, _ body: @escaping @Sendable (OpenBackup) async throws -> Value
    ) async throws -> Value {
        let mount = SnapshotMount(backup.id, of: restic, at: path)
        let outcome = await Result { () async throws in
            try await mount.open()
            let definition = try await mount.read { try String(contentsOfFile: $0 + "/" + PieceFolder.definitionName, encoding: .utf8) }
            return try await body(OpenBackup(definition: definition, mount: mount, hasTables: backup.hasTables))
        }
        await mount.close()
        return try outcome.get()
    }
}

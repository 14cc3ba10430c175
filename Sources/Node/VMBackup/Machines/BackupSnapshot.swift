import ClusterModel
import ClusterRules
import DiskImages
import Logging
import NBDClient
import NodeContext
import NodeStorage
import QEMU
import VMProcess
import VMRuntime

/// Preserves the blocks that a guest overwrites during a backup, until the backup releases them.
struct BackupSnapshot: Sendable {
    /// The copy-before-write targets, by disk name.
    let targets: [String: BackupSpool]
    private let local: LocalMachine
    private let logger: Logger
    private let keepsAllBlocks: Bool

    /// - Parameter keepsAllBlocks: Ignores releases, so that every block can be read at any time.
    init(of local: LocalMachine, on vm: some MachinePart, keepsAllBlocks: Bool) {
        let space = SpoolSpace(
            environment: vm.environment, storage: vm.storage, volumes: local.machine.disks, isEncrypted: local.machine.encryption != nil,
            content: "the blocks that the guest has overwritten since the backup started", remedy: "back up when the guest writes less")
        let spool = BlockSpool { try await space.allocate(upTo: $0) }
        targets = local.machine.definition.disks.reduce(into: [:]) {
            $0[$1.name] = BackupSpool(SpooledDisk(spool: spool, name: $1.name, byteCount: $1.byteCount))
        }
        (self.local, self.logger, self.keepsAllBlocks) = (local, vm.logger, keepsAllBlocks)
    }

    /// Runs `body`, and meanwhile discards the ranges that it releases through `readers`. The disks must be exported.
    func reading<Value: Sendable>(_ readers: [String: NBDReader], _ body: @Sendable () async throws -> Value) async throws -> Value {
        let (socket, user) = (local.exportSocket, local.process.user.userID)
        return try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            for (name, target) in targets {
                // With a separate connection, discards and reads do not wait for each other.
                let calls = FileCalls(about: socket)
                let export = try await calls.run(within: .seconds(60)) { try NBDReader(path: socket, export: name, user: user) }
                if !keepsAllBlocks { readers[name]?.onRelease { target.release($0) } }
                group.addTask {
                    await target.run(logger: logger) { range in try await calls.run(within: .seconds(600)) { try export.discard(range) } }
                }
            }
            return try await body()
        }
    }
}

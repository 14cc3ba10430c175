import DiskImages
import Executors
import Foundation
import NBDClient
import QEMU
import Restic
import VMProcess

/// Copies only the data of a backup into the disks of a running VM. A `block-stream` job would visit their whole size (decision 0038).
struct SparseRestore {
    private(set) var task: Task<Void, Never>?
    /// Whether the current QEMU process has all data.
    private(set) var isComplete = false
    private(set) var copiedBytes: UInt64 = 0

    private static let concurrentRequests = 4

    /// Starts the copy unless it is running. A repeated copy reads only the clusters that the images lack.
    static func resume(_ vm: isolated some VMHandle, _ local: LocalMachine, from disks: [String: PiecedDisk]) {
        guard vm.copies.restoring.sparse.task == nil, !vm.copies.restoring.sparse.isComplete else { return }
        vm.copies.restoring.sparse.copiedBytes = 0
        vm.copies.restoring.sparse.task = Task {
            do {
                let id = UUID()
                try await local.endingExport(id) {
                    try await local.beginExport(id, bitmaps: [:])
                    for (name, disk) in disks.sorted(by: { $0.value.dataByteCount < $1.value.dataByteCount }) {
                        try await copy(vm, disk, named: name, in: local)
                    }
                }
                vm.copies.restoring.sparse.isComplete = !Task.isCancelled
            } catch { if !Task.isCancelled, !(error is CancellationError) { LiveRestore.noteRestoring(vm, error) } }
            vm.copies.restoring.sparse.task = nil
        }
    }

    /// Cancels the copy and forgets its progress, because a QEMU process that ends can lose unflushed clusters.
    static func end(_ vm: isolated some VMHandle) async {
        vm.copies.restoring.sparse.task?.cancel()
        await vm.copies.restoring.sparse.task?.value
        vm.copies.restoring.sparse = SparseRestore()
    }

    /// Retries for as long as the export exists. Ending it while the repository is unavailable would block QEMU's main loop.
    private static func copy(_ vm: isolated some VMHandle, _ disk: PiecedDisk, named name: String, in local: LocalMachine) async throws {
        let (socket, user, limit) = (local.exportSocket, local.process.user.userID, disk.readTimeout + .seconds(60))
        let calls = FileCalls(about: socket)
        var remaining = disk.dataRanges[...]
        guard !remaining.isEmpty else { return }
        var isRetry = false
        let isComplete = try await poll(within: nil, every: .seconds(10)) {
            if isRetry {
                // Without the socket, another operation has revoked the export.
                guard access(socket, F_OK) == 0 else { throw CancellationError() }
                LiveRestore.noteRestoring(vm, LocalMachine.restoreFailure)
            }
            let export = try await calls.run(within: .seconds(60)) {
                try NBDPrefetcher(path: socket, export: name, user: user, timeoutSeconds: Int(limit.components.seconds))
            }
            do {
                while !remaining.isEmpty {
                    let batch = Array(remaining.prefix(concurrentRequests))
                    try await calls.run(within: limit * 2) { try export.prefetch(batch) }
                    remaining = remaining.dropFirst(batch.count)
                    vm.copies.restoring.sparse.copiedBytes += UInt64(batch.reduce(0) { $0 + $1.count })
                }
            } catch is NBDReaderError { isRetry = true }
            return remaining.isEmpty
        }
        guard isComplete else { throw CancellationError() }
    }
}

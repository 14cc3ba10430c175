import ClusterModel
import DiskImages
import Executors
import Foundation
import NodeContext
import QEMU
import QMP

/// Copies of a machine's disks while it runs.
///
/// Before the guest writes over something, QEMU copies what was there. So the guest waits for the place that the copy goes to, which may be slow, full or
/// gone. Therefore each disk gets a filter that gives the copy up when that fails or lasts too long, and not the guest:
///
///     device -> limiter -> top -> filter -> disk          the job reads the disk as it was from the view,
///                                   ^                     and writes it to where the filter copies, too
///                                  view <- job
///
/// The filter copies the whole range of a request under one timeout, and a discard or write-zeroes request can cover 2 GiB. The limiter
/// therefore ignores discards, which are advisory, and splits write-zeroes requests.
///
/// `blockdev-backup` has a filter of its own, which fails the guest's write instead; here it stands above the view, where nobody writes.
///
/// For a program that reads the disk in an order of its own there is no job: QEMU shows the view at a socket.
///
/// A replication pass puts a second set of these nodes above the first (decision 0076).
extension LocalMachine {
    /// How many seconds the guest waits at most, once for each copy. More than 4 would be less: QEMU 7.2 keeps them as nanoseconds in 32 bits
    /// (block/copy-before-write.c, `cbw_timeout_ns`), so that 5 are 0.7.
    private static let patience: Int64 = 4
    /// The largest write-zeroes request that reaches the filter: about the size of a guest's largest ordinary write.
    private static let maximumZeroBytes: Int64 = 1 << 20

    /// The nodes of QEMU's block layer that a copy of a disk consists of.
    struct DiskCopy: Hashable, Sendable {
        static let prefix = "copy-"
        static let passPrefix = "pass-"
        /// The disk, and the device that shows it to the guest.
        var disk: String
        /// Whether the nodes belong to a replication pass.
        var isPass = false
        /// Whether the nodes of a backup or clone are below these.
        var isStacked = false
        /// The node that the device uses without this copy.
        var base: String { isStacked ? Self(disk: disk).limiter : disk }
        /// Where it is copied to, and the job.
        var target: String { (isPass ? Self.passPrefix : Self.prefix) + disk }
        /// Must be above `top`: once the filter has a parent, it blocks other writers to the disk.
        var limiter: String { target + "-limiter" }
        /// Stands between device and disk only because it can be put onto something else, for several disks at one moment.
        var top: String { target + "-top" }
        var filter: String { target + "-filter" }
        /// The disk as it was when the filter was put before it.
        var view: String { target + "-view" }
        /// An empty node on which the bitmap of the allocated ranges is built.
        var map: String { target + "-map" }
        /// The source and the target of a job that must not use the block status of the view.
        var reader: String { target + "-reader" }
        var writer: String { target + "-writer" }

        /// `blkdebug` is the QEMU driver with a configurable write-zeroes limit. Without rules it injects no errors.
        var limiterOptions: [String: JSONValue] {
            [
                "driver": "blkdebug", "node-name": .text(limiter), "image": .text(top), "discard": "ignore",
                "max-write-zero": .integer(LocalMachine.maximumZeroBytes),
            ]
        }
        func topOptions(on node: String) -> [String: JSONValue] {
            ["driver": "raw", "node-name": .text(top), "file": .text(node), "discard": "unmap"]
        }
        var filterOptions: [String: JSONValue] {
            [
                "driver": "copy-before-write", "node-name": .text(filter), "file": .text(base), "target": .text(target),
                "on-cbw-error": "break-snapshot", "cbw-timeout": .integer(LocalMachine.patience), "discard": "unmap",
            ]
        }
        /// The view rejects writes. A discard removes a range from it, and the filter no longer copies that range.
        var viewOptions: [String: JSONValue] {
            ["driver": "snapshot-access", "node-name": .text(view), "file": .text(filter), "discard": "unmap"]
        }
    }

    /// Copies disks into others, all as they are at one moment: as if the power had been cut then. The guest goes on meanwhile.
    ///
    /// - Parameters:
    ///   - targets: Where each disk goes, by ``VMDisk/name``; exactly as large as the disk, and all zeros.
    ///   - thin: The names of those that are empty thin disks.
    ///   - started: Runs when the copy has begun.
    ///   - progress: From 0 to 1.
    package func copyDisks(
        to targets: [String: DiskAttachment], thin: Set<String> = [], started: @Sendable () async -> Void = {},
        progress: @Sendable (Double) -> Void
    ) async throws {
        // The cleanup after a failed setup would block QEMU.
        try await requireResponsiveDisks()
        do {
            let copies = try await beginCopy(exportID: nil) { () async throws in
                let copies = try await self.prepareCopies(in: targets, thin: thin)
                try await self.keepDisks(copies)
                var jobs: [QMPBackupJob] = []
                for copy in copies { jobs.append(try await self.prepareJob(for: copy)) }
                if !jobs.isEmpty { try await self.monitor.execute(.backUp(jobs)) }
                return copies
            }
            await started()
            try await awaitCopies(copies, progress)
        } catch {
            // Another operation may have cleaned up halfway. The first error explains more, and ``retryCleanup()`` repeats a failed cleanup.
            note(.endOfCopies, isMet: false)
            try? await clearAwayCopies()
            throw error
        }
        try await clearAwayCopies()
    }

    /// The NBD socket of ``beginExport(_:bitmaps:keepingOld:freezes:)``.
    package nonisolated var exportSocket: String { process.folder.file("export.sock") }

    /// Exports all disks read-only under their names, until the export ends or ``clearAwayCopies()`` revokes it.
    ///
    /// - Parameters:
    ///   - id: Identifies the export. Call this function inside ``endingExport(_:after:)``.
    ///   - bitmaps: The bitmap to disable and export with each disk, by ``VMDisk/name``.
    ///   - targets: With copy-before-write targets, the export shows one instant and accepts discards. Without, it shows the live disks.
    ///   - freezes: Whether to freeze the guest's file systems for that instant.
    /// - Returns: The reason if a requested freeze did not succeed.
    @discardableResult
    package func beginExport(
        _ id: UUID, bitmaps: [String: String], keepingOld targets: [String: DiskAttachment] = [:], freezes: Bool = false
    ) async throws -> String? {
        try await beginCopy(exportID: id) { () async throws -> String? in
            try await self.monitor.execute(.nbdServerStart(path: self.exportSocket))
            let copies = try await self.prepareCopies(in: targets, thin: [])
            return try await self.exportDisks(through: copies, isPass: false, bitmaps: bitmaps, freezes: freezes)
        }
    }

    /// Removes earlier copies and the replication pass, and runs the setup of a backup or clone.
    private nonisolated func beginCopy<Value: Sendable>(
        exportID id: UUID?, _ setUp: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        try await setupGate.run { () async throws -> Value in
            try await self.requireResponsiveDisks()
            // A canceled copy has lost the operation lock, and must not remove its successor.
            try Task.checkCancellation()
            try await self.clearAwayCopies()
            return try await self.copyGate.run { () async throws -> Value in try await self.activateCopy(exportID: id, setUp) }
        }
    }

    private func activateCopy<Value: Sendable>(exportID id: UUID?, _ setUp: @Sendable () async throws -> Value) async throws -> Value {
        note(.endOfCopies, isMet: false)
        exportID = id
        let value = try await setUp()
        isCopyActive = true
        return value
    }

    /// Activates the snapshot of `copies`, and exports all disks. The caller must be inside ``copyGate``.
    ///
    /// - Returns: The reason if a requested freeze did not succeed.
    func exportDisks(through copies: [DiskCopy], isPass: Bool, bitmaps: [String: String], freezes: Bool) async throws -> String? {
        var unfrozen: String?
        if freezes {
            // The freeze and the thaw can each take long enough for a stall to begin.
            unfrozen = try await frozen {
                try await self.requireResponsiveDisks()
                try await self.keepDisks(copies)
            }
            try await requireResponsiveDisks()
        } else {
            try await keepDisks(copies)
        }
        let definition = machine.definition
        for (disk, port) in zip(definition.disks, definition.diskPorts) {
            let copy = DiskCopy(disk: MachineDevice.diskID(port), isPass: isPass)
            let hasView = copies.contains { $0.disk == copy.disk }
            let bitmap = bitmaps[disk.name]
            if let bitmap { try await monitor.execute(.bitmapDisable(bitmap, of: copy.disk)) }
            try await monitor.execute(
                .blockExportAdd(
                    id: copy.view, nodeName: hasView ? copy.view : copy.disk, name: isPass ? Self.passExportName(disk.name) : disk.name,
                    writable: hasView && !isPass, bitmap: bitmap.map { (copy.disk, $0) }))
        }
        return unfrozen
    }

    /// Runs `body`, which begins and reads the export or pass `id`. Then it ends the export, also after an error or a cancellation.
    package nonisolated(nonsending) func endingExport<Value>(
        _ id: UUID, after body: nonisolated(nonsending) () async throws -> Value
    ) async throws -> Value {
        let outcome: Result<Value, any Error>
        do { outcome = .success(try await body()) } catch { outcome = .failure(error) }
        // The first error explains more. ``retryCleanup()`` repeats a failed cleanup.
        do { try await endExport(id) } catch { if case .success = outcome { throw error } }
        return try outcome.get()
    }

    /// Ends an export, unless it was revoked. It needs no operation lock, because it never touches a later copy.
    private func endExport(_ id: UUID) async throws {
        try await toItsEnd { () async throws in
            try await self.copyGate.run { () async throws in try await self.removeExport(id) }
        }
    }

    private func removeExport(_ id: UUID) async throws {
        guard passID == id || exportID == id else { return }
        do { try await requireResponsiveDisks() } catch {
            // The data that was read stays valid. ``retryCleanup()`` reports the stall, and removes the export after it.
            if passID == id { isPassCleanupPending = true } else { (isCleanupPending, isCopyActive) = (true, false) }
            return
        }
        if passID == id { try await removePass() } else { try await removeCopies() }
    }

    /// A service that died in the middle of a backup or a replication cycle may have left the guest frozen.
    package func thawAfterCopy() async throws {
        let nodes = try await monitor.execute(.queryNamedBlockNodes).compactMap(\.nodeName)
        guard nodes.contains(where: { $0.hasPrefix(DiskCopy.prefix) || $0.hasPrefix(DiskCopy.passPrefix) }) else { return }
        nextThaw = .now
        try await retryThaw()
    }

    func prepareCopies(in targets: [String: DiskAttachment], thin: Set<String>, isPass: Bool = false) async throws -> [DiskCopy] {
        guard !targets.isEmpty else { return [] }
        try await monitor.addSecrets(of: targets.values, for: process)
        let nodes = try await blockNodeNames()
        let definition = machine.definition
        var copies: [DiskCopy] = []
        for (disk, port) in zip(definition.disks, definition.diskPorts) {
            guard let target = targets[disk.name] else { continue }
            let copy = Self.diskCopy(of: MachineDevice.diskID(port), isPass: isPass, among: nodes)
            copies.append(copy)
            for options in target.copyNodeOptions(node: copy.target, byteCount: disk.byteCount, isThin: thin.contains(disk.name)) {
                try await monitor.execute(.blockdevAdd(Self.members(options)))
            }
            try await monitor.execute(.blockdevAdd(copy.topOptions(on: copy.base)))
            try await monitor.execute(.blockdevAdd(copy.limiterOptions))
            do throws(QMPError) { try await monitor.execute(.setDrive(ofDevice: Self.path(of: copy.disk), to: copy.limiter)) } catch {
                // The guest can release a disk at any time. Its block node remains readable until reconciliation removes it.
                guard error.isRefusal, try await removableDevice(for: copy.disk) == nil else { throw error }
            }
            try await monitor.execute(.blockdevAdd(copy.filterOptions))
        }
        return copies
    }

    private static func diskCopy(of disk: String, isPass: Bool, among nodes: Set<String>) -> DiskCopy {
        DiskCopy(disk: disk, isPass: isPass, isStacked: isPass && nodes.contains(DiskCopy(disk: disk).limiter))
    }

    private func blockNodeNames() async throws -> Set<String> {
        Set(try await monitor.execute(.queryNamedBlockNodes).compactMap(\.nodeName))
    }

    /// Has QEMU keep disks as they are at one moment.
    private func keepDisks(_ copies: [DiskCopy]) async throws {
        guard !copies.isEmpty else { return }
        // This is the moment.
        try await monitor.execute(.blockdevReopen(all: copies.map { $0.topOptions(on: $0.filter) }))
        for copy in copies { try await monitor.execute(.blockdevAdd(copy.viewOptions)) }
    }

    private func awaitCopies(_ copies: [DiskCopy], _ progress: @Sendable (Double) -> Void) async throws {
        let ids = Set(copies.map(\.target))
        let isComplete = try await poll(within: nil, every: .milliseconds(100)) {
            // Pausing the guest blocks the monitor until the pending requests of the copy have completed.
            let jobs = try await monitor.execute(.queryJobs, within: .seconds(60)).filter { ids.contains($0.id) }
            guard jobs.count == ids.count else { throw CopyFailure(reason: "another operation canceled the copy job") }
            let (done, all) = jobs.reduce((0.0, 0.0)) { ($0.0 + Double($1.current), $0.1 + Double($1.total)) }
            if all > 0 { progress(done / all) }
            if let error = jobs.lazy.compactMap(\.error).first { throw CopyFailure(reason: Self.explain(error)) }
            return jobs.allSatisfy { $0.status == .concluded }
        }
        guard isComplete else { throw CancellationError() }
    }

    /// What a view says whose filter has given up (block/copy-before-write.c, `cbw_snapshot_read_lock`).
    private static func explain(_ error: String) -> String {
        error == String(cString: strerror(EACCES))
            ? "the destination failed or accepted no data for \(patience) s, so the copy was aborted to unblock the guest" : error
    }

    /// Ends copies that go on, and removes what they consist of: also those of a service that died, and of an earlier version. Safe to repeat.
    package func clearAwayCopies() async throws {
        guard mayNeed(.endOfCopies) || mayNeed(.endOfPass) else { return }
        // In a task of its own: the monitor does nothing for one that is cancelled, and a cancelled copy has to be cleared away, too.
        try await Task { try await copyGate.run { () async throws in try await self.removeCopies() } }.value
    }

    /// Repeats a cleanup that has failed. Until it succeeds, QEMU has the targets open, so their space cannot be reused.
    package func retryCleanup() async throws {
        guard isCleanupPending || isPassCleanupPending else { return }
        try await requireResponsiveDisks()
        // A new copy can begin while this waits for the gate.
        try await copyGate.run { () async throws in
            if await self.isCleanupPending { try await self.removeCopies() }
            if await self.isPassCleanupPending { try await self.removePass() }
        }
    }

    /// Removes the replication pass, and then the backup or clone below it. The caller must be inside ``copyGate``.
    func removeCopies() async throws {
        guard mayNeed(.endOfCopies) else { return try await removePass() }
        (isCleanupPending, isCopyActive) = (true, false)
        exportID = nil
        try await endJobs()
        try await removePass()
        try await removeNodes(isPass: false)
        note(.endOfCopies, isMet: true)
        isCleanupPending = false
    }

    /// Removes one set of nodes. It also stops the NBD server, unless a backup uses it.
    func removeNodes(isPass: Bool) async throws {
        let nodes = try await blockNodeNames()
        let prefix = isPass ? DiskCopy.passPrefix : DiskCopy.prefix
        let disks = nodes.filter { $0.hasPrefix(prefix) }.compactMap { $0.dropFirst(prefix.count).split(separator: "-").first }
        let copies = Set(disks).map { Self.diskCopy(of: String($0), isPass: isPass, among: nodes) }
        let views = copies.flatMap { [$0.reader, $0.view] }.filter(nodes.contains)
        if exportID == nil, !views.isEmpty || access(exportSocket, F_OK) == 0 {
            // Whoever reads them there has them open. Where nobody does there is no server, and QEMU refuses.
            try await monitor.attempt(.nbdServerStop)
            unlink(exportSocket)
        }
        for view in views { try await monitor.execute(.blockdevDel(nodeName: view)) }
        // The filter lets nobody else write to the disk as long as somebody uses it.
        let tops = copies.filter { nodes.contains($0.top) }
        if !tops.isEmpty { try await monitor.execute(.blockdevReopen(all: tops.map { $0.topOptions(on: $0.base) })) }
        for copy in tops {
            do throws(QMPError) {
                let device = Self.path(of: copy.disk)
                // Whoever began it may not have got so far, and QEMU does not survive being told twice.
                let drive = try await monitor.execute(.drive(ofDevice: device))
                if drive == copy.limiter { try await monitor.execute(.setDrive(ofDevice: device, to: copy.base)) }
            } catch {
                // The guest has let go of the device.
                guard error.isRefusal else { throw error }
            }
            if nodes.contains(copy.limiter) { try await monitor.execute(.blockdevDel(nodeName: copy.limiter)) }
            try await monitor.execute(.blockdevDel(nodeName: copy.top))
        }
        for copy in copies {
            for node in [copy.map, copy.writer, copy.filter] where nodes.contains(node) {
                try await monitor.execute(.blockdevDel(nodeName: node))
            }
            try await removeBackends(of: copy.target)
        }
    }

    private func endJobs() async throws {
        let timeout = CopyFailure(reason: "QEMU has not stopped an earlier copy job. Try again in a moment")
        try await poll(within: .seconds(15), every: .milliseconds(50), else: timeout) {
            let jobs = try await monitor.execute(.queryJobs).filter { $0.id.hasPrefix(DiskCopy.prefix) }
            for job in jobs {
                // Refused when it has just ended by itself, or is gone.
                if job.status == .concluded {
                    _ = try? await monitor.execute(.jobDismiss(id: job.id))
                } else {
                    _ = try? await monitor.execute(.jobCancel(id: job.id))
                }
            }
            return jobs.isEmpty
        }
    }

    private static func path(of device: String) -> String { devices + "/" + device }

    /// Lets its QEMU write files for as long as `body` runs: through sockets, because it has no way to any file itself.
    ///
    /// - Parameter files: By the names of disks; `body` gets where each is found.
    package nonisolated func serving<Result: Sendable>(
        _ files: [String: any ImageBytes], _ body: @escaping @Sendable ([String: DiskAttachment]) async throws -> Result
    ) async throws -> Result {
        try await ImageSocket.serve(files, at: process.folder.file("copy"), for: process.user.userID) { sockets in
            try await body(sockets.mapValues { .nbd(socket: $0, export: "") })
        }
    }
}

/// A copy of a disk that was not made.
struct CopyFailure: Error, CustomStringConvertible {
    var reason: String
    var description: String { "Failed to copy the disks: \(reason)." }
}

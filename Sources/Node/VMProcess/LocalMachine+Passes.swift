import Executors
import Foundation
import NodeContext
import QEMU
import QMP

/// The exports of replication passes, which can run during a backup or clone (decision 0076).
///
///     device -> nodes of the pass -> nodes of the backup or clone -> disk
///
/// The lower nodes never change under a pass: the start and the end of a backup or clone revoke it first.
extension LocalMachine {
    /// A pass whose block nodes exist, but whose snapshot is not active yet.
    package struct PreparedPass: Sendable {
        let id: UUID
        let copies: [DiskCopy]
    }

    /// An operation has revoked a pass during its setup.
    package struct PassRevoked: Error {}

    /// The name under which a pass exports a disk at ``exportSocket``.
    package static func passExportName(_ disk: String) -> String { "replica/" + disk }

    /// Like ``beginExport(_:bitmaps:keepingOld:freezes:)``, but an active backup or clone continues.
    package func beginPass(_ id: UUID, bitmaps: [String: String], keepingOld targets: [String: DiskAttachment] = [:]) async throws {
        _ = try await completePass(preparePass(id, keepingOld: targets), bitmaps: bitmaps, freezes: false)
    }

    /// The first half of ``beginPass(_:bitmaps:keepingOld:)``. The caller must hold ``setupGate`` and the operation lock, or exclude all
    /// other operations.
    package func preparePass(_ id: UUID, keepingOld targets: [String: DiskAttachment]) async throws -> PreparedPass {
        try await copyGate.run { () async throws in try await self.addPass(id, keepingOld: targets) }
    }

    private func addPass(_ id: UUID, keepingOld targets: [String: DiskAttachment]) async throws -> PreparedPass {
        try await requireResponsiveDisks()
        try await removeAllButActiveCopy()
        note(.endOfPass, isMet: false)
        passID = id
        if exportID == nil { try await monitor.execute(.nbdServerStart(path: exportSocket)) }
        let copies = try await prepareCopies(in: targets, thin: [], isPass: true)
        return PreparedPass(id: id, copies: copies)
    }

    /// The second half. It needs no operation lock: it fails if the pass was revoked, and a revocation waits for the thaw.
    ///
    /// - Returns: The reason if a requested freeze did not succeed.
    package func completePass(_ pass: PreparedPass, bitmaps: [String: String], freezes: Bool) async throws -> String? {
        try await copyGate.run { () async throws -> String? in
            guard await self.passID == pass.id else { throw PassRevoked() }
            return try await self.exportDisks(through: pass.copies, isPass: true, bitmaps: bitmaps, freezes: freezes)
        }
    }

    /// Ends the exports that can use the bitmaps of a consumer.
    func revokeExports(of consumer: ChangeTracker.Consumer) async throws {
        if mayNeed(.endOfCopies) || mayNeed(.endOfPass) { try await requireResponsiveDisks() }
        if consumer == .replication {
            try await toItsEnd { () async throws in
                try await self.copyGate.run { () async throws in try await self.removeAllButActiveCopy() }
            }
        } else if mayNeed(.endOfCopies) {
            try await clearAwayCopies()
        }
    }

    private func removeAllButActiveCopy() async throws { if isCopyActive { try await removePass() } else { try await removeCopies() } }

    /// Removes the exports and block nodes of the pass. The caller must be inside ``copyGate``.
    func removePass() async throws {
        guard mayNeed(.endOfPass) else { return }
        isPassCleanupPending = true
        passID = nil
        if exportID != nil { try await removePassExports() }
        try await removeNodes(isPass: true)
        note(.endOfPass, isMet: true)
        isPassCleanupPending = false
    }

    /// An export keeps its node and its bitmap until its last request has completed.
    private func removePassExports() async throws {
        let timeout = CopyFailure(reason: "QEMU has not completed the reads of a replication cycle. Check the storage and try again")
        let query = { try await self.monitor.execute(.queryBlockExports).filter { $0.id.hasPrefix(DiskCopy.passPrefix) } }
        try await poll(within: .seconds(15), every: .milliseconds(10), else: timeout) {
            let exports = try await query()
            for export in exports where !export.isShuttingDown { try await monitor.execute(.blockExportDel(id: export.id)) }
            // An idle export is gone at once.
            return exports.isEmpty ? true : try await query().isEmpty
        }
    }
}

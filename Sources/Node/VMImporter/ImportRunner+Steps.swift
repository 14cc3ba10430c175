import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Executors
import Foundation
import Logging
import MachineRules
import NodeContext
import NodeStorage
import SourceDisks
import SourceHosts
import VMRuntime

/// The source VM no longer has the disks that the import copies.
struct SourceChanged: Error, CustomStringConvertible {
    var description: String { "A disk of the source VM was added, removed, moved or resized. Undo that change, or import the VM again." }
}

/// The service has resumed a cutover too late to shut down the source VM.
struct CutoverExpired: Error, CustomStringConvertible {
    var description: String {
        "The request expired, because the node service restarted or lost quorum, and did not resume it within "
            + "\(ImportRecord.cutoverValidityMinutes) minutes. Request the cutover again."
    }
}

/// The steps of an import.
extension ImportRunner {
    /// - Returns: Whether the source is off, and the disks match it.
    func perform(_ step: ImportLife.Step) async throws -> Bool {
        try Task.checkCancellation()
        switch step {
        case .create:
            try await waitForSlot()
            if record.life.kind == .file { _ = try await tools.machines.createMachine(record.creation) } else { try await target.reserve() }
        case .sync: return try await sync()
        case .cutOver: return try await cutOver()
        case .abortCutover: if record.life.mayBeLocked { try await transfer.abortCutover() }
        case .activate: try await activate()
        case .finish:
            job.report(JobProgress(step: "Cleaning up"))
            if record.life.kind == .file {
                await tools.machines.uploads.finish(record.request.source)
            } else {
                try await transfer.cleanUp()
            }
        case .abandon: break
        case .discard:
            job.report(JobProgress(step: "Removing the incomplete VM"))
            try await target.discard()
        case .release: try await release()
        }
        return false
    }

    var source: SourceVM {
        get throws {
            guard let vm = try tools.planner.access.vm(at: record.request.source) else {
                throw error(.refused, "\(name) was not imported from a source host.")
            }
            return vm
        }
    }

    private var transfer: SourceTransfer { get throws { SourceTransfer(vm: try source, id: id) } }

    private func waitForSlot() async throws {
        if !tools.slots.request(for: id) { job.report(JobProgress(step: "Waiting for other imports")) }
        guard await tools.slots.releases.wait(within: nil, until: { tools.slots.request(for: id) }) else { throw CancellationError() }
    }

    /// Opens the disks while `body` runs, by their paths on the source host.
    private func withDisks(
        _ body: nonisolated(nonsending) ([String: any ImageBytes]) async throws -> SourceTransfer.Outcome
    ) async throws -> SourceTransfer.Outcome {
        let paths = record.sourceDisks
        let outcome = try await target.withDisks { disks in try await body(paths.reduce(into: [:]) { $0[$1.value] = disks[$1.key] }) }
        for note in outcome.notes { logger.info("the source host of an import reports", metadata: ["vm": "\(name)", "note": "\(note)"]) }
        return outcome
    }

    private var progressHandler: @Sendable (SourceTransfer.Progress) -> Void {
        let copying = record.life.phase == .copying ? "Copying disks" : "Copying changes"
        return { [job] progress in
            let step =
                switch progress.phase {
                case .copying: copying
                case .comparing: "Comparing checksums"
                case .shuttingDown: "Shutting down the source VM"
                case .finishing: "Copying the last changes"
                }
            guard progress.totalBytes > 0 else { return job.report(JobProgress(step: step)) }
            job.report(JobProgress(step: step, completedBytes: progress.doneBytes, totalBytes: progress.totalBytes))
        }
    }

    private func sync() async throws -> Bool {
        if record.life.phase == .copying { try await waitForSlot() }
        let (isBlank, date, start) = (!record.life.hasWritten, Date(), ContinuousClock.now)
        let outcome = try await withDisks { disks in
            try update { $0.life.hasWritten = true }
            return try await transfer.sync(to: disks, isBlank: isBlank, progress: progressHandler)
        }
        syncedAt = date
        syncInterval = ImportLife.syncInterval(after: .now - start, hasCompared: outcome.comparedBytes > 0)
        if record.life.kind == .cold, outcome.isFinal { try await requireSameDisks() }
        return outcome.isFinal
    }

    private func cutOver() async throws -> Bool {
        job.report(JobProgress(step: "Preparing the cutover"))
        if isCutoverResumed, record.isCutoverOverdue(at: Date()) {
            guard record.life.mayBeLocked else { throw CutoverExpired() }
            // If the source is already off, completing the cutover ends the downtime.
            if try await source.describe().state == .running { throw CutoverExpired() }
        }
        if !record.life.mayBeLocked { try await requireSameDisks() }
        let (timeout, force) = (Duration.seconds(record.shutdownTimeoutSeconds), record.cutover?.force == true)
        let outcome = try await withDisks { disks in
            try Task.checkCancellation()
            try update { $0.life.mayBeLocked = true }
            return try await transfer.cutOver(to: disks, shutdownTimeout: timeout, force: force, progress: progressHandler)
        }
        (syncedAt, poweredOffAt) = (Date(), outcome.poweredOffAt)
        return outcome.isFinal
    }

    /// A disk that was added during the import would otherwise be missing from the new VM.
    private func requireSameDisks() async throws {
        let preview = try await tools.planner.plan(record.request).preview
        func sizes(_ definition: VMDefinition) -> Set<String> { Set(definition.disks.map { "\($0.name) \($0.byteCount)" }) }
        guard preview.images == record.sourceDisks, sizes(preview.definition) == sizes(record.creation.definition) else {
            throw SourceChanged()
        }
    }

    private func activate() async throws {
        try await target.activate()
        guard let cutover = record.cutover, cutover.start != false, let entry = try await target.entry() else { return }
        job.report(JobProgress(step: "Starting the VM"))
        do throws(APIError) { _ = try await tools.machines.startMachine(entry.name) } catch {
            try Task.checkCancellation()
            let warning = "The VM did not start. \(error.message) Start it with: apus vm start \(entry.name)"
            return try update { $0.warnings.append(warning) }
        }
        let seconds: Double? = poweredOffAt.map { $0.duration(to: .now) / Duration.seconds(1) }
        try update { $0.cutoverSeconds = seconds }
    }

    private func release() async throws {
        job.report(JobProgress(step: "Cleaning up"))
        try await target.discard()
        if record.life.mayBeLocked {
            let other = try await otherCopy()
            if other == nil { try await transfer.abortCutover() }
            let warning =
                other.map { "The source VM stays locked, because \($0) is a copy of it." }
                ?? "The cutover may have shut down the source VM. Start it on its host."
            try update { record in
                record.life.mayBeLocked = false
                record.warnings.append(warning)
            }
        }
        if record.life.hasWritten { try await transfer.cleanUp() }
    }

    /// A VM with the identity of the source. Another node may have imported it while this node was down.
    func otherCopy() async throws(APIError) -> VMName? {
        let (state, definition) = (try await target.currentState(), record.creation.definition)
        let addresses = Set(definition.interfaces.map(\.mac))
        let copy = state.machines.values.first { vm in
            vm.machine.definition.id == definition.id || vm.machine.definition.interfaces.contains { addresses.contains($0.mac) }
        }
        return copy?.name ?? state.knownRelocations.first { $0.id == definition.id && $0.hasLeft }?.name
    }
}

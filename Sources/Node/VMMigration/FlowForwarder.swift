import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import NodeHost
import QEMU

/// Copies the connections that a VM's firewall tracks to the destination of a migration (decision 0121).
///
/// Like the memory, they are copied while the guest runs, so only the last changes remain for the pause.
actor FlowForwarder {
    /// Adds flows to the tables of the destination.
    typealias Delivery = @Sendable ([FlowBatch]) async throws -> Void

    private static let changeInterval = Duration.milliseconds(200)
    /// The copies on the destination must be renewed before they expire.
    private static let refreshInterval = FlowTable.importAllowance / 2
    private static let batchesPerRequest = 20

    /// Each array has its own sockets, so that reading all flows does not delay reading the changes.
    private let tables, changeTables: [FlowTable]
    private let migration: UUID
    private let send: Delivery
    private let logger: Logger
    /// The changes that the destination has not confirmed, the oldest first.
    private var changes: [FlowBatch] = []
    /// When the last read of the changes began; nil before the first copy.
    private var lastRead: ContinuousClock.Instant?
    /// Counts the times at which changes were missed, and its value when the last complete copy began.
    private var (gaps, gapsAtLastCopy): (Int, Int?) = (0, nil)
    private var nextCopy = ContinuousClock.now
    private var finalRead: Task<Void, Never>?
    private var isFinished = false

    /// Returns nil for a VM without a firewall.
    init?(_ definition: VMDefinition, filteredAdapters: [String], migration: UUID, peer: any PeerOperations, logger: Logger) {
        self.init(definition, filteredAdapters: filteredAdapters, migration: migration, logger: logger) { batches in
            var delivery = FrameDelivery(migration: migration, frames: [])
            delivery.flows = batches
            _ = try await peer.deliverFrames(delivery)
        }
    }

    init?(_ definition: VMDefinition, filteredAdapters: [String], migration: UUID, logger: Logger, send: @escaping Delivery) {
        guard !filteredAdapters.isEmpty else { return nil }
        let isFiltered = { (adapter: VMInterface) in filteredAdapters.contains(adapter.name) }
        (tables, changeTables) = (definition.flowTables(where: isFiltered), definition.flowTables(where: isFiltered))
        (self.migration, self.send, self.logger) = (migration, send, logger)
    }

    /// Whether the destination has all flows except ``changes``.
    private var isComplete: Bool { gapsAtLastCopy == gaps }

    /// Sends all flows. The destination must have loaded the rules.
    func copyAll() async throws {
        let (gapsAtStart, wasFinished) = (gaps, isFinished)
        if !isComplete { changes = [] }
        lastRead = lastRead ?? .now
        let batches = try await onOwnThread("read flows") { [tables] () throws in try tables.flatMap { try $0.read() } }
        for chunk in Self.chunks(of: batches) {
            // The request to resume has newer data.
            guard isFinished == wasFinished else { return }
            try await send(chunk)
        }
        gapsAtLastCopy = gapsAtStart
        nextCopy = .now + Self.refreshInterval
    }

    /// Keeps the destination current from the first ``copyAll()`` until the switchover.
    ///
    /// - Throws: If the flows cannot be read, or the destination rejects them.
    func run() async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { await self.collectChanges() }
            defer { group.cancelAll() }
            for await _ in ticks(every: Self.changeInterval) where gapsAtLastCopy != nil {
                if isFinished { return }
                do {
                    if !isComplete || nextCopy <= .now { try await copyAll() }
                    try await sendChanges()
                } catch let error as APIError where error.code == .unreachable || error.code == .timeout {
                    logger.info("failed to send firewall connections, will retry", metadata: ["id": "\(migration)", "error": "\(error)"])
                }
            }
        }
    }

    /// Starts reading the last changes, while QEMU saves the devices.
    func noteGuestStopped() { finalRead = Task { await self.readChanges() } }

    /// Returns the flows for the request to resume, and ends the copying. The guest is paused, so errors are only logged.
    func finish() async -> [FlowBatch] {
        guard !isFinished else { return changes }
        if let finalRead { await finalRead.value } else { await readChanges() }
        isFinished = true
        do {
            if !isComplete { try await copyAll() }
            while changes.count > Self.batchesPerRequest {
                try await send(Array(changes.prefix(Self.batchesPerRequest)))
                changes.removeFirst(Self.batchesPerRequest)
            }
        } catch {
            changes = changes.suffix(Self.batchesPerRequest)
            logger.warning("firewall connections were lost at a switchover", metadata: ["id": "\(migration)", "error": "\(error)"])
        }
        return changes
    }

    private func collectChanges() async {
        for await _ in ticks(every: Self.changeInterval) where !isFinished { await readChanges() }
    }

    private func readChanges() async {
        guard let since = lastRead else { return }
        let start = ContinuousClock.now
        let found = await onOwnThread("read flows") { [changeTables] () throws(Never) in
            // An error counts as a gap. The complete copy that follows reports it.
            changeTables.map { try? $0.readChanges(since: since) }
        }
        guard !isFinished else { return }
        lastRead = max(start, lastRead ?? start)
        if found.contains(nil) { gaps += 1 } else { changes += found.flatMap { $0 ?? [] } }
    }

    private func sendChanges() async throws {
        for chunk in Self.chunks(of: changes) where !isFinished {
            try await send(chunk)
            if !isFinished { changes.removeFirst(chunk.count) }
        }
    }

    private static func chunks(of batches: [FlowBatch]) -> [[FlowBatch]] {
        stride(from: 0, to: batches.count, by: batchesPerRequest).map { Array(batches[$0...].prefix(batchesPerRequest)) }
    }
}

extension VMDefinition {
    /// The connection tables of some adapters.
    func flowTables(where isIncluded: (VMInterface) -> Bool = { _ in true }) -> [FlowTable] {
        interfaces.enumerated().filter { isIncluded($0.element) }.map { FlowTable(tap: tap($0.offset), adapter: $0.element.name) }
    }
}

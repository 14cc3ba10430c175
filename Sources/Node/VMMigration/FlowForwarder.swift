import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import NodeHost
import QEMU

/// The reads of a `FlowTable`. They block.
protocol FlowSource: Sendable {
    func read() throws(NetfilterError) -> [FlowBatch]
    func readChanges(since start: ContinuousClock.Instant) throws(NetfilterError) -> [FlowBatch]?
}

extension FlowTable: FlowSource {}

/// Copies the connections that a VM's firewall tracks to the destination of a migration (decision 0121).
///
/// Like the memory, they are copied while the guest runs, so only the last changes remain for the pause. What does not fit into the
/// pause follows after the resume.
actor FlowForwarder {
    /// Adds flows to the tables of the destination. `isLate` is true after ``finish()``.
    typealias Delivery = @Sendable (_ batches: [FlowBatch], _ isLate: Bool) async throws -> Void

    private static let changeInterval = Duration.milliseconds(200)
    /// The copies on the destination must be renewed before they expire.
    private static let refreshInterval = FlowTable.importAllowance / 2
    private static let batchesPerRequest = 20
    /// How long the paused guest waits for the last changes.
    private static let pauseBudget = Duration.milliseconds(100)
    private static let remainderTimeout = Duration.seconds(60)

    /// Each array has its own sockets, so that reading all flows does not delay reading the changes.
    private let tables, changeTables: [any FlowSource]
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
    /// The result of ``finish()``.
    private var lastChanges: [FlowBatch]?
    private var remainder: Task<Void, Never>?

    /// Returns nil for a VM without a firewall.
    init?(_ definition: VMDefinition, filteredAdapters: [String], migration: UUID, peer: any PeerOperations, logger: Logger) {
        self.init(definition, filteredAdapters: filteredAdapters, migration: migration, logger: logger) { batches, _ in
            var delivery = FrameDelivery(migration: migration, frames: [])
            delivery.flows = batches
            _ = try await peer.deliverFrames(delivery)
        }
    }

    init?(_ definition: VMDefinition, filteredAdapters: [String], migration: UUID, logger: Logger, send: @escaping Delivery) {
        guard !filteredAdapters.isEmpty else { return nil }
        let isFiltered = { (adapter: VMInterface) in filteredAdapters.contains(adapter.name) }
        self.init(migration: migration, logger: logger, tables: { definition.flowTables(where: isFiltered) }, send: send)
    }

    init(migration: UUID, logger: Logger, tables: () -> [any FlowSource], send: @escaping Delivery) {
        (self.tables, changeTables) = (tables(), tables())
        (self.migration, self.send, self.logger) = (migration, send, logger)
    }

    private var isFinished: Bool { lastChanges != nil }

    /// Whether the destination has all flows except ``changes``.
    private var isComplete: Bool { gapsAtLastCopy == gaps }

    /// Sends all flows. The destination must have loaded the rules.
    func copyAll() async throws {
        let (gapsAtStart, wasFinished) = (gaps, isFinished)
        if !isComplete { changes = [] }
        lastRead = lastRead ?? .now
        let batches = try await onOwnThread("read flows") { [tables] () throws in try tables.flatMap { try $0.read() } }
        for chunk in Self.chunks(of: batches) {
            // The copy after the resume has newer data.
            guard isFinished == wasFinished else { return }
            try Task.checkCancellation()
            try await send(chunk, isFinished)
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

    /// Returns the flows for the request to resume, and ends the copying. The guest is paused, so it sends nothing.
    func finish() async -> [FlowBatch] {
        if let lastChanges { return lastChanges }
        if finalRead == nil { noteGuestStopped() }
        let hasRead = await finalRead?.value(until: .now + Self.pauseBudget) != nil
        if !hasRead { gaps += 1 }
        let last = Array(changes.prefix(Self.batchesPerRequest))
        changes.removeFirst(last.count)
        lastChanges = last
        return last
    }

    /// Starts sending the flows that ``finish()`` has left. Call ``close(hasMoved:)`` before the source's tables are removed.
    func noteGuestResumed() {
        guard remainder == nil else { return }
        remainder = Task { await self.sendRemainder() }
    }

    /// Ends the transfer.
    ///
    /// - Parameter hasMoved: Whether the guest runs on the destination. If so, this first waits until the remaining flows are sent.
    func close(hasMoved: Bool) async {
        if hasMoved {
            // Without a request to resume, the destination lacks the last changes.
            if !isFinished {
                let last = await finish()
                changes = last + changes
            }
            noteGuestResumed()
            _ = await remainder?.value(until: .now + Self.remainderTimeout)
        }
        remainder?.cancel()
    }

    /// The switchover cannot be undone, so errors are only logged.
    private func sendRemainder() async {
        do {
            if !isComplete { try await copyAll() }
            for chunk in Self.chunks(of: changes) {
                try Task.checkCancellation()
                try await send(chunk, true)
            }
        } catch {
            logger.warning("firewall connections were lost at a switchover", metadata: ["id": "\(migration)", "error": "\(error)"])
        }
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
            try await send(chunk, false)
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

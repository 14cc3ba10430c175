import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import NodeContext
import QEMU
import SwitchoverFrames

/// A QEMU process and its adapters. If any of this changes, another ``GuestConnections`` takes over.
struct TrackedGuest: Hashable, Sendable {
    struct Adapter: Hashable, Sendable {
        var name, tap: String
        var mac: MACAddress
        /// An nftables hook does not follow a new tap of the same name.
        var interfaceIndex: UInt32
    }

    var id: UUID
    var name: VMName
    /// See ``ClusterAPI/ConnectionList/process``.
    var process: String
    /// Whether the process has booted the guest, which therefore has none of its earlier connections.
    var hasBooted: Bool
    var adapters: [Adapter]
}

/// Records the connections of one ``TrackedGuest``, and resets those that it has lost.
actor GuestConnections: NodeComponent {
    private static let refreshInterval = Duration.seconds(ConnectionStore.lifetime / 6)

    nonisolated let guest: TrackedGuest
    /// Each element starts a round. It is the VM's epoch, or nil while another node owns the VM.
    nonisolated let rounds = Inbox<UInt64?>(keepsLast: true)
    private nonisolated let service: ConnectionResetService
    /// By adapter name.
    private let tables: [String: ConnectionTable]
    /// The adapters whose table is new and lacks the earlier connections; nil until the tables are loaded.
    private var newTables: [String]?
    /// The last list; nil until the earlier connections have been imported.
    private var list: ConnectionList?
    private var recorded: [String: ConnectionRecords] = [:]
    private var isResetting = false
    private var nextRound = ContinuousClock.now
    private var nextRefresh = ContinuousClock.now

    nonisolated var environment: NodeEnvironment { service.environment }
    nonisolated var unownedExecutor: UnownedSerialExecutor { service.unownedExecutor }

    init(_ guest: TrackedGuest, service: ConnectionResetService) {
        (self.guest, self.service) = (guest, service)
        tables = guest.adapters.reduce(into: [:]) { $0[$1.name] = ConnectionTable(tap: $1.tap, mac: $1.mac) }
    }

    /// Runs until ``rounds`` ends, and then removes the tables. After a cancellation, they remain for the next node service.
    func run() async {
        await withDiscardingTaskGroup { group in
            for await epoch in rounds where nextRound <= .now {
                do {
                    if newTables == nil { try await loadTables() }
                    guard let epoch else { continue }
                    if list == nil {
                        try await importList(epoch: epoch)
                        group.addTask { await self.resetConnections() }
                    }
                    try await record(epoch: epoch)
                } catch {
                    (newTables, list) = (nil, nil)
                    // `nft flush ruleset` removes the tables. The next round restores them.
                    if (error as? NetfilterError)?.isMissing == true || Task.isCancelled { continue }
                    nextRound = .now + .seconds(60)
                    recordCondition(guest.name, "\(node) cannot record the TCP connections of \(guest.name) for a failover: \(error)")
                }
            }
            group.cancelAll()
        }
        guard !Task.isCancelled else { return }
        await recordNow()
        do { try await PacketFilterProgram.nft.run(guest.adapters.map { ConnectionTable.removal(tap: $0.tap) }.joined()) } catch {
            log("failed to remove the connection tables of a VM", error)
        }
    }

    // MARK: Recording

    /// Updates the list between two rounds, for the VM's next QEMU process.
    func recordNow() async {
        guard let epoch = list?.epoch else { return }
        do { try await record(epoch: epoch) } catch { log("failed to read the connections of a VM", error) }
    }

    private func loadTables() async throws {
        let isSameProcess = await service.storedList(of: guest.id)?.process == guest.process
        let missing = try tables.filter { try !isSameProcess || !$0.value.exists }
        if !missing.isEmpty { try await PacketFilterProgram.nft.run(missing.values.map(\.script).joined()) }
        newTables = Array(missing.keys)
    }

    private func importList(epoch: UInt64) async throws {
        let previous = await service.newestList(of: guest.id)
        let state: ConnectionTable.State = guest.hasBooted && previous?.process != guest.process ? .interrupted : .open
        for adapter in newTables ?? [] {
            if let data = previous?.adapters[adapter] { try tables[adapter]?.add(ConnectionRecords(data), as: state) }
        }
        list = ConnectionList(
            vm: guest.id, epoch: max(epoch, previous?.epoch ?? 0), process: guest.process, sequence: previous?.sequence ?? 0, adapters: [:])
        nextRefresh = .now
    }

    private func record(epoch: UInt64) async throws {
        guard var next = list else { return }
        let start = ContinuousClock.now
        let records = try tables.mapValues { try $0.records() }
        var (time, byteCount) = (ContinuousClock.now - start, 0)
        if records != recorded || nextRefresh <= .now {
            (next.epoch, next.sequence, next.adapters) = (max(epoch, next.epoch), next.sequence &+ 1, records.mapValues(\.data))
            (list, recorded, nextRefresh) = (next, records, .now + Self.refreshInterval)
            (time, byteCount) = (.now - start, next.adapters.values.reduce(0) { $0 + $1.count })
            time += try await service.publish(next)
        }
        nextRound = start + (await service.interval(of: guest.id, afterWorking: time, sending: byteCount))
    }

    // MARK: Resetting

    private func resetConnections() async {
        guard !isResetting else { return }
        isResetting = true
        defer { isResetting = false }
        let outcomes = await Array(tables.keys).mapAtOnce { adapter in
            do { return try await self.resetConnections(of: adapter) } catch {
                if !Task.isCancelled { self.log("failed to reset the connections of a VM", error) }
                return ResetOutcome()
            }
        }
        if let message = ResetOutcome.message(for: Array(outcomes.values), of: guest.name) { recordEvent(guest.name, message) }
    }

    private func resetConnections(of adapter: String) async throws -> ResetOutcome {
        guard let table = tables[adapter], case let interrupted = try table.interruptedConnections(), !interrupted.isEmpty else {
            return ResetOutcome()
        }
        await admitToFirewall(interrupted.filter { $0.vlan != nil }, adapter: adapter, tap: table.tap)
        let probe = try ResetProbe(tap: table.tap, mac: table.mac.bytes)
        var schedule = ProbeSchedule()
        var sendError: FrameError?
        schedule.update(remaining: interrupted)
        for await _ in ticks(every: ProbeSchedule.roundInterval, startsNow: true) {
            for connection in schedule.nextProbes(responding: try table.respondingAddresses()) {
                // The tap rejects frames while its queue is full. The schedule repeats them.
                do throws(FrameError) { try probe.send(for: connection) } catch { sendError = error }
            }
            if schedule.round.isMultiple(of: 10) { schedule.update(remaining: try table.interruptedConnections()) }
            if schedule.isFinished { break }
        }
        try Task.checkCancellation()
        let remaining = try table.interruptedConnections()
        try table.abandon(remaining)
        if let sendError, !remaining.isEmpty { log("failed to send a connection probe", sendError) }
        return ResetOutcome(interrupted: interrupted.count, remaining: remaining.count, isGuestSilent: !schedule.hasResponse)
    }

    /// A probe creates its flow in the firewall, except if it has a VLAN tag, behind which the kernel does not parse it.
    private func admitToFirewall(_ connections: [TCPConnection], adapter: String, tap: String) async {
        guard !connections.isEmpty, let state = await registry.state,
            let firewalls = state.machines[guest.name]?.machine.definition.firewalls(with: state.ruleSets ?? [:]),
            firewalls.contains(where: { $0.adapter == adapter })
        else { return }
        do { try FlowTable(tap: TapDevice(name: tap), adapter: adapter).add(FlowBatch.admitting(connections, adapter: adapter)) } catch {
            log("failed to admit interrupted connections to the firewall", error)
        }
    }

    private nonisolated func log(_ message: Logger.Message, _ error: any Error) {
        logger.warning(message, metadata: ["vm": "\(guest.name)", "reason": "\(error)"])
    }
}

/// The result of the probes on one adapter.
struct ResetOutcome: Sendable {
    var interrupted = 0
    var remaining = 0
    var isGuestSilent = false

    /// The event for all adapters of a VM; nil if no connection was interrupted.
    static func message(for outcomes: [ResetOutcome], of vm: VMName) -> String? {
        let (total, remaining) = (outcomes.reduce(0) { $0 + $1.interrupted }, outcomes.reduce(0) { $0 + $1.remaining })
        guard total > 0 else { return nil }
        let connections = counted(total, "interrupted TCP connection")
        guard remaining > 0 else { return "Reset \(connections) of \(vm)." }
        let cause =
            outcomes.contains { $0.isGuestSilent && $0.remaining > 0 }
            ? "The guest did not respond. Its own firewall may drop the probes." : "Some peers or guest addresses did not respond."
        return "Reset \(total - remaining) of \(connections) of \(vm). \(cause)"
    }
}

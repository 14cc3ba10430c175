import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import NodeContext
import NodeHost
import Synchronization

/// Divides the memory of the node among its VMs with dynamic memory (decision 0125). It is idle while there are none.
///
/// The manager only decides sizes. Each controller operates its own balloon and limits, so an unresponsive QEMU delays no other VM.
final class MemoryManager: Sendable {
    static let interval = Duration.milliseconds(500)

    private struct Entry {
        var claim: MemoryClaim
        var fault: NodeFault?
    }

    /// Serializes the decisions that commit memory: the growth of a VM, and the reservation for a new process.
    let commitments = SerialGate()
    private let entries = Mutex<[UUID: Entry]>([:])
    private let arrivals = Inbox<Void>(keepsLast: true)

    /// The running VMs with dynamic memory, in a stable order.
    var claims: [MemoryClaim] { entries.withLock { $0.values.map(\.claim) }.sorted { $0.definition.name < $1.definition.name } }

    /// The value of ``NodeCondition/memoryFaults``.
    var faults: [String: NodeFault]? {
        let all = entries.withLock { $0.compactMapValues(\.fault) }
        return all.isEmpty ? nil : Dictionary(uniqueKeysWithValues: all.map { ($0.key.uuidString, $0.value) })
    }

    /// Adds or updates a running VM.
    func publish(_ claim: MemoryClaim, fault: NodeFault?) {
        let isNew = entries.withLock { $0.updateValue(Entry(claim: claim, fault: fault), forKey: claim.definition.id) == nil }
        if isNew { arrivals.put(()) }
    }

    /// Removes a VM whose process has ended.
    func remove(_ vm: UUID) { entries.withLock { $0[vm] = nil } }

    /// Runs until it is canceled.
    func run(on node: some MachinePart) async {
        await withDiscardingTaskGroup { group in
            // After a restart of the service, the VMs that it has not adopted yet make the node look emptier than it is.
            var lastShortage = node.clock.now
            for await _ in arrivals {
                for await _ in ticks(every: Self.interval, startsNow: true, isExact: true, clock: node.clock) {
                    if claims.isEmpty { break }
                    let returnsMemory = node.clock.now - lastShortage >= MemoryAllocation.returnDelay
                    let isShort = await commitments.run { () async -> Bool in await self.allocate(on: node, returnsMemory: returnsMemory) }
                    if isShort { lastShortage = node.clock.now }
                    for claim in claims {
                        if let vm = node.roster[claim.definition.name] { group.addTask { await vm.controlMemory() } }
                    }
                }
            }
        }
    }

    /// Gives each controller its next size, and returns whether a VM must shrink.
    private func allocate(on node: some MachinePart, returnsMemory: Bool) async -> Bool {
        let claims = self.claims
        let spareMiB: Int
        do { spareMiB = try await node.memory().spare } catch {
            node.logger.warning("cannot allocate dynamic memory", metadata: ["error": "\(error)"])
            return false
        }
        let sizes = MemoryAllocation(of: claims, spareMiB: spareMiB)
            .nextSizesMiB(of: claims, spareMiB: spareMiB, returnsMemory: returnsMemory)
        var isShort = false
        for claim in claims {
            guard let size = sizes[claim.definition.id] else { continue }
            if size < claim.assignedMiB { isShort = true }
            await node.roster[claim.definition.name]?.resizeMemory(toMiB: size, from: claim.assignedMiB)
        }
        return isShort
    }
}

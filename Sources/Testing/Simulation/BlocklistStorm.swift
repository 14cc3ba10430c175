import ReservationRules
import SeededRandom

/// Goal: after a fence on Ceph completes, no write reaches the disk from a client that had lost its access when the fence began.
///
/// Method: clients change the real ``ReservationTable`` by compare-and-swap and run the real ``FenceStep``s. Placement groups receive OSD maps
/// late, writes stay in flight after their client dies, and a client can die between any two steps.
public struct BlocklistStorm {
    /// A deliberate flaw in the protocol, which the storm must detect.
    public enum Defect: CaseIterable, Sendable {
        case noBarrier, barrierSkipsOneGroup, entriesExpire, unregisterWithWritesInFlight
    }

    private struct Client {
        var address: String
        var epoch: Int
        /// Identifies the period of write access that the client believes it has.
        var grant: Int?
        var job: Job?
    }

    private enum Job {
        case load(ReservationTable.Change)
        case save(ReservationTable.Change, ReservationTable, version: Int)
        case beginFence
        case fence(Fence)
    }

    private struct Fence {
        var victims: [String]
        /// The grants that the caller considers fenced when the fence completes.
        var grants: Set<Int>
        var steps: ArraySlice<FenceStep>
        /// The number of requests that the current step has completed.
        var progress = 0
    }

    private struct Write {
        var client: Client
        var group: Int
    }

    private let defect: Defect?
    private let isTraced: Bool
    private var random: SeededGenerator
    private var clients: [Client] = []
    private var clientCount = 0
    private var writes: [Write] = []
    /// The map epochs of the monitors and of the placement groups. Group 0 stores the table.
    private var epoch = 0
    private var groupEpochs = [0, 0, 0]
    /// The epoch in which each address was added.
    private var blocklist: [String: Int] = [:]
    private var table = ReservationTable()
    private var version = 0
    private var grantCount = 0
    private var latestGrants: [String: Int] = [:]
    private var fencedGrants: Set<Int> = []

    public private(set) var outcome: StormOutcome
    /// The steps at which a fencing client died.
    public private(set) var interruptedSteps: Set<FenceStep> = []

    /// Runs one seed.
    public init(seed: UInt64, steps: Int, defect: Defect? = nil, isTraced: Bool = false) {
        self.defect = defect
        self.isTraced = isTraced
        random = SeededGenerator(seed: seed)
        outcome = StormOutcome(seed: seed, violations: [], log: [])
        for _ in 0..<4 { clients.append(connect()) }
        for _ in 0..<steps where outcome.violations.isEmpty { step() }
        settle()
    }

    private mutating func trace(_ line: String) { if isTraced { outcome.log.append(line) } }

    private mutating func connect() -> Client {
        clientCount += 1
        return Client(address: "client\(clientCount)", epoch: epoch)
    }

    private mutating func step() {
        let (node, group) = (random.below(clients.count), random.below(groupEpochs.count))
        switch random.below(100) {
        case 0:
            if case .fence(let fence) = clients[node].job, let step = fence.steps.first { interruptedSteps.insert(step) }
            trace("\(clients[node].address) dies")
            clients[node] = connect()
        case 1: if defect == .entriesExpire { blocklist = [:] }
        case 2..<8: groupEpochs[group] = epoch
        case 8..<24: if clients[node].grant != nil { writes.append(Write(client: clients[node], group: group)) }
        case 24..<36: if !writes.isEmpty { deliver(random.below(writes.count)) }
        case 36..<44: if clients[node].job == nil { clients[node].job = randomJob(for: clients[node]) }
        default: advance(node)
        }
    }

    /// Without further faults, a new client must be able to complete all interrupted fences.
    private mutating func settle() {
        clients[0] = connect()
        clients[0].job = .beginFence
        for _ in 0..<table.revoked.count + 20 {
            groupEpochs = groupEpochs.map { [epoch] _ in epoch }
            advance(0)
        }
        if !table.revoked.isEmpty { outcome.violations.append("the fence of \(table.revoked) never completed") }
        for index in writes.indices.reversed() { deliver(index) }
    }

    private mutating func randomJob(for client: Client) -> Job {
        let key = table.key(of: client.address) ?? 1
        return switch random.below(16) {
        case 0..<5: .load(.register(UInt64(1 + random.below(8)), replacing: nil))
        case 5: .load(.register(0, replacing: key))
        case 6: .load(.join)
        case 7, 8: .load(.reserve(key: key))
        case 9: .load(random.chance(500) ? .release(key: key) : .clear(key: key))
        case 10, 11: .beginFence
        default: .load(.preempt(victim: random.pick(table.keys) ?? 1, key: key))
        }
    }

    private func isRejected(_ client: Client, by group: Int) -> Bool { blocklist[client.address].map { $0 <= groupEpochs[group] } ?? false }

    private mutating func deliver(_ index: Int) {
        let write = writes[index]
        guard groupEpochs[write.group] >= write.client.epoch else { return }
        writes.remove(at: index)
        guard !isRejected(write.client, by: write.group), let grant = write.client.grant, fencedGrants.contains(grant) else { return }
        outcome.violations.append("\(write.client.address) wrote to group \(write.group) after its fence had completed")
    }

    /// Whether a group serves a request now. A client that it rejects is replaced.
    private mutating func reach(_ group: Int, from node: Int) -> Bool {
        guard groupEpochs[group] >= clients[node].epoch else { return false }
        guard isRejected(clients[node], by: group) else { return true }
        replace(node)
        return false
    }

    private mutating func replace(_ node: Int) {
        let previous = clients[node].address
        clients[node] = connect()
        clients[node].job = .load(.replace(previous: previous))
    }

    private mutating func advance(_ node: Int) {
        let address = clients[node].address
        switch clients[node].job {
        case nil: break
        case .load(let change):
            guard reach(0, from: node) else { return }
            if table.revoked.contains(address) { return replace(node) }
            let next = try? table.applying(change, from: address)
            if next?.permitsWrites(from: address) == false { clients[node].grant = nil }
            clients[node].job = next.map { [version] in .save(change, $0, version: version) }
        case .save(let change, let next, let expected):
            let mustDrain = !next.permitsWrites(from: address) && defect != .unregisterWithWritesInFlight
            if mustDrain, writes.contains(where: { $0.client.address == address }) { return }
            guard reach(0, from: node) else { return }
            if version == expected { commit(change, next, from: node) } else { clients[node].job = .load(change) }
        case .beginFence:
            guard reach(0, from: node) else { return }
            // The caller expects SCSI semantics: only registered clients write to a reserved disk.
            let permitted = table.writers.filter { $0.key != nil || table.holder == nil }.compactMap { latestGrants[$0.address] }
            let steps = table.revoked.isEmpty ? [] : FenceStep.allCases.filter { $0 != .barrier || defect != .noBarrier }
            clients[node].job = .fence(Fence(victims: table.revoked, grants: Set(0..<grantCount).subtracting(permitted), steps: steps[...]))
        case .fence(let fence): advance(fence, on: node)
        }
    }

    private mutating func commit(_ change: ReservationTable.Change, _ next: ReservationTable, from node: Int) {
        let address = clients[node].address
        if isTraced { trace("\(address): \(change)") }
        if next.permitsWrites(from: address) {
            if !table.permitsWrites(from: address) {
                latestGrants[address] = grantCount
                grantCount += 1
            }
            clients[node].grant = latestGrants[address]
        }
        clients[node].job = next.revoked.count > table.revoked.count ? .beginFence : nil
        table = next
        version += 1
    }

    private mutating func advance(_ current: Fence, on node: Int) {
        var fence = current
        var requestCount = 1
        switch fence.steps.first {
        case nil:
            trace("\(clients[node].address) completes the fence of [\(fence.victims.joined(separator: ", "))]")
            fencedGrants.formUnion(fence.grants)
            clients[node].job = nil
            return
        case .blocklist:
            // The monitors also accept this command from a fenced client.
            let victim = fence.victims[fence.progress]
            if table.permitsWrites(from: victim) { outcome.violations.append("the healthy \(victim) was blocklisted") }
            epoch += 1
            blocklist[victim] = blocklist[victim] ?? epoch
            requestCount = fence.victims.count
        case .barrier:
            if fence.progress == 0 { clients[node].epoch = epoch } else if !reach(fence.progress - 1, from: node) { return }
            requestCount = groupEpochs.count + (defect == .barrierSkipsOneGroup ? 0 : 1)
        case .retire:
            guard reach(0, from: node) else { return }
            guard let next = try? table.applying(.retire(fence.victims), from: clients[node].address) else { return replace(node) }
            table = next
            version += 1
        }
        fence.progress += 1
        if fence.progress == requestCount { (fence.steps, fence.progress) = (fence.steps.dropFirst(), 0) }
        clients[node].job = .fence(fence)
    }
}

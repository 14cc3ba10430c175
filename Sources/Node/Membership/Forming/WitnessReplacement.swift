import ClusterAPI
import ClusterModel
import Executors
import Foundation

/// Gives a running cluster another witness, or none.
///
/// The new one is initialised, the old one loses its vote, the configuration names the new one, and only then that one gets a vote: at no
/// time do two copies count as one. If it fails, the old witness is what it was.
public struct WitnessReplacement: Sendable {
    private let wanted: Witness
    private let force: Bool
    private let member: MemberRecord
    private let engine: MemberRunner
    private let preparation: any WitnessPreparation
    private let requestedBy: String
    private let operation: UUID
    private let limits: Limits

    public struct Limits: Sendable {
        /// Until the old witness has lost its vote.
        public var release = Duration.seconds(20)
        /// Until the new one has got it.
        public var count = Duration.seconds(45)
        /// How long every node may take to let go of the old one.
        public var letGo = Duration.seconds(3)
        public init() {}
    }

    /// - Parameter operation: What the configuration knows it as; whoever drives it must end it if that could not be done here.
    public init(
        _ wanted: Witness, force: Bool, member: MemberRecord, engine: MemberRunner, preparation: any WitnessPreparation,
        requestedBy: String, operation: UUID, limits: Limits = Limits()
    ) {
        self.wanted = wanted
        self.force = force
        self.member = member
        self.engine = engine
        self.preparation = preparation
        self.requestedBy = requestedBy
        self.operation = operation
        self.limits = limits
    }

    /// - Returns: Sentences about how it ended.
    public func run(_ report: @escaping @Sendable (String) async -> Void) async throws -> String {
        let before = try await configuration()
        let old = before.witness.witness
        guard wanted != old else { throw APIError(.refused, "The cluster already has \(Self.subject(wanted)).") }
        let number: UInt64 = wanted == .none ? 0 : .random(in: 1 ... .max)
        if wanted != .none {
            try await preparation.initialize(wanted, cluster: member.clusterID, name: member.cluster, number: number, force: force)
            await report("\(wanted) initialized")
        }
        do {
            try await exchange(number, before, report)
        } catch {
            // Also when what failed was a cancellation, so it runs in a task that nobody cancels.
            let leftovers = await Task { await takeBack(number, "\(error)") }.value
            throw APIError(failed: error, leftovers: leftovers)
        }
        let left = await letGo(of: old)
        return try await ([counted(number)] + left).joined(separator: "\n")
    }

    private func exchange(
        _ number: UInt64, _ before: ClusterState, _ report: @escaping @Sendable (String) async -> Void
    ) async throws {
        try await engine.propose(
            .beginOperation(
                operation: PendingOperation(
                    id: operation, kind: .replaceWitness, subject: nil, driver: member.nodeID, beganAt: WallTime(Date()),
                    step: "removing the vote of the old witness")), requestedBy: requestedBy)
        guard try await engine.wait(within: limits.release, until: { try await configuration().votes.witness == 0 }) else {
            try Task.checkCancellation()
            throw APIError(
                .refused,
                "Cannot remove the \(before.witness.witness): the nodes that are up have no majority without it. "
                    + "Start the other nodes first.")
        }
        if before.witness.witness != .none { await report("the \(before.witness.witness) no longer has a vote") }
        if case .disk(let id) = wanted, before.disks[id] == nil {
            let disk = ClusterDisk(id: id, use: .witness, addedAt: WallTime(Date()))
            try await engine.propose(.addDisk(disk: disk), requestedBy: requestedBy)
        }
        try await engine.propose(.setWitness(witness: wanted, number: number), requestedBy: requestedBy)
        try await engine.propose(.endOperation(id: operation, problem: nil), requestedBy: requestedBy)
        await report("the cluster now uses \(wanted == .none ? "no witness" : "the \(wanted)")")
    }

    /// - Returns: What could not be taken back, in sentences.
    private func takeBack(_ number: UInt64, _ reason: String) async -> [String] {
        guard let state = await engine.configuration() else { return ["The witness may or may not have been replaced."] }
        var leftovers: [String] = []
        if state.operations[operation.uuidString] != nil {
            do throws(APIError) {
                try await engine.propose(.endOperation(id: operation, problem: reason), requestedBy: requestedBy)
            } catch { leftovers.append("The operation will be closed as soon as the configuration can be changed (\(error.message)).") }
        }
        guard wanted != .none else { return leftovers }
        guard state.witness.number != number else {
            return leftovers + ["The cluster already uses the new witness and keeps it. See: apus cluster quorum"]
        }
        do throws(APIError) {
            try await preparation.clear(wanted, cluster: member.clusterID)
            if case .disk(let id) = wanted, state.disks[id]?.use == .witness {
                try await engine.propose(.removeDisk(disk: id), requestedBy: requestedBy)
            }
        } catch { leftovers.append("The \(wanted) was initialized and could not be cleared: \(error.message)") }
        return leftovers
    }

    /// Makes the old witness an empty one, once nobody writes to it any more.
    private func letGo(of old: Witness) async -> [String] {
        guard old != .none else { return [] }
        var left: [String] = []
        do {
            try await Task.sleep(for: limits.letGo)
            try await preparation.clear(old, cluster: member.clusterID)
        } catch { left.append("The previous \(old) was not cleared: \(error)") }
        if case .disk(let id) = old {
            do throws(APIError) { try await engine.propose(.removeDisk(disk: id), requestedBy: requestedBy) } catch {
                left.append("The configuration still lists the disk \(id): \(error.message)")
            }
        }
        return left
    }

    /// Waits until the new witness is counted, if it is to be.
    private func counted(_ number: UInt64) async throws -> String {
        guard wanted != .none else { return "The cluster has no witness." }
        try await engine.wait(within: limits.count) { try await outcome(of: number) != nil }
        try Task.checkCancellation()
        return try await outcome(of: number)
            ?? "The \(wanted) is set, but has no vote yet: no node has acquired it and written to it. See: apus cluster quorum"
    }

    /// The final message; nil while the new witness waits for its vote.
    private func outcome(of number: UInt64) async throws -> String? {
        let state = try await configuration()
        guard state.witness.number == number else { return "Another witness was set in the meantime." }
        guard state.votes.witnessID == number else { return nil }
        if state.votes.witness > 0 { return "The \(wanted) has a vote." }
        let voters = state.votes.nodes.values.filter { $0 > 0 }.count
        guard !voters.isMultiple(of: 2) || state.quorum.model == .nodeMajority,
            state.nodes.values.filter({ $0.presence == .up }).count == voters
        else { return nil }
        return "The \(wanted) is ready. It has no vote while an odd number of nodes is up."
    }

    private func configuration() async throws(APIError) -> ClusterState {
        guard let state = await engine.configuration() else { throw APIError(.failed, "The cluster configuration is no longer available.") }
        return state
    }

    private static func subject(_ witness: Witness) -> String { witness == .none ? "no witness" : "the \(witness)" }
}

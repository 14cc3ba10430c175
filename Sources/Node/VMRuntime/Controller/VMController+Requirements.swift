import ClusterAPI
import ClusterModel
import ClusterRules
import Logging
import NodeContext

/// Applies the VM's ``StartRequirement``s to a start on this node.
///
/// A probe result can be seconds old, so it never rejects a manual start, and never keeps a VM down. The attempt is the final test.
extension VMController {
    /// Runs a start. An unmet requirement is added to its error, or recorded as a warning if the VM starts nevertheless.
    func checkingRequirements(_ start: nonisolated(nonsending) () async throws -> Void) async throws {
        do { try await start() } catch {
            // A rejection already states its cause.
            guard !(error is CancellationError), (error as? APIError)?.code != .refused,
                let unmet = await unmetRequirement(isRecentEnough: false, where: { $0.cause != .network })
            else { throw error }
            let failure = translate(error, while: "Starting \(name)")
            throw self.error(failure.code, "\(failure.message) \(unmet.message)")
        }
        // The start has disproved any other finding.
        guard let unmet = await unmetRequirement(isRecentEnough: true, where: { $0.cause == .storage || $0.cause == .network }) else {
            return
        }
        recordCondition(name, "\(name) runs on \(node), but may not work there. \(unmet.message)")
    }

    /// Why an automatic start must not use this node; nil if it may.
    ///
    /// QEMU starts on a read-only volume, but the guest then stops at its first write. The VM stays if no other node can run it.
    ///
    /// - Parameter destinations: Reads the facts of the nodes that accept VMs. It is called only if this node has a fault.
    func reasonToStartElsewhere(among destinations: @Sendable (ClusterState) async throws -> [NodeID: NodeFacts]) async -> String? {
        guard let unmet = await unmetRequirement(isRecentEnough: true, where: { $0.cause == .storage && $0.severity == .blocking }),
            let state = await registry.state, let vm = state.machines[name]
        else { return nil }
        do {
            let choice = state.moveDestination(for: vm, named: nil, on: try await destinations(state))
            return if case .found = choice { unmet.message } else { nil }
        } catch {
            log("cannot find another node for a VM", error)
            return nil
        }
    }

    /// The most severe requirement that this node is known not to meet.
    ///
    /// - Parameter isRecentEnough: Whether the last reported facts suffice to rule it out. A failover of many VMs then reads no facts.
    private func unmetRequirement(isRecentEnough: Bool, where isRelevant: (UnmetRequirement) -> Bool) async -> UnmetRequirement? {
        guard let recent = environment.condition.lastReported, let state = await registry.state, let vm = state.machines[name] else {
            return nil
        }
        let requirements = StartRequirement.all(for: vm, images: state.images ?? [:], ruleSets: state.ruleSets ?? [:])
        func unmet(on facts: NodeFacts) -> UnmetRequirement? {
            StartCheck(among: [facts]).unmet(requirements, on: facts).first { $0.severity > .unknown && isRelevant($0) }
        }
        if isRecentEnough, unmet(on: recent) == nil { return nil }
        do { return unmet(on: try await ownFacts()) } catch {
            log("cannot check the start requirements of a VM", error)
            return nil
        }
    }
}

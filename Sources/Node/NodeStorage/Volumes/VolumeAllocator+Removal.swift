import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import Membership
import NodeContext

/// Removals take two log entries. The first makes the object unusable and cannot be undone. The second follows when its space is free.
extension VolumeAllocator {
    enum RemovalStage { case notStarted, committed, complete }

    /// Permanently deletes a deleted VM.
    package func purge(_ id: UUID) async throws(APIError) {
        try await remove(.discard(machine: id)) { state in
            guard let deleted = state.deletedMachines?.first(where: { $0.machine.definition.id == id }) else {
                return state.machine(withID: id) == nil ? .complete : .notStarted
            }
            return deleted.isDiscarded == true ? .committed : .notStarted
        }
    }

    /// Frees the space of a VM whose purge is committed. If that fails, the space is freed when an allocation needs it.
    package func finishPurge(of id: UUID) async {
        let deadline = ContinuousClock.now + .seconds(30)
        var reason = "The coordinator has not received the deletion."
        repeat {
            do { try await purge(id) } catch { reason = error.message }
            if let state = await registry.state, state.deletedMachines?.contains(where: { $0.machine.definition.id == id }) != true {
                return
            }
        } while await pause(for: .milliseconds(200)) && ContinuousClock.now < deadline
        logger.warning("the space of a purged VM will be freed later", metadata: ["reason": "\(reason)"])
    }

    /// Removes an object. If a node fails in the meantime, it waits for quorum and completes a removal that was committed.
    func remove(_ request: RoomOrder, stage: (ClusterState) -> RemovalStage) async throws(APIError) {
        try await requireQuorum(to: "write volume metadata")
        guard case .failure(var failure) = await Result(of: { () async throws(APIError) in try await change(request) }) else { return }
        let deadline = ContinuousClock.now + .seconds(30)
        while let view = await registry.view {
            let current = stage(view.state)
            if current == .complete { return }
            if current == .notStarted, view.standing.isCurrent { break }
            if current == .committed, gate.mayStart {
                do throws(APIError) {
                    try await change(request)
                    return
                } catch { failure = error }
            }
            if ContinuousClock.now < deadline, await pause(for: .milliseconds(500)) { continue }
            guard current == .committed else { break }
            return logger.warning("the space of a removed object will be freed later", metadata: ["reason": "\(failure)"])
        }
        throw failure
    }
}

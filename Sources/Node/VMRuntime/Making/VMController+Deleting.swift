import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import Logging
import MachineRules
import Membership
import NodeContext
import NodeStorage

/// Machines that go. Their disks are kept until somebody needs the room.
extension VMController {
    /// So many are kept: each node and the witness have a copy of the configuration that lists them.
    private static let deletedLimit = 64

    func delete() async throws(APIError) {
        try await withOperationLock(for: .delete) { () async throws(APIError) in
            guard local == nil, !isMigrating else {
                throw error(.refused, "\(name) is not stopped. Stop it first with: apus vm stop \(name)")
            }
            do {
                if try await !shelve() { try await takeApart() }
            } catch {
                let cause = translate(error, while: "Deleting \(name)")
                guard stored.machine.isIncomplete == true else { throw cause }
                throw self.error(
                    cause.code,
                    "\(cause.message) \(name) can no longer be started. The deletion completes automatically as soon as possible.")
            }
        }
    }

    /// Deletes the machine so that it can be had back.
    ///
    /// - Returns: false where there is no configuration that keeps it, or not all nodes would.
    private func shelve() async throws -> Bool {
        let (name, id) = (name, stored.machine.definition.id)
        guard stored.machine.isIncomplete != true, let state = await registry.state, state.hasLevel(4), let inLog = state.machines[name],
            inLog.machine.definition.id == id
        else { return false }
        if let oldest = state.deletedMachines?.first, (state.deletedMachines ?? []).count >= Self.deletedLimit {
            try await allocator.change(.discard(machine: oldest.machine.definition.id))
        }
        if inLog.desired == .running { try await registry.want(.stopped, of: name, requestedBy: requester) }
        try await registry.settle(.shelveMachine(machine: name, epoch: inLog.epoch), requestedBy: requester) {
            $0.machines[name]?.machine.definition.id != id
        }
        try await forget()
        return true
    }

    /// Every step is safe to repeat, and leaves the machine incomplete until the last.
    func takeApart() async throws {
        try await registry.retire(stored.machine, requestedBy: requester)
        try update { $0.machine.isIncomplete = true }
        try await allocator.release(stored.machine)
        try await registry.remove(stored.machine, requestedBy: requester)
        try await forget()
    }

    /// Removes what was left of a creation or deletion that broke off.
    func finishIncomplete() async {
        guard stored.machine.isIncomplete == true, copies.making == nil else { return }
        await ifFree(for: .discard) {
            let name = name
            do {
                try await takeApart()
                recordEvent(name, "The incomplete VM \(name) was removed because its creation or deletion was interrupted.")
                logger.notice("removed an incomplete VM", metadata: ["vm": "\(name)"])
            } catch { rest.note = "The creation or deletion of the VM was interrupted, and the VM cannot be removed yet: \(error)" }
        }
    }

    /// Gives back room of the machine that nothing counts on.
    func tidyRoom(_ inLog: ClusterMachine) async {
        guard inLog.machine.isIncomplete != true, inLog.withoutLooseRoom != inLog.machine else { return }
        // Not beside a copy: that is what it would clear away.
        await ifFree(for: .discard) {
            if inLog.machine.moves != nil { return await DiskMove.clearAwayMoves(self) }
            await allocator.finish("unused extents", inLog.name.rawValue, .tidy(machine: inLog.name))
        }
    }
}

extension VolumeAllocator {
    /// Gives back what broke off. It is tried again until that succeeds.
    func finish(_ what: String, _ name: String, _ order: RoomOrder) async {
        do {
            try await change(order)
            logger.notice("removed \(what)", metadata: ["name": "\(name)"])
        } catch { logger.info("cannot remove \(what) yet", metadata: ["name": "\(name)", "reason": "\(error)"]) }
    }
}

import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Logging
import MachineRules
import NodeContext
import NodeHost
import QEMU
import VMProcess

/// The memory that the node has committed to a QEMU process that is being started.
struct MemoryReservation {
    var committedMiB: Int
    var isColdBoot: Bool
    /// The status on the source of a migration.
    var inherited: DynamicMemoryStatus?
}

/// Obtains the memory for a new QEMU process, from other guests if necessary (decision 0125).
extension VMController {
    /// The memory that the node has committed to the VM; nil unless it has a QEMU, is being started or waits for its dependencies.
    var committedMiB: Int? {
        if let reservation = memoryNotes.reservation { return reservation.committedMiB }
        let definition = stored.machine.definition
        if local != nil { return definition.committedMiB(assignedMiB: assignedMiB) }
        return awaitsDependencies ? definition.committedMiB(assignedMiB: definition.clampedMemory(memoryNotes.waitingMiB ?? .max)) : nil
    }

    /// Commits memory for a launch, and returns when the other guests have released it. Setting ``local`` ends the reservation.
    ///
    /// - Parameter leastMiB: The size that the guest needs; nil for its maximum. It gets its maximum if that is free.
    func reserveMemory(for launch: Launch, atLeastMiB leastMiB: Int?, inheriting inherited: DynamicMemoryStatus?) async throws {
        let definition = launch.machine.definition
        guard definition.hasDynamicMemory || !tools.memoryManager.claims.isEmpty else { return try storeAssignedSize(nil, of: definition) }
        let isColdBoot = !launch.isIncoming && !launch.loadsMemory
        let least = definition.clampedMemory(leastMiB ?? definition.memoryMiB)
        let size = try await tools.memoryManager.commitments.run { () async throws -> Int in
            try await self.commitMemory(for: definition, atLeastMiB: least, isColdBoot: isColdBoot, inheriting: inherited)
        }
        try storeAssignedSize(size, of: definition)
        if launch.isIncoming { return try await waitForMemory() }
        let isReleased: Void? = try await yielding { () async throws in try await waitForMemory() }
        guard isReleased != nil else { throw error(.refused, "The start of \(name) was canceled because the VM was powered off.") }
    }

    /// Limits a new process and sets its balloon, before the guest runs or its memory arrives.
    func prepareMemory(of local: LocalMachine, for launch: Launch) async throws {
        let definition = launch.machine.definition
        guard let balloonMiB = stored.balloonMiB, let reservation = memoryNotes.reservation else { return }
        let size = definition.memoryMiB - balloonMiB
        do { try await applyLimits(forMiB: size, of: definition, to: local.process) } catch {
            log("cannot limit the memory of a VM, so it needs its maximum", error)
            return try await reserveMemory(for: launch, atLeastMiB: nil, inheriting: reservation.inherited)
        }
        // A memory stream contains the balloon's target.
        if reservation.isColdBoot { try await local.setBalloon(toMiB: size) }
    }

    private func commitMemory(
        for definition: VMDefinition, atLeastMiB least: Int, isColdBoot: Bool, inheriting inherited: DynamicMemoryStatus?
    ) async throws -> Int {
        var size = least
        if least < definition.memoryMiB {
            let (spare, waiting) = (try await memory().spare, await otherStartsMiB)
            if spare - waiting >= definition.hostMemoryMiB { size = definition.memoryMiB }
        }
        memoryNotes.reservation = MemoryReservation(
            committedMiB: definition.committedMiB(assignedMiB: size), isColdBoot: isColdBoot, inherited: inherited)
        return size
    }

    /// What the other VMs need that should run on this node and have no memory yet, for example in a failover.
    private var otherStartsMiB: Int {
        get async {
            guard let state = await registry.state else { return 0 }
            let committed = await roster.askActive { await $0.committedMiB != nil }
            var total = 0
            for vm in state.machines.values where vm.owner == registry.nodeID && vm.desired == .running {
                if vm.name != name, committed[vm.name] != true { total += vm.startDefinition.committedMiB(assignedMiB: vm.startupMiB) }
            }
            return total
        }
    }

    /// The reservation has made the node's spare memory negative, which makes ``MemoryManager`` shrink other guests.
    private func waitForMemory() async throws {
        var wait = MemoryWait(at: clock.now)
        let previousNote = rest.note
        defer { rest.note = previousNote }
        for await _ in ticks(every: .milliseconds(200), startsNow: true, clock: clock) {
            let (claims, host) = (tools.memoryManager.claims, try await memory())
            switch wait.step(claims, spareMiB: host.spare, uncommittedMiB: host.uncommitted, reserveMiB: host.reserve, at: clock.now) {
            case .start: return
            case .wait: rest.note = "Waiting for other guests on \(node) to return \(-host.spare) MiB of memory."
            case .reject(let cause):
                throw error(.refused, "\(node) lacks \(-host.spare) MiB of memory for \(name). \(cause) Stop a VM, or use another node.")
            }
        }
        throw CancellationError()
    }
}

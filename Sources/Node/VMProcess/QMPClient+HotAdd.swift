import ClusterModel
import MachineRules
import QEMU
import QMP

/// Adds vCPUs and memory to a running QEMU.
extension QMPClient {
    /// Adds the memory modules and vCPUs that QEMU lacks. It is idempotent, but cannot be undone.
    package nonisolated func hotAdd(toMatch definition: VMDefinition) async throws {
        guard definition.hotAdded != nil else { return }
        for module in try await missingModules(of: definition) {
            // A failed attempt can leave a backend of another size.
            if try await execute(.qomList("/objects")).contains(where: { $0.name == module.backendID }) {
                try await execute(.objectDel(id: module.backendID))
            }
            try await execute(.memoryBackend(id: module.backendID, byteCount: module.byteCount))
            try await execute(.deviceAdd(LocalMachine.members(module.deviceOptions)), within: .seconds(60))
        }
        // The destination of a migration fills the lowest slots, so there must never be a gap.
        let missing = try await execute(.queryCPUSlots).filter { !$0.isOccupied && $0.core < definition.vcpus }
        for slot in missing.sorted(by: { $0.core < $1.core }) { try await execute(.deviceAdd(slot.deviceOptions)) }
    }

    /// Returns the definition before a failed change, plus the vCPUs and memory that QEMU has already received.
    package nonisolated func keepingAdditions(of failed: VMDefinition, in original: VMDefinition) async throws -> VMDefinition {
        guard failed.hotAdded != original.hotAdded else { return original }
        let hasMemory = try await missingModules(of: failed).isEmpty
        let vcpus = try await execute(.queryCPUSlots).count(where: \.isOccupied)
        var kept = original
        kept.hotAdd(
            memoryMiB: hasMemory ? failed.memoryMiB : original.memoryMiB, vcpus: vcpus, guestMemoryMiB: failed.hotAdded?.guestBaselineMiB)
        return kept
    }

    /// Returns the additions that the guest ignores. It needs neither virtio drivers nor an agent.
    ///
    /// - Parameter guestMiB: The total memory that the guest reports, if any.
    package nonisolated func unusedResources(of definition: VMDefinition, guestMiB: Int?) async throws -> UnusedResources? {
        var offline = 0
        for index in (0..<definition.vcpus).suffix(max(definition.hotAdded?.vcpus ?? 0, 0)) {
            let registers = try await execute(.humanMonitorCommand("info registers \(index)"))
            if HotAddCheck.isOffline(registers: registers) == true { offline += 1 }
        }
        let accepted = try await execute(.querySlotStatus).compactMap(\.acceptedDevice)
        let acceptedMiB = MemoryModule.all(of: definition).filter { accepted.contains($0.id) }.reduce(0) { $0 + $1.sizeMiB }
        return UnusedResources(
            vcpus: offline, memoryMiB: HotAddCheck.unusedMemoryMiB(of: definition, acceptedMiB: acceptedMiB, guestMiB: guestMiB))
    }

    private nonisolated func missingModules(of definition: VMDefinition) async throws -> [MemoryModule] {
        let devices = try await execute(.qomList(LocalMachine.devices)).map(\.name)
        return MemoryModule.all(of: definition).filter { !devices.contains($0.id) }
    }
}

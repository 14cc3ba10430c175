import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient

@testable import ClusterTesting

extension StormOperation {
    /// The guests have no balloon driver, so a VM with dynamic memory must keep its full size through all operations.
    static let memory: [Self] = [
        Self("memory-priority") { try await $0.changeMemoryPriority() },
        Self("limit-memory", when: \.vm.isRunning) { try await $0.restartOnFullNode() },
    ]
}

extension StormCall {
    fileprivate func changeMemoryPriority() async throws {
        let priority = pick(MachinePolicy.Priority.allCases)
        try await apus("vm set \(vm) memoryPriority=\(priority.rawValue)") {
            $0.machine.definition.memoryPriority ?? .normal == priority && $0.hasFullSize
        }
    }

    /// Limits the owner to the memory of its current VMs until the end of the round, and restarts the VM with dynamic memory.
    fileprivate func restartOnFullNode() async throws {
        guard let owner = storm.lab.nodes.first(where: { $0.name == vm.status?.owner }) else { return }
        guard try await storm.attempt("vm set \(vm) memory=160MiB sharedMemory=no minMemory=128MiB", on: node) else { return }
        let others = storm.statuses.values.filter { $0.owner == owner.name && $0.processID != nil && $0.machine.name != vm.name }
        // The VM needs 224 MiB with QEMU, so the smaller limit rejects its start.
        let limitMiB = others.reduce(pick([100, 224])) { $0 + $1.machine.definition.hostMemoryMiB }
        let file = URL(filePath: owner.configurationFolder + "/node.yaml")
        let original = try String(contentsOf: file, encoding: .utf8)
        try Data(original.replacing(/\}\s*$/, with: ", \"vmMemory\": \"\(limitMiB) MiB\" }").utf8).write(to: file)
        storm.hasFault = true
        storm.cleanups.append { [storm] in
            try await storm.verifyMemoryLimit(limitMiB, of: owner)
            try await owner.reconfigure { @Sendable _ in original }
            try await storm.sites.hq.stage.settle()
        }
        // A fault can restart or power off the node at the same time.
        let processes = owner.member.processes(named: "apusd")
        owner.signal(SIGTERM, processesNamed: "apusd")
        try await storm.wait(for: "apusd to restart on \(owner.name)") { [storm] in
            guard Set(owner.member.processes(named: "apusd")).isDisjoint(with: processes) else { return ["the old process runs"] }
            return await storm.sites.hq.stage.status(owner.name)?.isOpen == true ? [] : ["the node has no quorum"]
        }
        vm.allow([.stops, .reboots])
        try await apus("vm restart \(vm) --force")
    }
}

extension OperationStorm {
    /// Checks that a node offers no memory beyond its limit, and has neither shrunk nor paused a guest to meet it.
    fileprivate func verifyMemoryLimit(_ limitMiB: Int, of node: LabNode) async throws {
        let client = try sites.hq.stage.client(of: node.name)
        let facts = try await client.facts()
        guard facts.memoryCapacityMiB <= max(limitMiB - (facts.memoryPromisedMiB ?? 0), 0) else {
            throw Unexpected("\(node.name) offers \(facts.memoryCapacityMiB) MiB, which exceeds its limit of \(limitMiB) MiB.")
        }
        for status in try await client.machines() where !status.hasFullSize {
            throw Unexpected("\(status.machine.name) has no balloon, but has lost memory: \(status)")
        }
    }
}

extension VMStatus {
    fileprivate var hasFullSize: Bool { dynamicMemory.map { $0.assignedMiB >= machine.definition.bootMemoryMiB && !$0.isPaused } ?? true }
}

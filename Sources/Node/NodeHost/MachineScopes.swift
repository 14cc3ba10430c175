import ClusterModel
import Logging
import QEMU
import Synchronization

/// Keeps each VM of this node in its own cgroup, with the CPU weight of its priority.
package final class MachineScopes: Sendable {
    private struct Attempt {
        var scope: MachineScope
        var cpuWeight: Int
        /// nil if the attempt succeeded.
        var retryAt: ContinuousClock.Instant?
    }
    private let attempts = Mutex<[VMName: Attempt]>([:])

    package init() {}

    /// Creates the VM's scope or updates its weight. It costs nothing if neither is necessary. A failure is logged and retried later.
    package func apply(to process: MachineProcess, of definition: VMDefinition, priority: MachinePolicy.Priority, logger: Logger) async {
        guard MachineScope.isSupported else { return }
        let name = definition.name
        var attempt = Attempt(
            scope: MachineScope(vm: name.rawValue, processID: process.processID), cpuWeight: priority.cpuWeight(vcpus: definition.vcpus))
        if let last = attempts.withLock({ $0[name] }), last.scope == attempt.scope, last.cpuWeight == attempt.cpuWeight,
            last.retryAt.map({ ContinuousClock.now < $0 }) ?? true
        {
            return
        }
        do { try await attempt.scope.apply(cpuWeight: attempt.cpuWeight) } catch {
            logger.warning("the cgroup of a VM cannot be set up", metadata: ["vm": "\(name)", "error": "\(error)"])
            attempt.retryAt = .now + .seconds(60)
        }
        attempts.withLock { $0[name] = attempt }
    }

    /// Sets or removes the memory limits of a VM that is in its scope.
    package func limitMemory(of process: MachineProcess, running definition: VMDefinition, to limits: MemoryLimits?) async throws {
        try await MachineScope(vm: definition.name.rawValue, processID: process.processID)
            .apply(limits: limits, allowsSwap: definition.isEncrypted != true)
    }

    /// Forgets a VM whose QEMU has exited. systemd removes the empty scope.
    package func remove(_ name: VMName) { attempts.withLock { $0[name] = nil } }
}

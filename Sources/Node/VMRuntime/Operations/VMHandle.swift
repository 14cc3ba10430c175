import ClusterAPI
import ClusterModel
import Executors
import Logging
import MachineRules
import NodeContext
import NodeHost
import NodeStorage
import QEMU
import VMProcess

/// What an operation borrows from the controller of a VM: its lock, its QEMU and its stored state.
///
/// An operation is a static function with an `isolated` handle. It runs on the controller's actor, and cannot reach the state that
/// reconciliation depends on.
package protocol VMHandle: Actor, MachinePart {
    var stored: StoredMachine { get }
    /// The QEMU of the VM, if this node is connected to one.
    var local: LocalMachine? { get }
    /// A QEMU that exists, but has no monitor connection. It may still write to the disks.
    var unreachableProcess: MachineProcess? { get }
    /// The ownership record that was read last.
    var record: OwnershipRecord? { get }
    var status: VMStatus { get async }
    var isMigrating: Bool { get }
    /// The memory of a running VM that has a minimum.
    var dynamicMemory: DynamicMemoryStatus? { get }
    var copies: DiskCopies { get set }
    /// Signaled after a change of ``stored``, ``local``, ``record``, the lock, a migration or a site move, and when the VM leaves this node.
    nonisolated var changes: Broadcast { get }

    /// Why the admission rule would refuse an operation that had the lock now; nil if it would not.
    func obstacle(to operation: VMOperation) async -> String?
    /// Runs `body` under the lock when the admission rule allows it.
    func withOperationLock<Result>(
        for operation: VMOperation, within patience: Duration,
        _ body: nonisolated(nonsending) () async throws(APIError) -> Result
    ) async throws(APIError) -> Result
    /// Runs `body` only if the lock is free, and returns nil otherwise.
    @discardableResult
    func ifFree<Result, Failure>(
        for operation: VMOperation, _ body: nonisolated(nonsending) () async throws(Failure) -> Result
    ) async throws(Failure) -> Result?
    /// Lets a power-off preempt the holder of the lock while it waits. Returns nil if that happened.
    func yielding<Result, Failure: Error>(
        _ wait: nonisolated(nonsending) () async throws(Failure) -> Result
    ) async throws(Failure) -> Result?
    /// Runs the bulk copy of the lock's holder in a task that other operations can cancel.
    func copying<Value: Sendable>(
        as activity: VMActivity, _ body: nonisolated(nonsending) @escaping () async throws(APIError) -> Value
    ) async throws(APIError) -> Value
    /// Lets replication read the disks of a stopped VM for the rest of the bulk copy, which must preserve their content.
    func allowReplication()
    /// Changes the state that this node stores for the VM.
    func update(_ change: (inout StoredMachine) -> Void) throws
    /// Reads the ownership record, and fails unless this node is the owner. `isStuck` is for a VM that waits for its disk.
    func ownedRecord(isStuck: Bool) async throws(APIError) -> OwnershipRecord
    /// Changes the name under which this node keeps the VM.
    func rename(to new: VMName, displayName: DisplayName?)
    /// Removes the VM from this node.
    func forget() async throws
}

extension VMHandle {
    /// How long a request waits for the lock. Reconciliation holds it for milliseconds, and a start for seconds.
    static var patience: Duration { .seconds(15) }

    package var folder: MachineFolder { tools.folder(of: name) }
    package var name: VMName { stored.machine.name }
    /// The QEMU process of the VM, whether or not its monitor is connected.
    package var process: MachineProcess? { local?.process ?? unreachableProcess }

    package func withOperationLock<Result>(
        for operation: VMOperation, _ body: nonisolated(nonsending) () async throws(APIError) -> Result
    ) async throws(APIError) -> Result {
        try await withOperationLock(for: operation, within: Self.patience, body)
    }

    /// Runs `body` under the lock, and translates its error.
    ///
    /// - Parameter doing: Describes the operation in the message of an error.
    package func withOperationLock<Result>(
        for operation: VMOperation, within patience: Duration? = nil, while doing: String,
        _ body: nonisolated(nonsending) () async throws -> Result
    ) async throws(APIError) -> Result {
        try await withOperationLock(for: operation, within: patience ?? Self.patience) { () async throws(APIError) in
            do { return try await body() } catch { throw translate(error, while: doing) }
        }
    }

    /// Takes the lock for an operation that is a bulk copy from beginning to end. The status of the VM shows its progress.
    package func withOperationLock<Value: Sendable>(
        for operation: VMOperation, copyingAs activity: VMActivity, while doing: String,
        _ body: nonisolated(nonsending) @escaping (DiskProgress) async throws -> Value
    ) async throws(APIError) -> Value {
        try await withOperationLock(for: operation) { () async throws(APIError) in
            try await copying(as: activity) { () async throws(APIError) in
                let progress = DiskProgress()
                self.copies.progress = progress
                defer { if self.copies.progress === progress { self.copies.progress = nil } }
                do { return try await body(progress) } catch { throw self.translate(error, while: doing) }
            }
        }
    }

    /// Writes the VM to the cluster configuration, and then to the stored state.
    package func commit(_ machine: VirtualMachine, completing operation: EndpointDescription? = nil) async throws {
        try await Job.completing(operation, subject: name) {
            try await settle(.changeMachine(machine: machine), requestedBy: requester) { $0.machines[machine.name]?.machine == machine }
        }
        try update { $0.machine = machine }
    }

    /// Writes a command to the log. It ignores cancellation, after which the caller would not know which state to clean up.
    package func settle(
        _ command: ClusterCommand, requestedBy user: String?, isDone: @escaping @Sendable (ClusterState) -> Bool
    ) async throws {
        try await toItsEnd { [registry] () async throws in try await registry.settle(command, requestedBy: user, isDone: isDone) }
    }

    /// Hot-plugs and unplugs devices until the running QEMU matches the stored definition. It is idempotent.
    func followDefinition() async throws {
        guard let local else { return }
        let machine = stored.machine
        guard !local.follows(machine) else { return }
        let user = local.process.user
        let attachments = try await attachments(of: machine, for: user)
        try await connectAdapters(of: machine, previous: local.machine.definition, for: user)
        try await Passthrough.followDefinition(self, local)
        try await local.follow(
            machine, attachments.disks, taps: machine.definition.taps, adapters: host.adapterSettings(for: local.process))
    }

    /// Creates and moves the taps of a running VM. An adapter that moves is disconnected while its filters change, so that neither
    /// network reaches it through the rules for the other.
    private func connectAdapters(of machine: VirtualMachine, previous: VMDefinition, for user: MachineUser) async throws {
        let definition = machine.definition
        var (newAdapters, kept, moved): ([String], [Int], [Int]) = ([], [], [])
        for (index, adapter) in definition.interfaces.enumerated() {
            if let old = previous.interfaces.first(where: { $0.name == adapter.name }) {
                kept.append(index)
                if old.network != adapter.network || old.bridge != adapter.bridge { moved.append(index) }
            } else {
                try await tools.networks.makeTap(index, of: definition, for: user, isPlugged: true)
                newAdapters.append(adapter.name)
            }
        }
        try await tools.networks.unplugForMove(moved, of: definition)
        // The failure of a new adapter must not leave the others disconnected.
        var failure: (any Error)?
        do { try await tools.launcher.filterSenders(of: machine, hasNewTaps: !newAdapters.isEmpty) } catch { failure = error }
        do { try await tools.launcher.loadFirewall(of: machine, newAdapters: newAdapters) } catch { failure = error }
        for index in kept { try await tools.networks.plug(index, of: definition) }
        if let failure { throw failure }
    }

    /// Like ``update(_:)``, for a change that has already happened. A failure is only logged.
    package func note(_ change: (inout StoredMachine) -> Void) {
        do { try update(change) } catch { log("failed to save the VM state", error, .error) }
    }

    /// Logs the failure of a step that is optional or will be retried.
    package func log(_ what: Logger.Message, _ error: any Error, _ level: Logger.Level = .warning) {
        logger.log(level: level, what, metadata: ["vm": "\(name)", "error": "\(error)"])
    }

    package func silence(of process: MachineProcess) -> String {
        "The QEMU process of \(name) (PID \(process.processID)) does not respond. "
            + (tools.heartbeat.isStalled
                ? "This node is waiting for a volume. Check the storage and leave the VM on: it continues when storage responds."
                : "If this persists while storage is healthy, power it off with: apus vm stop \(name) --force")
    }
}

/// The copies of a VM's disks that are in progress.
package struct DiskCopies {
    var progress: DiskProgress?
    /// Set while the VM itself is being created.
    var making: DiskProgress?
    var restoring = Restoring()
    var memory: MemoryTransfer?
    /// Increases before anything can write to the disks of a stopped VM. Readers without the operation lock compare it.
    package var revision = 0
    /// Writes the parts of a disk move that the data path of a running VM does not copy.
    var detachedDisks: Task<Void, any Error>?
    /// Overwrites the previous disks of an encrypted VM.
    var erasure: PlaintextEraser.Attempt?
}

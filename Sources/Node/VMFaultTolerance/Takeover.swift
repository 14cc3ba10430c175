import Checkpoints
import ClusterAPI
import ClusterModel
import Executors
import MigrationRules
import NodeContext
import NodeStorage
import QEMU
import VMProcess

/// Loads the last checkpoint into the standby of a VM that this node now owns (decision 0128).
package enum Takeover {
    /// Whether a QEMU process is the standby of a generation, and has a checkpoint.
    package static func isPossible(in local: LocalMachine, generation: UInt64) async throws -> Bool {
        guard let relay = local.checkpointRelay, !local.process.hasEnded, local.process.folder.hasCheckpointRelay else { return false }
        let status = try await relay.status()
        return status.resumedGeneration == generation || status.generation == generation && [.standby, .takingOver].contains(status.phase)
    }

    /// Replays the writes of the checkpoint, and loads its device state. The guest remains stopped. The call can be repeated.
    ///
    /// The log must have named this generation in the ownership change, which proves that the source can no longer write.
    package static func load(into local: LocalMachine, generation: UInt64, on node: some StorageComponent) async throws {
        let (machine, process) = (local.machine, local.process)
        let attachments = try await node.attachments(of: machine, for: process.user)
        let wiring = try CheckpointWiring(machine.definition, in: process.folder, attachments: attachments, taps: [:])
        try await CheckpointRelayClient(directory: process.folder.path).takeOver(generation: generation, disks: wiring.devices.disks)
        let timeout = APIError(.timeout, "QEMU did not load the checkpoint within 30 s.")
        try await poll(within: .seconds(30), every: .milliseconds(2), else: timeout) { () -> Bool in
            try await local.arrival() != .receiving
        }
    }
}

import ClusterAPI
import ClusterModel
import Logging
import MachineRules
import NodeContext
import QEMU

/// What a source needs of its node.
package struct SourceTools: Sendable {
    package var node: NodeName
    var peer: any PeerOperations
    /// The same, for what need not be waited for long.
    var peerWithShortTimeout: any PeerOperations
    /// The same, for the preparation, whose timeout depends on its progress.
    package var peerWithLongTimeout: any PeerOperations
    /// Grows the thin disks before the destination opens them.
    package var growDisks: @Sendable () async throws -> Void = {}
    /// Flushes the write caches of the VM's volumes.
    package var flushVolumes: @Sendable () async throws -> Void = {}
    /// The queue of the node, which shares the link between its migrations; nil in a validation test.
    package var departures: Departures?
    /// The requests that the guest has not completed, which the destination takes over.
    package var guestRequests: GuestRequests?
    /// The size and the balloon state with which the destination continues a VM with dynamic memory.
    package var dynamicMemory: DynamicMemoryStatus?
    /// The adapters whose firewall connections move with the VM.
    package var filteredAdapters: [String] = []
    var ownership: any OwnershipLog
    /// Whether machines may run on this node at all now.
    var mayRun: @Sendable () async -> Bool
    package var pausePoint: MigrationPausePoint
    package var streams: MemoryStreams
    package var acceleration: Acceleration
    package var qemuVersion: String
    package var logger: Logger

    package init(
        node: NodeName, peer: any PeerOperations, peerWithShortTimeout: any PeerOperations, ownership: any OwnershipLog,
        mayRun: @escaping @Sendable () async -> Bool, pausePoint: MigrationPausePoint, streams: MemoryStreams, acceleration: Acceleration,
        qemuVersion: String, logger: Logger
    ) {
        self.node = node
        self.peer = peer
        self.peerWithShortTimeout = peerWithShortTimeout
        peerWithLongTimeout = peer
        self.ownership = ownership
        self.mayRun = mayRun
        self.pausePoint = pausePoint
        self.streams = streams
        self.acceleration = acceleration
        self.qemuVersion = qemuVersion
        self.logger = logger
    }
}

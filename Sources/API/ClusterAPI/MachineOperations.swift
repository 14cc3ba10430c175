import ClusterModel
import Foundation

/// The calls that components make to the VM service of either this node or another node.
public protocol MachineOperations: PeerOperations {
    /// Every configured node; one that does not answer within two seconds is listed with the reason.
    func nodes() async throws(APIError) -> [NodeStatus]
    /// The shared disks that the node can access.
    func disks() async throws(APIError) -> [SharedDiskStatus]
    /// Facts of this node alone.
    func facts() async throws(APIError) -> NodeFacts
    /// Migrations that this node sends or has sent.
    func ownMigrations() async throws(APIError) -> [MigrationStatus]
    /// Accepts the order and returns at once; pre-flight refusals come back as ``APIError`` with ``APIError/Code/refused``.
    func startMigration(_ order: MigrationOrder) async throws(APIError) -> MigrationStatus
    /// Returns the VMs that this node owns or receives.
    func ownMachines() async throws(APIError) -> [VMStatus]
    /// Takes a node's right to write to volumes, for a leader that does not reach them itself. Returns when nothing that it sent can land any more.
    func fence(_ order: FenceOrder) async throws(APIError) -> FenceReply
}

/// The calls that the source of a migration makes to its destination, which is another node or a validation probe.
public protocol PeerOperations: Sendable {
    /// Returns a VM if this node owns or receives it.
    func ownMachine(_ name: VMName) async throws(APIError) -> VMStatus?
    /// Builds the machine ready to receive memory. Idempotent for the same migration.
    func prepareIncoming(_ offer: IncomingOffer) async throws(APIError) -> IncomingReady
    /// Told after ownership was committed: run it, and hand it the frames. Idempotent.
    func resumeIncoming(_ request: ResumeRequest) async throws(APIError) -> ResumeReply
    /// Frames that still reached the source after the machine resumed.
    func deliverFrames(_ request: FrameDelivery) async throws(APIError) -> FrameReply
    /// Delivers the dirty bitmaps of a VM that has migrated to this node.
    func deliverBitmaps(_ request: BitmapDelivery) async throws(APIError)
    /// Post-copy whose link broke: opens a new port to go on through.
    func recoverIncoming(_ migration: UUID) async throws(APIError) -> IncomingReady
    /// The source keeps the machine: throw the half-received one away. Idempotent; refused if this node owns the machine.
    func discardIncoming(_ migration: UUID, reason: String) async throws(APIError)
    /// The progress of an incoming migration.
    func incomingState(_ migration: UUID) async throws(APIError) -> IncomingState
    /// Opens a TCP port on the migration address that swallows what comes, for up to two seconds.
    func openLinkTest() async throws(APIError) -> LinkTestReady
}

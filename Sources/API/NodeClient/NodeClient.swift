import AsyncHTTPClient
import ClusterAPI
import ClusterModel
import Foundation
import NIOCore
import NIOSSL
import Validation

/// A node's operations from the other side of its API.
///
/// Every call has a deadline, the one its endpoint names unless ``waiting(_:)`` says otherwise, and fails with an ``APIError`` that
/// says who did not answer and where. Copies share their connections; the last one to go closes them.
public struct NodeClient: EndpointCaller, NodeOperations, ValidationOperations {
    let link: NodeLink
    private var deadline: Duration?

    /// Talks to the node service of this host. Only root may.
    public init(socketPath: String = NodeDirectories().apiSocket) {
        link = NodeLink(socketPath: socketPath)
    }

    /// Talks to a node over the cluster network with mutual TLS.
    ///
    /// - Parameters:
    ///   - address: An IP address, or a host name when `node` is nil.
    ///   - node: The node that must answer there: its certificate has to bear this name. nil accepts the node whose certificate bears
    ///     `address`, for operators who know a node only by that.
    ///   - identity: Folder with `ca-cert.pem` and a node's `node-cert.pem` and `node-key.pem`, or an administrator's `admin-cert.pem`
    ///     and `admin-key.pem`.
    ///   - connectTimeout: For TCP and TLS together. A node of the same site that takes longer is down, cut off or badly overloaded.
    /// - Throws: ``APIError/Code/failed`` when the certificates cannot be read.
    public init(
        address: String, port: Int, node: NodeName?, identity: String, connectTimeout: Duration = .seconds(1)
    ) throws(APIError) {
        link = try NodeLink(address: address, port: port, node: node, identity: identity, connectTimeout: connectTimeout)
    }

    /// Talks to a node that belongs to no cluster, as its token describes it; only the calls of ``JoinOperations`` make sense.
    ///
    /// - Parameter fingerprint: SHA-256 of the certificate that it must show.
    public init(address: String, port: Int, node: NodeName, fingerprint: [UInt8], connectTimeout: Duration = .seconds(3)) {
        link = NodeLink(address: address, port: port, node: node, fingerprint: fingerprint, connectTimeout: connectTimeout)
    }

    /// The same client, whose calls wait this long for their whole reply.
    public func waiting(_ deadline: Duration) -> NodeClient {
        var copy = self
        copy.deadline = deadline
        return copy
    }

    /// Makes sure that a connection is open, so that the next call costs one round trip.
    public func warmUp() async throws(APIError) { _ = try await call(Endpoints.ping) }

    /// Keeps the network threads of this process to one. Only before the first client is made, by programs that make single calls.
    public static func useOneThread() { NIOSingletons.groupLoopCountSuggestion = 1 }

    /// Ends open connections. Calls made afterwards fail.
    public func close() async { await link.close() }

    public func openAPI() async throws(APIError) -> OpenAPIDocument { try await call(Endpoints.openAPI) }

    /// Sends a request over HTTP. Prefer `call`, which converts the path parameters.
    public func send<Body, Reply>(_ endpoint: Endpoint<Body, Reply>, _ parameters: [String], body: Body) async throws(APIError) -> Reply {
        let data: Data?
        do { data = try body is NoContent ? nil : (body as? BinaryContent)?.data ?? APICoding.encoder.encode(body) } catch {
            throw APIError(.invalid, "Cannot encode the request as JSON: \(error).")
        }
        return try await link.call(endpoint.description, parameters, body: data, deadline: deadline)
    }

    /// The stream ends with an ``APIError`` when the node falls silent or goes away; ending the iteration ends the request.
    public func follow<Value>(
        _ endpoint: Endpoint<NoContent, Value>, _ parameter: any PathParameter
    ) async throws(APIError) -> AsyncThrowingStream<Value, any Error> {
        try await link.follow(endpoint, parameter.description, deadline: deadline)
    }

    /// Opens the way to a machine's screen or serial port. ``waiting(_:)`` counts until it is open.
    public func openChannel(
        _ kind: MachineChannelKind, of name: VMName, isPassedOn: Bool
    ) async throws(APIError) -> any MachineChannel {
        try await link.openChannel(kind.endpoint, of: name, isPassedOn: isPassedOn, deadline: deadline ?? kind.endpoint.deadline)
    }
}

extension NodeClient {
    // MARK: Operators

    public func nodes() async throws(APIError) -> [NodeStatus] { try await call(Endpoints.nodes) }
    public func machines() async throws(APIError) -> [VMStatus] { try await call(Endpoints.machines) }
    public func machine(_ name: VMName) async throws(APIError) -> VMStatus { try await call(Endpoints.machine, name.rawValue) }
    public func createMachine(_ request: CreateMachineRequest) async throws(APIError) -> VMStatus {
        try await call(Endpoints.createMachine, body: request)
    }
    public func deleteMachine(_ name: VMName) async throws(APIError) { _ = try await call(Endpoints.deleteMachine, name.rawValue) }
    public func changeMachine(_ name: VMName, _ request: ChangeMachineRequest) async throws(APIError) -> VMStatus {
        try await call(Endpoints.changeMachine, name.rawValue, body: request)
    }
    public func backUpMachine(_ name: VMName, _ request: BackupRequest) async throws(APIError) -> MachineBackup {
        try await call(Endpoints.backUpMachine, name.rawValue, body: request)
    }
    public func cancelBackup(of name: VMName) async throws(APIError) { _ = try await call(Endpoints.cancelBackup, name.rawValue) }
    public func moveDisks(of name: VMName, _ request: MoveDisksRequest) async throws(APIError) -> VMStatus {
        try await call(Endpoints.moveDisks, name.rawValue, body: request)
    }
    public func snapshots(of name: VMName) async throws(APIError) -> [MachineSnapshot] {
        try await call(Endpoints.snapshots, name.rawValue)
    }
    public func takeSnapshot(of name: VMName, _ request: SnapshotRequest) async throws(APIError) -> MachineSnapshot {
        try await call(Endpoints.takeSnapshot, name.rawValue, body: request)
    }
    public func deleteSnapshot(_ snapshot: SnapshotName, of name: VMName) async throws(APIError) {
        _ = try await call(Endpoints.deleteSnapshot, name.rawValue, snapshot.rawValue)
    }
    public func revertMachine(_ name: VMName, to snapshot: SnapshotName) async throws(APIError) -> VMStatus {
        try await call(Endpoints.revertMachine, name.rawValue, snapshot.rawValue)
    }
    public func deletedMachines() async throws(APIError) -> [DeletedMachineStatus] { try await call(Endpoints.deletedMachines) }
    public func restoreMachine(_ id: UUID, _ request: RestoreMachineRequest) async throws(APIError) -> VMStatus {
        try await call(Endpoints.restoreMachine, id.uuidString, body: request)
    }
    public func discardMachine(_ id: UUID) async throws(APIError) { _ = try await call(Endpoints.discardMachine, id.uuidString) }
    public func images() async throws(APIError) -> [ImageStatus] { try await call(Endpoints.images) }
    public func addImage(_ request: AddImageRequest) async throws(APIError) -> ImageStatus {
        try await call(Endpoints.addImage, body: request)
    }
    public func beginUpload(_ request: UploadRequest) async throws(APIError) -> FileUpload {
        try await call(Endpoints.beginUpload, body: request)
    }
    public func addToUpload(_ id: UUID, from offset: UInt64, _ piece: BinaryContent) async throws(APIError) -> FileUpload {
        try await call(Endpoints.addToUpload, id.uuidString, "\(offset)", body: piece)
    }
    public func endUpload(_ id: UUID) async throws(APIError) { _ = try await call(Endpoints.endUpload, id.uuidString) }
    public func removeImage(_ name: ImageName) async throws(APIError) { _ = try await call(Endpoints.removeImage, name.rawValue) }
    public func startMachine(_ name: VMName) async throws(APIError) -> VMStatus {
        try await call(Endpoints.startMachine, name.rawValue)
    }
    public func setPolicy(of name: VMName, _ policy: MachinePolicy) async throws(APIError) -> VMStatus {
        try await call(Endpoints.setPolicy, name.rawValue, body: policy)
    }
    public func stopMachine(_ name: VMName, force: Bool) async throws(APIError) -> VMStatus {
        try await call(Endpoints.stopMachine, name.rawValue, body: StopMachineRequest(force: force))
    }
    public func planMigration(_ order: MigrationOrder) async throws(APIError) -> MigrationPlan {
        try await call(Endpoints.planMigration, order.vm.rawValue, body: order)
    }
    public func planMigrations(of name: VMName, _ request: PlanMigrationsRequest) async throws(APIError) -> [DestinationPlan] {
        try await call(Endpoints.planMigrations, name.rawValue, body: request)
    }
    public func startMigration(_ order: MigrationOrder) async throws(APIError) -> MigrationStatus {
        try await call(Endpoints.startMigration, order.vm.rawValue, body: order)
    }
    public func cancelMigration(of vm: VMName) async throws(APIError) -> MigrationStatus {
        try await call(Endpoints.cancelMigration, vm.rawValue)
    }
    public func migrations() async throws(APIError) -> [MigrationStatus] { try await call(Endpoints.migrations) }
    public func disks() async throws(APIError) -> [SharedDiskStatus] { try await call(Endpoints.disks) }
    public func initializeDisk(_ request: InitializeDiskRequest) async throws(APIError) -> SharedDiskStatus {
        try await call(Endpoints.initializeDisk, body: request)
    }

    public func followMigration(_ id: UUID) async throws(APIError) -> AsyncThrowingStream<MigrationStatus, any Error> {
        try await follow(Endpoints.followMigration, id.uuidString)
    }

    // MARK: Nodes among themselves

    public func facts() async throws(APIError) -> NodeFacts { try await call(Endpoints.facts) }
    public func ownMachines() async throws(APIError) -> [VMStatus] { try await call(Endpoints.ownMachines) }
    public func ownMigrations() async throws(APIError) -> [MigrationStatus] { try await call(Endpoints.ownMigrations) }
    public func load() async throws(APIError) -> NodeLoad { try await call(Endpoints.load) }
    public func allocate(_ request: AllocationRequest) async throws(APIError) -> VirtualMachine {
        try await call(Endpoints.allocate, body: request)
    }
    public func release(_ machine: VirtualMachine) async throws(APIError) { _ = try await call(Endpoints.release, body: machine) }
    public func changeRoom(_ order: RoomOrder) async throws(APIError) -> RoomGrant { try await call(Endpoints.changeRoom, body: order) }
    public func checkIncoming(_ offer: IncomingOffer) async throws(APIError) -> IncomingCheck {
        try await call(Endpoints.checkIncoming, body: offer)
    }
    public func prepareIncoming(_ offer: IncomingOffer) async throws(APIError) -> IncomingReady {
        try await call(Endpoints.prepareIncoming, body: offer)
    }
    public func resumeIncoming(_ request: ResumeRequest) async throws(APIError) -> ResumeReply {
        try await call(Endpoints.resumeIncoming, request.migration.uuidString, body: request)
    }
    public func deliverFrames(_ request: FrameDelivery) async throws(APIError) -> FrameReply {
        try await call(Endpoints.deliverFrames, request.migration.uuidString, body: request)
    }
    public func recoverIncoming(_ migration: UUID) async throws(APIError) -> IncomingReady {
        try await call(Endpoints.recoverIncoming, migration.uuidString)
    }
    public func discardIncoming(_ migration: UUID, reason: String) async throws(APIError) {
        _ = try await call(Endpoints.discardIncoming, migration.uuidString, body: DiscardRequest(reason: reason))
    }
    public func incomingState(_ migration: UUID) async throws(APIError) -> IncomingState {
        try await call(Endpoints.incomingState, migration.uuidString)
    }
    public func fence(_ order: FenceOrder) async throws(APIError) -> FenceReply { try await call(Endpoints.fence, body: order) }
    public func openLinkTest() async throws(APIError) -> LinkTestReady { try await call(Endpoints.openLinkTest) }

    // MARK: Who belongs to the cluster

    public func membership() async throws(APIError) -> Membership { try await call(Endpoints.membership) }
    public func makeToken(_ request: TokenRequest) async throws(APIError) -> TokenReply {
        try await call(Endpoints.makeToken, body: request)
    }
    public func createCluster(_ request: CreateClusterRequest) async throws(APIError) -> ClusterChange {
        try await call(Endpoints.createCluster, body: request)
    }
    public func addNode(_ request: AddNodeRequest) async throws(APIError) -> ClusterChange {
        try await call(Endpoints.addNode, body: request)
    }
    public func evictNode(_ node: NodeName, _ request: ForceRequest) async throws(APIError) -> ClusterChange {
        try await call(Endpoints.evictNode, node.rawValue, body: request)
    }
    public func pauseNode(_ node: NodeName, _ request: PauseNodeRequest) async throws(APIError) -> ClusterChange {
        try await call(Endpoints.pauseNode, node.rawValue, body: request)
    }
    public func balance() async throws(APIError) -> [BalanceMove] { try await call(Endpoints.balance) }
    public func resumeNode(_ node: NodeName, _ request: ResumeNodeRequest) async throws(APIError) -> ClusterChange {
        try await call(Endpoints.resumeNode, node.rawValue, body: request)
    }
    public func fenceNode(_ node: NodeName) async throws(APIError) -> ClusterChange { try await call(Endpoints.fenceNode, node.rawValue) }
    public func confirmNodeOff(_ node: NodeName) async throws(APIError) -> ClusterChange {
        try await call(Endpoints.confirmNodeOff, node.rawValue)
    }
    public func shutDownCluster() async throws(APIError) -> ClusterChange { try await call(Endpoints.shutDownCluster) }
    public func updateCluster(_ request: UpdateClusterRequest) async throws(APIError) -> ClusterUpdateStatus {
        try await call(Endpoints.updateCluster, body: request)
    }
    public func updateStatus() async throws(APIError) -> ClusterUpdateStatus { try await call(Endpoints.updateStatus) }
    public func cancelUpdate() async throws(APIError) -> ClusterUpdateStatus { try await call(Endpoints.cancelUpdate) }
    public func hostUpdate() async throws(APIError) -> HostUpdate { try await call(Endpoints.hostUpdate) }
    public func work(_ order: HostWork) async throws(APIError) { _ = try await call(Endpoints.workOnHost, body: order) }
    public func stopNode(_ node: NodeName, _ request: ForceRequest) async throws(APIError) -> ClusterChange {
        try await call(Endpoints.stopNode, node.rawValue, body: request)
    }
    public func startNode(_ node: NodeName) async throws(APIError) -> ClusterChange { try await call(Endpoints.startNode, node.rawValue) }
    public func destroyCluster(_ request: DestroyClusterRequest) async throws(APIError) -> ClusterChange {
        try await call(Endpoints.destroyCluster, body: request)
    }
    public func followChange(_ id: UUID) async throws(APIError) -> AsyncThrowingStream<ClusterChange, any Error> {
        try await follow(Endpoints.followChange, id.uuidString)
    }

    public func corosyncFiles() async throws(APIError) -> CorosyncFilesReply { try await call(Endpoints.corosyncFiles) }
    public func changeMembership(_ order: MemberOrder) async throws(APIError) {
        _ = try await call(Endpoints.changeMembership, body: order)
    }

    public func backUpCluster() async throws(APIError) -> ClusterBackupFile { try await call(Endpoints.backUpCluster) }
    public func restoreCluster(_ request: RestoreClusterRequest) async throws(APIError) -> ClusterChange {
        try await call(Endpoints.restoreCluster, body: request)
    }

    public func clusterStatus() async throws(APIError) -> ClusterStatusReport { try await call(Endpoints.clusterStatus) }
    public func setMemory(_ request: SetMemoryRequest) async throws(APIError) -> ClusterStatusReport {
        try await call(Endpoints.setMemory, body: request)
    }
    public func setQuorum(_ request: SetQuorumRequest) async throws(APIError) -> ClusterStatusReport {
        try await call(Endpoints.setQuorum, body: request)
    }
    public func setWitness(_ request: SetWitnessRequest) async throws(APIError) -> ClusterChange {
        try await call(Endpoints.setWitness, body: request)
    }
    public func forceQuorum(_ request: ForceQuorumRequest) async throws(APIError) -> ClusterStatusReport {
        try await call(Endpoints.forceQuorum, body: request)
    }
    public func events(after: UInt64) async throws(APIError) -> [ClusterEvent] { try await call(Endpoints.events, String(after)) }
    public func events(before: UInt64) async throws(APIError) -> [ClusterEvent] {
        try await call(Endpoints.earlierEvents, String(before))
    }
    public func followEvents(after: UInt64) async throws(APIError) -> AsyncThrowingStream<ClusterEvent, any Error> {
        try await follow(Endpoints.followEvents, String(after))
    }

    public func noteEvent(_ request: NoteEventRequest) async throws(APIError) { _ = try await call(Endpoints.noteEvent, body: request) }

    public func fencing() async throws(APIError) -> FencingReport { try await call(Endpoints.fencing) }
    public func setFencingOrder(_ request: FencingOrderRequest) async throws(APIError) -> FencingReport {
        try await call(Endpoints.setFencingOrder, body: request)
    }
    public func setFenceDevice(of node: NodeName, _ request: FenceDeviceRequest) async throws(APIError) -> FencingReport {
        try await call(Endpoints.setFenceDevice, node.rawValue, body: request)
    }
    public func testFenceDevice(of node: NodeName) async throws(APIError) -> [FenceDeviceAnswer] {
        try await call(Endpoints.testFenceDevice, node.rawValue)
    }
    public func fenceAgent(_ name: String) async throws(APIError) -> FenceAgentFacts { try await call(Endpoints.fenceAgent, name) }
    public func askFenceDevice(of node: NodeName) async throws(APIError) -> FenceDeviceAnswer {
        try await call(Endpoints.askFenceDevice, node.rawValue)
    }

    public func loads() async throws(APIError) -> [NodeLoad] { try await call(Endpoints.loads) }
    public func loadHistory(of subject: String, hours: UInt64) async throws(APIError) -> LoadHistory {
        try await call(Endpoints.loadHistory, subject, "\(hours)")
    }
    public func ownLoadHistory(of id: UUID, hours: UInt64) async throws(APIError) -> LoadHistory {
        try await call(Endpoints.ownLoadHistory, id.uuidString, "\(hours)")
    }
    public func capacity() async throws(APIError) -> [CapacityWarning] { try await call(Endpoints.capacity) }
    public func evidence() async throws(APIError) -> [HostEvidence] { try await call(Endpoints.evidence) }
    public func ownEvidence() async throws(APIError) -> HostEvidence { try await call(Endpoints.ownEvidence) }
    public func tasks() async throws(APIError) -> [ClusterTask] { try await call(Endpoints.tasks) }
    public func ownTasks() async throws(APIError) -> [ClusterTask] { try await call(Endpoints.ownTasks) }

    public func users() async throws(APIError) -> [UserStatus] { try await call(Endpoints.users) }
    public func setUser(_ name: UserName, _ request: UserRequest) async throws(APIError) -> UserStatus {
        try await call(Endpoints.setUser, name.rawValue, body: request)
    }
    public func removeUser(_ name: UserName) async throws(APIError) { _ = try await call(Endpoints.removeUser, name.rawValue) }
    public func setSecondFactor(of name: UserName, _ request: SecondFactorRequest) async throws(APIError) -> RecoveryWords {
        try await call(Endpoints.setSecondFactor, name.rawValue, body: request)
    }
    public func removeSecondFactor(of name: UserName) async throws(APIError) {
        _ = try await call(Endpoints.removeSecondFactor, name.rawValue)
    }
    public func makeAccessToken(of name: UserName, _ request: AccessTokenRequest) async throws(APIError) -> AccessTokenReply {
        try await call(Endpoints.makeAccessToken, name.rawValue, body: request)
    }
    public func removeAccessToken(_ label: TokenLabel, of name: UserName) async throws(APIError) {
        _ = try await call(Endpoints.removeAccessToken, name.rawValue, label.rawValue)
    }
    public func signOn() async throws(APIError) -> SignOnReport { try await call(Endpoints.signOn) }
    public func setSignOn(_ request: SignOnRequest) async throws(APIError) -> SignOnReport {
        try await call(Endpoints.setSignOn, body: request)
    }
    public func doors() async throws(APIError) -> [ConsoleDoor] { try await call(Endpoints.doors) }

    public func receivers() async throws(APIError) -> [ReceiverStatus] { try await call(Endpoints.receivers) }
    public func setReceiver(_ request: SetReceiverRequest) async throws(APIError) -> [ReceiverStatus] {
        try await call(Endpoints.setReceiver, body: request)
    }
    public func removeReceiver(_ name: ReceiverName) async throws(APIError) -> [ReceiverStatus] {
        try await call(Endpoints.removeReceiver, name.rawValue)
    }
    public func testReceiver(_ name: ReceiverName) async throws(APIError) -> [ReceiverAnswer] {
        try await call(Endpoints.testReceiver, name.rawValue)
    }
    public func tryReceiver(_ name: ReceiverName) async throws(APIError) -> ReceiverAnswer {
        try await call(Endpoints.tryReceiver, name.rawValue)
    }

    public func prepareJoin(_ request: JoinPreparation) async throws(APIError) -> JoinOffer {
        try await call(Endpoints.prepareJoin, body: request)
    }
    public func deliverMembership(_ request: MembershipDelivery) async throws(APIError) {
        _ = try await call(Endpoints.deliverMembership, body: request)
    }
    public func activateMembership(_ request: JoinOrder) async throws(APIError) {
        _ = try await call(Endpoints.activateMembership, body: request)
    }
    public func joinState(_ request: JoinOrder) async throws(APIError) -> JoinState { try await call(Endpoints.joinState, body: request) }
    public func abortJoin(_ request: JoinOrder) async throws(APIError) { _ = try await call(Endpoints.abortJoin, body: request) }

    public func metrics() async throws(APIError) -> MetricsPage { try await call(Endpoints.metrics) }

    // MARK: Validation

    public func validationOffer() async throws(APIError) -> ValidationOffer { try await call(Endpoints.validationOffer) }
    public func startValidation(_ request: StartValidationRequest) async throws(APIError) -> ValidationStatus {
        try await call(Endpoints.startValidation, body: request)
    }
    public func followValidation(_ id: UUID) async throws(APIError) -> AsyncThrowingStream<ValidationStatus, any Error> {
        try await follow(Endpoints.followValidation, id.uuidString)
    }
    public func cancelValidation(_ id: UUID) async throws(APIError) -> ValidationStatus {
        try await call(Endpoints.cancelValidation, id.uuidString)
    }
    public func validationReport(_ id: UUID) async throws(APIError) -> ValidationRun {
        try await call(Endpoints.validationReport, id.uuidString)
    }
    public func keptReports() async throws(APIError) -> [KeptReport] { try await call(Endpoints.keptReports) }
    public func fetchReports(_ notice: ReportNotice) async throws(APIError) { _ = try await call(Endpoints.fetchReports, body: notice) }
    public func probe(_ request: ProbeRequest) async throws(APIError) -> ProbeReply { try await call(Endpoints.probe, body: request) }
    public func probeFree(_ request: FreeProbeRequest) async throws(APIError) -> ProbeReply {
        try await call(Endpoints.probeFree, body: request)
    }
}

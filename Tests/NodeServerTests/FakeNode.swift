import ClusterAPI
import ClusterModel
import Foundation
import Validation

/// Stands for the node service behind the API: answers with samples and remembers what it was asked.
actor FakeNode: NodeOperations, ValidationOperations {
    private(set) var asked: [String] = []
    private var bodies: [any Hashable & Sendable] = []
    /// What the next calls fail with.
    var failure: APIError?
    /// How long every call takes.
    var delay: Duration = .zero
    private(set) var followers = 0
    private(set) var endedFollowers = 0
    private var streams: [AsyncThrowingStream<MigrationStatus, any Error>.Continuation] = []

    func received(_ expected: [any Hashable & Sendable]) -> Bool { bodies.map { AnyHashable($0) } == expected.map { AnyHashable($0) } }
    /// The same of the last ones.
    func received(_ expected: [any Hashable & Sendable], last count: Int) -> Bool {
        bodies.suffix(count).map { AnyHashable($0) } == expected.map { AnyHashable($0) }
    }
    func fail(with error: APIError?) { failure = error }

    /// What a validation does after it began.
    enum HeldValidation { case endsWhenCancelled, goesOn }
    private var offered = Samples.validationOffer
    private var validation = Samples.validation
    private var heldValidation: HeldValidation?
    private var validationStreams: [AsyncThrowingStream<ValidationStatus, any Error>.Continuation] = []
    func offer(_ offer: ValidationOffer) { offered = offer }
    /// Every validation has ended at once, with this.
    func validate(with status: ValidationStatus) { validation = status }
    func holdValidations(_ how: HeldValidation) {
        heldValidation = how
        validation.phase = .testing
        validation.verdict = nil
    }
    func take(_ delay: Duration) { self.delay = delay }
    /// Whether whoever follows events waits for more.
    private var holdsEvents = false
    func holdEvents() { holdsEvents = true }

    private func answer<Value: Sendable>(
        _ value: Value, _ body: (any Hashable & Sendable)? = nil, _ name: String = #function
    ) async throws(APIError) -> Value {
        asked.append(name)
        if let body { bodies.append(body) }
        if delay > .zero {
            do { try await Task.sleep(for: delay) } catch { throw APIError(.failed, "cancelled") }
        }
        if let failure { throw failure }
        return value
    }

    func nodes() async throws(APIError) -> [NodeStatus] { try await answer(Samples.nodeStatuses) }
    func machines() async throws(APIError) -> [VMStatus] { try await answer([Samples.vmStatus]) }
    func machine(_ name: VMName) async throws(APIError) -> VMStatus { try await answer(Samples.vmStatus, name) }
    func createMachine(_ request: CreateMachineRequest) async throws(APIError) -> VMStatus {
        if let refusal { throw refusal }
        return try await answer(Samples.vmStatus, request)
    }
    /// What new machines are refused with.
    private var refusal: APIError?
    func refuseMachines(with error: APIError?) { refusal = error }
    func deleteMachine(_ name: VMName) async throws(APIError) { try await answer((), name) }
    func changeMachine(_ name: VMName, _ request: ChangeMachineRequest) async throws(APIError) -> VMStatus {
        try await answer(Samples.vmStatus, request)
    }
    func backUpMachine(_ name: VMName, _ request: BackupRequest) async throws(APIError) -> MachineBackup {
        let backup = try await answer(Samples.backup, request)
        guard heldBackup != nil else { return backup }
        heldBackup = true
        while heldBackup == true {
            do { try await Task.sleep(for: .milliseconds(5)) } catch { throw APIError(.failed, "cancelled") }
        }
        throw APIError(.refused, "The backup of \(name) was ended by anna.")
    }
    /// Whether one goes on, until it is cancelled; nil: they end at once.
    private var heldBackup: Bool?
    func holdBackups() { heldBackup = false }
    func cancelBackup(of name: VMName) async throws(APIError) {
        try await answer((), name)
        if heldBackup == false { throw APIError(.refused, "\(name) is not being backed up.") }
        heldBackup = heldBackup.map { _ in false }
    }
    func moveDisks(of name: VMName, _ request: MoveDisksRequest) async throws(APIError) -> VMStatus {
        try await answer(Samples.vmStatus, request)
    }
    func snapshots(of name: VMName) async throws(APIError) -> [MachineSnapshot] { try await answer([Samples.snapshot], name) }
    func takeSnapshot(of name: VMName, _ request: SnapshotRequest) async throws(APIError) -> MachineSnapshot {
        try await answer(Samples.snapshot, request)
    }
    func deleteSnapshot(_ snapshot: SnapshotName, of name: VMName) async throws(APIError) { _ = try await answer(true, snapshot) }
    func revertMachine(_ name: VMName, to snapshot: SnapshotName) async throws(APIError) -> VMStatus {
        try await answer(Samples.vmStatus, snapshot)
    }
    func deletedMachines() async throws(APIError) -> [DeletedMachineStatus] { try await answer([Samples.deletedMachine]) }
    func restoreMachine(_ id: UUID, _ request: RestoreMachineRequest) async throws(APIError) -> VMStatus {
        try await answer(Samples.vmStatus, request)
    }
    func discardMachine(_ id: UUID) async throws(APIError) { try await answer((), id) }
    func beginUpload(_ request: UploadRequest) async throws(APIError) -> FileUpload { try await answer(Samples.upload, request) }
    func addToUpload(_ id: UUID, from offset: UInt64, _ piece: BinaryContent) async throws(APIError) -> FileUpload {
        try await answer(Samples.upload, piece)
    }
    func endUpload(_ id: UUID) async throws(APIError) { try await answer((), id) }
    func images() async throws(APIError) -> [ImageStatus] { try await answer([Samples.image]) }
    func addImage(_ request: AddImageRequest) async throws(APIError) -> ImageStatus { try await answer(Samples.image, request) }
    func removeImage(_ name: ImageName) async throws(APIError) { try await answer((), name) }
    func changeRoom(_ order: RoomOrder) async throws(APIError) -> RoomGrant { try await answer(Samples.roomGrant, order) }
    func setPolicy(of name: VMName, _ policy: MachinePolicy) async throws(APIError) -> VMStatus {
        try await answer(Samples.vmStatus, policy)
    }
    func balance() async throws(APIError) -> [BalanceMove] { try await answer([Samples.balanceMove]) }
    func startMachine(_ name: VMName) async throws(APIError) -> VMStatus { try await answer(Samples.vmStatus, name) }
    func stopMachine(_ name: VMName, force: Bool) async throws(APIError) -> VMStatus {
        try await answer(Samples.vmStatus, StopMachineRequest(force: force))
    }
    func planMigration(_ order: MigrationOrder) async throws(APIError) -> MigrationPlan { try await answer(Samples.plan, order) }
    func planMigrations(of name: VMName, _ request: PlanMigrationsRequest) async throws(APIError) -> [DestinationPlan] {
        try await answer(Samples.plans, request)
    }
    func startMigration(_ order: MigrationOrder) async throws(APIError) -> MigrationStatus { try await answer(Samples.migration, order) }
    /// What whoever follows a migration only then is told.
    private var cancelled: MigrationStatus?
    func cancelMigration(of vm: VMName) async throws(APIError) -> MigrationStatus {
        let status = try await answer(Samples.cancelledMigration, vm)
        cancelled = status
        finishStreams(with: status)
        return status
    }
    func migrations() async throws(APIError) -> [MigrationStatus] { try await answer([Samples.endedMigration]) }
    private(set) var channels: [FakeChannel] = []
    /// Whether machines print without end.
    private var isFlooding = false
    func floodChannels() { isFlooding = true }
    func openChannel(_ kind: MachineChannelKind, of name: VMName, isPassedOn: Bool) async throws(APIError) -> any MachineChannel {
        let channel = try await answer(FakeChannel(isFlooding: isFlooding), "\(kind) of \(name)\(isPassedOn ? ", passed on" : "")")
        channels.append(channel)
        return channel
    }
    func disks() async throws(APIError) -> [SharedDiskStatus] { try await answer([Samples.diskStatus]) }
    func initializeDisk(_ request: InitializeDiskRequest) async throws(APIError) -> SharedDiskStatus {
        try await answer(Samples.diskStatus, request)
    }

    func growVolume(_ request: VolumeRequest) async throws(APIError) -> SharedDiskStatus { try await answer(Samples.diskStatus, request) }
    func drainVolume(_ request: DrainVolumeRequest) async throws(APIError) -> SharedDiskStatus {
        try await answer(Samples.diskStatus, request)
    }
    func resumeVolume(_ request: VolumeRequest) async throws(APIError) -> SharedDiskStatus { try await answer(Samples.diskStatus, request) }
    func removeVolume(_ request: VolumeRequest) async throws(APIError) { _ = try await answer(NoContent(), request) }
    func performVolumeStep(_ request: VolumeStepRequest) async throws(APIError) { _ = try await answer(NoContent(), request) }

    func facts() async throws(APIError) -> NodeFacts { try await answer(Samples.facts) }
    func ownMachines() async throws(APIError) -> [VMStatus] { try await answer([Samples.vmStatus]) }
    func ownMigrations() async throws(APIError) -> [MigrationStatus] { try await answer([Samples.migration]) }
    func load() async throws(APIError) -> NodeLoad { try await answer(Samples.load) }
    func metrics() async throws(APIError) -> MetricsPage { try await answer(Samples.metrics) }
    func allocate(_ request: AllocationRequest) async throws(APIError) -> VirtualMachine { try await answer(Samples.machine, request) }
    func release(_ machine: VirtualMachine) async throws(APIError) { try await answer((), machine) }
    func checkIncoming(_ offer: IncomingOffer) async throws(APIError) -> IncomingCheck { try await answer(Samples.check, offer) }
    func prepareIncoming(_ offer: IncomingOffer) async throws(APIError) -> IncomingReady { try await answer(Samples.ready, offer) }
    func resumeIncoming(_ request: ResumeRequest) async throws(APIError) -> ResumeReply { try await answer(Samples.resumed, request) }
    func deliverFrames(_ request: FrameDelivery) async throws(APIError) -> FrameReply { try await answer(Samples.delivered, request) }
    func recoverIncoming(_ migration: UUID) async throws(APIError) -> IncomingReady { try await answer(Samples.ready, migration) }
    func discardIncoming(_ migration: UUID, reason: String) async throws(APIError) {
        try await answer((), DiscardRequest(reason: reason))
    }
    func incomingState(_ migration: UUID) async throws(APIError) -> IncomingState { try await answer(Samples.incoming, migration) }
    func fence(_ order: FenceOrder) async throws(APIError) -> FenceReply { try await answer(Samples.fenceReply, order) }
    func openLinkTest() async throws(APIError) -> LinkTestReady { try await answer(Samples.linkTest) }

    func membership() async throws(APIError) -> Membership { try await answer(Samples.membership) }
    func makeToken(_ request: TokenRequest) async throws(APIError) -> TokenReply { try await answer(Samples.tokenReply, request) }
    func createCluster(_ request: CreateClusterRequest) async throws(APIError) -> ClusterChange {
        try await answer(Samples.change, request)
    }
    func addNode(_ request: AddNodeRequest) async throws(APIError) -> ClusterChange { try await answer(Samples.change, request) }
    func evictNode(_ node: NodeName, _ request: ForceRequest) async throws(APIError) -> ClusterChange {
        try await answer(Samples.change, request)
    }
    func stopNode(_ node: NodeName, _ request: ForceRequest) async throws(APIError) -> ClusterChange {
        try await answer(Samples.change, request)
    }
    func startNode(_ node: NodeName) async throws(APIError) -> ClusterChange { try await answer(Samples.change, node) }
    func pauseNode(_ node: NodeName, _ request: PauseNodeRequest) async throws(APIError) -> ClusterChange {
        try await answer(Samples.change, request)
    }
    func resumeNode(_ node: NodeName, _ request: ResumeNodeRequest) async throws(APIError) -> ClusterChange {
        try await answer(Samples.change, request)
    }
    func fenceNode(_ node: NodeName) async throws(APIError) -> ClusterChange { try await answer(Samples.change, node) }
    func confirmNodeOff(_ node: NodeName) async throws(APIError) -> ClusterChange { try await answer(Samples.change, node) }
    func shutDownCluster() async throws(APIError) -> ClusterChange { try await answer(Samples.change) }
    func updateCluster(_ request: UpdateClusterRequest) async throws(APIError) -> ClusterUpdateStatus {
        try await answer(Samples.updateStatus, request)
    }
    func updateStatus() async throws(APIError) -> ClusterUpdateStatus { try await answer(Samples.updateStatus) }
    func cancelUpdate() async throws(APIError) -> ClusterUpdateStatus { try await answer(Samples.updateStatus) }
    func hostUpdate() async throws(APIError) -> HostUpdate { try await answer(Samples.hostUpdate) }
    func work(_ order: HostWork) async throws(APIError) { try await answer((), order) }
    func destroyCluster(_ request: DestroyClusterRequest) async throws(APIError) -> ClusterChange {
        try await answer(Samples.change, request)
    }
    /// A change that goes on, then the same when it ended.
    func followChange(_ id: UUID) async throws(APIError) -> AsyncThrowingStream<ClusterChange, any Error> {
        _ = try await answer((), id)
        return AsyncThrowingStream { stream in
            stream.yield(Samples.change)
            stream.yield(Samples.endedChange)
            stream.finish()
        }
    }

    private var report = Samples.report
    /// The node sees no majority.
    func closePartition() { report.isOpen = false }
    func clusterStatus() async throws(APIError) -> ClusterStatusReport { try await answer(report) }
    func backUpCluster() async throws(APIError) -> ClusterBackupFile { try await answer(Samples.clusterBackup) }
    func restoreCluster(_ request: RestoreClusterRequest) async throws(APIError) -> ClusterChange {
        try await answer(Samples.change, request)
    }
    func backupPlans() async throws(APIError) -> [BackupPlanStatus] { try await answer([Samples.backupPlan]) }
    func setBackupPlan(_ request: SetBackupPlanRequest) async throws(APIError) -> [BackupPlanStatus] {
        try await answer([Samples.backupPlan], request)
    }
    func removeBackupPlan(_ name: BackupPlanName) async throws(APIError) -> [BackupPlanStatus] { try await answer([], name) }
    func runBackupPlan(_ name: BackupPlanName) async throws(APIError) -> [BackupPlanStatus] {
        try await answer([Samples.backupPlan], name)
    }
    func backupKey() async throws(APIError) -> BackupKey { try await answer(BackupKey(key: Secret("fir-tree"))) }
    func keptBackups(of machine: VMName) async throws(APIError) -> [KeptBackup] { try await answer([Samples.keptBackup], machine) }
    func restoreBackup(_ request: RestoreBackupRequest) async throws(APIError) -> VMStatus { try await answer(Samples.vmStatus, request) }
    func restoreFiles(_ request: RestoreFilesRequest) async throws(APIError) -> RestoredFiles {
        try await answer(Samples.restoredFiles, request)
    }
    func verifyBackup(_ request: VerifyBackupRequest) async throws(APIError) -> BackupVerification {
        try await answer(Samples.verification, request)
    }
    func lastVerification(of machine: VMName) async throws(APIError) -> BackupVerification {
        try await answer(Samples.verification, machine)
    }
    func repositories() async throws(APIError) -> [RepositoryStatus] { try await answer([Samples.repository]) }
    func previewBackupPlan(_ request: SetBackupPlanRequest) async throws(APIError) -> BackupPlanPreview {
        try await answer(Samples.planPreview, request)
    }
    func selectBackup(_ selection: BackupSelection) async throws(APIError) -> KeptBackup {
        try await answer(Samples.keptBackup, selection)
    }
    func addRepository(_ access: RepositoryAccess) async throws(APIError) -> RepositoryStatus {
        try await answer(Samples.repository, access)
    }
    func removeRepository(_ request: RemoveRepositoryRequest) async throws(APIError) -> [RepositoryStatus] {
        try await answer([Samples.repository], request)
    }
    func checkRepository(_ request: CheckRepositoryRequest) async throws(APIError) -> RepositoryStatus {
        try await answer(Samples.repository, request)
    }
    func recoverCluster(_ request: RecoverClusterRequest) async throws(APIError) -> ClusterChange {
        try await answer(Samples.change, request)
    }
    func probeRepository(_ access: RepositoryAccess) async throws(APIError) -> RepositoryProbe {
        try await answer(Samples.repositoryProbe, access)
    }
    func networks() async throws(APIError) -> [NetworkStatus] { try await answer([Samples.network]) }
    func setNetwork(_ network: ClusterNetwork) async throws(APIError) -> [NetworkStatus] { try await answer([Samples.network], network) }
    func removeNetwork(_ name: NetworkName) async throws(APIError) -> [NetworkStatus] { try await answer([], name) }
    func changeHostNetwork(_ request: HostNetworkRequest) async throws(APIError) -> HostNetworkReport {
        try await answer(Samples.hostNetwork, request)
    }
    func backUp(_ machine: VMName, by plan: BackupPlanName) async throws(APIError) { try await answer((), plan) }
    func setMemory(_ request: SetMemoryRequest) async throws(APIError) -> ClusterStatusReport {
        try await answer(Samples.report, request)
    }
    func setQuorum(_ request: SetQuorumRequest) async throws(APIError) -> ClusterStatusReport {
        try await answer(Samples.report, request)
    }
    func forceQuorum(_ request: ForceQuorumRequest) async throws(APIError) -> ClusterStatusReport {
        try await answer(Samples.report, request)
    }
    func setWitness(_ request: SetWitnessRequest) async throws(APIError) -> ClusterChange {
        try await answer(Samples.change, request)
    }
    func events(after: UInt64) async throws(APIError) -> [ClusterEvent] { try await answer(Samples.events, after) }
    func fencing() async throws(APIError) -> FencingReport { try await answer(Samples.fencing) }
    func setFencingOrder(_ request: FencingOrderRequest) async throws(APIError) -> FencingReport {
        try await answer(Samples.fencing, request)
    }
    func setFenceDevice(of node: NodeName, _ request: FenceDeviceRequest) async throws(APIError) -> FencingReport {
        try await answer(Samples.fencing, request)
    }
    func testFenceDevice(of node: NodeName) async throws(APIError) -> [FenceDeviceAnswer] { try await answer(Samples.fenceAnswers, node) }
    func fenceAgent(_ name: String) async throws(APIError) -> FenceAgentFacts { try await answer(FenceAgentFacts(options: ["ip"]), name) }
    func askFenceDevice(of node: NodeName) async throws(APIError) -> FenceDeviceAnswer { try await answer(Samples.fenceAnswers[0], node) }
    func events(before: UInt64) async throws(APIError) -> [ClusterEvent] { try await answer(Samples.events, before) }
    func loads() async throws(APIError) -> [NodeLoad] { try await answer([Samples.load]) }
    func loadHistory(of subject: String, hours: UInt64) async throws(APIError) -> LoadHistory { try await answer(Samples.history) }
    func ownLoadHistory(of id: UUID, hours: UInt64) async throws(APIError) -> LoadHistory { try await answer(Samples.history) }
    func capacity() async throws(APIError) -> [CapacityWarning] { try await answer([Samples.capacity]) }
    func evidence() async throws(APIError) -> [HostEvidence] { try await answer([Samples.evidence]) }
    func ownEvidence() async throws(APIError) -> HostEvidence { try await answer(Samples.evidence) }
    func tasks() async throws(APIError) -> [ClusterTask] { try await answer([Samples.task]) }
    func ownTasks() async throws(APIError) -> [ClusterTask] { try await answer([Samples.task]) }
    func users() async throws(APIError) -> [UserStatus] { try await answer([Samples.user]) }
    func setUser(_ name: UserName, _ request: UserRequest) async throws(APIError) -> UserStatus {
        requesters.append(Requester.name)
        return try await answer(Samples.user, request)
    }
    func removeUser(_ name: UserName) async throws(APIError) { try await answer((), name) }
    func setSecondFactor(of name: UserName, _ request: SecondFactorRequest) async throws(APIError) -> RecoveryWords {
        try await answer(Samples.recoveryWords, request)
    }
    func removeSecondFactor(of name: UserName) async throws(APIError) { try await answer((), name) }
    func makeAccessToken(of name: UserName, _ request: AccessTokenRequest) async throws(APIError) -> AccessTokenReply {
        try await answer(Samples.tokenOfUser, request)
    }
    func removeAccessToken(_ label: TokenLabel, of name: UserName) async throws(APIError) { try await answer((), label) }
    func signOn() async throws(APIError) -> SignOnReport { try await answer(SignOnReport(provider: Samples.provider)) }
    func setSignOn(_ request: SignOnRequest) async throws(APIError) -> SignOnReport {
        try await answer(SignOnReport(provider: request.provider), request)
    }
    func doors() async throws(APIError) -> [ConsoleDoor] { try await answer([Samples.door]) }
    /// For whom users were changed.
    private(set) var requesters: [String?] = []
    func receivers() async throws(APIError) -> [ReceiverStatus] { try await answer(Samples.receivers) }
    func setReceiver(_ request: SetReceiverRequest) async throws(APIError) -> [ReceiverStatus] {
        try await answer(Samples.receivers, request)
    }
    func removeReceiver(_ name: ReceiverName) async throws(APIError) -> [ReceiverStatus] { try await answer(Samples.receivers, name) }
    func testReceiver(_ name: ReceiverName) async throws(APIError) -> [ReceiverAnswer] { try await answer(Samples.receiverAnswers, name) }
    func tryReceiver(_ name: ReceiverName) async throws(APIError) -> ReceiverAnswer { try await answer(Samples.receiverAnswers[0], name) }
    func noteEvent(_ request: NoteEventRequest) async throws(APIError) {
        notes.append("\(request.sentence) By: \(Requester.name ?? "root").")
        try await answer((), request)
    }
    /// What stands in the history since, with who asked.
    private(set) var notes: [String] = []
    func followEvents(after: UInt64) async throws(APIError) -> AsyncThrowingStream<ClusterEvent, any Error> {
        _ = try await answer((), after)
        return AsyncThrowingStream { stream in
            for event in Samples.events { stream.yield(event) }
            if !holdsEvents { stream.finish() }
        }
    }

    func validationOffer() async throws(APIError) -> ValidationOffer { try await answer(offered) }
    func startValidation(_ request: StartValidationRequest) async throws(APIError) -> ValidationStatus {
        try await answer(validation, request)
    }
    func followValidation(_ id: UUID) async throws(APIError) -> AsyncThrowingStream<ValidationStatus, any Error> {
        _ = try await answer((), id)
        let (stream, continuation) = AsyncThrowingStream<ValidationStatus, any Error>.makeStream()
        continuation.yield(validation)
        if heldValidation == nil { continuation.finish() } else { validationStreams.append(continuation) }
        return stream
    }
    func cancelValidation(_ id: UUID) async throws(APIError) -> ValidationStatus {
        if heldValidation == .endsWhenCancelled {
            validation.phase = .ended
            validation.verdict = .cancelled
            for stream in validationStreams {
                stream.yield(validation)
                stream.finish()
            }
        }
        return try await answer(validation, id)
    }
    func validationReport(_ id: UUID) async throws(APIError) -> ValidationRun { try await answer(Samples.validationRun, id) }
    func keptReports() async throws(APIError) -> [KeptReport] { try await answer(Samples.keptReports) }
    func fetchReports(_ notice: ReportNotice) async throws(APIError) { try await answer((), notice) }
    func probe(_ request: ProbeRequest) async throws(APIError) -> ProbeReply { try await answer(Samples.probeReply, request) }
    func probeFree(_ request: FreeProbeRequest) async throws(APIError) -> ProbeReply { try await answer(Samples.probeReply, request) }

    func corosyncFiles() async throws(APIError) -> CorosyncFilesReply { try await answer(Samples.corosyncFiles) }
    func changeMembership(_ order: MemberOrder) async throws(APIError) { try await answer((), order) }
    func prepareJoin(_ request: JoinPreparation) async throws(APIError) -> JoinOffer { try await answer(Samples.joinOffer, request) }
    func deliverMembership(_ request: MembershipDelivery) async throws(APIError) { try await answer((), request) }
    func activateMembership(_ request: JoinOrder) async throws(APIError) { try await answer((), request) }
    func joinState(_ request: JoinOrder) async throws(APIError) -> JoinState { try await answer(Samples.joinState, request) }
    func abortJoin(_ request: JoinOrder) async throws(APIError) { try await answer((), request) }

    /// Sends one status at once; the rest when the test says so.
    func followMigration(_ id: UUID) async throws(APIError) -> AsyncThrowingStream<MigrationStatus, any Error> {
        _ = try await answer((), id)
        let (stream, continuation) = AsyncThrowingStream<MigrationStatus, any Error>.makeStream()
        continuation.onTermination = { [weak self] _ in
            Task { await self?.followerEnded() }
        }
        continuation.yield(cancelled ?? Samples.migration)
        followers += 1
        if cancelled == nil { streams.append(continuation) } else { continuation.finish() }
        return stream
    }
    private func followerEnded() { endedFollowers += 1 }

    func finishStreams(with last: MigrationStatus = Samples.endedMigration, throwing error: APIError? = nil) {
        for stream in streams {
            if let error {
                stream.finish(throwing: error)
            } else {
                stream.yield(last)
                stream.finish()
            }
        }
        streams = []
    }

    /// Waits until so many followers have come, at most five seconds.
    func waitForFollowers(_ count: Int) async -> Bool {
        for _ in 0..<500 where followers < count { try? await Task.sleep(for: .milliseconds(10)) }
        return followers >= count
    }

    /// Waits until as many followers have ended, at most five seconds.
    func waitForEndedFollowers(_ count: Int) async -> Bool {
        for _ in 0..<500 where endedFollowers < count { try? await Task.sleep(for: .milliseconds(10)) }
        return endedFollowers >= count
    }
}

import ClusterAPI
import ClusterModel
import Foundation

/// Shorthands for the most frequent calls. Use `call` for all other endpoints.
extension NodeClient {
    /// Calls ``Endpoints/machines``.
    public func machines() async throws(APIError) -> [VMStatus] { try await call(Endpoints.machines) }
    /// Calls ``Endpoints/machine``.
    public func machine(_ name: VMName) async throws(APIError) -> VMStatus { try await call(Endpoints.machine, name) }
    /// Calls ``Endpoints/createMachine``.
    public func createMachine(_ request: CreateMachineRequest) async throws(APIError) -> VMStatus {
        try await call(Endpoints.createMachine, body: request)
    }
    /// Calls ``Endpoints/deleteMachine``.
    public func deleteMachine(_ name: VMName) async throws(APIError) { try await call(Endpoints.deleteMachine, name) }
    /// Calls ``Endpoints/changeMachine``.
    public func changeMachine(_ name: VMName, _ request: ChangeMachineRequest) async throws(APIError) -> VMStatus {
        try await call(Endpoints.changeMachine, name, body: request)
    }
    /// Calls ``Endpoints/images``.
    public func images() async throws(APIError) -> [ImageStatus] { try await call(Endpoints.images) }
    /// Calls ``Endpoints/startMachine``.
    public func startMachine(_ name: VMName) async throws(APIError) -> VMStatus {
        try await call(Endpoints.startMachine, name)
    }
    /// Calls ``Endpoints/setPolicy``.
    public func setPolicy(of name: VMName, _ policy: MachinePolicy) async throws(APIError) -> VMStatus {
        try await call(Endpoints.setPolicy, name, body: policy)
    }
    /// Calls ``Endpoints/stopMachine``.
    public func stopMachine(_ name: VMName, force: Bool) async throws(APIError) -> VMStatus {
        try await call(Endpoints.stopMachine, name, body: StopMachineRequest(force: force))
    }
    /// Calls ``Endpoints/planMigration``.
    public func planMigration(_ order: MigrationOrder) async throws(APIError) -> MigrationPlan {
        try await call(Endpoints.planMigration, order.vm, body: order)
    }
    /// Calls ``Endpoints/cancelMigration``.
    public func cancelMigration(of vm: VMName) async throws(APIError) -> MigrationStatus {
        try await call(Endpoints.cancelMigration, vm)
    }
    /// Calls ``Endpoints/migrations``.
    public func migrations() async throws(APIError) -> [MigrationStatus] { try await call(Endpoints.migrations) }
    /// Calls ``Endpoints/followMigration``.
    public func followMigration(_ id: UUID) async throws(APIError) -> AsyncThrowingStream<MigrationStatus, any Error> {
        try await follow(Endpoints.followMigration, id)
    }
    /// Calls ``Endpoints/membership``.
    public func membership() async throws(APIError) -> Membership { try await call(Endpoints.membership) }
    /// Calls ``Endpoints/clusterStatus``.
    public func clusterStatus() async throws(APIError) -> ClusterStatusReport { try await call(Endpoints.clusterStatus) }
    /// Calls ``Endpoints/events``.
    public func events(after: UInt64) async throws(APIError) -> [ClusterEvent] { try await call(Endpoints.events, after) }
    /// Calls ``Endpoints/tasks``.
    public func tasks() async throws(APIError) -> [ClusterTask] { try await call(Endpoints.tasks) }
}

/// Lets a component use another node in place of a local service.
extension NodeClient: MachineOperations, HostOperations, MemberOperations {
    /// Calls ``Endpoints/nodes``.
    public func nodes() async throws(APIError) -> [NodeStatus] { try await call(Endpoints.nodes) }
    /// Calls ``Endpoints/disks``.
    public func disks() async throws(APIError) -> [SharedDiskStatus] { try await call(Endpoints.disks) }
    /// Calls ``Endpoints/facts``.
    public func facts() async throws(APIError) -> NodeFacts { try await call(Endpoints.facts) }
    /// Calls ``Endpoints/ownMigrations``.
    public func ownMigrations() async throws(APIError) -> [MigrationStatus] { try await call(Endpoints.ownMigrations) }
    /// Calls ``Endpoints/startMigration``.
    public func startMigration(_ order: MigrationOrder) async throws(APIError) -> MigrationStatus {
        try await call(Endpoints.startMigration, order.vm, body: order)
    }
    /// Calls ``Endpoints/fence``.
    public func fence(_ order: FenceOrder) async throws(APIError) -> FenceReply { try await call(Endpoints.fence, body: order) }
    /// Calls ``Endpoints/ownMachines``.
    public func ownMachines() async throws(APIError) -> [VMStatus] { try await call(Endpoints.ownMachines) }
    /// Calls ``Endpoints/ownMachine``.
    public func ownMachine(_ name: VMName) async throws(APIError) -> VMStatus? {
        do { return try await call(Endpoints.ownMachine, name).first } catch {
            // During a rolling update, a node with release 0.5.0 lacks the endpoint.
            guard error.code == .notFound else { throw error }
            return try await ownMachines().first { $0.machine.name == name }
        }
    }
    /// Calls ``Endpoints/prepareIncoming``.
    public func prepareIncoming(_ offer: IncomingOffer) async throws(APIError) -> IncomingReady {
        try await call(Endpoints.prepareIncoming, body: offer)
    }
    /// Calls ``Endpoints/resumeIncoming``.
    public func resumeIncoming(_ request: ResumeRequest) async throws(APIError) -> ResumeReply {
        try await call(Endpoints.resumeIncoming, request.migration, body: request)
    }
    /// Calls ``Endpoints/deliverFrames``.
    public func deliverFrames(_ request: FrameDelivery) async throws(APIError) -> FrameReply {
        try await call(Endpoints.deliverFrames, request.migration, body: request)
    }
    /// Calls ``Endpoints/deliverBitmaps``.
    public func deliverBitmaps(_ request: BitmapDelivery) async throws(APIError) {
        try await call(Endpoints.deliverBitmaps, request.migration, body: request)
    }
    /// Calls ``Endpoints/recoverIncoming``.
    public func recoverIncoming(_ migration: UUID) async throws(APIError) -> IncomingReady {
        try await call(Endpoints.recoverIncoming, migration)
    }
    /// Calls ``Endpoints/discardIncoming``.
    public func discardIncoming(_ migration: UUID, reason: String) async throws(APIError) {
        try await call(Endpoints.discardIncoming, migration, body: DiscardRequest(reason: reason))
    }
    /// Calls ``Endpoints/incomingState``.
    public func incomingState(_ migration: UUID) async throws(APIError) -> IncomingState {
        try await call(Endpoints.incomingState, migration)
    }
    /// Calls ``Endpoints/openLinkTest``.
    public func openLinkTest() async throws(APIError) -> LinkTestReady { try await call(Endpoints.openLinkTest) }
    /// Calls ``Endpoints/hostUpdate``.
    public func hostUpdate() async throws(APIError) -> HostUpdate { try await call(Endpoints.hostUpdate) }
    /// Calls ``Endpoints/workOnHost``.
    public func work(_ order: HostWork) async throws(APIError) { try await call(Endpoints.workOnHost, body: order) }
    /// Calls ``Endpoints/changeMembership``.
    public func changeMembership(_ order: MemberOrder) async throws(APIError) {
        try await call(Endpoints.changeMembership, body: order)
    }
}

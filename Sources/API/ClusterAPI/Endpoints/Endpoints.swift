import ClusterModel
import Validation

/// The table of everything that can be asked of a node over HTTP.
///
/// A new call is a line here, also in ``all``; its function in one of the protocols of ``NodeOperations``, which `NodeService` answers and
/// `NodeClient` passes on; and a line in `Routes`, which joins the two. The types that it takes and returns conform to `Described`. The table is
/// checked against the routes, and each type's description against what it is decoded from.
public enum Endpoints {
    public static let openAPI = Endpoint<NoContent, OpenAPIDocument>(
        .get, "/openapi.json", "This description", for: .operators, deadline: .seconds(5))
    public static let ping = Endpoint<NoContent, NoContent>(
        .get, "/v1/ping", "Nothing: says that the node answers, and opens a connection for calls to come", for: .operators,
        deadline: .seconds(5))

    // Operators.
    public static let nodes = Endpoint<NoContent, [NodeStatus]>(
        .get, "/v1/nodes", "Every configured node", for: .operators, deadline: .seconds(10))
    public static let machines = Endpoint<NoContent, [VMStatus]>(
        .get, "/v1/machines", "Every machine of the cluster, sorted by name", for: .operators, deadline: .seconds(10))
    public static let createMachine = Endpoint<CreateMachineRequest, VMStatus>(
        .post, "/v1/machines", "Create a machine; it is left stopped", for: .operators, deadline: .seconds(3_600), mayBeLeft: true)
    public static let machine = Endpoint<NoContent, VMStatus>(
        .get, "/v1/machines/{name}", "One machine", for: .operators, deadline: .seconds(10))
    public static let changeMachine = Endpoint<ChangeMachineRequest, VMStatus>(
        .post, "/v1/machines/{name}/definition", "Change what a machine is; what needs a restart waits for it", for: .operators,
        deadline: .seconds(600), mayBeLeft: true)
    public static let backUpMachine = Endpoint<BackupRequest, MachineBackup>(
        .post, "/v1/machines/{name}/backup", "Copy a machine into files on the node that owns it; it may run meanwhile", for: .operators,
        role: .administrator, deadline: .seconds(36_000), mayBeLeft: true)
    public static let cancelBackup = Endpoint<NoContent, NoContent>(
        .delete, "/v1/machines/{name}/backup", "End a backup that goes on, and remove what there is of it", for: .operators,
        deadline: .seconds(60))
    public static let moveDisks = Endpoint<MoveDisksRequest, VMStatus>(
        .post, "/v1/machines/{name}/move-disks", "Move a machine's disks to another volume; it may run meanwhile", for: .operators,
        deadline: .seconds(36_000), mayBeLeft: true)
    public static let snapshots = Endpoint<NoContent, [MachineSnapshot]>(
        .get, "/v1/machines/{name}/snapshots", "What a machine's thin disks keep of earlier times, the oldest first", for: .operators,
        deadline: .seconds(60))
    public static let takeSnapshot = Endpoint<SnapshotRequest, MachineSnapshot>(
        .post, "/v1/machines/{name}/snapshots", "Keep what a machine's disks hold now; all of them must be thin", for: .operators,
        deadline: .seconds(60), mayBeLeft: true)
    public static let deleteSnapshot = Endpoint<NoContent, NoContent>(
        .delete, "/v1/machines/{name}/snapshots/{snapshot}", "Forget what a machine's disks held then", for: .operators,
        deadline: .seconds(600), mayBeLeft: true)
    public static let revertMachine = Endpoint<NoContent, VMStatus>(
        .post, "/v1/machines/{name}/snapshots/{snapshot}/revert",
        "Have the disks of a stopped machine hold again what they held then; what is newer is lost", for: .operators,
        deadline: .seconds(600), mayBeLeft: true)
    public static let deletedMachines = Endpoint<NoContent, [DeletedMachineStatus]>(
        .get, "/v1/deleted-machines", "Deleted machines that can be had back, the newest first", for: .operators, deadline: .seconds(5))
    public static let restoreMachine = Endpoint<RestoreMachineRequest, VMStatus>(
        .post, "/v1/deleted-machines/{id}/restore", "Make a deleted machine one again; it is left stopped", for: .operators,
        deadline: .seconds(60), mayBeLeft: true)
    public static let discardMachine = Endpoint<NoContent, NoContent>(
        .delete, "/v1/deleted-machines/{id}", "Take back the room of a deleted machine, which cannot be restored then", for: .operators,
        deadline: .seconds(60), mayBeLeft: true)
    public static let images = Endpoint<NoContent, [ImageStatus]>(
        .get, "/v1/images", "Disk images that the cluster keeps, by name", for: .operators, deadline: .seconds(5))
    public static let addImage = Endpoint<AddImageRequest, ImageStatus>(
        .post, "/v1/images", "Put a disk image onto a volume, from the node that is asked or from a web server", for: .operators,
        role: .administrator,
        deadline: .seconds(3_600), mayBeLeft: true)
    public static let beginUpload = Endpoint<UploadRequest, FileUpload>(
        .post, "/v1/uploads", "Begin to send a file to this node, to become an image there, or go on with it", for: .operators,
        role: .administrator, deadline: .seconds(10), isRepeatable: true)
    public static let addToUpload = Endpoint<BinaryContent, FileUpload>(
        .post, "/v1/uploads/{id}/{from}", "Send a piece of the file, or all that is missing, from this byte on", for: .operators,
        role: .administrator, deadline: .seconds(120), isRepeatable: true)
    public static let endUpload = Endpoint<NoContent, NoContent>(
        .delete, "/v1/uploads/{id}", "Give up an upload", for: .operators, role: .administrator, deadline: .seconds(10))
    public static let removeImage = Endpoint<NoContent, NoContent>(
        .delete, "/v1/images/{name}", "Remove an image that no machine has in a drive", for: .operators, role: .administrator,
        deadline: .seconds(60))
    public static let deleteMachine = Endpoint<NoContent, NoContent>(
        .delete, "/v1/machines/{name}", "Delete a stopped machine; its disks are kept until somebody needs their room", for: .operators,
        deadline: .seconds(60), mayBeLeft: true)
    public static let startMachine = Endpoint<NoContent, VMStatus>(
        .post, "/v1/machines/{name}/start", "Start a machine on its owner", for: .operators, deadline: .seconds(60), mayBeLeft: true)
    public static let stopMachine = Endpoint<StopMachineRequest, VMStatus>(
        .post, "/v1/machines/{name}/stop", "Shut a machine down, or end it at once", for: .operators, deadline: .seconds(300),
        mayBeLeft: true)
    public static let setPolicy = Endpoint<MachinePolicy, VMStatus>(
        .post, "/v1/machines/{name}/policy", "Say where and when the cluster runs a machine by itself", for: .operators,
        deadline: .seconds(30))
    public static let planMigration = Endpoint<MigrationOrder, MigrationPlan>(
        .post, "/v1/machines/{name}/migration-plan", "Predict what a migration would cost; nothing is moved", for: .operators,
        role: .reader, deadline: .seconds(60), maxRequestBytes: 64 << 10)
    public static let planMigrations = Endpoint<PlanMigrationsRequest, [DestinationPlan]>(
        .post, "/v1/machines/{name}/migration-plans", "Predict what a migration to each other node would cost; nothing is moved",
        for: .operators, role: .reader, deadline: .seconds(60), maxRequestBytes: 64 << 10)
    public static let startMigration = Endpoint<MigrationOrder, MigrationStatus>(
        .post, "/v1/machines/{name}/migration", "Order a migration; replies once it is accepted or refused", for: .operators,
        deadline: .seconds(30))
    public static let cancelMigration = Endpoint<NoContent, MigrationStatus>(
        .delete, "/v1/machines/{name}/migration", "Cancel the machine's migration; refused once switchover has begun",
        for: .operators, deadline: .seconds(30))
    public static let migrations = Endpoint<NoContent, [MigrationStatus]>(
        .get, "/v1/migrations", "Migrations under way and the last hundred that ended, newest first", for: .operators,
        deadline: .seconds(10))
    public static let followMigration = Endpoint<NoContent, MigrationStatus>(
        .get, "/v1/migrations/{id}/events", "A migration again and again while it changes, until it ended", for: .operators,
        deadline: .seconds(10), replies: .lines)
    public static let screen = Endpoint<NoContent, NoContent>(
        .get, "/v1/machines/{name}/screen", "A machine's screen, in the protocol of VNC", for: .operators, role: .operator,
        deadline: .seconds(10),
        replies: .webSocket)
    public static let serial = Endpoint<NoContent, NoContent>(
        .get, "/v1/machines/{name}/serial", "A machine's first serial port", for: .operators, role: .operator, deadline: .seconds(10),
        replies: .webSocket)
    public static let disks = Endpoint<NoContent, [SharedDiskStatus]>(
        .get, "/v1/disks", "Shared disks that the node sees", for: .operators, deadline: .seconds(30))
    public static let initializeDisk = Endpoint<InitializeDiskRequest, SharedDiskStatus>(
        .post, "/v1/disks/initialize", "Make a disk a Cluster Shared Volume", for: .operators, role: .administrator, deadline: .seconds(120)
    )

    // Nodes among themselves.
    public static let facts = Endpoint<NoContent, NodeFacts>(
        .get, "/v1/peer/facts", "What this node can offer to a machine", for: .peers, deadline: .seconds(2))
    public static let ownMachines = Endpoint<NoContent, [VMStatus]>(
        .get, "/v1/peer/machines", "Machines that this node owns or receives", for: .peers, deadline: .seconds(5))
    public static let ownMigrations = Endpoint<NoContent, [MigrationStatus]>(
        .get, "/v1/peer/migrations", "Migrations that this node sends or has sent", for: .peers, deadline: .seconds(5))
    public static let load = Endpoint<NoContent, NodeLoad>(
        .get, "/v1/peer/load", "How busy this node and its machines are", for: .peers, deadline: .seconds(5))
    public static let allocate = Endpoint<AllocationRequest, VirtualMachine>(
        .post, "/v1/peer/allocations", "Coordinator: give a machine its extents and its ownership record", for: .peers,
        deadline: .seconds(30))
    public static let release = Endpoint<VirtualMachine, NoContent>(
        .post, "/v1/peer/allocations/release", "Coordinator: take back a machine's extents and its ownership record", for: .peers,
        deadline: .seconds(30))
    public static let changeRoom = Endpoint<RoomOrder, RoomGrant>(
        .post, "/v1/peer/room", "Coordinator: give and take room of what is there", for: .peers, deadline: .seconds(60))
    public static let checkIncoming = Endpoint<IncomingOffer, IncomingCheck>(
        .post, "/v1/peer/incoming-check", "What stands in the way of receiving a machine; nothing is built", for: .peers,
        deadline: .seconds(10), isRepeatable: true)
    public static let prepareIncoming = Endpoint<IncomingOffer, IncomingReady>(
        .post, "/v1/peer/incoming", "Build a machine ready to receive memory", for: .peers, deadline: .seconds(30))
    public static let incomingState = Endpoint<NoContent, IncomingState>(
        .get, "/v1/peer/incoming/{migration}", "How far a machine is received", for: .peers, deadline: .seconds(5))
    public static let resumeIncoming = Endpoint<ResumeRequest, ResumeReply>(
        .post, "/v1/peer/incoming/{migration}/resume", "Ownership is committed: run the machine and hand it these frames",
        for: .peers, deadline: .seconds(30), maxRequestBytes: 32 << 20)
    public static let deliverFrames = Endpoint<FrameDelivery, FrameReply>(
        .post, "/v1/peer/incoming/{migration}/frames", "Hand frames to a machine that was resumed here", for: .peers,
        deadline: .seconds(10), maxRequestBytes: 32 << 20)
    public static let recoverIncoming = Endpoint<NoContent, IncomingReady>(
        .post, "/v1/peer/incoming/{migration}/recover", "Post-copy whose link broke: open a new port to go on through", for: .peers,
        deadline: .seconds(10))
    public static let discardIncoming = Endpoint<DiscardRequest, NoContent>(
        .post, "/v1/peer/incoming/{migration}/discard", "The source keeps the machine: throw the half-received one away",
        for: .peers, deadline: .seconds(30))
    public static let fence = Endpoint<FenceOrder, FenceReply>(
        .post, "/v1/peer/fence", "Take a node's right to write to volumes, for a leader that does not reach them", for: .peers,
        deadline: .seconds(10))
    public static let openLinkTest = Endpoint<NoContent, LinkTestReady>(
        .post, "/v1/peer/link-test", "Open a port on the migration address that swallows what comes", for: .peers,
        deadline: .seconds(5))

    // Who belongs to the cluster.
    public static let membership = Endpoint<NoContent, Membership>(
        .get, "/v1/membership", "What this node is to a cluster", for: .operators, deadline: .seconds(5))
    public static let makeToken = Endpoint<TokenRequest, TokenReply>(
        .post, "/v1/membership/token", "Make a token with which another node may take this one into a cluster", for: .root,
        deadline: .seconds(5))
    public static let createCluster = Endpoint<CreateClusterRequest, ClusterChange>(
        .post, "/v1/cluster", "Form a cluster of this node and others", for: .operators, role: .administrator, deadline: .seconds(30),
        maxRequestBytes: 64 << 20)
    public static let addNode = Endpoint<AddNodeRequest, ClusterChange>(
        .post, "/v1/nodes", "Take a node into the cluster", for: .operators, role: .administrator, deadline: .seconds(30))
    public static let evictNode = Endpoint<ForceRequest, ClusterChange>(
        .post, "/v1/nodes/{name}/evict", "Stop a node and remove it from the cluster", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let stopNode = Endpoint<ForceRequest, ClusterChange>(
        .post, "/v1/nodes/{name}/stop", "Stop a member; it stays one", for: .operators, role: .administrator, deadline: .seconds(30))
    public static let startNode = Endpoint<NoContent, ClusterChange>(
        .post, "/v1/nodes/{name}/start", "Start a member that was stopped", for: .operators, role: .administrator, deadline: .seconds(30))
    public static let pauseNode = Endpoint<PauseNodeRequest, ClusterChange>(
        .post, "/v1/nodes/{name}/pause", "Place nothing new on a node, and move its machines away", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let resumeNode = Endpoint<ResumeNodeRequest, ClusterChange>(
        .post, "/v1/nodes/{name}/resume", "Let a paused node take machines again", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let confirmNodeOff = Endpoint<NoContent, ClusterChange>(
        .post, "/v1/nodes/{name}/confirm-off", "Vouch that a lost node is off, so that its machines start elsewhere", for: .operators,
        role: .administrator,
        deadline: .seconds(30))
    /// `apus node fence`.
    public static let fenceNode = Endpoint<NoContent, ClusterChange>(
        .post, "/v1/nodes/{name}/fence", "Fence an isolated node, so that its VMs restart on other nodes", for: .operators,
        role: .administrator, deadline: .seconds(30))
    public static let balance = Endpoint<NoContent, [BalanceMove]>(
        .get, "/v1/cluster/balance", "Moves that would use the nodes more evenly; nothing is moved", for: .operators, deadline: .seconds(10)
    )
    public static let shutDownCluster = Endpoint<NoContent, ClusterChange>(
        .post, "/v1/cluster/shutdown", "Shut down every machine, for hosts that all go off", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let updateCluster = Endpoint<UpdateClusterRequest, ClusterUpdateStatus>(
        .post, "/v1/cluster/update", "Give the hosts new packages, one after the other", for: .root, deadline: .seconds(30))
    public static let updateStatus = Endpoint<NoContent, ClusterUpdateStatus>(
        .get, "/v1/cluster/update", "How far the hosts are with new packages", for: .operators, deadline: .seconds(5))
    public static let cancelUpdate = Endpoint<NoContent, ClusterUpdateStatus>(
        .delete, "/v1/cluster/update", "Update no further host", for: .operators, role: .administrator, deadline: .seconds(30))
    public static let destroyCluster = Endpoint<DestroyClusterRequest, ClusterChange>(
        .post, "/v1/cluster/destroy", "End the cluster; every node belongs to none afterwards", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let followChange = Endpoint<NoContent, ClusterChange>(
        .get, "/v1/cluster/changes/{id}/events", "A change of the cluster again and again while it goes on, until it ended",
        for: .operators, deadline: .seconds(10), replies: .lines)

    public static let changeMembership = Endpoint<MemberOrder, NoContent>(
        .post, "/v1/peer/membership", "Stop, start, or leave the cluster", for: .peers, deadline: .seconds(120),
        isRepeatable: true)
    public static let hostUpdate = Endpoint<NoContent, HostUpdate>(
        .get, "/v1/peer/host-update", "How far this host is with new packages", for: .peers, deadline: .seconds(30))
    public static let workOnHost = Endpoint<HostWork, NoContent>(
        .post, "/v1/peer/host-update", "Look for new packages, install them, or restart this host", for: .peers, deadline: .seconds(30))
    public static let corosyncFiles = Endpoint<NoContent, CorosyncFilesReply>(
        .get, "/v1/peer/corosync", "Corosync's files as this member has them", for: .peers, deadline: .seconds(5))

    // The cluster as a whole.
    public static let clusterStatus = Endpoint<NoContent, ClusterStatusReport>(
        .get, "/v1/cluster", "The cluster as this node sees it: votes, witness, what may fail next", for: .operators, deadline: .seconds(5))
    public static let setQuorum = Endpoint<SetQuorumRequest, ClusterStatusReport>(
        .post, "/v1/cluster/quorum", "Change how quorum is counted", for: .operators, role: .administrator, deadline: .seconds(30))
    public static let setMemory = Endpoint<SetMemoryRequest, ClusterStatusReport>(
        .post, "/v1/cluster/memory", "Say how much of their memory the hosts may promise to guests", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let setWitness = Endpoint<SetWitnessRequest, ClusterChange>(
        .post, "/v1/cluster/witness", "Give the cluster another witness, or none", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let forceQuorum = Endpoint<ForceQuorumRequest, ClusterStatusReport>(
        .post, "/v1/cluster/quorum/force", "Make this partition go on without a majority; what the others changed is lost", for: .operators,
        role: .administrator,
        deadline: .seconds(60))
    public static let events = Endpoint<NoContent, [ClusterEvent]>(
        .get, "/v1/cluster/events/{after}", "The history after an event, oldest first; 0 for all that is kept", for: .operators,
        deadline: .seconds(5))
    public static let followEvents = Endpoint<NoContent, ClusterEvent>(
        .get, "/v1/cluster/events/{after}/follow", "The history after an event, and then every event as it happens", for: .operators,
        deadline: .seconds(10), replies: .lines)
    public static let earlierEvents = Endpoint<NoContent, [ClusterEvent]>(
        .get, "/v1/cluster/events/before/{event}", "Up to 500 events before one, oldest first, as far as this node has kept them",
        for: .operators, deadline: .seconds(5))
    public static let noteEvent = Endpoint<NoteEventRequest, NoContent>(
        .post, "/v1/cluster/events", "Write a line into the history", for: .operators, deadline: .seconds(15), maxRequestBytes: 16 << 10)

    // When everything else is gone.
    public static let backUpCluster = Endpoint<NoContent, ClusterBackupFile>(
        .get, "/v1/cluster/backup", "The configuration for a new cluster, with secrets", for: .operators, role: .administrator,
        deadline: .seconds(60))
    public static let restoreCluster = Endpoint<RestoreClusterRequest, ClusterChange>(
        .post, "/v1/cluster/restore", "Bring machines, users and settings of a backup into this cluster, as far as it lacks them",
        for: .operators, role: .administrator, deadline: .seconds(60), maxRequestBytes: 64 << 20)

    // For whoever keeps a copy of the cluster.
    public static let followCluster = Endpoint<NoContent, ClusterChanges>(
        .get, "/v1/changes", "The whole cluster, and then what changes in it", for: .operators, deadline: .seconds(10), replies: .lines)
    public static let tasks = Endpoint<NoContent, [ClusterTask]>(
        .get, "/v1/tasks", "Long work that goes on or ended a short while ago, the newest first", for: .operators, deadline: .seconds(10))
    public static let ownTasks = Endpoint<NoContent, [ClusterTask]>(
        .get, "/v1/peer/tasks", "Long work that this node has in hand", for: .peers, deadline: .seconds(5))

    // Who may sign in.
    public static let users = Endpoint<NoContent, [UserStatus]>(
        .get, "/v1/users", "Everybody who may sign in", for: .operators, role: .administrator, deadline: .seconds(5))
    public static let setUser = Endpoint<UserRequest, UserStatus>(
        .post, "/v1/users/{user}", "Make a user, or change one", for: .operators, role: .administrator, deadline: .seconds(30),
        maxRequestBytes: 16 << 10)
    public static let removeUser = Endpoint<NoContent, NoContent>(
        .delete, "/v1/users/{user}", "Let a user sign in no more", for: .operators, role: .administrator, deadline: .seconds(30))
    public static let setSecondFactor = Endpoint<SecondFactorRequest, RecoveryWords>(
        .post, "/v1/users/{user}/second-factor", "Have a user show a code of an app, too, at each sign-in", for: .operators,
        role: .administrator, deadline: .seconds(30), maxRequestBytes: 16 << 10)
    public static let removeSecondFactor = Endpoint<NoContent, NoContent>(
        .delete, "/v1/users/{user}/second-factor", "Take away a second factor that is lost", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let makeAccessToken = Endpoint<AccessTokenRequest, AccessTokenReply>(
        .post, "/v1/users/{user}/tokens", "Make a token with which a program acts for a user", for: .operators, role: .administrator,
        deadline: .seconds(30), maxRequestBytes: 16 << 10)
    public static let removeAccessToken = Endpoint<NoContent, NoContent>(
        .delete, "/v1/users/{user}/tokens/{label}", "Make a token good for nothing", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let signOn = Endpoint<NoContent, SignOnReport>(
        .get, "/v1/cluster/sign-on", "Whose people sign in at the console", for: .operators, role: .administrator, deadline: .seconds(5))
    public static let setSignOn = Endpoint<SignOnRequest, SignOnReport>(
        .post, "/v1/cluster/sign-on", "Have people of a provider of OpenID Connect sign in at the console", for: .operators,
        role: .administrator, deadline: .seconds(30), maxRequestBytes: 64 << 10)
    public static let signInWays = Endpoint<NoContent, SignInWays>(
        .get, "/v1/session/ways", "How one can sign in besides a password", for: .browsers, deadline: .seconds(5))
    public static let beginSignOn = Endpoint<NoContent, NoContent>(
        .get, "/v1/session/provider", "To the provider, to sign in there", for: .browsers, deadline: .seconds(30), replies: .redirection)
    public static let endSignOn = Endpoint<NoContent, NoContent>(
        .get, "/v1/session/provider/return", "Back from the provider: sets a cookie for this node", for: .browsers, deadline: .seconds(60),
        replies: .redirection)
    public static let session = Endpoint<NoContent, ConsoleSession>(
        .get, "/v1/session", "Who has signed in with this browser", for: .browsers, deadline: .seconds(5))
    public static let signIn = Endpoint<SignInRequest, ConsoleSession>(
        .post, "/v1/session", "Sign in: sets a cookie for this node", for: .browsers, deadline: .seconds(60), maxRequestBytes: 16 << 10)
    public static let signOut = Endpoint<NoContent, NoContent>(
        .delete, "/v1/session", "Sign out, at every node", for: .browsers, deadline: .seconds(5))
    public static let sessionPasses = Endpoint<NoContent, [SessionPass]>(
        .get, "/v1/session/passes", "With which this browser goes on at the other nodes", for: .browsers, deadline: .seconds(5))
    public static let continueSession = Endpoint<ContinueSessionRequest, ConsoleSession>(
        .post, "/v1/session/continue", "Go on with the session of another node: sets a cookie for this one", for: .browsers,
        deadline: .seconds(10), maxRequestBytes: 16 << 10)
    public static let changePassword = Endpoint<ChangePasswordRequest, ConsoleSession>(
        .post, "/v1/session/password", "Change the password of whoever has signed in, and end the sessions that the old one began",
        for: .browsers, deadline: .seconds(60), maxRequestBytes: 16 << 10)
    public static let setOwnSecondFactor = Endpoint<OwnSecondFactorRequest, RecoveryWords>(
        .post, "/v1/session/second-factor", "Give whoever has signed in a second factor, or another one", for: .browsers,
        deadline: .seconds(60), maxRequestBytes: 16 << 10)
    public static let doors = Endpoint<NoContent, [ConsoleDoor]>(
        .get, "/v1/cluster/doors", "Where the consoles of the cluster's nodes are reached", for: .operators, deadline: .seconds(5))

    // For programs that watch the cluster.
    public static let metrics = Endpoint<NoContent, MetricsPage>(
        .get, "/metrics", "What this node tells Prometheus: text exposition format 0.0.4", for: .operators, deadline: .seconds(10),
        replies: .text)

    public static let loadHistory = Endpoint<NoContent, LoadHistory>(
        .get, "/v1/load/{subject}/{hours}", "How busy a node or machine was, or how full a volume, up to 1440 hours back", for: .operators,
        deadline: .seconds(10))
    public static let ownLoadHistory = Endpoint<NoContent, LoadHistory>(
        .get, "/v1/peer/load/{id}/{hours}", "The same as this node alone has measured it", for: .peers, deadline: .seconds(5))
    public static let capacity = Endpoint<NoContent, [CapacityWarning]>(
        .get, "/v1/capacity", "Volumes and memory that are full within a year at their present pace", for: .operators,
        deadline: .seconds(30))
    public static let evidence = Endpoint<NoContent, [HostEvidence]>(
        .get, "/v1/support", "Logs and settings of all hosts, for whoever helps with a problem", for: .operators, role: .administrator,
        deadline: .seconds(60))
    public static let ownEvidence = Endpoint<NoContent, HostEvidence>(
        .get, "/v1/peer/support", "Logs and settings of this host", for: .peers, deadline: .seconds(45))
    public static let loads = Endpoint<NoContent, [NodeLoad]>(
        .get, "/v1/load", "How busy the nodes and their machines are", for: .operators, deadline: .seconds(10))

    // How lost nodes are fenced.
    public static let fencing = Endpoint<NoContent, FencingReport>(
        .get, "/v1/cluster/fencing", "How lost nodes are fenced: the order of the levels, and each node's fence device", for: .operators,
        deadline: .seconds(5))
    public static let setFencingOrder = Endpoint<FencingOrderRequest, FencingReport>(
        .post, "/v1/cluster/fencing", "Say in which order the levels of fencing are tried", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let setFenceDevice = Endpoint<FenceDeviceRequest, FencingReport>(
        .post, "/v1/nodes/{name}/fencing", "Say what switches a node off when it is lost", for: .operators, role: .administrator,
        deadline: .seconds(60))
    public static let testFenceDevice = Endpoint<NoContent, [FenceDeviceAnswer]>(
        .post, "/v1/nodes/{name}/fencing/test", "Have the other nodes ask a node's fence device; nothing is switched", for: .operators,
        role: .administrator,
        deadline: .seconds(60))
    public static let fenceAgent = Endpoint<NoContent, FenceAgentFacts>(
        .get, "/v1/peer/fence-agents/{agent}", "What a fence agent that is installed here knows", for: .peers, deadline: .seconds(35))
    public static let askFenceDevice = Endpoint<NoContent, FenceDeviceAnswer>(
        .get, "/v1/peer/nodes/{name}/power", "Ask the fence device of another node", for: .peers, deadline: .seconds(40))

    // Who is told of events outside of the cluster.
    public static let receivers = Endpoint<NoContent, [ReceiverStatus]>(
        .get, "/v1/cluster/receivers", "Receivers of notifications, and how far each has been told", for: .operators,
        // The URL of a webhook may be all that it takes to call it.
        role: .administrator, deadline: .seconds(5))
    public static let setReceiver = Endpoint<SetReceiverRequest, [ReceiverStatus]>(
        .post, "/v1/cluster/receivers", "Have a webhook or mailboxes told of events, in place of the receiver of that name",
        for: .operators, role: .administrator, deadline: .seconds(30), maxRequestBytes: 64 << 10)
    public static let removeReceiver = Endpoint<NoContent, [ReceiverStatus]>(
        .delete, "/v1/cluster/receivers/{name}", "Tell a receiver nothing any more", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let testReceiver = Endpoint<NoContent, [ReceiverAnswer]>(
        .post, "/v1/cluster/receivers/{name}/test", "Have every node that is up send a test to a receiver now", for: .operators,
        role: .administrator, deadline: .seconds(70))
    public static let tryReceiver = Endpoint<NoContent, ReceiverAnswer>(
        .post, "/v1/peer/receivers/{name}/test", "Send a test to a receiver from this node", for: .peers, deadline: .seconds(60))

    // Validation.
    public static let validationOffer = Endpoint<NoContent, ValidationOffer>(
        .get, "/v1/validations/offer", "What can be validated from here", for: .operators, deadline: .seconds(15))
    public static let startValidation = Endpoint<StartValidationRequest, ValidationStatus>(
        .post, "/v1/validations", "Validate a configuration; replies once it is accepted or refused", for: .operators,
        deadline: .seconds(15))
    public static let followValidation = Endpoint<NoContent, ValidationStatus>(
        .get, "/v1/validations/{id}/events", "A validation again and again while it changes, until it ended", for: .operators,
        deadline: .seconds(10), replies: .lines)
    public static let cancelValidation = Endpoint<NoContent, ValidationStatus>(
        .delete, "/v1/validations/{id}", "End a validation; what it left on the nodes is taken back", for: .operators,
        deadline: .seconds(10))
    public static let validationReport = Endpoint<NoContent, ValidationRun>(
        .get, "/v1/validations/{id}/report", "What a validation found", for: .operators, deadline: .seconds(10))
    public static let keptReports = Endpoint<NoContent, [KeptReport]>(
        .get, "/v1/validations", "The reports that this node keeps, the newest first", for: .operators, deadline: .seconds(15))
    public static let fetchReports = Endpoint<ReportNotice, NoContent>(
        .post, "/v1/peer/reports", "Fetch the reports that this node lacks from the member named", for: .peers, deadline: .seconds(30),
        maxRequestBytes: 4 << 10)
    public static let probe = Endpoint<ProbeRequest, ProbeReply>(
        .post, "/v1/peer/probe", "Look at something or try it on this node, for a validation", for: .peers, deadline: .seconds(60))
    public static let probeFree = Endpoint<FreeProbeRequest, ProbeReply>(
        .post, "/v1/join/probe", "The same on a node that belongs to no cluster; does not spend the token", for: .joiners,
        deadline: .seconds(60), maxRequestBytes: 64 << 10)

    // A node that belongs to no cluster, and whoever knows its token.
    public static let prepareJoin = Endpoint<JoinPreparation, JoinOffer>(
        .post, "/v1/join/prepare", "Tell who this node is and what it has; spends a token", for: .joiners, deadline: .seconds(15),
        maxRequestBytes: 64 << 10)
    public static let deliverMembership = Endpoint<MembershipDelivery, NoContent>(
        .post, "/v1/join/deliver", "Keep what makes this node a member, without effect", for: .joiners, deadline: .seconds(30),
        maxRequestBytes: 64 << 20)
    public static let activateMembership = Endpoint<JoinOrder, NoContent>(
        .post, "/v1/join/activate", "Make this node a member", for: .joiners, deadline: .seconds(30), maxRequestBytes: 64 << 10)
    public static let joinState = Endpoint<JoinOrder, JoinState>(
        .post, "/v1/join/state", "How far the new member is", for: .joiners, deadline: .seconds(5), maxRequestBytes: 64 << 10)
    public static let abortJoin = Endpoint<JoinOrder, NoContent>(
        .post, "/v1/join/abort", "Make this node what it was before", for: .joiners, deadline: .seconds(60), maxRequestBytes: 64 << 10)

    public static let all: [EndpointDescription] =
        [
            openAPI.description, ping.description,
            nodes.description, machines.description, createMachine.description, machine.description, deleteMachine.description,
            changeMachine.description, backUpMachine.description, cancelBackup.description, moveDisks.description, snapshots.description,
            takeSnapshot.description,
            deleteSnapshot.description, revertMachine.description, deletedMachines.description, restoreMachine.description,
            discardMachine.description,
            images.description, addImage.description, removeImage.description, beginUpload.description, addToUpload.description,
            endUpload.description,
            startMachine.description, stopMachine.description, setPolicy.description, planMigration.description, planMigrations.description,
            startMigration.description, cancelMigration.description, migrations.description, followMigration.description, disks.description,
            screen.description, serial.description,
            initializeDisk.description,
            facts.description, ownMachines.description, ownMigrations.description, load.description, allocate.description,
            release.description,
            changeRoom.description,
            checkIncoming.description, prepareIncoming.description, incomingState.description, resumeIncoming.description,
            deliverFrames.description,
            recoverIncoming.description, discardIncoming.description, fence.description, openLinkTest.description,
            membership.description, makeToken.description, createCluster.description, addNode.description, evictNode.description,
            stopNode.description, startNode.description, pauseNode.description, resumeNode.description, confirmNodeOff.description,
            fenceNode.description,
            balance.description,
            shutDownCluster.description, updateCluster.description, updateStatus.description, cancelUpdate.description,
            hostUpdate.description, workOnHost.description,
            destroyCluster.description, followChange.description, changeMembership.description,
            corosyncFiles.description,
            clusterStatus.description, setQuorum.description, setMemory.description, setWitness.description, forceQuorum.description,
            events.description,
            followEvents.description, earlierEvents.description, noteEvent.description,
            backUpCluster.description, restoreCluster.description,
            followCluster.description, tasks.description, ownTasks.description,
            users.description, setUser.description, removeUser.description, setSecondFactor.description,
            removeSecondFactor.description, makeAccessToken.description, removeAccessToken.description,
            signOn.description, setSignOn.description, signInWays.description, beginSignOn.description, endSignOn.description,
            session.description, signIn.description, signOut.description, sessionPasses.description, continueSession.description,
            changePassword.description, setOwnSecondFactor.description, doors.description,
            metrics.description, loads.description, loadHistory.description, ownLoadHistory.description,
            capacity.description, evidence.description, ownEvidence.description,
            fencing.description, setFencingOrder.description, setFenceDevice.description, testFenceDevice.description,
            fenceAgent.description,
            askFenceDevice.description,
            receivers.description, setReceiver.description, removeReceiver.description, testReceiver.description, tryReceiver.description,
            validationOffer.description, startValidation.description, followValidation.description, cancelValidation.description,
            validationReport.description, keptReports.description, fetchReports.description, probe.description, probeFree.description,
            prepareJoin.description, deliverMembership.description, activateMembership.description, joinState.description,
            abortJoin.description,
        ] + ofBackups + ofNetworks + ofVolumes
}

/// The body of ``Endpoints/stopMachine``.
public struct StopMachineRequest: Hashable, Sendable, Codable {
    /// End it at once instead of asking the guest to shut down.
    public var force: Bool
    public init(force: Bool) { self.force = force }
}

/// The body of ``Endpoints/discardIncoming``.
public struct DiscardRequest: Hashable, Sendable, Codable {
    /// Why, for the destination's log.
    public var reason: String
    public init(reason: String) { self.reason = reason }
}

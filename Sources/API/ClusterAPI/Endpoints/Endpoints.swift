import ClusterModel
import Validation

/// The endpoints of a node's HTTP API.
///
/// To add one, declare it in an extension of this type, and add a ``Route`` to the component that implements it. Its request and reply types
/// conform to ``Described``. The OpenAPI document is generated from the routes.
public enum Endpoints {
    public static let openAPI = Endpoint<NoContent, OpenAPIDocument>(
        .get, "/openapi.json", "Get this OpenAPI description", for: .operators, allowsTagLimitedUsers: true, deadline: .seconds(5))
    public static let ping = Endpoint<NoContent, NoContent>(
        .get, "/v1/ping", "Check that the node responds, and open a connection for later requests", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(5))

    // Operators.
    public static let nodes = Endpoint<NoContent, [NodeStatus]>(
        .get, "/v1/nodes", "List all configured nodes", for: .operators, allowsTagLimitedUsers: true, deadline: .seconds(10))
    public static let machines = Endpoint<NoContent, [VMStatus]>(
        .get, "/v1/machines", "List all VMs in the cluster, sorted by name", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(10))
    public static let createMachine = Endpoint<CreateMachineRequest, VMStatus>(
        .post, "/v1/machines", "Create a VM without starting it", for: .operators, deadline: .seconds(3_600), canLowerProtection: true,
        isCancelable: true,
        task: { request, _ in "\(request.copyOf == nil ? "Creating" : "Cloning") \(request.copyOf ?? request.definition.name)" },
        taskSubject: { $0.definition.name.rawValue })
    public static let machine = Endpoint<NoContent, VMStatus>(
        .get, "/v1/machines/{name}", "Get the status of a VM", for: .operators, allowsTagLimitedUsers: true, deadline: .seconds(10))
    public static let changeMachine = Endpoint<ChangeMachineRequest, VMStatus>(
        .post, "/v1/machines/{name}/definition", "Change the definition of a VM (some changes take effect at the next start)",
        for: .operators, allowsTagLimitedUsers: true, deadline: .seconds(600), canLowerProtection: true, isCancelable: true,
        task: { "Changing \($1)" })
    public static let backUpMachine = Endpoint<BackupRequest, MachineBackup>(
        .post, "/v1/machines/{name}/backup", "Back up a running or stopped VM to files on its owner node", for: .operators,
        role: .administrator, deadline: .seconds(36_000), isCancelable: true, task: { "Backing up \($1) to \($0.folder)" })
    public static let cancelBackup = Endpoint<NoContent, NoContent>(
        .delete, "/v1/machines/{name}/backup", "Cancel a backup in progress and delete its partial data", for: .operators,
        deadline: .seconds(60))
    public static let moveDisks = Endpoint<MoveDisksRequest, VMStatus>(
        .post, "/v1/machines/{name}/move-disks", "Move the disks of a running or stopped VM to another volume", for: .operators,
        deadline: .seconds(36_000), isCancelable: true, task: { "Moving disks of \($1) to \($0.volume)" })
    /// `apus vm cancel-removal`.
    public static let cancelRemovals = Endpoint<NoContent, VMStatus>(
        .delete, "/v1/machines/{name}/pending-removals", "Keep the disks and network adapters whose removal is pending", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(60), task: { "Canceling the device removals of \($1)" })
    /// `apus vm delete-disk`.
    public static let deleteDisk = Endpoint<NoContent, NoContent>(
        .delete, "/v1/machines/{name}/disks/{disk}", "Permanently delete a detached disk of a VM and free its space", for: .operators,
        deadline: .seconds(600), task: { "Deleting a disk of \($1)" })
    public static let snapshots = Endpoint<NoContent, [MachineSnapshot]>(
        .get, "/v1/machines/{name}/snapshots", "List the snapshots of a VM, oldest first", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(60))
    /// The warning of `apus vm snapshot create` and `delete`.
    public static let snapshotEstimate = Endpoint<NoContent, SnapshotEstimate>(
        .get, "/v1/machines/{name}/snapshot-estimate", "Predict how long a VM pauses when a snapshot is created or deleted",
        for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(10))
    public static let takeSnapshot = Endpoint<SnapshotRequest, MachineSnapshot>(
        .post, "/v1/machines/{name}/snapshots", "Create a snapshot of a VM (all its disks must be thin-provisioned)", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(36_000), isCancelable: true, task: { "Taking the snapshot \($0.name) of \($1)" })
    public static let deleteSnapshot = Endpoint<NoContent, NoContent>(
        .delete, "/v1/machines/{name}/snapshots/{snapshot}", "Delete a snapshot", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(36_000), task: { "Deleting a snapshot of \($1)" })
    public static let revertMachine = Endpoint<NoContent, VMStatus>(
        .post, "/v1/machines/{name}/snapshots/{snapshot}/revert",
        "Revert a VM to a snapshot and discard all later changes to its disks", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(36_000), isCancelable: true, task: { "Reverting \($1)" })
    public static let deletedMachines = Endpoint<NoContent, [DeletedMachineStatus]>(
        .get, "/v1/deleted-machines", "List the deleted VMs that you can undelete, newest first", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(5))
    public static let restoreMachine = Endpoint<RestoreMachineRequest, VMStatus>(
        .post, "/v1/deleted-machines/{id}/restore", "Undelete a VM without starting it", for: .operators, deadline: .seconds(60),
        task: { request, _ in "Restoring \(request.name?.rawValue ?? "a VM")" })
    public static let discardMachine = Endpoint<NoContent, NoContent>(
        .delete, "/v1/deleted-machines/{id}", "Permanently delete a deleted VM and free its space", for: .operators, deadline: .seconds(60),
        task: { _, _ in "Permanently deleting a VM" })
    public static let images = Endpoint<NoContent, [ImageStatus]>(
        .get, "/v1/images", "List the images in the image library, sorted by name", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(5))
    public static let addImage = Endpoint<AddImageRequest, ImageStatus>(
        .post, "/v1/images", "Add an image to a volume from a file on this node or from a web server", for: .operators,
        role: .administrator, deadline: .seconds(3_600), isCancelable: true, task: { request, _ in "Adding the image \(request.name)" },
        taskSubject: { $0.name.rawValue })
    public static let beginUpload = Endpoint<UploadRequest, FileUpload>(
        .post, "/v1/uploads", "Start or resume the upload of an image file to this node", for: .operators,
        role: .administrator, deadline: .seconds(10), isRepeatable: true)
    /// The offset must not exceed the number of bytes received so far.
    public static let addToUpload = Endpoint<BinaryContent, FileUpload>(
        .post, "/v1/uploads/{id}/{from}", "Upload a chunk or the rest of the file, starting at the given byte offset", for: .operators,
        role: .administrator, deadline: .seconds(120), isRepeatable: true)
    public static let endUpload = Endpoint<NoContent, NoContent>(
        .delete, "/v1/uploads/{id}", "Cancel an upload", for: .operators, role: .administrator, deadline: .seconds(10))
    public static let removeImage = Endpoint<NoContent, NoContent>(
        .delete, "/v1/images/{name}", "Remove an image that is not in the CD-ROM drive of any VM", for: .operators, role: .administrator,
        deadline: .seconds(60))
    public static let deleteMachine = Endpoint<NoContent, NoContent>(
        .delete, "/v1/machines/{name}", "Delete a stopped VM (its disks are kept for the retention period)", for: .operators,
        deadline: .seconds(60), task: { "Deleting \($1)" })
    /// Responds with HTTP 404 until all nodes support it.
    public static let purgeMachine = Endpoint<NoContent, NoContent>(
        .post, "/v1/machines/{name}/purge", "Permanently delete a stopped VM and free its space", for: .operators,
        deadline: .seconds(120), task: { "Permanently deleting \($1)" })
    public static let startMachine = Endpoint<NoContent, VMStatus>(
        .post, "/v1/machines/{name}/start", "Start a VM on its owner node", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(36_000), task: { "Starting \($1)" })
    public static let stopMachine = Endpoint<StopMachineRequest, VMStatus>(
        .post, "/v1/machines/{name}/stop", "Shut down or power off a VM", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(300), task: { "\($0.force ? "Powering off" : "Shutting down") \($1)" })
    public static let setPolicy = Endpoint<MachinePolicy, VMStatus>(
        .post, "/v1/machines/{name}/policy", "Set the high availability policy of a VM", for: .operators,
        deadline: .seconds(30))
    public static let planMigration = Endpoint<MigrationOrder, MigrationPlan>(
        .post, "/v1/machines/{name}/migration-plan", "Estimate the duration and downtime of a migration without starting it",
        for: .operators, role: .reader, allowsTagLimitedUsers: true, deadline: .seconds(60), maxRequestBytes: 64 << 10)
    public static let planMigrations = Endpoint<PlanMigrationsRequest, [DestinationPlan]>(
        .post, "/v1/machines/{name}/migration-plans", "Estimate the duration and downtime of a migration to each other node",
        for: .operators, role: .reader, allowsTagLimitedUsers: true, deadline: .seconds(60), maxRequestBytes: 64 << 10)
    public static let startMigration = Endpoint<MigrationOrder, MigrationStatus>(
        .post, "/v1/machines/{name}/migration", "Start a migration and respond when it is accepted or rejected", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(30))
    public static let cancelMigration = Endpoint<NoContent, MigrationStatus>(
        .delete, "/v1/machines/{name}/migration", "Cancel the migration of a VM (rejected after the switchover has started)",
        for: .operators, allowsTagLimitedUsers: true, deadline: .seconds(30))
    public static let migrations = Endpoint<NoContent, [MigrationStatus]>(
        .get, "/v1/migrations", "List the migrations in progress and the last 100 finished ones, newest first", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(10))
    public static let followMigration = Endpoint<NoContent, MigrationStatus>(
        .get, "/v1/migrations/{id}/events", "Stream the status of a migration until it finishes", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(10), replies: .lines)
    public static let screen = Endpoint<NoContent, NoContent>(
        .get, "/v1/machines/{name}/screen", "Connect to the screen of a VM (VNC protocol)", for: .operators, role: .operator,
        allowsTagLimitedUsers: true, deadline: .seconds(10), replies: .webSocket)
    public static let serial = Endpoint<NoContent, NoContent>(
        .get, "/v1/machines/{name}/serial", "Connect to the first serial port of a VM", for: .operators, role: .operator,
        allowsTagLimitedUsers: true, deadline: .seconds(10), replies: .webSocket)
    public static let disks = Endpoint<NoContent, [SharedDiskStatus]>(
        .get, "/v1/disks", "List the shared disks that this node can access", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(30))
    /// Rejects a disk with foreign data unless `force` is set.
    public static let initializeDisk = Endpoint<InitializeDiskRequest, SharedDiskStatus>(
        .post, "/v1/disks/initialize", "Format a shared disk as a volume (Cluster Shared Volume)", for: .operators, role: .administrator,
        deadline: .seconds(120)
    )

    // Nodes among themselves.
    public static let facts = Endpoint<NoContent, NodeFacts>(
        .get, "/v1/peer/facts", "Get the capabilities and resources of this node", for: .peers, deadline: .seconds(2))
    public static let ownMachines = Endpoint<NoContent, [VMStatus]>(
        .get, "/v1/peer/machines", "List the VMs that this node owns or is receiving", for: .peers, deadline: .seconds(5))
    /// The part of ``ownMachines`` that has this name.
    public static let ownMachine = Endpoint<NoContent, [VMStatus]>(
        .get, "/v1/peer/machines/{name}", "Get a VM if this node owns or is receiving it", for: .peers, deadline: .seconds(5))
    public static let ownMigrations = Endpoint<NoContent, [MigrationStatus]>(
        .get, "/v1/peer/migrations", "List the current and past outgoing migrations of this node", for: .peers, deadline: .seconds(5))
    /// The values are at most two seconds old.
    public static let load = Endpoint<NoContent, NodeLoad>(
        .get, "/v1/peer/load", "Get the current load of this node and its VMs", for: .peers, deadline: .seconds(5))
    public static let allocate = Endpoint<AllocationRequest, VirtualMachine>(
        .post, "/v1/peer/allocations", "Allocate the extents and the ownership record of a VM (coordinator only)", for: .peers,
        deadline: .seconds(30))
    public static let release = Endpoint<VirtualMachine, NoContent>(
        .post, "/v1/peer/allocations/release", "Release the extents and the ownership record of a VM (coordinator only)", for: .peers,
        deadline: .seconds(30))
    public static let changeRoom = Endpoint<RoomOrder, RoomGrant>(
        .post, "/v1/peer/room", "Change the space allocations on volumes (coordinator only)", for: .peers, deadline: .seconds(60))
    public static let checkIncoming = Endpoint<IncomingOffer, IncomingCheck>(
        .post, "/v1/peer/incoming-check", "Check whether this node can receive a VM, without preparing it", for: .peers,
        deadline: .seconds(10), isRepeatable: true)
    public static let prepareIncoming = Endpoint<IncomingOffer, IncomingReady>(
        .post, "/v1/peer/incoming", "Prepare an incoming VM to receive its memory", for: .peers, deadline: .seconds(30))
    public static let incomingState = Endpoint<NoContent, IncomingState>(
        .get, "/v1/peer/incoming/{migration}", "Get the progress of an incoming migration", for: .peers, deadline: .seconds(5))
    public static let resumeIncoming = Endpoint<ResumeRequest, ResumeReply>(
        .post, "/v1/peer/incoming/{migration}/resume", "Resume an incoming VM after ownership is committed, and deliver network frames",
        for: .peers, deadline: .seconds(30), maxRequestBytes: 32 << 20)
    public static let deliverFrames = Endpoint<FrameDelivery, FrameReply>(
        .post, "/v1/peer/incoming/{migration}/frames", "Deliver network frames to a VM that was resumed on this node", for: .peers,
        deadline: .seconds(10), maxRequestBytes: 32 << 20)
    public static let deliverBitmaps = Endpoint<BitmapDelivery, NoContent>(
        .post, "/v1/peer/incoming/{migration}/bitmaps", "Deliver the dirty bitmaps of a VM that has migrated to this node", for: .peers,
        deadline: .seconds(20), maxRequestBytes: 32 << 20)
    public static let recoverIncoming = Endpoint<NoContent, IncomingReady>(
        .post, "/v1/peer/incoming/{migration}/recover", "Open a new port to resume post-copy after a link failure", for: .peers,
        deadline: .seconds(10))
    public static let discardIncoming = Endpoint<DiscardRequest, NoContent>(
        .post, "/v1/peer/incoming/{migration}/discard", "Discard a partially received VM that stays on the source node",
        for: .peers, deadline: .seconds(30))
    public static let fence = Endpoint<FenceOrder, FenceReply>(
        .post, "/v1/peer/fence", "Revoke a node's write access to volumes that the leader cannot access", for: .peers,
        deadline: .seconds(10))
    public static let grantPeerLease = Endpoint<PeerLeaseRequest, NoContent>(
        .post, "/v1/peer/membership-lease", "Grant a peer lease to a node whose storage heartbeat is late", for: .peers,
        deadline: .seconds(5))
    public static let openLinkTest = Endpoint<NoContent, LinkTestReady>(
        .post, "/v1/peer/link-test", "Open a port on the migration address that discards test data", for: .peers,
        deadline: .seconds(5))

    // Who belongs to the cluster.
    public static let membership = Endpoint<NoContent, Membership>(
        .get, "/v1/membership", "Get the cluster membership status of this node", for: .operators, deadline: .seconds(5))
    public static let makeToken = Endpoint<TokenRequest, TokenReply>(
        .post, "/v1/membership/token", "Create a join token for adding this node to a cluster", for: .root,
        deadline: .seconds(5))
    public static let createCluster = Endpoint<CreateClusterRequest, ClusterChange>(
        .post, "/v1/cluster", "Create a cluster from this node and other nodes", for: .operators, role: .administrator,
        deadline: .seconds(30),
        maxRequestBytes: 64 << 20)
    public static let addNode = Endpoint<AddNodeRequest, ClusterChange>(
        .post, "/v1/nodes", "Add a node to the cluster", for: .operators, role: .administrator, deadline: .seconds(30))
    public static let evictNode = Endpoint<ForceRequest, ClusterChange>(
        .post, "/v1/nodes/{name}/evict", "Stop a node and remove it from the cluster", for: .operators, role: .administrator,
        deadline: .seconds(30), canLowerProtection: true)
    public static let stopNode = Endpoint<ForceRequest, ClusterChange>(
        .post, "/v1/nodes/{name}/stop", "Stop a node without removing it from the cluster", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let startNode = Endpoint<NoContent, ClusterChange>(
        .post, "/v1/nodes/{name}/start", "Start a stopped node", for: .operators, role: .administrator, deadline: .seconds(30))
    public static let pauseNode = Endpoint<PauseNodeRequest, ClusterChange>(
        .post, "/v1/nodes/{name}/pause", "Pause a node so that it gets no new VMs, and optionally drain it", for: .operators,
        role: .administrator,
        deadline: .seconds(30))
    public static let resumeNode = Endpoint<ResumeNodeRequest, ClusterChange>(
        .post, "/v1/nodes/{name}/resume", "Resume a paused node so that it accepts VMs again", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let confirmNodeOff = Endpoint<NoContent, ClusterChange>(
        .post, "/v1/nodes/{name}/confirm-off", "Confirm that a failed node is powered off, so that its VMs fail over", for: .operators,
        role: .administrator,
        deadline: .seconds(30))
    public static let fenceNode = Endpoint<NoContent, ClusterChange>(
        .post, "/v1/nodes/{name}/fence", "Fence an isolated node, so that its VMs restart on other nodes", for: .operators,
        role: .administrator, deadline: .seconds(30))
    public static let balance = Endpoint<NoContent, [BalanceMove]>(
        .get, "/v1/cluster/balance", "List the migrations that would balance the nodes, without starting them", for: .operators,
        deadline: .seconds(10)
    )
    /// The VMs start again when their nodes return.
    public static let shutDownCluster = Endpoint<NoContent, ClusterChange>(
        .post, "/v1/cluster/shutdown", "Shut down all VMs before you power off all hosts", for: .operators, role: .administrator,
        deadline: .seconds(30))
    /// Starts nothing if an update is already in progress.
    public static let updateCluster = Endpoint<UpdateClusterRequest, ClusterUpdateStatus>(
        .post, "/v1/cluster/update", "Start a rolling update of the hosts", for: .root, deadline: .seconds(30))
    public static let updateStatus = Endpoint<NoContent, ClusterUpdateStatus>(
        .get, "/v1/cluster/update", "Get the progress of the rolling update", for: .operators, deadline: .seconds(5))
    public static let cancelUpdate = Endpoint<NoContent, ClusterUpdateStatus>(
        .delete, "/v1/cluster/update", "Cancel the rolling update for the remaining hosts", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let destroyCluster = Endpoint<DestroyClusterRequest, ClusterChange>(
        .post, "/v1/cluster/destroy", "Destroy the cluster and make all its nodes standalone nodes", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let followChange = Endpoint<NoContent, ClusterChange>(
        .get, "/v1/cluster/changes/{id}/events", "Stream the status of a cluster operation until it finishes",
        for: .operators, deadline: .seconds(10), replies: .lines)

    public static let changeMembership = Endpoint<MemberOrder, NoContent>(
        .post, "/v1/peer/membership", "Stop this node, start it, or remove it from the cluster", for: .peers, deadline: .seconds(120),
        isRepeatable: true)
    public static let hostUpdate = Endpoint<NoContent, HostUpdate>(
        .get, "/v1/peer/host-update", "Get the progress of the package update on this host", for: .peers, deadline: .seconds(30))
    public static let workOnHost = Endpoint<HostWork, NoContent>(
        .post, "/v1/peer/host-update", "Check for package updates, install them, or reboot this host", for: .peers, deadline: .seconds(30))
    public static let corosyncFiles = Endpoint<NoContent, CorosyncFilesReply>(
        .get, "/v1/peer/corosync", "Get the Corosync files of this node", for: .peers, deadline: .seconds(5))

    // The cluster as a whole.
    /// Does not contact other nodes.
    public static let clusterStatus = Endpoint<NoContent, ClusterStatusReport>(
        .get, "/v1/cluster", "Get the cluster status as this node sees it: votes, witness and failure tolerance", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(5))
    public static let setQuorum = Endpoint<SetQuorumRequest, ClusterStatusReport>(
        .post, "/v1/cluster/quorum", "Change the quorum settings", for: .operators, role: .administrator, deadline: .seconds(30))
    /// Does not affect running VMs.
    public static let setMemory = Endpoint<SetMemoryRequest, ClusterStatusReport>(
        .post, "/v1/cluster/memory", "Set the memory overcommit limit of the hosts", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let setRetention = Endpoint<SetRetentionRequest, ClusterStatusReport>(
        .post, "/v1/cluster/retention", "Set how long deleted VMs and replaced disks are kept", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let setWitness = Endpoint<SetWitnessRequest, ClusterChange>(
        .post, "/v1/cluster/witness", "Set, replace or remove the witness", for: .operators, role: .administrator,
        deadline: .seconds(30))
    /// Changes that other partitions have made in the meantime are lost.
    public static let forceQuorum = Endpoint<ForceQuorumRequest, ClusterStatusReport>(
        .post, "/v1/cluster/quorum/force", "Force quorum in this partition (changes made in other partitions are lost)", for: .operators,
        role: .administrator,
        deadline: .seconds(60))
    public static let events = Endpoint<NoContent, [ClusterEvent]>(
        .get, "/v1/cluster/events/{after}", "List the events after an event ID, oldest first (0 lists all retained events)",
        for: .operators, allowsTagLimitedUsers: true, deadline: .seconds(5))
    public static let followEvents = Endpoint<NoContent, ClusterEvent>(
        .get, "/v1/cluster/events/{after}/follow", "Stream the events after an event ID, then each new event", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(10), replies: .lines)
    public static let earlierEvents = Endpoint<NoContent, [ClusterEvent]>(
        .get, "/v1/cluster/events/before/{event}", "List up to 500 events before an event ID that this node has retained, oldest first",
        for: .operators, allowsTagLimitedUsers: true, deadline: .seconds(5))
    /// `apus events` with a filter.
    public static let searchEvents = Endpoint<EventQuery, [ClusterEvent]>(
        .post, "/v1/cluster/events/search", "Search all events that this node has retained, newest first", for: .operators, role: .reader,
        allowsTagLimitedUsers: true, deadline: .seconds(45), isRepeatable: true, maxRequestBytes: 4 << 10)
    /// Responds when a majority has stored the note.
    public static let noteEvent = Endpoint<NoteEventRequest, NoContent>(
        .post, "/v1/cluster/events", "Add a note to the event log", for: .operators, deadline: .seconds(15), maxRequestBytes: 16 << 10)

    // When everything else is gone.
    public static let backUpCluster = Endpoint<NoContent, ClusterBackupFile>(
        .get, "/v1/cluster/backup", "Get a backup of the cluster configuration, including its secrets", for: .operators,
        role: .administrator,
        deadline: .seconds(60))
    /// Safe to repeat.
    public static let restoreCluster = Endpoint<RestoreClusterRequest, ClusterChange>(
        .post, "/v1/cluster/restore", "Restore the VMs, users and settings from a backup that are missing in this cluster",
        for: .operators, role: .administrator, deadline: .seconds(60), maxRequestBytes: 64 << 20)

    // For whoever keeps a copy of the cluster.
    public static let followCluster = Endpoint<NoContent, ClusterChanges>(
        .get, "/v1/changes", "Stream the full cluster state, then each change", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(10), replies: .lines)
    public static let tasks = Endpoint<NoContent, [ClusterTask]>(
        .get, "/v1/tasks", "List the running and recently finished tasks, newest first", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(10))
    public static let ownTasks = Endpoint<NoContent, [ClusterTask]>(
        .get, "/v1/peer/tasks", "List the tasks of this node", for: .peers, deadline: .seconds(5))

    // Who may sign in.
    public static let users = Endpoint<NoContent, [UserStatus]>(
        .get, "/v1/users", "List all users", for: .operators, role: .administrator, deadline: .seconds(5))
    /// A new password ends the sessions that used the old one, and revokes the user's API tokens.
    public static let setUser = Endpoint<UserRequest, UserStatus>(
        .post, "/v1/users/{user}", "Create or change a user", for: .operators, role: .administrator, deadline: .seconds(30),
        maxRequestBytes: 16 << 10)
    public static let removeUser = Endpoint<NoContent, NoContent>(
        .delete, "/v1/users/{user}", "Remove a user", for: .operators, role: .administrator, deadline: .seconds(30))
    public static let setSecondFactor = Endpoint<SecondFactorRequest, RecoveryWords>(
        .post, "/v1/users/{user}/second-factor", "Enable two-factor authentication (TOTP) for a user", for: .operators,
        role: .administrator, deadline: .seconds(30), maxRequestBytes: 16 << 10)
    public static let removeSecondFactor = Endpoint<NoContent, NoContent>(
        .delete, "/v1/users/{user}/second-factor", "Disable two-factor authentication for a user", for: .operators, role: .administrator,
        deadline: .seconds(30))
    /// Replaces a token with the same label.
    public static let makeAccessToken = Endpoint<AccessTokenRequest, AccessTokenReply>(
        .post, "/v1/users/{user}/tokens", "Create an API token for a user", for: .operators, role: .administrator,
        deadline: .seconds(30), maxRequestBytes: 16 << 10)
    public static let removeAccessToken = Endpoint<NoContent, NoContent>(
        .delete, "/v1/users/{user}/tokens/{label}", "Revoke an API token", for: .operators, role: .administrator,
        deadline: .seconds(30))
    /// Omits the client secret.
    public static let signOn = Endpoint<NoContent, SignOnReport>(
        .get, "/v1/cluster/sign-on", "Get the single sign-on (SSO) settings", for: .operators, role: .administrator, deadline: .seconds(5))
    public static let setSignOn = Endpoint<SignOnRequest, SignOnReport>(
        .post, "/v1/cluster/sign-on", "Configure single sign-on (SSO) with an OpenID Connect provider", for: .operators,
        role: .administrator, deadline: .seconds(30), maxRequestBytes: 64 << 10)
    public static let signInWays = Endpoint<NoContent, SignInWays>(
        .get, "/v1/session/ways", "List the sign-in methods that are available besides passwords", for: .browsers, deadline: .seconds(5))
    public static let beginSignOn = Endpoint<NoContent, NoContent>(
        .get, "/v1/session/provider", "Redirect to the identity provider for single sign-on", for: .browsers, deadline: .seconds(30),
        replies: .redirection)
    public static let endSignOn = Endpoint<NoContent, NoContent>(
        .get, "/v1/session/provider/return", "Complete single sign-on and set a session cookie for this node", for: .browsers,
        deadline: .seconds(60),
        replies: .redirection)
    public static let session = Endpoint<NoContent, ConsoleSession>(
        .get, "/v1/session", "Get the session of this browser", for: .browsers, deadline: .seconds(5))
    public static let signIn = Endpoint<SignInRequest, ConsoleSession>(
        .post, "/v1/session", "Sign in and set a session cookie for this node", for: .browsers, deadline: .seconds(60),
        maxRequestBytes: 16 << 10)
    public static let signOut = Endpoint<NoContent, NoContent>(
        .delete, "/v1/session", "Sign out on all nodes", for: .browsers, deadline: .seconds(5))
    public static let sessionPasses = Endpoint<NoContent, [SessionPass]>(
        .get, "/v1/session/passes", "Get passes to continue this session on the other nodes", for: .browsers, deadline: .seconds(5))
    public static let continueSession = Endpoint<ContinueSessionRequest, ConsoleSession>(
        .post, "/v1/session/continue", "Continue a session from another node and set a session cookie for this node", for: .browsers,
        deadline: .seconds(10), maxRequestBytes: 16 << 10)
    public static let changePassword = Endpoint<ChangePasswordRequest, ConsoleSession>(
        .post, "/v1/session/password", "Change your password and end the sessions that used the old password",
        for: .browsers, deadline: .seconds(60), maxRequestBytes: 16 << 10)
    public static let setOwnSecondFactor = Endpoint<OwnSecondFactorRequest, RecoveryWords>(
        .post, "/v1/session/second-factor", "Set up or replace your two-factor authentication", for: .browsers,
        deadline: .seconds(60), maxRequestBytes: 16 << 10)
    public static let doors = Endpoint<NoContent, [ConsoleDoor]>(
        .get, "/v1/cluster/doors", "List the web console URLs of all nodes", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(5))

    // For programs that watch the cluster.
    /// Only the coordinator reports cluster-wide metrics, so nothing is counted twice. Does not wait for other nodes or disks.
    public static let metrics = Endpoint<NoContent, MetricsPage>(
        .get, "/metrics", "Get the Prometheus metrics of this node (text exposition format 0.0.4)", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(10), replies: .text)

    /// `subject` is the name of a node, or the UUID of a VM, a volume or the cluster.
    public static let loadHistory = Endpoint<NoContent, LoadHistory>(
        .get, "/v1/load/{subject}/{hours}", "Get the load history of a node or VM, or the usage history of a volume (up to 1440 hours)",
        for: .operators, allowsTagLimitedUsers: true, deadline: .seconds(10))
    /// An all-zero `id` selects the node itself.
    public static let ownLoadHistory = Endpoint<NoContent, LoadHistory>(
        .get, "/v1/peer/load/{id}/{hours}", "Get the load history that this node measured", for: .peers, deadline: .seconds(5))
    public static let capacity = Endpoint<NoContent, [CapacityWarning]>(
        .get, "/v1/capacity", "List the volumes and memory that will be full within a year at the current growth rate", for: .operators,
        deadline: .seconds(30))
    public static let evidence = Endpoint<NoContent, [HostEvidence]>(
        .get, "/v1/support", "Collect the logs and settings of all hosts for a support bundle", for: .operators, role: .administrator,
        deadline: .seconds(60))
    public static let ownEvidence = Endpoint<NoContent, HostEvidence>(
        .get, "/v1/peer/support", "Collect the logs and settings of this host", for: .peers, deadline: .seconds(45))
    public static let loads = Endpoint<NoContent, [NodeLoad]>(
        .get, "/v1/load", "Get the current load of all nodes and their VMs", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(10))

    // How lost nodes are fenced.
    /// Omits passwords.
    public static let fencing = Endpoint<NoContent, FencingReport>(
        .get, "/v1/cluster/fencing", "Get the order of the fencing levels and the fence device of each node", for: .operators,
        deadline: .seconds(5))
    public static let setFencingOrder = Endpoint<FencingOrderRequest, FencingReport>(
        .post, "/v1/cluster/fencing", "Set the order in which the fencing levels are tried", for: .operators, role: .administrator,
        deadline: .seconds(30))
    /// The fence agent must be installed on all other nodes and support the options.
    public static let setFenceDevice = Endpoint<FenceDeviceRequest, FencingReport>(
        .post, "/v1/nodes/{name}/fencing", "Set or remove the fence device of a node", for: .operators, role: .administrator,
        deadline: .seconds(60))
    public static let testFenceDevice = Endpoint<NoContent, [FenceDeviceAnswer]>(
        .post, "/v1/nodes/{name}/fencing/test", "Query the fence device of a node from the other nodes, without changing the power state",
        for: .operators,
        role: .administrator,
        deadline: .seconds(60))
    public static let fenceAgent = Endpoint<NoContent, FenceAgentFacts>(
        .get, "/v1/peer/fence-agents/{agent}", "Get the metadata of a fence agent that is installed on this node", for: .peers,
        deadline: .seconds(35))
    public static let askFenceDevice = Endpoint<NoContent, FenceDeviceAnswer>(
        .get, "/v1/peer/nodes/{name}/power", "Query the fence device of another node", for: .peers, deadline: .seconds(40))

    // Who is told of events outside of the cluster.
    /// Omits secrets.
    public static let receivers = Endpoint<NoContent, [ReceiverStatus]>(
        .get, "/v1/cluster/receivers", "List the notification receivers and their delivery status", for: .operators,
        // The URL of a webhook may be all that it takes to call it.
        role: .administrator, deadline: .seconds(5))
    /// A replaced receiver does not get earlier events again.
    public static let setReceiver = Endpoint<SetReceiverRequest, [ReceiverStatus]>(
        .post, "/v1/cluster/receivers", "Create or replace a webhook or email notification receiver",
        for: .operators, role: .administrator, deadline: .seconds(30), maxRequestBytes: 64 << 10)
    public static let removeReceiver = Endpoint<NoContent, [ReceiverStatus]>(
        .delete, "/v1/cluster/receivers/{name}", "Remove a notification receiver", for: .operators, role: .administrator,
        deadline: .seconds(30))
    public static let testReceiver = Endpoint<NoContent, [ReceiverAnswer]>(
        .post, "/v1/cluster/receivers/{name}/test", "Send a test notification to a receiver from every node that is up", for: .operators,
        role: .administrator, deadline: .seconds(70))
    public static let tryReceiver = Endpoint<NoContent, ReceiverAnswer>(
        .post, "/v1/peer/receivers/{name}/test", "Send a test notification to a receiver from this node", for: .peers,
        deadline: .seconds(60))

    // Validation.
    public static let validationOffer = Endpoint<NoContent, ValidationOffer>(
        .get, "/v1/validations/offer", "List the nodes and tests that are available for validation from this node", for: .operators,
        deadline: .seconds(15))
    /// A node runs one validation at a time. If a report is recent enough, the returned status is already final.
    public static let startValidation = Endpoint<StartValidationRequest, ValidationStatus>(
        .post, "/v1/validations", "Start a validation and respond when it is accepted or rejected", for: .operators,
        deadline: .seconds(15))
    public static let followValidation = Endpoint<NoContent, ValidationStatus>(
        .get, "/v1/validations/{id}/events", "Stream the status of a validation until it finishes", for: .operators,
        deadline: .seconds(10), replies: .lines)
    public static let cancelValidation = Endpoint<NoContent, ValidationStatus>(
        .delete, "/v1/validations/{id}", "Cancel a validation and undo its changes on the nodes", for: .operators,
        deadline: .seconds(10))
    public static let validationReport = Endpoint<NoContent, ValidationRun>(
        .get, "/v1/validations/{id}/report", "Get the report of a validation", for: .operators, deadline: .seconds(10))
    public static let keptReports = Endpoint<NoContent, [KeptReport]>(
        .get, "/v1/validations", "List the validation reports stored on this node, newest first", for: .operators, deadline: .seconds(15))
    public static let fetchReports = Endpoint<ReportNotice, NoContent>(
        .post, "/v1/peer/reports", "Fetch missing validation reports from the specified node", for: .peers, deadline: .seconds(30),
        maxRequestBytes: 4 << 10)
    public static let probe = Endpoint<ProbeRequest, ProbeReply>(
        .post, "/v1/peer/probe", "Run a validation probe on this node", for: .peers, deadline: .seconds(60))
    public static let probeFree = Endpoint<FreeProbeRequest, ProbeReply>(
        .post, "/v1/join/probe", "Run a validation probe on a standalone node without using up its join token", for: .joiners,
        deadline: .seconds(60), maxRequestBytes: 64 << 10)

    // Joining. The caller has no certificate yet, so every request contains a secret. `prepareJoin` exchanges the secret of the join token
    // for a session secret. An idle session expires after a few minutes, together with data that was delivered but not activated.
    public static let prepareJoin = Endpoint<JoinPreparation, JoinOffer>(
        .post, "/v1/join/prepare", "Use up a join token and get the identity and capabilities of this node", for: .joiners,
        deadline: .seconds(15),
        maxRequestBytes: 64 << 10)
    public static let deliverMembership = Endpoint<MembershipDelivery, NoContent>(
        .post, "/v1/join/deliver", "Store the membership data on this node without activating it", for: .joiners, deadline: .seconds(30),
        maxRequestBytes: 64 << 20)
    public static let activateMembership = Endpoint<JoinOrder, NoContent>(
        .post, "/v1/join/activate", "Activate the cluster membership of this node", for: .joiners, deadline: .seconds(30),
        maxRequestBytes: 64 << 10)
    public static let joinState = Endpoint<JoinOrder, JoinState>(
        .post, "/v1/join/state", "Get the progress of the joining node", for: .joiners, deadline: .seconds(5), maxRequestBytes: 64 << 10)
    /// Also works after activation. The join token can be used again until it expires.
    public static let abortJoin = Endpoint<JoinOrder, NoContent>(
        .post, "/v1/join/abort", "Cancel the join and return this node to its previous state", for: .joiners, deadline: .seconds(60),
        maxRequestBytes: 64 << 10)
}

/// The body of ``Endpoints/stopMachine``.
public struct StopMachineRequest: Hashable, Described {
    /// Power off the VM immediately instead of shutting down the guest.
    public var force: Bool
    public init(force: Bool) { self.force = force }
}

/// The body of ``Endpoints/discardIncoming``.
public struct DiscardRequest: Hashable, Described {
    /// Reason to record in the destination's log.
    public var reason: String
    public init(reason: String) { self.reason = reason }
}

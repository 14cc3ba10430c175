import Foundation

/// A change of the configuration. What it means is decided by `apply` in `ClusterRules`, alike on every node.
///
/// In JSON each is an object with one key, the name of the case. Cases and labels are part of the format on disk: add, never rename.
public enum ClusterCommand: Hashable, Sendable, Codable {
    case createCluster(founding: ClusterFounding)
    case destroyCluster(reason: String)

    /// It joins without a vote, and gets one by ``changeVotes(table:reason:)`` once it holds the configuration.
    case addNode(node: NewNode)
    /// Only after it stopped or was fenced, its vote was taken and its machines have other owners.
    case evictNode(node: NodeID, reason: String)
    case nodeUp(node: NodeID)
    /// `presence` is anything but up. `loss` is the ``ClusterNode/lossIndex`` that a fence was for: one that ended late says nothing of a later loss.
    case nodeDown(node: NodeID, presence: NodePresence, reason: String, loss: UInt64? = nil)
    /// All nodes were off, and this one is not back yet: its machines wait for it.
    case nodeAwaited(node: NodeID)
    /// Quorum was lost on all nodes and is back, but this node is not: it is not fenced for a while.
    case nodeLate(node: NodeID)
    /// A lost node's storage heartbeat advances, or has stopped. `loss` is its ``ClusterNode/lossIndex``.
    case setIsolated(node: NodeID, loss: UInt64?, isIsolated: Bool)
    /// An administrator wants a lost node fenced, even if it is isolated or awaited.
    case requestFence(node: NodeID)
    /// A lost node can no longer write to any volume except those on NFS. `loss` is its ``ClusterNode/lossIndex``.
    case recordPartialFence(node: NodeID, reason: String, loss: UInt64?)
    /// With `untilUp` only until it is up the next time.
    /// With `savesVMs`, VMs that stay on the node are saved instead of shut down.
    case pauseNode(node: NodeID, drain: Bool, reason: String, untilUp: Bool? = nil, savesVMs: Bool? = nil)
    /// An operator vouches that a lost node is off.
    case confirmNodeOff(node: NodeID, reason: String)
    /// nil takes it away.
    case setFenceDevice(node: NodeID, device: FenceDevice?)
    /// Its watchdog resets it when it is without quorum for so long; nil: it does not, or not any more.
    /// `isPrecise` sets ``ClusterNode/isWatchdogPrecise``.
    case setWatchdog(node: NodeID, seconds: Int?, isPrecise: Bool? = nil)
    /// A node reports the iSCSI sessions through which it uses the volumes.
    case setInitiatorPorts(node: NodeID, ports: [InitiatorPort])
    /// Records the CPU of a node, so that `cpu: best` can include the node while it is down. From level 26 on.
    case setProcessor(node: NodeID, processor: NodeProcessor)
    /// Levels that are not named follow in their own order.
    case setFencingOrder(levels: [FencingLevel])
    /// How much of its memory each host may promise to guests.
    case setMemoryPromise(percent: Int)
    /// Changes the settings of automatic balancing.
    case setBalancing(change: BalancingChange)
    /// Automatic balancing is about to migrate a VM.
    case recordBalancing(move: BalanceMove)
    /// Records that protections were lost or restored.
    case recordProtection(change: ProtectionChange)
    /// Adds or removes the acknowledgment of a warning.
    case changeAcknowledgments(change: AcknowledgmentChange)
    /// Changes a rehearsal schedule, or records the progress of a rehearsal.
    case changeRehearsals(change: RehearsalChange)
    /// The last machine has left a draining node.
    case nodeDrained(node: NodeID)
    /// A quarantined node has been stable since the failure with this ``ClusterNode/lossIndex``.
    case endQuarantine(node: NodeID, loss: UInt64?)
    /// With `failback` the machines that left it when it was drained come back.
    case resumeNode(node: NodeID, failback: Bool? = nil)

    case setQuorumModel(model: QuorumModel, isAutomatic: Bool)
    case setQuorumOptions(isDynamic: Bool, secondsUntilStop: Int)
    /// Settings that are nil keep their value, so a node with an outdated configuration cannot revert them.
    case setResilience(settings: ResilienceSettings, removesIsolationLimit: Bool? = nil)
    case changeVotes(table: VoteTable, reason: String)
    case recordForcedQuorum(table: VoteTable, nodes: [NodeID], reason: String)
    /// Only while the witness has no vote: two different copies must never count under one table.
    /// `number` is the ``VoteTable/witnessID`` it was initialised with; zero for no witness.
    case setWitness(witness: Witness, number: UInt64)
    case setWitnessMaintenance(isOn: Bool, reason: String)
    case witnessLost(reason: String)
    case witnessReturned

    case addDisk(disk: ClusterDisk)
    case removeDisk(disk: DiskID)
    case changeVolume(change: VolumeChange)
    case changeLeases(change: LeaseChange)
    /// Changes the encryption keys, or the encryption policy of a volume.
    case changeEncryption(change: EncryptionChange)

    /// `epoch` is that of the ownership record that was written when its slot was claimed: both count on from there.
    case addMachine(machine: VirtualMachine, owner: NodeID, epoch: UInt64)
    /// The definition or the extents change; the machine keeps name, identifier, owner and epoch.
    case changeMachine(machine: VirtualMachine)
    /// Refused unless `epoch` is the machine's: whoever deletes it owned it when it said so.
    case removeMachine(machine: VMName, epoch: UInt64)
    case startMachine(machine: VMName)
    case stopMachine(machine: VMName, reason: String? = nil)
    /// Rejected unless `epoch` is the VM's.
    case changePower(machine: VMName, epoch: UInt64, change: PowerChange)
    case changeOwner(change: OwnerChange)
    /// Rejected unless `epoch` is the VM's.
    case changeStart(machine: VMName, epoch: UInt64, change: StartChange)
    /// Records whether the balloon of a VM works. Rejected unless `epoch` is the VM's.
    case recordBalloon(machine: VMName, epoch: UInt64, report: BalloonReport)
    /// Rejected unless `epoch` is the VM's, and the change names its current standby.
    case changeCheckpointStandby(machine: VMName, epoch: UInt64, change: StandbyChange)
    /// What a node found when it compared its QEMUs with the log.
    case recordReconciliation(node: NodeID, findings: [ReconciliationFinding])
    case setPolicy(machine: VMName, policy: MachinePolicy)
    /// What a machine becomes when it is started the next time; nil: it stays as it is.
    case planMachine(machine: VMName, definition: VMDefinition?)
    /// Only while it is stopped.
    case renameMachine(machine: VMName, to: VMName, displayName: DisplayName? = nil)
    /// Deletes a machine and keeps its room, so that it can be had back. `epoch` as of ``removeMachine(machine:epoch:)``.
    case shelveMachine(machine: VMName, epoch: UInt64)
    /// Makes a deleted machine one again, under its name or another.
    /// `macAddresses` replaces the addresses of network adapters, by adapter name.
    case restoreMachine(id: UUID, name: VMName, owner: NodeID, macAddresses: [String: MACAddress]? = nil, displayName: DisplayName? = nil)
    /// A deleted machine's room is taken back: it cannot be restored any more.
    case discardMachine(id: UUID)
    /// It has no room any more.
    case forgetMachine(id: UUID)
    /// From level 26 on.
    case changeRetention(change: RetentionChange)

    /// Makes an image, or changes whether it is whole.
    case setImage(name: ImageName, image: LibraryImage)
    case removeImage(name: ImageName)

    /// A new authority takes the place of the present one, which is the first of its former ones; or what is kept of those changes.
    case renewAuthority(authority: ClusterAuthority)
    /// Another key for Corosync's links, base64: whoever was evicted has the old one.
    case setCorosyncKey(key: Secret)
    case recordCertificate(certificate: IssuedCertificate)
    /// Makes a user, who then needs a role and a credential, or changes one.
    case setUser(change: UserChange)
    case removeUser(user: UserName)
    /// One of the same label is replaced.
    case addAccessToken(user: UserName, token: AccessToken)
    case removeAccessToken(user: UserName, label: TokenLabel)
    /// A browser's session ends before its time, at every node. It would have lasted `until` then.
    case endSession(id: UUID, until: WallTime)
    /// A user signs in with a code or a recovery word, which is good for nothing afterwards. Refused when it was already.
    case takeProof(user: UserName, proof: SecondFactor.Proof)
    /// Whose people sign in at the console; nil: nobody's.
    case setSignOn(provider: SignOnProvider?)
    /// A user has signed in at the identity provider.
    case confirmUser(user: UserName)
    /// Records what the identity provider reported about the account of a single sign-on user. From level 26 on.
    case recordProviderCheck(user: UserName, check: ProviderCheck)
    /// Changes the directory settings or a directory user.
    case changeDirectory(change: DirectoryChange)
    case beginOperation(operation: PendingOperation)
    case advanceOperation(id: UUID, step: String)
    case endOperation(id: UUID, problem: String?)
    case noteEvent(note: EventNote)
    /// In place of the one of that name, or a new one.
    case setReceiver(receiver: NotificationReceiver)
    case removeReceiver(receiver: ReceiverName)
    /// Which events were sent to whom, so that the next leader goes on there.
    case recordDeliveries(reports: [DeliveryReport])
    /// Hosts get new packages, or the next release of Debian.
    case beginUpdate(update: ClusterUpdate)
    /// The host in hand has them, and takes machines again.
    case nodeUpdated(node: NodeID)
    case endUpdate(problem: String)
    /// What is backed up by itself, and what came of it.
    case changeBackups(change: BackupChange)
    /// In place of the one of that name, or a new one.
    case setNetwork(network: ClusterNetwork)
    /// Only while no machine has it.
    case removeNetwork(network: NetworkName)
    /// Adds a firewall rule set, or replaces the one with that name.
    case setRuleSet(ruleSet: FirewallRuleSet)
    /// Rejected while a network adapter names the set.
    case removeRuleSet(name: RuleSetName)
    /// Adds a device mapping, or replaces the one with that name.
    case setDeviceMapping(mapping: DeviceMapping)
    /// Rejected while a VM names the mapping.
    case removeDeviceMapping(name: DeviceMappingName)
    /// Adds a file share, or replaces the one with that name.
    case setShare(record: ShareRecord)
    /// Rejected while the share stores a volume, the witness or a backup repository.
    case removeShare(share: ShareName)
    case changeReplication(vm: UUID, change: ReplicationChange)
    case changeReplicas(batch: ReplicationBatch)
    case changeSites(change: SiteChange)
    /// Applies all commands or none, and only if the preconditions hold.
    case transaction(commands: [ClusterCommand], preconditions: [Precondition])
    /// Applies the commands of a request, unless they lower a protection whose loss the request does not name. From level 26 on.
    case guarded(commands: [ClusterCommand], consent: LossConsent)
    /// Rejects its transaction if another VM has a MAC address of this VM, or one of its deployed IP addresses.
    case checkAddresses(machine: VMName, includesIPAddresses: Bool)
    /// Records that the other command of its transaction completes a task.
    case recordTask(receipt: TaskReceipt)
    /// Every member understands commands up to this level.
    case raiseLevel(level: Int)

    /// The configuration level that the command needs. A node stops applying the log at a command above its own level.
    ///
    /// It lists only the additions since ``ClusterCoding/oldestSupportedLevel``. Remove them when that level rises.
    public var level: Int {
        switch self {
        case .changeRetention, .recordProviderCheck, .setProcessor, .guarded, .changeBackups(.confirmKey),
            .changeDirectory(.recordPassword), .changeReplication(_, .setStopped), .changeReplication(_, .restoreFailover),
            .changeReplication(_, .setAwaitsEncryption), .changeReplication(_, .release(_, terms: .some)), .renameMachine(_, _, .some),
            .restoreMachine(_, _, _, _, .some):
            ClusterState.safeDefaultsLevel
        case .changePower(_, _, .addSnapshot(_, let details)) where details.displayName != nil: ClusterState.safeDefaultsLevel
        case .setRuleSet(let set) where set.rules.hasComments: ClusterState.safeDefaultsLevel
        case .changeAcknowledgments(.add(let added)) where [.vm, .cluster].contains(added.kind): ClusterState.safeDefaultsLevel
        case .setUser(let change) where change.name.rawValue.hasPrefix("_"): ClusterState.safeDefaultsLevel
        case .changeDirectory(.admit(_, let name, _)), .changeDirectory(.update(_, let name, _)):
            name.rawValue.hasPrefix("_") ? ClusterState.safeDefaultsLevel : ClusterCoding.oldestSupportedLevel
        case .setImage(let name, let image): image.level(named: name)
        case .createCluster(let founding): founding.level ?? ClusterCoding.oldestSupportedLevel
        case .addMachine(let machine, _, _), .changeMachine(let machine): machine.definition.level
        case .planMachine(_, let definition?): definition.level
        case .transaction(let commands, _): commands.reduce(ClusterCoding.oldestSupportedLevel) { max($0, $1.level) }
        default: ClusterCoding.oldestSupportedLevel
        }
    }

    /// The vote table from this entry on, for ``LogEntry/votes``; nil for commands that leave votes alone.
    public var votes: VoteTable? {
        switch self {
        case .createCluster(let founding): founding.votes
        case .changeVotes(let table, _), .recordForcedQuorum(let table, _, _): table
        default: nil
        }
    }
}

/// What a cluster begins with.
public struct ClusterFounding: Hashable, Sendable, Codable {
    public var id: UUID
    public var name: ClusterName
    /// All of them are up.
    public var nodes: [NewNode]
    /// Always empty. Earlier versions read no founding without it.
    private var networks: [String] = []
    public var disks: [ClusterDisk]
    public var witness: Witness
    public var quorum: QuorumSettings
    /// The log's first table.
    public var votes: VoteTable
    public var authority: ClusterAuthority?
    public var certificates: [IssuedCertificate]
    /// The configuration level at which the cluster starts; nil in the logs of releases up to 0.5.0, which start at level 1.
    public var level: Int?

    public init(
        id: UUID, name: ClusterName, nodes: [NewNode], disks: [ClusterDisk] = [], witness: Witness = .none, quorum: QuorumSettings,
        votes: VoteTable, authority: ClusterAuthority? = nil, certificates: [IssuedCertificate] = [], level: Int? = nil
    ) {
        self.id = id
        self.name = name
        self.nodes = nodes
        self.disks = disks
        self.witness = witness
        self.quorum = quorum
        self.votes = votes
        self.authority = authority
        self.certificates = certificates
        self.level = level
    }
}

/// A node that joins.
public struct NewNode: Hashable, Sendable, Codable {
    /// Higher than any number the cluster has ever given.
    public var id: NodeID
    public var name: NodeName
    public var addresses: NodeAddresses
    public var certificate: CertificateFacts
    public init(id: NodeID, name: NodeName, addresses: NodeAddresses, certificate: CertificateFacts) {
        self.id = id
        self.name = name
        self.addresses = addresses
        self.certificate = certificate
    }
}

/// A machine gets another owner. Refused unless `from` owns it and `epoch` is the next one: of two changes that cross, one happens.
public struct OwnerChange: Hashable, Sendable, Codable {
    public var machine: VMName
    public var from: NodeID
    public var to: NodeID
    /// The machine's epoch + 1. An owner that names itself renews its claim: no change that was ordered for this epoch can happen after it.
    public var epoch: UInt64
    public var cause: OwnerChangeCause
    /// The standby on the new owner from which the guest continues in a failover; nil if it boots.
    public var standbyGeneration: UInt64?
    /// Why the VM moves, for the event log.
    public var reason: String?
    public init(machine: VMName, from: NodeID, to: NodeID, epoch: UInt64, cause: OwnerChangeCause) {
        self.machine = machine
        self.from = from
        self.to = to
        self.epoch = epoch
        self.cause = cause
    }
}

/// What was found of one machine on one node.
public struct ReconciliationFinding: Hashable, Sendable, Codable {
    public var machine: VMName
    /// What keeps the machine from being as desired; nil when all is well.
    public var problem: String?
    /// A sentence for the history; nil when there is nothing to tell.
    public var sentence: String?
    /// How grave that is; nil lets it follow from whether there is a problem.
    public var severity: ClusterEvent.Severity?
    public init(machine: VMName, problem: String?, sentence: String?, severity: ClusterEvent.Severity? = nil) {
        self.machine = machine
        self.problem = problem
        self.sentence = sentence
        self.severity = severity
    }
}

/// Something a node wants in the history.
public struct EventNote: Hashable, Sendable, Codable {
    public var node: NodeID?
    public var severity: ClusterEvent.Severity
    public var cause: String?
    public var sentence: String
    public init(node: NodeID?, severity: ClusterEvent.Severity, cause: String?, sentence: String) {
        self.node = node
        self.severity = severity
        self.cause = cause
        self.sentence = sentence
    }
}

// What a node answers, as far as the console reads it. Written by api.js.

type Acceleration = 'kvm' | 'tcg'

interface AccessTokenReply {
  authority: string  // with which nodes prove who they are, PEM
  expires?: string
  token: string  // for the header Authorization: Bearer, at the port of a node's console; told this once
}

interface BackupKey {
  key: string
  repositories?: Record<string, string>  // the keys of the repositories that use another key, by location
}

interface BackupPlan {
  intervalMinutes?: number  // the time between runs, at least 15 and a divisor of a day; absent for one run a day
  isAppendOnly?: boolean  // true where the server lets nodes delete nothing, so that they remove no old backups
  isVerified?: boolean  // false when its backups are not started every week
  keep: { days: number, hours?: number, months: number, weeks: number, years: number }
  machines?: string[]  // absent for all
  minute: number  // when it begins every day, in minutes after midnight
  name: string
  repository: string  // an absolute path that is the same on every node, or an address that starts with rest:, s3: or sftp:
  tag?: string  // only machines that have it
  timeZone: string  // whose clocks count, for instance Europe/Berlin; in requests also empty: the node's
}

interface BackupPlanPreview {
  deleted: KeptBackup[]  // the backups that the next run would delete because of the change
  foreignCount: number  // backups that other clusters made under the plan's name; they are not pruned
}

interface BackupPlanStatus {
  configurationBackedUpAt?: string
  configurationProblem?: string  // why the last run made no backup of the cluster's configuration
  machines: { backedUpAt?: string, isLate: boolean, name: string, problem?: string, unfrozen?: string, verificationProblem?: string, verifiedAt?: string }[]  // those that it backs up now
  nextAt?: string  // when it begins the next time
  plan: BackupPlan
  repository?: RepositoryStatus
  run?: { beganAt: string, doneCount: number, endedAt?: string, leftCount: number, problem?: string }  // the last one, or the one under way
}

interface BackupVerification {
  answeredBy?: string  // its agent, or a port; absent when there was a problem
  backup: KeptBackup
  node: string
  problem?: string
  screen?: string  // what its screen showed in the end, as PNG
  seconds: number  // until its guest answered, or was given up
  verifiedAt: string
}

interface BalanceMove {
  from: string
  machine: string
  reason: string
  to: string
}

interface CDROMDrive {
  image?: string  // what is in it; absent while it is empty
}

interface CapacityWarning {
  fullAt: string  // at the pace of the last months
  volume?: string  // its label; absent: the memory that the hosts may promise to machines
}

interface ClusterChange {
  id: string
  kind: 'create-cluster' | 'add-node' | 'evict-node' | 'stop-node' | 'start-node' | 'pause-node' | 'drain-node' | 'resume-node' | 'confirm-node-off' | 'fence-node' | 'destroy-cluster' | 'set-witness' | 'shut-down-cluster' | 'restore-cluster'
  message?: string  // what was done, or why not and what to do
  outcome?: 'done' | 'failed'  // absent while it goes on
  steps: { at: string, text: string }[]
  subject: string  // the name of the cluster or node it is about
}

interface ClusterEvent {
  cause?: string
  id: number
  kind: 'cluster-created' | 'cluster-destroyed' | 'node-added' | 'node-evicted' | 'node-up' | 'node-stopped' | 'node-lost' | 'node-isolated' | 'node-fence-requested' | 'node-fenced' | 'node-confirmed-off' | 'fencing-changed' | 'node-paused' | 'node-draining' | 'node-resumed' | 'node-quarantined' | 'networks-changed' | 'memory-changed' | 'disk-added' | 'disk-removed' | 'disk-changed' | 'quorum-changed' | 'votes-changed' | 'quorum-forced' | 'witness-set' | 'witness-lost' | 'witness-returned' | 'witness-maintenance' | 'machine-added' | 'machine-changed' | 'machine-removed' | 'machine-started' | 'machine-stopped' | 'machine-moved' | 'machine-reconciled' | 'image-added' | 'image-removed' | 'certificate-issued' | 'user-changed' | 'notifications-changed' | 'receiver-lost' | 'receiver-returned' | 'operation-began' | 'operation-ended' | 'noted'
  machine?: string
  node?: number
  sentence: string
  severity: ClusterEventSeverity
  time: number  // milliseconds since 1970, by the clock of the node that told it
  user?: string  // who asked for it
}

type ClusterEventSeverity = 'information' | 'warning' | 'error'

interface ClusterMemberLine {
  id: number
  isCoordinator: boolean
  isPresent: boolean  // seen by the node that was asked
  machines: number
  name: string
  state: NodeState
  votes: number
}

interface ClusterNetwork {
  isIsolated?: boolean  // true when its guests may not speak to each other
  name: string
  note?: string
  uplink?: string  // the interface by which it leaves each host; absent for a network that each node has for itself
  vlan?: number  // 2 to 4094; absent for what comes without a tag
}

interface ClusterStatusReport {
  cluster: string
  configuration: string
  failoverObstacles?: ({ cause: 'policy' | 'possible-owners' | 'incompatible' | 'capacity', machine: string, reason: string })[]
  index: number  // the last change that this node knows
  isDynamic: boolean
  isIsolated?: boolean  // whether the node that was asked has no quorum and keeps its VMs running
  isModelAutomatic: boolean
  isOpen: boolean  // whether its partition may run machines and change things
  isolationLimitSeconds?: number  // how long a node may stay isolated before it is fenced; absent for no limit
  leader?: string  // the node that gives changes their order
  memoryPercent?: number  // how much of its memory each host may promise to guests
  model: QuorumModel
  node: string  // the one that was asked
  nodes: ClusterMemberLine[]
  secondsUntilStop: number  // how long VMs stay paused without quorum before they are stopped, unless stopsPausedVMs is false
  shortages?: NodeShortage[]  // machines that would stay down if a node were lost
  stopsPausedVMs?: boolean
  tokenMilliseconds?: number  // Corosync's token timeout for two nodes
  tolerance: string  // what may fail next
  usesMigrationNetwork?: boolean  // whether the cluster may fall back to the migration network
  votesNeeded: number
  votesPresent: number
  votesTotal: number
  warnings: string[]
  witness?: ClusterWitnessLine
}

interface ClusterTask {
  canCancel?: boolean
  endedAt?: string  // absent while it goes on
  fraction?: number  // 0 to 1
  id: string  // of the migration, the validation or the change; of the machine for a creation
  kind: 'migration' | 'creation' | 'drain' | 'validation' | 'change'
  node?: string  // has it in hand
  outcome?: 'done' | 'failed' | 'cancelled'
  problem?: string
  requestedBy?: string
  startedAt: string
  step?: string
  subject: string  // the machine, node or cluster
  title: string
}

interface ClusterUpdateStatus {
  isUnderWay: boolean
  lastEvent: number  // the newest event; what follows tells how it goes
  nodes: string[]  // still to be done; the first is in hand, while it goes on
  problem?: string  // why it ended before all were done
}

interface ClusterWitnessLine {
  condition: 'present' | 'maintenance' | 'lost'
  description: string
  holder?: string  // as the asked node read last
  problem?: string
  votes: number
}

interface DeletedMachineStatus {
  byteCount: number  // of all its disks
  definition: VMDefinition
  deletedAt: string
  deletedBy?: string
}

type Departure = 'live' | 'quick' | 'stop'

interface DestinationPlan {
  node: string
  plan?: MigrationPlan
  refusal?: string  // why nothing can be predicted
}

type FencingLevel = 'reservations' | 'agent' | 'watchdog'

interface FencingNode {
  agent?: string  // absent when nothing can switch it off
  hasPassword: boolean  // the password itself is never told
  name: string
  options: Record<string, string>
  watchdogSeconds?: number  // its own watchdog resets it after so long without quorum
}

interface FencingReport {
  nodes: FencingNode[]
  order: FencingLevel[]  // every level, the first that is tried first
}

interface FileUpload {
  byteCount: number
  id: string
  path: string  // for POST /v1/images at the same node, once all of it is there
  receivedByteCount: number  // what is there, from the beginning of the file
}

interface HostEvidence {
  node: string
  parts: { name: string, text: string }[]  // logs and settings, without secrets
}

interface ImageStatus {
  addedAt: string
  byteCount: number  // of the disk that the image holds
  digest?: string  // SHA-256 of these bytes, in hexadecimal digits; absent while it is not whole
  name: string
  note?: string  // how far it is, while it is not whole
  usedBy: string[]  // machines that have it in a drive
  volume: string
}

interface KeptBackup {
  date: string  // when the machine was as it has it
  id: string  // restic's
  isDamaged?: boolean
  machine: string  // as it was called then
  machineID?: string
  plan: string
  repository?: string
}

interface KeptReport {
  began: number  // milliseconds since 1970
  byteCount: number  // of its JSON
  cluster?: string  // absent when the nodes belonged to none yet
  id: string
  nodes: string[]
  sentence: string  // the verdict in one line
  verdict: Verdict
}

type LoadFigure = 'cpu' | 'memory' | 'disks' | 'network' | 'room'

interface LoadHistory {
  beginsAt: string  // of the first value
  curves: { figure: LoadFigure, values: number[] }[]
  stepSeconds: number
}

interface MachineLoad {
  cpu: number  // 0 to 1: the part of its vCPUs that is in use
  name: string
  readBytesPerSecond: number  // from its disks; 0 with a fixed list of nodes, as the next one
  receivedBytesPerSecond: number  // by the guest
  sentBytesPerSecond: number
  writeBytesPerSecond: number
}

interface MachinePolicy {
  apart?: string  // machines with the same word run on different nodes
  departure?: Departure  // how it leaves a node that is drained; absent for live
  failback?: { from: number, to: number }  // hours of the day in which it goes back to the node it prefers; absent for never
  failureLimit?: { count: number, hours: number }  // after so many failovers it is left for an administrator
  possibleOwners: string[]  // the only nodes it may be placed on; empty for all
  preferredOwners: string[]  // the best first
  priority: Priority
  startsByItself: boolean  // started elsewhere when its node is lost
  together?: string  // machines with the same word run on one node
}

interface MachineSnapshot {
  disks?: string[]  // the disks that it has, by their names, also those that were taken out since
  name: string
  takenAt: string
}

type MailEncryption = 'none' | 'starttls' | 'tls'

interface Membership {
  cluster?: string
  clusterID?: string
  node: string
  note: string  // what this means, or what to do
  state: 'free' | 'fixed' | 'member' | 'stopped' | 'evicted'
}

type MigrationKind = 'live' | 'quick'

type MigrationOutcome = 'completed' | 'failed' | 'cancelled' | 'lost'

type MigrationPhase = 'queued' | 'preparing' | 'transferring' | 'pre-switchover' | 'device-state' | 'committing' | 'resuming' | 'post-copy' | 'completed' | 'failed' | 'cancelled'

interface MigrationPlan {
  dirtyBytesPerSecond: number
  linkBytesPerSecond: number
  memoryBytes: number
  order: { autoConverge: boolean, bandwidthBitsPerSecond?: number, compression?: boolean, destination: string, kind: MigrationKind, maxBlackoutMilliseconds: number, postCopy: boolean, source?: string, vm: string }
  predictedBlackoutMilliseconds?: number
  predictedPasses?: number
  predictedTotalMilliseconds?: number
  refusals: string[]  // what stands in the way; empty when the migration may start
  source: string
  summary: string
  willConverge: boolean
}

interface MigrationProgress {
  bytesPerSecond: number
  dirtyBytesPerSecond: number
  elapsedMilliseconds: number
  note?: string  // what was just decided, and why
  pass: number  // passes over memory so far, the current one included
  phase: MigrationPhase
  predictedBlackoutMilliseconds?: number
  remainingBytes: number
  throttlePercent: number
  totalBytes: number
  transferredBytes: number
}

interface MigrationRecord {
  blackoutMilliseconds?: number  // from the guest's stop to its resumption
  forwardedFrames: number
  id: string
  isRunning: boolean
  message: string
  order: { autoConverge: boolean, bandwidthBitsPerSecond?: number, compression?: boolean, destination: string, kind: MigrationKind, maxBlackoutMilliseconds: number, postCopy: boolean, source?: string, vm: string }
  outcome: MigrationOutcome
  owner?: string  // the node that may run the machine now
  passes: number
  source: string
  startedAt: string
  totalMilliseconds: number  // from the order to the end
  transferredBytes: number
  visibleGapMilliseconds?: number  // longest silence a network peer saw
}

interface MigrationStatus {
  id: string
  order: { autoConverge: boolean, bandwidthBitsPerSecond?: number, compression?: boolean, destination: string, kind: MigrationKind, maxBlackoutMilliseconds: number, postCopy: boolean, source?: string, vm: string }
  progress: MigrationProgress
  record?: MigrationRecord  // set once it ended
  source: string
}

interface NetworkReach {
  bondProblem?: string
  bridge?: string  // that machines are plugged into; absent when there is a problem
  bytesPerSecond?: number  // what the node's machines send and receive in it
  hostVLANs?: number[]
  isUnlinked?: boolean  // true when its uplink has no link now
  problem?: string
}

interface NetworkStatus {
  machines: string[]  // those with an adapter in it
  network: ClusterNetwork
  nodes: Record<string, NetworkReach>  // what each has of it, by its name
}

interface NodeFacts {
  acceleration: Acceleration  // found by starting a tiny guest
  accelerationEvidence: string  // why this acceleration is used
  accelerationProblem?: string  // why KVM does not work on a node that requires it; such a node accepts no VMs
  accelerations?: Acceleration[]  // accelerators with which the node can receive a running VM
  acceptsPostCopy: boolean  // whether its kernel lets QEMU receive by post-copy
  apusVersion: string
  bridgeDelays?: Record<string, number>  // seconds until a machine that moves here is heard on a bridge, where spanning tree is on
  bridges: string[]
  certificateWarning?: string
  cpuAddressBits?: number  // width of the host's physical addresses
  cpuFeatures?: string[]  // what a guest's processor can have here, as QEMU calls it
  cpuModels: string[]
  cpuVendor?: string  // GenuineIntel or AuthenticAMD
  disks: string[]
  isCompared?: boolean  // whether what runs there was compared with the cluster's configuration
  layouts?: number[]  // sets of devices that it can build; absent for 1 only
  machineTypes: string[]
  machinesRunning: number
  memoryAvailableMiB: number  // what a new machine can have, without what those there have not touched yet and a reserve
  memoryPromisedMiB?: number  // what the machines that run there were promised, with what QEMU needs
  memoryTotalMiB: number
  missingPackages?: ('ovmf' | 'swtpm')[]  // Debian packages that machines of some kinds need, and that are not installed there
  networks?: Record<string, NetworkReach>  // what it has of the networks of the cluster, by their names
  node: string
  qemuVersion: string
  unlinkedBridges?: string[]  // bridges whose way out of the node has no link
  vhostNetProblem?: string  // why VMs under KVM get no vhost-net
}

interface NodeLoad {
  cpu: number  // 0 to 1: the part of its processors that is in use
  history: number[]  // processor load, one a minute, the last 60, the newest last
  machines: MachineLoad[]  // those that run there, sorted by name
  memoryBytes: number
  memoryUsedBytes: number
  node: string
}

interface NodeShortage {
  count: number  // how many there are
  machines: string[]  // at most 10
  node: string
  reason?: string  // why no other node can run the first of these VMs; absent if only memory is missing
}

type NodeState = 'up' | 'down' | 'paused' | 'draining' | 'quarantined' | 'evicted' | 'isolated'

interface NodeStatus {
  address: string
  facts?: NodeFacts  // absent when the node did not answer
  isCoordinator: boolean
  name: string
  problem?: string  // why it did not answer
  state?: NodeState  // as the cluster's configuration has it
}

interface NotificationReceiver {
  channel: { webhook: { secret?: string, url: string } } | { mail: { encryption: MailEncryption, password?: string, port: number, recipients: string[], sender: string, server: string, user?: string } }
  leastSeverity: ClusterEventSeverity  // it is told of events that are at least as severe
  name: string
}

interface PriorValidation {
  run?: string  // absent: the validation was left out
}

type Priority = 'high' | 'normal' | 'low'

type QuorumModel = 'node-majority' | 'node-and-disk-majority' | 'node-and-file-share-majority' | 'disk-only'

interface ReceiverAnswer {
  answer?: string  // what the other side said; absent when it did not take it
  node: string  // the one that sent the test
  problem?: string
}

interface ReceiverStatus {
  hasSecret: boolean  // the secret or password itself is never told
  problem?: string  // why it has not been reached for a while
  receiver: NotificationReceiver  // without its secret or password
  sentUpTo: number  // events up to this number were sent, or were before its time
}

interface RepositoryStatus {
  checkedAt?: string
  checkedPart?: number  // the part of the data that the last check read, of 28; absent if it read all data
  damaged: { date: string, id: string, machine?: string }[]
  findings?: string  // what the last check found; absent if it passed
  id?: string
  location: string
  plans: string[]
  warnings: string[]
}

interface RestoredFiles {
  backup: KeptBackup
  folder: string
  node: string
}

interface SetBackupPlanRequest {
  adopts?: boolean  // true lets the plan prune backups that other clusters made under its name
  key?: string  // the key of the repository, if the cluster does not have it
  login?: { password: string, user: string }  // for a REST or S3 server
  plan: BackupPlan
  replacesRepository?: boolean  // true accepts a new or different repository at a known location
}

interface SharedDiskStatus {
  blockByteCount: number
  byteCount: number
  content: { empty: {} } | { clusterSharedVolume: { id: string, label: string } } | { foreign: { description: string } } | { damaged: { description: string } }
  deletedByteCount?: number  // held by deleted machines, and free as soon as somebody needs it
  deletedExtents?: { byteCount: number, byteOffset: number, disk: string }[]  // the extents that belong to deleted VMs
  extentLimit?: number  // how many extents the volume can hold
  extents: { extent: { byteCount: number, byteOffset: number, disk: string }, name: string }[]
  freeByteCount?: number  // only of a Cluster Shared Volume
  grownByteCount?: number  // the size of the LUN, if it has grown and byteCount has not followed yet
  id: string
  lun: number
  product: string
  serial: string
  vendor: string
  volumeState?: 'active' | 'draining' | 'unused'
}

type TestState = 'waiting' | 'running' | 'ended'

interface TokenReply {
  address: string
  expires: string
  node: string
  port: number
  token: string  // to be given to the node that shall take this one in; can be used once
}

interface UserStatus {
  hasSecondFactor?: boolean
  name: string
  needsSecondFactor?: boolean
  role: 'reader' | 'operator' | 'administrator'
  signsInWithHost: boolean  // the PAM of the node that is asked decides about the password
  signsInWithProvider?: boolean
  tags?: string[]  // the role holds for machines with one of these alone; absent: for everything
  tokens: ({ expires?: string, label: string, role: 'reader' | 'operator' | 'administrator' })[]
}

interface VMDefinition {
  boot?: string[]  // where firmware looks for a system, the best first: names of disks, and cdrom; what is not named follows
  cdroms?: CDROMDrive[]  // CD-ROM drives; absent for none
  clock?: 'utc' | 'local'  // what its hardware clock has at the start; absent: what the system expects
  cloudInit?: { network?: string, passwordHash?: string, sshKeys: string[], user?: string, userData?: string }  // what a cloud image is told at its first start
  cpuFeatures?: string[]  // added to the model, as QEMU calls them
  cpuModel: string  // a QEMU CPU model, for instance EPYC-Rome; in requests also best: the best that all nodes have
  description?: string  // what it is there for, in words
  disks: VMDisk[]  // in boot order
  firmware: { bios: {} } | { uefi: {} } | { kernel: { commandLine: string, initrd?: string, path: string } }
  freezesForBackup?: boolean  // whether the guest agent freezes the guest's file systems for a backup; absent means true
  guest?: 'windows'  // the system that it is made for, where that wants devices of its own
  id: string  // SMBIOS system UUID of the machine
  interfaces: VMInterface[]
  machineType: string  // a versioned QEMU machine type, for instance pc-q35-7.2
  memoryMiB: number
  name: string
  onCrash: 'restart' | 'stop'
  secureBootKeys?: '2023'  // what its firmware trusts beside Microsoft's keys of 2011; new machines get it by themselves, and keep it
  tags?: string[]  // by which machines are found; upper-case letters mean the same as lower-case ones
  vcpus: number
  vnc: boolean
}

interface VMDisk {
  byteCount: number  // a multiple of 1 MiB; of a new disk with an image 0 for the image's size
  isThin?: boolean  // true: it takes room on its volume only as its guest writes; it stays so
  name: string
  port?: number  // which place for such devices it has, where that is not its position in the list
}

interface VMInterface {
  addresses?: string[]  // the only IP addresses and networks that its guest may send from; absent for any
  bridge: string  // of the node; empty with a network
  hasMACFilter?: boolean  // true: what its guest sends from other MAC addresses than the machine's is dropped
  mac: string
  name: string
  network?: string  // of the cluster
  port?: number  // which place for such devices it has, where that is not its position in the list
  queues?: number  // number of queue pairs (multiqueue); absent for one
  vlans?: string[]  // what its guest gets beside that network, with tags: 20, 30-39
}

type VMRunState = 'stopped' | 'starting' | 'running' | 'paused' | 'io-error' | 'migrating' | 'incoming' | 'crashed' | 'lost' | 'unknown'

interface VMStatus {
  backedUpAt?: string  // when it was as its newest backup by a plan has it
  epoch: number  // counts changes of ownership
  machine: VirtualMachine
  namedAt?: string
  note?: string  // why the state is what it is
  owner?: string  // the node that may run it
  planned?: VMDefinition  // what it becomes when it is started the next time
  policy?: MachinePolicy  // absent where it is as by default
  processID?: number
  state: VMRunState
}

interface ValidationOffer {
  cluster?: string
  diskProblem?: string
  disks: SharedDiskStatus[]
  node: string  // it carries the validation out
  nodes: string[]  // members of the cluster, or this node alone
  tests: string[]  // all that there are
}

interface ValidationStatus {
  cleanedUp: string[]  // what was taken back on the nodes
  elapsedMilliseconds: number
  id: string
  nodes: string[]
  phase: 'collecting' | 'testing' | 'cleaning-up' | 'ended'
  problem?: string  // why there is no report
  report?: string  // the page of the report: a path on the node that carried it out
  reservation?: string  // what limits the verdict
  sentence?: string  // the verdict in one line
  tests: { finishedSteps: number, id: string, milliseconds: number, remark?: string, state: TestState, steps: number, title: string, verdict?: Verdict }[]
  unavailable: string[]  // empty: every test can be carried out
  verdict?: Verdict  // set once it ended
}

type Verdict = 'not-applicable' | 'pass' | 'warning' | 'cancelled' | 'failure'

interface VirtualMachine {
  definition: VMDefinition
  detached?: VMDisk[]  // disks that were taken out, with what is on them
  extents: Record<string, { byteCount: number, byteOffset: number, disk: string }>  // where each disk begins, by the disk's name; of most it is all
  firmwareVariables?: { byteCount: number, byteOffset: number, disk: string }
  isIncomplete?: boolean  // true while it is being made or deleted, else absent
  moreExtents?: Record<string, { byteCount: number, byteOffset: number, disk: string }[]>  // where disks go on that have grown
  moves?: Record<string, { extents: { byteCount: number, byteOffset: number, disk: string }[], isDone: boolean }>  // disks that are being moved to another volume, by their names
  origin?: { id: string, repository: string }  // the backup that has what its disks do not have yet
  ownershipSlot: { disk: string, index: number }
  partialSnapshot?: string  // a snapshot that is being taken or deleted, and counts for nothing
  reverting?: string  // the snapshot that its disks are being made
}

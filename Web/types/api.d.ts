// What a node answers, as far as the console reads it. Written by api.js.

type Acceleration = 'kvm' | 'tcg'

interface AccessTokenReply {
  authority: string  // CA certificate for verifying the nodes, in PEM format.
  expires?: string
  token: string  // API token for the Authorization: Bearer header on the web console port. It is returned only in this response.
}

type AdapterModel = 'virtio' | 'e1000e' | 'vmxnet3' | 'e1000'

interface ApplyReport {
  notices: string[]  // Follow-up work for the user, such as pending restarts.
  remoteVMs?: Record<string, string>  // Site of each VM that was skipped because another site owns it, by VM name.
  steps: ({ action: 'create' | 'update' | 'start' | 'stop' | 'restart' | 'delete', after?: string, before?: string, changes: string[], error?: string, kind: 'vm' | 'network' | 'backup-plan', name: string, outcome: 'planned' | 'done' | 'failed' | 'skipped', source?: string, summary: string })[]  // Empty if the cluster matches the files. Check each outcome: the status is 200 even if a step fails.
}

interface AuditReport {
  records: { action: string, address?: string, node?: string, request: string, result: string, time: string, user: string }[]
  warnings: string[]
}

interface BackupKey {
  key: string
  repositories?: Record<string, string>  // Keys of the repositories that use a different key, by location.
}

interface BackupPlan {
  intervalMinutes?: number  // Minutes between runs: at least 15, and a divisor of a day. Absent for one run a day.
  isAppendOnly?: boolean  // True if the server does not allow nodes to delete data. The nodes then do not prune old backups.
  isVerified?: boolean  // If false, the backups are not verified by a weekly test boot.
  keep: { days: number, hours?: number, months: number, weeks: number, years: number }
  machines?: string[]  // VMs to back up. Absent for all VMs.
  minute: number  // Daily start time, in minutes after midnight.
  name: string
  repository: string  // An absolute path that is the same on every node, or an address that starts with rest:, s3: or sftp:.
  s3?: { bucketLookup?: 'auto' | 'dns' | 'path', proxy?: string, region?: string }  // Settings of an S3 repository, shared by all its plans. In a request, omit it to keep them, or send {} to reset them.
  tag?: string  // Back up only the VMs with this tag.
  timeZone: string  // Time zone of the schedule, for example Europe/Berlin. In a request, an empty value selects the node's time zone.
}

interface BackupPlanPreview {
  deleted: KeptBackup[]  // The backups that the next run would delete because of the change.
  foreignCount: number  // Number of backups that other clusters created under the plan's name. They are not pruned.
}

interface BackupPlanStatus {
  configurationBackedUpAt?: string
  configurationProblem?: string  // Why the last run did not back up the cluster configuration.
  machines: { backedUpAt?: string, isLate: boolean, name: string, problem?: string, unfrozen?: string, verificationProblem?: string, verifiedAt?: string }[]  // VMs that the plan currently includes.
  nextAt?: string  // Start time of the next run.
  plan: BackupPlan
  repository?: RepositoryStatus
  revision?: string
  run?: { beganAt: string, doneCount: number, endedAt?: string, leftCount: number, problem?: string }  // The run in progress, or the last run.
}

interface BackupVerification {
  answeredBy?: string  // Source of the response: the guest agent or a port. Absent if the verification failed.
  backup: KeptBackup
  node: string
  problem?: string
  screen?: string  // Screenshot at the end of the verification, in PNG format.
  seconds: number  // Time until the guest responded or the verification timed out.
  verifiedAt: string
}

interface BalanceMove {
  from: string
  machine: string
  reason: string
  to: string
}

interface BalancingSettings {
  cpuPercent: number  // CPU use at which a node is overloaded, from 20 to 100. 100 ignores CPU use.
  isEnabled: boolean
  memoryPercent: number  // Committed memory at which a node is overloaded, from 20 to 100. 100 ignores memory.
  sustainedSeconds: number  // How long a node must be overloaded before a VM is migrated, from 30 to 3600.
}

interface BestNode {
  node: string
  reason: string
}

interface CDROMDrive {
  image?: string  // Image in the drive. Absent if the drive is empty.
}

interface CapacityWarning {
  fullAt: string  // Estimated time when it is full, based on the growth of recent months.
  volume?: string  // Volume label. Absent if the warning is about the memory that the hosts can commit to VMs.
}

interface ClusterChange {
  id: string
  kind: 'create-cluster' | 'add-node' | 'evict-node' | 'stop-node' | 'start-node' | 'pause-node' | 'drain-node' | 'resume-node' | 'confirm-node-off' | 'fence-node' | 'destroy-cluster' | 'set-witness' | 'shut-down-cluster' | 'restore-cluster'
  message?: string  // The result, or why the operation failed and what to do.
  outcome?: 'done' | 'failed'  // Absent while the operation is in progress.
  steps: { at: string, text: string }[]
  subject: string  // Name of the affected cluster or node.
}

interface ClusterEvent {
  cause?: string
  code?: string  // Stable identifier of the message, such as node-fenced. Absent in events from before configuration level 13.
  fields?: Record<string, string>  // Values that the message refers to, such as node, vm and reason.
  id: number
  kind: 'cluster-created' | 'cluster-destroyed' | 'node-added' | 'node-evicted' | 'node-up' | 'node-stopped' | 'node-lost' | 'node-isolated' | 'node-fence-requested' | 'node-fenced' | 'node-confirmed-off' | 'fencing-changed' | 'node-paused' | 'node-draining' | 'node-resumed' | 'node-quarantined' | 'networks-changed' | 'memory-changed' | 'disk-added' | 'disk-removed' | 'disk-changed' | 'quorum-changed' | 'votes-changed' | 'quorum-forced' | 'witness-set' | 'witness-lost' | 'witness-returned' | 'witness-maintenance' | 'machine-added' | 'machine-changed' | 'machine-removed' | 'machine-started' | 'machine-stopped' | 'machine-moved' | 'machine-reconciled' | 'image-added' | 'image-removed' | 'certificate-issued' | 'user-changed' | 'notifications-changed' | 'receiver-lost' | 'receiver-returned' | 'operation-began' | 'operation-ended' | 'noted'
  machine?: string
  node?: number
  sentence: string
  severity: ClusterEventSeverity
  time: number  // Milliseconds since 1970, by the clock of the node that reported the event.
  user?: string  // User who requested the operation.
}

type ClusterEventSeverity = 'information' | 'warning' | 'error'

interface ClusterMemberLine {
  id: number
  isCoordinator: boolean
  isPresent: boolean  // Whether the responding node sees this node.
  machines: number
  name: string
  state: NodeState
  votes: number
}

interface ClusterNetwork {
  isIsolated?: boolean  // If true, the guests in the network cannot communicate with each other.
  name: string
  note?: string
  uplink?: string  // Uplink interface on each host. Absent for a network that is local to each node.
  vlan?: number  // VLAN ID, 2 to 4094. Absent for untagged traffic.
}

interface ClusterStatusReport {
  balancingRevision?: string
  cluster: string
  configuration: string
  configurationLevel?: number
  failoverObstacles?: ({ cause: 'policy' | 'possible-owners' | 'incompatible' | 'capacity', machine: string, reason: string })[]
  heartbeatTimeoutMilliseconds?: number
  index: number  // Index of the last configuration log entry that this node knows.
  isDynamic: boolean
  isIsolated?: boolean  // Whether the responding node has no quorum and keeps its VMs running.
  isModelAutomatic: boolean
  isOpen: boolean  // Whether the node's partition has quorum, and so can run VMs and change the configuration.
  isolationLimitSeconds?: number  // How long a node can stay isolated before it is fenced. Absent for no limit.
  leader?: string  // Node that determines the order of configuration changes.
  memoryPercent?: number  // Memory overcommit limit: the percentage of its memory that each host can commit to VMs.
  memoryRevision?: string
  model: QuorumModel
  node: string  // The responding node.
  nodeAdditionProblem?: string  // Why the cluster cannot accept another node. Absent if it can.
  nodes: ClusterMemberLine[]
  otherWarnings?: string[]
  protection?: ProtectionReport
  quorumRevision?: string
  secondsUntilStop: number  // How long VMs stay paused without quorum before they are stopped, unless stopsPausedVMs is false.
  shortages?: { count: number, machines: string[], node: string, reason?: string }[]  // VMs that could not restart if a node failed.
  stopsPausedVMs?: boolean
  tokenMilliseconds?: number  // Corosync's token timeout for two nodes.
  tolerance: string  // Further failures that the cluster can tolerate.
  usesMigrationNetwork?: boolean  // Whether the cluster can fall back to the migration network.
  votesNeeded: number
  votesPresent: number
  votesTotal: number
  warnings: string[]
  witness?: { condition: 'present' | 'maintenance' | 'lost', description: string, holder?: string, problem?: string, votes: number }
}

interface ClusterTask {
  bytesPerSecond?: number
  canCancel?: boolean
  cancelRefusal?: string
  completedBytes?: number
  endedAt?: string  // Absent while the task is in progress.
  fraction?: number  // Progress, from 0 to 1.
  id: string  // ID of the task, and of its migration, validation or cluster operation. For a VM creation, the ID of the VM.
  kind: 'migration' | 'creation' | 'drain' | 'validation' | 'change'
  node?: string  // Node that runs the task.
  operation?: string  // Endpoint that starts such a task.
  outcome?: 'done' | 'failed' | 'cancelled'
  problem?: string
  remainingSeconds?: number  // Estimated time until the current step completes.
  requestedBy?: string  // User who started the task. Empty if the cluster started it, and absent if unknown.
  startedAt: string
  step?: string
  subject: string  // Name of the VM, node or cluster.
  title: string
  totalBytes?: number
}

interface ClusterUpdateStatus {
  cephProblem?: string  // Why the update must wait for Ceph before its next step.
  isUnderWay: boolean
  lastEvent: number  // ID of the newest event. Later events report the progress.
  nodes: string[]  // Remaining nodes. While the update is in progress, the first one is being updated.
  problem?: string  // Why the update stopped before all nodes were updated.
}

interface ConfigurationFile {
  name: string  // Name for error messages. In an export, a relative path.
  tags?: string[]  // In an export, the tags of the VM that the file describes.
  text: string  // YAML or JSON documents, separated by ---.
}

interface DeletedMachineStatus {
  byteCount: number  // Total size of the VM's disks.
  definition: VMDefinition
  deletedAt: string
  deletedBy?: string
}

type Departure = 'live' | 'quick' | 'stop'

interface DeployRequest {
  diskByteCount?: number  // Size of the first disk. It cannot be smaller than in the template.
  gateways?: string[]  // Default gateways for static addresses, at most one for each IP version.
  memoryMiB?: number
  nameservers?: string[]
  network?: string  // Connection of the first adapter: a bridge, or network:NAME.
  passwordHash?: string  // Password hash in crypt(5) format.
  searchDomains?: string[]
  sshKeys?: string[]  // Public SSH keys for all VMs, in addition to those of the template.
  start?: boolean  // Start each VM after its creation.
  tags?: string[]  // Replaces the tags of the template.
  user?: string  // Account for the SSH keys and the password. Absent settings come from the template.
  userData?: string  // Replaces the user data of the template.
  vcpus?: number
  vms: { addresses?: string[], name: string, sshKeys?: string[] }[]  // 1 to 500 VMs. If a creation fails or is canceled, the VMs before it remain.
  volume?: string  // Volume label. Absent for the volume with the most free space.
}

interface DestinationPlan {
  node: string
  plan?: MigrationPlan
  refusal?: string  // Why no estimate is available.
}

type DiskBus = 'virtio' | 'virtio-scsi' | 'sata' | 'pvscsi' | 'ide'

interface FailureForecast {
  failedNodes: string[]
  hasQuorum: boolean  // Whether the remaining nodes would have quorum.
  isQuorumUnknown?: boolean  // True if hasQuorum is false only because a fact is unknown.
  machines: ({ cause?: 'policy' | 'possible-owners' | 'incompatible' | 'capacity' | 'no-node' | 'storage' | 'network' | 'system-disk' | 'quorum' | 'fencing' | 'unknown', destination?: string, name: string, node: string, outcome: 'down' | 'unknown' | 'pauses' | 'restarts' | 'stays' | 'stopped', reason?: string })[]
  summary: string
}

interface FailureImpact {
  keepsQuorum?: boolean  // Absent if unknown.
  node?: string  // Absent for the witness.
  summary: string
  verdict: ProtectionVerdict
}

type FencingLevel = 'reservations' | 'agent' | 'watchdog'

interface FencingNode {
  agent?: string  // Absent if the node has no fence device.
  hasPassword: boolean  // Whether a password is set. The password is never returned.
  name: string
  options: Record<string, string>
  revision?: string
  watchdogSeconds?: number  // Seconds without quorum after which the node's watchdog resets it.
}

interface FencingReport {
  nodes: FencingNode[]
  order: FencingLevel[]  // All fencing levels, in the order in which they are tried.
  revision?: string
}

interface FileUpload {
  byteCount: number
  id: string
  path: string  // Path to pass to POST /v1/images on the same node when the upload is complete.
  receivedByteCount: number  // Number of bytes received, counted from the start of the file.
}

interface GuestInfo {
  fileSystems: { mountPoint: string, totalBytes: number, type: string, usedBytes: number }[]
  hostName?: string
  interfaces: { addresses: string[], mac?: string, name: string }[]  // Interfaces that have an IP address, with the network adapters of the VM first.
  kernel?: string
  memory?: { totalBytes: number, usedBytes: number }  // Absent if the guest has no balloon driver.
  operatingSystem?: string
  reportedAt?: string  // When the guest agent last responded. Absent without an agent.
  startedAt?: string  // When the VM was last started or reset. A migration does not change it.
  unusedResources?: { memoryMiB: number, vcpus: number }  // Hot-added vCPUs and memory that the guest ignores. Absent if none are known.
}

interface HostEvidence {
  node: string
  parts: { name: string, text: string }[]  // Logs and settings, without secrets.
}

interface ImageStatus {
  addedAt: string
  byteCount: number  // Size of the disk in the image.
  digest?: string  // SHA-256 of the disk contents, in hexadecimal. Absent while the image is incomplete.
  name: string
  note?: string  // Progress, while the image is incomplete.
  usedBy: string[]  // VMs that have the image in a CD-ROM drive.
  volume: string
}

interface ImportHost {
  access: 'ready' | 'unknown-host-key' | 'changed-host-key' | 'denied'
  hostKey?: string  // Fingerprint of an unknown or changed host key. Verify it, and send it with the next request.
  node: string
  publicKey: string  // SSH key of the node. Add it to authorized_keys on the source host.
  vms: ({ name: string, source: string, state: 'stopped' | 'running' | 'suspended' })[]  // Empty unless access is ready.
}

interface ImportPreview {
  definition: VMDefinition  // A disk of size 0 gets the size of its image.
  findings?: ({ message: string, outcome: 'changed' | 'guessed' | 'dropped' | 'ignored', settings: string[] })[]  // The warnings with their outcome. Every setting of the source that is not listed here is carried over.
  hardware: string[]  // Selected disk buses and adapter models, with reasons.
  images: Record<string, string>  // Source path of each disk.
  networks: { bridge: string, name: string }[]
  problems: string[]  // Why the import would be rejected. Empty if it can start.
  sourceState?: 'stopped' | 'running' | 'suspended'  // Absent for a file.
  warnings: string[]  // Settings that are omitted or changed.
}

interface ImportStatus {
  cutoverSeconds?: number  // Time from the detection of the source's power-off until the VM had started.
  endedAt?: string
  isWarm: boolean
  name: string  // Name of the new VM.
  node: string
  phase: 'copying' | 'ready' | 'cutting-over' | 'finishing' | 'canceling' | 'completed' | 'canceled' | 'failed' | 'rolled-back'
  problem?: string  // Last error. An import that has not ended retries automatically.
  source: string
  startedAt: string
  syncedAt?: string  // Start of the last complete pass over the disks.
  task?: ClusterTask  // Step and progress. Absent after the import has ended.
}

interface KeptBackup {
  date: string  // Point in time of the backup.
  id: string  // ID of the restic snapshot.
  isDamaged?: boolean
  machine: string  // Name of the VM at the time of the backup.
  machineID?: string
  plan: string
  repository?: string
  warnings?: string[]
}

interface KeptReport {
  began: number  // Milliseconds since 1970.
  byteCount: number  // Size of the JSON report.
  cluster?: string  // Absent if the nodes were not in a cluster yet.
  id: string
  nodes: string[]
  sentence: string  // One-line summary of the result.
  verdict: Verdict
}

type LoadFigure = 'cpu' | 'memory' | 'disks' | 'network' | 'room'

interface LoadHistory {
  beginsAt: string  // Time of the first value.
  curves: { figure: LoadFigure, values: number[] }[]
  stepSeconds: number
}

interface MachineLoad {
  cpu: number  // Utilization of the vCPUs, from 0 to 1.
  name: string
  readBytesPerSecond: number  // Disk read rate. With a fixed list of nodes, this value and writeBytesPerSecond are 0.
  receivedBytesPerSecond: number  // Network traffic that the guest receives.
  sentBytesPerSecond: number
  writeBytesPerSecond: number
}

interface MachinePolicy {
  apart?: string  // Anti-affinity group: VMs with the same value run on different nodes.
  departure?: Departure  // How the VM leaves a node that is drained. Absent for live migration.
  drainDowntimeMilliseconds?: number  // The longest predicted downtime of a live migration in a drain. Absent for 5000.
  failback?: { from: number, to: number }  // Hours of the day during which the VM fails back to its preferred owner. Absent for no failback.
  failureLimit?: { count: number, hours: number }  // After this many failovers within this many hours, the VM stays stopped until an administrator acts.
  isExcludedFromBalancing?: boolean  // Whether balancing must not migrate the VM.
  possibleOwners: string[]  // The only nodes that can run the VM. Empty for all nodes.
  preferredOwners: string[]  // Preferred owner nodes, most preferred first.
  priority: Priority
  readiness?: string  // Check that this VM must pass before its dependents start. Absent if it only has to run.
  readinessTimeoutSeconds?: number  // How long its dependents wait for this VM. Absent for 300.
  savesOnDrain?: boolean  // With the departure `stop`: the VM is saved instead of shut down.
  startAfter?: string[]  // VMs that must be ready before this VM starts automatically. Absent for none.
  startsByItself: boolean  // Whether the VM restarts on another node when its node fails.
  together?: string  // Affinity group: VMs with the same value run on the same node.
}

interface MachineSnapshot {
  changedHardware?: string[]  // Hardware that has changed since the snapshot. If present, a revert restores only the disks.
  description?: string
  disks?: string[]  // Names of the disks in the snapshot, including disks that were detached later.
  memoryByteCount?: number  // Size of the stored memory. Absent if the snapshot has only disks.
  name: string
  takenAt: string
}

type MailEncryption = 'none' | 'starttls' | 'tls'

interface Membership {
  cluster?: string
  clusterID?: string
  node: string
  note: string  // Explanation of the state, or what to do.
  state: 'free' | 'fixed' | 'member' | 'stopped' | 'evicted'
}

type MigrationKind = 'live' | 'quick'

type MigrationOutcome = 'completed' | 'failed' | 'cancelled' | 'lost'

type MigrationPhase = 'queued' | 'preparing' | 'transferring' | 'pre-switchover' | 'device-state' | 'committing' | 'resuming' | 'post-copy' | 'completed' | 'failed' | 'cancelled'

interface MigrationPlan {
  dirtyBytesPerSecond: number
  linkBytesPerSecond: number
  memoryBytes: number
  order: { autoConverge: boolean, bandwidthBitsPerSecond?: number, compression?: boolean, destination: string, isOffline?: boolean, kind: MigrationKind, maxBlackoutMilliseconds: number, postCopy: boolean, site?: string, source?: string, vm: string }
  predictedBlackoutMilliseconds?: number
  predictedPasses?: number
  predictedTotalMilliseconds?: number
  refusals: string[]  // Problems that prevent the migration. Empty if the migration can start.
  source: string
  summary: string
  warnings?: string[]
  willConverge: boolean
}

interface MigrationProgress {
  bytesPerSecond: number
  dirtyBytesPerSecond: number
  elapsedMilliseconds: number
  note?: string  // The latest decision and its reason.
  pass: number  // Number of passes over memory so far, including the current pass.
  phase: MigrationPhase
  predictedBlackoutMilliseconds?: number
  remainingBytes: number
  throttlePercent: number
  totalBytes: number
  transferredBytes: number
}

interface MigrationRecord {
  blackoutMilliseconds?: number  // Downtime (blackout): the time from pausing the guest to resuming it.
  forwardedFrames: number
  id: string
  isRunning: boolean
  message: string
  order: { autoConverge: boolean, bandwidthBitsPerSecond?: number, compression?: boolean, destination: string, isOffline?: boolean, kind: MigrationKind, maxBlackoutMilliseconds: number, postCopy: boolean, site?: string, source?: string, vm: string }
  outcome: MigrationOutcome
  owner?: string  // Node that is now allowed to run the VM.
  passes: number
  requestedBy?: string
  source: string
  startedAt: string
  totalMilliseconds: number  // Time from the request to the end of the migration.
  transferredBytes: number
  visibleGapMilliseconds?: number  // Longest interruption that a network peer observed.
}

interface MigrationStatus {
  id: string
  order: { autoConverge: boolean, bandwidthBitsPerSecond?: number, compression?: boolean, destination: string, isOffline?: boolean, kind: MigrationKind, maxBlackoutMilliseconds: number, postCopy: boolean, site?: string, source?: string, vm: string }
  progress: MigrationProgress
  record?: MigrationRecord  // Set when the migration has finished.
  source: string
  warnings?: string[]
}

interface NetworkReach {
  bondProblem?: string
  bridge?: string  // Bridge that VMs connect to. Absent if there is a problem.
  bytesPerSecond?: number  // Traffic that the node's VMs send and receive in the network.
  hostVLANs?: number[]
  isUnlinked?: boolean  // True if the uplink currently has no link.
  lacksTrunks?: boolean  // True if VMs have VLAN trunks on the uplink, but the bridge cannot provide them.
  problem?: string
}

interface NetworkStatus {
  machines: string[]  // VMs that have an adapter in the network.
  network: ClusterNetwork
  nodes: Record<string, NetworkReach>  // Status of the network on each node, by node name.
  revision?: string
}

interface NodeFacts {
  acceleration: Acceleration  // Accelerator, detected by starting a minimal guest.
  accelerationEvidence: string  // Why this accelerator is used.
  accelerationProblem?: string  // Why KVM does not work on a node that requires it. Such a node accepts no VMs.
  accelerations?: Acceleration[]  // Accelerators with which the node can receive a running VM.
  acceptsPostCopy: boolean  // Whether the host kernel allows QEMU to receive post-copy migrations.
  apusVersion: string
  bridgeDelays?: Record<string, number>  // For each bridge with spanning tree enabled, the seconds until a VM that migrates to this node is reachable.
  bridgeFaults?: Record<string, { kind: 'down' | 'detached' | 'blocked' | 'no-uplink', uplink?: string }>  // Bridges that are down or have no forwarding uplink, by name. A routed or host-only bridge has no uplink.
  bridges: string[]
  certificateWarning?: string
  condition?: { facilityFaults?: Record<string, { problem: string, remedy: string, severity: 'unknown' | 'degraded' | 'blocking' }>, fenceDevices: Record<string, boolean>, hasWitnessAccess?: boolean, links: ({ isUp: boolean, kind: 'cluster' | 'storage' | 'uplink', name: string, target: string })[], missingFiles?: string[], repositoryFaults?: Record<string, { problem: string, remedy: string, severity: 'unknown' | 'degraded' | 'blocking' }>, storesConfiguration: boolean, systemDiskProblem?: string, volumes: ({ access: 'registered' | 'unreserved' | 'pending' | 'failed', backend?: { canFence?: boolean, problems: ({ kind: 'unreachable' | 'inactive' | 'degraded' | 'full' | 'nearly-full' | 'unsafe-replicas' | 'cannot-fence' | 'no-statistics', message: string, remedy: string })[] }, disk: string, label: string, osdFault?: { problem: string, remedy: string, severity: 'unknown' | 'degraded' | 'blocking' }, writeFault?: { problem: string, remedy: string, severity: 'unknown' | 'degraded' | 'blocking' } })[] }
  cpuAddressBits?: number  // Width of the host's physical addresses.
  cpuFeatures?: string[]  // CPU features that are available to guests on this node, by their QEMU names.
  cpuModels: string[]
  cpuVendor?: string  // GenuineIntel or AuthenticAMD.
  disks: string[]
  isCompared?: boolean  // Whether the VMs running on the node have been reconciled with the cluster configuration.
  isQuarantined?: boolean
  layouts?: number[]  // Device layouts that the node supports. Absent if it supports only layout 1.
  machineTypes: string[]
  machinesRunning: number
  memoryAvailableMiB: number  // Memory available for a new VM. Excludes a host reserve and committed memory that VMs have not used yet.
  memoryPromisedMiB?: number  // Memory committed to the running VMs, including QEMU overhead.
  memoryTotalMiB: number
  missingPackages?: ('ovmf' | 'swtpm')[]  // Debian packages that some types of VMs need and that are not installed on the node.
  networks?: Record<string, NetworkReach>  // Status of the VM networks on the node, by network name.
  node: string
  qemuVersion: string
  unlinkedBridges?: string[]  // Bridges whose uplink has no link.
  vhostNetProblem?: string  // Why VMs under KVM cannot use vhost-net.
}

interface NodeLoad {
  cpu: number  // CPU utilization of the node, from 0 to 1.
  cpuCount?: number
  history: number[]  // CPU utilization for each of the last 60 minutes, newest last.
  machines: MachineLoad[]  // VMs that are running on the node, sorted by name.
  memoryBytes: number
  memoryUsedBytes: number
  node: string
}

type NodeState = 'up' | 'down' | 'paused' | 'draining' | 'quarantined' | 'evicted' | 'isolated'

interface NodeStatus {
  address: string
  facts?: NodeFacts  // Absent if the node did not respond.
  isCoordinator: boolean
  name: string
  problem?: string  // Why the node did not respond.
  state?: NodeState  // State of the node in the cluster configuration.
}

interface NotificationReceiver {
  channel: { webhook: { secret?: string, url: string } } | { mail: { encryption: MailEncryption, password?: string, port: number, recipients: string[], sender: string, server: string, user?: string } }
  leastSeverity: ClusterEventSeverity  // Minimum severity of the events to send.
  name: string
}

interface PreparedDownload {
  byteCount: number
  expiresAt: string
  fileName: string
  id: string
  machine: string
}

interface PriorValidation {
  run?: string  // Absent if validation was skipped.
}

type Priority = 'high' | 'normal' | 'low'

interface ProtectionImpactRequest {
  deletedVMs?: string[]
  plans?: BackupPlan[]  // New or changed backup plans.
  removedPlans?: string[]
  tags?: Record<string, string[]>  // The new tags, by VM name.
}

interface ProtectionProblem {
  kind: 'failover' | 'quorum' | 'node' | 'storage' | 'witness' | 'fencing' | 'system-disk' | 'cluster-link' | 'storage-path' | 'uplink' | 'backup' | 'replica'
  machines: string[]
  message: string
  node?: string
  remedy: string
  severity: ProtectionVerdict
  volumes?: string[]
}

interface ProtectionReport {
  machines: VMProtection[]
  nodes: FailureImpact[]  // Effect of the failure of each node that is up.
  problems: ProtectionProblem[]  // The most severe first.
  summary: string
  verdict: ProtectionVerdict
  witness?: FailureImpact
}

interface ProtectionStatus {
  destination?: string  // Node on which the VM would restart.
  newestAt?: string  // Time of the newest good backup or recovery point.
  reason?: string
  state: 'protected' | 'unprotected' | 'pending' | 'unknown' | 'off'  // The state is off if the protection is not configured, and pending before the first backup or recovery point.
}

type ProtectionVerdict = 'ok' | 'unknown' | 'warning' | 'critical'

type QuorumModel = 'node-majority' | 'node-and-disk-majority' | 'node-and-file-share-majority' | 'disk-only'

interface ReadinessStatus {
  detail: string
  state: 'ready' | 'waiting' | 'not-ready'  // The state is waiting while the VM waits for its own dependencies.
}

interface ReceiverAnswer {
  answer?: string  // Response of the receiver. Absent if it did not accept the test.
  node: string  // Node that sent the test.
  problem?: string
}

interface ReceiverStatus {
  hasSecret: boolean  // Whether a secret or password is set. Its value is never returned.
  problem?: string  // Why delivery to the receiver has been failing.
  receiver: NotificationReceiver  // The receiver, without its secret or password.
  revision?: string
  sentUpTo: number  // Events up to this ID were sent, or occurred before the receiver was added.
}

interface RecoveryPoint {
  capturedAt: string  // Instant that the point contains.
  id: string
  isApplicationConsistent?: boolean  // True if the guest file systems were frozen at the instant.
  isPinned: boolean  // Whether the point is kept until an administrator deletes it.
  receivedAt: string  // When the point was complete at the site that stores it.
}

interface RehearsalResult {
  copySeconds?: number  // Time to copy the disks. It is not part of the recovery time.
  id: string  // Task ID of the rehearsal.
  problem?: string  // Why the rehearsal failed. Absent if it passed.
  recoverySeconds?: number  // Time from the first start until all VMs were ready. Absent if the rehearsal failed.
  vms: RehearsedVM[]
}

interface RehearsalSchedule {
  minute: number  // Start time in minutes after midnight.
  name: string
  timeZone: string  // IANA name of the time zone. An empty name selects the time zone of the node.
  vms: VMSelection
  weekday?: Weekday  // Absent for every day.
}

interface RehearsalStatus {
  abortReason?: string  // Why the last rehearsal ended without a result.
  completedAt?: string  // Time of the result.
  nextAt?: string  // Earliest start of the next rehearsal. Absent while one is in progress.
  phase?: 'queued' | 'running' | 'cleanup'
  result?: RehearsalResult  // Last rehearsal that passed or failed.
  revision: string
  schedule: RehearsalSchedule
  task?: string  // Task ID of the rehearsal in progress.
  verdict: 'pending' | 'passed' | 'failed' | 'overdue'
  waitReason?: string  // Why a rehearsal that is due cannot start.
}

interface RehearsedVM {
  dataLossSeconds?: number  // Age of the tested recovery point.
  name: string
  problem?: string  // Why the VM is not verified. Only the first 20 such VMs have it.
  recoverySeconds?: number  // Time from the first start of the rehearsal until this guest responded. Absent if the VM is not verified.
}

interface ReplicaStatus {
  generation: number  // Counter of ownership changes between the sites.
  health: ReplicationHealth
  id: string
  isStale?: boolean  // True for a replica that the other site no longer updates.
  lagSeconds?: number  // Age of the newest recovery point. Absent if none is known.
  name: string
  owner?: string
  pointCount?: number  // Number of recovery points. Only for a replica.
  problem?: string
  progress?: { activity?: string, changedBytes: number, cycles: number, fraction?: number, freezeProblem?: string, newestPointAt?: string, problem?: string, sentBytes: number }  // Only for a primary.
  revision?: string
  role: ReplicationRole
  settings: ReplicationSettings
  site: string  // Name of the other site, or its ID if the pairing was revoked.
  siteFailover?: ProtectionStatus  // Whether the site of the replica could start it together with the other replicas.
  uncommittedFailover?: { isRestoring: boolean, point: string }
}

type ReplicationHealth = 'ok' | 'syncing' | 'failing' | 'late' | 'unknown' | 'inactive'

interface ReplicationOptions {
  bytesPerSecond?: number  // At least 100000, or 0 for no limit.
  intervalSeconds?: number  // From 1 to 86400. The default is 30.
  isApplicationConsistent?: boolean  // Whether to freeze the guest for one recovery point per hour. The default is false.
  keepHours?: number  // From 0 to 168. The default is 24.
}

type ReplicationRole = 'primary' | 'replica' | 'superseded' | 'test'

interface ReplicationRuleStatus {
  revision?: string
  settings: ReplicationSettings
  site: string
  tag: string
}

interface ReplicationSettings {
  bytesPerSecond?: number  // Bandwidth limit of the VM. Absent for no limit.
  intervalSeconds: number  // Time between the starts of two cycles.
  isApplicationConsistent?: boolean  // True if the guest is frozen for one recovery point per hour.
  isTemporary?: boolean  // True if the replica exists only for one migration.
  keepHours: number  // How long hourly recovery points are kept.
}

interface RepositoryStatus {
  checkedAt?: string
  checkedPart?: number  // The part of the data, out of 28, that the last check read. Absent if it read all data.
  damaged: { date: string, id: string, machine?: string }[]
  findings?: string  // Problems that the last check found. Absent if it passed.
  id?: string
  location: string
  plans: string[]
  s3?: { bucketLookup?: 'auto' | 'dns' | 'path', proxy?: string, region?: string }
  warnings: string[]
}

interface SetBackupPlanRequest {
  adopts?: boolean  // If true, the plan can prune backups that other clusters created under its name.
  key?: string  // Key of the repository, if the cluster does not have it.
  login?: { password: string, user: string }  // Credentials for a REST or S3 server.
  plan: BackupPlan
  proxyLogin?: { password: string, user: string }  // Credentials for the proxy of an S3 repository. If absent, the stored ones are kept unless the proxy changes.
  replacesRepository?: boolean  // If true, accept a new or different repository at a known location.
}

interface SharedDiskStatus {
  backend?: { kind: 'local' | 'ceph', location: string, monitors?: string[], node?: string, user?: string }  // Absent for a LUN of the SAN.
  blockByteCount: number
  byteCount: number
  content: { empty: {} } | { clusterSharedVolume: { id: string, label: string } } | { foreign: { description: string } } | { damaged: { description: string } }
  deletedByteCount?: number  // Space used by deleted VMs. It is freed when it is needed.
  deletedExtents?: { byteCount: number, byteOffset: number, disk: string }[]  // The extents that belong to deleted VMs.
  extentLimit?: number  // Maximum number of extents on the volume.
  extents: { extent: { byteCount: number, byteOffset: number, disk: string }, name: string }[]
  freeByteCount?: number  // Free space. Set only for a volume.
  grownByteCount?: number  // Size of the LUN, if the LUN has grown and byteCount has not been updated yet.
  id: string
  leasedBy?: string[]  // Nodes that still use an image or freed space on the volume. That space is not reused yet.
  lun: number
  pendingDiscardByteCount?: number  // Free space that has not been returned to Ceph yet.
  product: string
  serial: string
  vendor: string
  volumeState?: 'active' | 'draining' | 'unused'
}

interface SiteFailoverPlan {
  dataLossSeconds?: number  // The age of the recovery point. It lacks all later writes.
  isApplicationConsistent?: boolean
  isSkipped?: boolean  // True for a stale replica that was not selected by name. Its problem is not a failure.
  node?: string  // The node that would start the VM.
  point?: string  // The ID of the recovery point.
  primary: 'running' | 'stopped' | 'unreachable' | 'unpaired'  // The state of the VM at the primary site.
  problem?: string  // Why the VM cannot fail over. Absent if it can.
  site: string  // The name of the primary site, or its ID if the pairing was revoked.
  vm: string
  warnings?: string[]
}

interface SiteFailoverResult {
  dataLossSeconds?: number  // The age of the recovery point. It lacks all later writes.
  deletedPoints?: string[]  // The recovery points that the failover has deleted.
  details?: { definition: VMDefinition, isApplicationConsistent?: boolean, volumeBytes: Record<string, number>, warnings: string[] }  // Only in responses between nodes.
  isSkipped?: boolean  // True for a stale replica that was not selected by name. Its problem is not a failure.
  isTemplate?: boolean
  node?: string
  point?: string  // The ID of the recovery point.
  problem?: string  // Why the operation failed for this VM. Absent on success.
  vm: string  // The VM, or its test copy.
  warnings?: string[]  // What the failover has deleted or converted.
}

interface SiteGrant {
  allowsMoves: boolean  // Whether the peer can migrate VMs to this cluster, which discards their older recovery points here.
  networks: Record<string, string>  // Local network or bridge names, by their names at the peer.
  quotaBytes: number  // Volume space that the peer's replicas and their recovery points can use in this cluster.
  volumes: Record<string, string>  // Local volume labels, by their labels at the peer.
}

interface SiteRemoval {
  peerProblem?: string  // Why the peer could not be notified. Absent if the peer has also removed the pairing.
}

interface SiteStatus {
  addresses: string[]  // Addresses that an administrator has specified.
  fingerprint: string  // SHA-256 fingerprint of the peer's site certificate.
  grant: SiteGrant
  id: string  // Cluster ID of the peer.
  ifUnreachable: 'auto' | 'start' | 'wait'
  lastContact?: string  // Time of the last successful link check by the responding node.
  name: string
  nodes: Record<string, string>  // Addresses from which the peer's nodes connect, by node name.
  problem?: string  // Why the last link check failed. Absent if it succeeded.
  revision?: string
  usedBytes: number  // Volume space that counts against the quota.
}

interface SiteTokenReply {
  expires: string
  token: string  // One-time token for POST /v1/sites at the other site. Keep it secret.
}

interface SnapshotEstimate {
  pauseSeconds: number  // Predicted pause, without the time to save the memory. Zero for a stopped VM.
  warning?: string  // Present if the pause exceeds one second.
}

type TaskResult = {} | {}[]

type TestState = 'waiting' | 'running' | 'ended'

interface TokenReply {
  address: string
  expires: string
  node: string
  port: number
  token: string  // One-time join token. Use it on another node to add this node to a cluster.
}

interface UserStatus {
  hasSecondFactor?: boolean
  name: string
  needsSecondFactor?: boolean
  revision?: string
  role: 'reader' | 'operator' | 'administrator'
  signsInWithHost: boolean  // Whether PAM on the node that handles the sign-in checks the password.
  signsInWithProvider?: boolean
  tags?: string[]  // Limits the role to VMs with one of these tags. Absent for no limit.
  tokens: ({ expires?: string, label: string, role: 'reader' | 'operator' | 'administrator' })[]
}

interface VMDefinition {
  boot?: string[]  // Boot order: disk names, cdrom and network.ADAPTER. Disks and drives that are not listed follow.
  cdroms?: CDROMDrive[]  // CD-ROM drives. Absent for none.
  clock?: 'utc' | 'local'  // Time base of the hardware clock at startup. Absent for the default of the guest operating system.
  cloudInit?: { instanceID?: string, network?: string, passwordHash?: string, sshKeys: string[], user?: string, userData?: string }  // Settings that cloud-init applies at the first boot of a cloud image.
  cpuFeatures?: string[]  // CPU features to add to the model, by their QEMU names.
  cpuModel: string  // QEMU CPU model, for example EPYC-Rome. In a request, best selects the best model that all nodes support.
  description?: string  // Free-text description of the VM.
  disks: VMDisk[]  // Disks, in boot order.
  firmware: { bios: {} } | { uefi: {} } | { kernel: { commandLine: string, initrd?: string, path: string } }
  freezesForBackup?: boolean  // Whether the guest agent freezes the guest file systems for a backup. Absent means true.
  guest?: 'windows'  // Guest operating system, if it needs specific virtual devices.
  hotAdded?: { guestBaselineMiB?: number, modulesMiB: number[], vcpus: number }  // The part of memoryMiB and vcpus that was added since the VM booted. Ignored in requests.
  id: string  // SMBIOS system UUID of the VM.
  interfaces: VMInterface[]
  isTemplate?: boolean  // True for a template. It cannot start, and only its name, description, tags and cloud-init settings can change.
  machineType: string  // Versioned QEMU machine type, for example pc-q35-7.2.
  maxMemoryMiB?: number  // Size up to which memory can be added while the VM runs. Absent disables memory hot-add.
  maxVCPUs?: number  // Number up to which vCPUs can be added while the VM runs. Absent disables vCPU hot-add.
  memoryMiB: number
  name: string
  onCrash: 'restart' | 'stop'
  pciLayout?: 'bridge' | 'root-ports'  // PCI layout of a Q35 VM. In a reply, absent means root-ports. If a request omits it, a new VM gets bridge and an existing VM keeps its layout.
  secureBoot?: boolean  // Whether UEFI enforces Secure Boot. Absent means true for Windows with UEFI, and false for other VMs.
  secureBootKeys?: '2023'  // Secure Boot keys that the firmware trusts in addition to Microsoft's 2011 keys. New VMs get this setting automatically and keep it.
  tags?: string[]  // Tags for finding VMs. Tags are not case-sensitive.
  tpm?: boolean  // Whether a UEFI VM has a TPM 2.0. Absent means true for Windows with UEFI, and false for other VMs.
  vcpus: number
  vnc: boolean
}

interface VMDisk {
  bus?: DiskBus  // Bus of the disk. Absent for virtio. A change takes effect at the next start.
  byteCount: number  // A multiple of 1 MiB. For a new disk with a source image, 0 selects the size of the image.
  bytesPerSecondLimit?: number  // Maximum bandwidth of reads and writes together, a multiple of 1 MiB/s. Absent for no limit.
  iopsLimit?: number  // Maximum reads and writes per second. Absent for no limit.
  isThin?: boolean  // If true, the disk is thin-provisioned: it uses volume space only as the guest writes. You can convert it later.
  name: string
  port?: number  // Device slot of the disk, if it differs from the position in the list.
}

interface VMInterface {
  addresses?: string[]  // IP addresses and networks that the guest is allowed to send from. Absent for any.
  bitsPerSecondLimit?: number  // Maximum rate in each direction, a multiple of 1,000,000. Absent for no limit.
  bridge: string  // Bridge on the node. Empty if network is set.
  hasMACFilter?: boolean  // If true, frames that the guest sends from a MAC address other than its own are dropped.
  mac: string
  model?: AdapterModel  // Model of the adapter. Absent for virtio. A change takes effect at the next start.
  name: string
  network?: string  // Name of a VM network of the cluster.
  port?: number  // Device slot of the network adapter, if it differs from the position in the list.
  queues?: number  // Number of queue pairs (multiqueue). Absent for one.
  vlans?: string[]  // Tagged VLANs that the guest receives in addition to the network, for example 20, 30-39.
}

interface VMProtection {
  backup: ProtectionStatus
  failover: ProtectionStatus
  name: string
  replica: ProtectionStatus
}

type VMRunState = 'stopped' | 'starting' | 'running' | 'paused' | 'io-error' | 'migrating' | 'incoming' | 'crashed' | 'lost' | 'unknown'

interface VMSelection {
  all?: boolean  // Selects all eligible VMs. Specify exactly one of names, tag and all.
  names?: string[]
  tag?: string
}

interface VMStatus {
  backedUpAt?: string  // Point in time of the newest backup that a backup plan created.
  epoch: number  // Counter of ownership changes.
  failoverSource?: string  // Failed node from which the VM is failing over. Absent once the guest runs.
  generationID?: string  // VM generation ID. It changes when the VM is rolled back or copied. Absent if the guest has no such device.
  guest?: GuestInfo  // What the running guest reports. The guest controls these values, so treat them as untrusted.
  guestRequests?: { isThawPending?: boolean, shutdown?: 'stop' | 'restart' | 'drain', shutdownExpiresAt?: string }  // Shutdown and thaw requests that the guest has not completed.
  hasEnlargedQueues?: boolean  // True if the running VM cannot migrate to QEMU 11.1 or later without a restart. Otherwise absent.
  isPausedByUser?: boolean  // True if a user has paused the VM. Otherwise absent.
  machine: VirtualMachine
  namedAt?: string
  note?: string  // Reason for the current state.
  owner?: string  // Node that is allowed to run the VM.
  ownerState?: NodeState
  planned?: VMDefinition  // Definition that takes effect at the next start.
  policy?: MachinePolicy  // High availability policy. Absent for the default policy.
  policyRevision?: string
  processID?: number
  replication?: { isLate: boolean, isStale?: boolean, role: ReplicationRole, site: string }  // Role in replication. Absent if the VM has no counterpart at another site.
  savedAt?: string  // Time of the saved state that the next start continues from. The state of a saved VM is `stopped`.
  state: VMRunState
  uncommittedFailover?: { isRestoring: boolean, point: string }
}

interface ValidationOffer {
  cluster?: string
  diskProblem?: string
  disks: SharedDiskStatus[]
  node: string  // Node that runs the validation.
  nodes: string[]  // Members of the cluster, or only this node.
  tests: string[]  // All available tests.
}

interface ValidationStatus {
  cleanedUp: string[]  // Changes that were undone on the nodes.
  elapsedMilliseconds: number
  id: string
  nodes: string[]
  phase: 'collecting' | 'testing' | 'cleaning-up' | 'ended'
  problem?: string  // Why there is no report.
  report?: string  // Path of the HTML report on the node that ran the validation.
  reservation?: string  // Limitations of the result, such as skipped or unfinished tests.
  sentence?: string  // One-line summary of the result.
  tests: { finishedSteps: number, id: string, milliseconds: number, remark?: string, state: TestState, steps: number, title: string, verdict?: Verdict }[]
  unavailable: string[]  // Empty if all tests can run.
  verdict?: Verdict  // Set when the validation has finished.
}

type Verdict = 'not-applicable' | 'pass' | 'warning' | 'cancelled' | 'failure'

interface VirtualMachine {
  definition: VMDefinition
  detached?: VMDisk[]  // Detached disks, which keep their data.
  extents: Record<string, { byteCount: number, byteOffset: number, disk: string }>  // First extent of each disk, by disk name. Most disks have only one extent.
  firmwareVariables?: { byteCount: number, byteOffset: number, disk: string }
  hasJournal?: boolean  // Whether the VM has a journal with recovery points of replication.
  isIncomplete?: boolean  // True while the VM is being created or deleted. Otherwise absent.
  moreExtents?: Record<string, { byteCount: number, byteOffset: number, disk: string }[]>  // Additional extents of disks that have grown.
  moves?: Record<string, { extents: { byteCount: number, byteOffset: number, disk: string }[], isDone: boolean }>  // Disks that are being moved to another volume, by disk name.
  origin?: { id: string, repository: string }  // Backup that supplies the data that has not been restored to the disks yet.
  ownershipSlot: { disk: string, index: number }
  partialSnapshot?: string  // Snapshot that is being created or deleted and cannot be used.
  pendingRemovals?: ({ kind: 'disk' | 'adapter', name: string })[]  // Devices that the guest was asked to release. They stay in the definition until the guest releases them.
  reverting?: string  // Snapshot that the disks are being reverted to.
}

type Weekday = 'monday' | 'tuesday' | 'wednesday' | 'thursday' | 'friday' | 'saturday' | 'sunday'

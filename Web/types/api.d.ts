// What a node answers, as far as the console reads it. Written by api.js.

type Acceleration = 'kvm' | 'tcg'

interface AccessTokenReply {
  authority: string  // CA certificate for verifying the nodes, in PEM format.
  expires?: string
  token: string  // API token for the Authorization: Bearer header on the web console port. It is returned only in this response.
}

interface Acknowledgment {
  acknowledgedAt: number  // When the warning was acknowledged, in milliseconds since 1970.
  id: string  // The ID of the warning.
  kind: 'failover' | 'quorum' | 'node' | 'storage' | 'witness' | 'fencing' | 'system-disk' | 'cluster-link' | 'storage-path' | 'uplink' | 'backup' | 'replica' | 'firewall' | 'memory' | 'device' | 'fault-tolerance' | 'vm' | 'cluster'  // What the warning affects.
  message: string  // The text of the warning.
  node?: string  // The node that the warning is about.
  reason: string  // Why the user accepts the warning.
  user: string  // The user who acknowledged the warning.
}

interface AdapterFirewallStatus {
  adapter: string  // Name of the adapter.
  counters: { bytes?: number, entry: FirewallEntry, packets?: number }[]  // Rules in the order of evaluation.
  flows?: number  // Number of tracked connections. Absent if the rules are not loaded.
  overflowDrops?: number  // Number of packets that were dropped because the connection table was full.
}

type AdapterModel = 'virtio' | 'e1000e' | 'vmxnet3' | 'e1000'

interface ApplyReport {
  losses?: ProtectionLoss[]  // The protections that the steps lower without a setting in the files. Applying them requires the header Apus-Accept-Loss.
  notices: string[]  // Follow-up work for the user, such as pending restarts.
  remoteVMs?: Record<string, string>  // Site of each VM that was skipped because another site owns it, by VM name.
  steps: ({ action: 'create' | 'update' | 'start' | 'stop' | 'restart' | 'delete', after?: string, before?: string, changes: string[], error?: string, kind: 'vm' | 'network' | 'rule-set' | 'device-mapping' | 'backup-plan', name: string, outcome: 'planned' | 'done' | 'failed' | 'skipped', source?: string, summary: string })[]  // The steps in the order of execution. Empty if the cluster matches the files. Check each outcome: the status is 200 even if a step fails.
}

interface AuditRecord {
  action: string  // The title of the task, or else the summary of the endpoint.
  address?: string  // The address of the client. Absent for the Unix socket.
  node?: string  // The node that received the request.
  object?: string  // What the request acts on, such as `volume csv2` or `VM web1, snapshot before`. Absent in the records of version 0.4.0, and if the request is malformed.
  request: string  // The method and the path.
  result: string  // `done`, `accepted` if the request continues as a task, or an error code.
  time: string  // When the node responded.
  user: string
}

interface AuditReport {
  records: AuditRecord[]  // Newest first.
  warnings: string[]  // Why records can be missing.
}

interface BackupFile {
  byteCount?: number  // The size of a regular file.
  kind: 'file' | 'directory' | 'link' | 'other'  // The type. Devices, sockets and unreadable entries are `other`, and cannot be restored separately.
  modifiedAt?: string  // When the content was last changed.
  name: string  // The name, for display. Bytes that are not UTF-8 appear as U+FFFD.
  path: string  // The path for listings and restores. It is a percent-encoded file:// URL if plain text could change it.
  target?: string  // The target of a symbolic link, for display.
}

interface BackupFileSystem {
  device: string  // The device, such as /dev/sda1. Use it as `fileSystem` in requests.
  mountPoint?: string  // The mount point or drive in the guest, such as /var or C:. Absent if it is unknown.
  type: string  // The type, such as ext4 or ntfs.
}

interface BackupKey {
  key: string
  repositories?: Record<string, string>  // Keys of the repositories that use a different key, by location.
}

interface BackupListing {
  entries: BackupFile[]  // The entries, sorted by name.
  fileSystem?: string  // The file system that contains the paths. Absent for the file systems that the guest mounts.
  fileSystems: BackupFileSystem[]  // All file systems in the backup.
  totalCount: number  // The number of entries in the directory that match the filter.
}

interface BackupPlan {
  intervalMinutes?: number  // Minutes between runs, counted from minute: at least 15, and a divisor of a day. Absent for one run a day.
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
  deleted: KeptBackup[]  // The backups that the next run would delete because of the change, oldest first.
  foreignCount: number  // Number of backups that other clusters created under the plan's name. They are not pruned.
}

interface BackupPlanStatus {
  configurationBackedUpAt?: string  // Time of the last backup of the cluster configuration.
  configurationProblem?: string  // Why the last run did not back up the cluster configuration.
  machines: { backedUpAt?: string, isLate: boolean, name: string, problem?: string, unfrozen?: string, verificationProblem?: string, verifiedAt?: string }[]  // VMs that the plan currently includes.
  nextAt?: string  // Start time of the next run. Absent while a run is in progress.
  plan: BackupPlan
  repository?: RepositoryStatus  // The plan's repository, with its warnings and its last check.
  revision?: string  // Send it with a change, to protect against concurrent changes.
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
  reason: string  // Why the VM is migrated.
  to: string
}

interface BalancingSettings {
  cpuPercent: number  // CPU use at which a node is overloaded, from 20 to 100. 100 ignores CPU use.
  isEnabled: boolean  // Whether the leader migrates VMs off overloaded nodes.
  memoryPercent: number  // Committed memory at which a node is overloaded, from 20 to 100. 100 ignores memory.
  sustainedSeconds: number  // How long a node must be overloaded before a VM is migrated, from 30 to 3600.
}

interface BestNode {
  node: string  // The destination.
  reason: string  // Why this node ranks first.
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
  subject: string  // Name of the affected cluster or node. For a witness change, the requested witness.
}

interface ClusterEvent {
  cause?: string  // Reason for the event, such as an error or the reason that an administrator gave.
  changes?: SettingChange[]  // Settings that have changed, with their old and new values. Secrets are hidden. Absent for none.
  code?: string  // Stable identifier of the message, such as node-fenced. Absent in events from before configuration level 13.
  fields?: Record<string, string>  // Values that the message refers to, such as node, vm and reason.
  id: number  // Sequence number, starting at 1.
  kind: 'cluster-created' | 'cluster-destroyed' | 'node-added' | 'node-evicted' | 'node-up' | 'node-stopped' | 'node-lost' | 'node-isolated' | 'node-fence-requested' | 'node-fenced' | 'node-confirmed-off' | 'fencing-changed' | 'node-paused' | 'node-draining' | 'node-resumed' | 'node-quarantined' | 'networks-changed' | 'memory-changed' | 'disk-added' | 'disk-removed' | 'disk-changed' | 'quorum-changed' | 'votes-changed' | 'quorum-forced' | 'witness-set' | 'witness-lost' | 'witness-returned' | 'witness-maintenance' | 'machine-added' | 'machine-changed' | 'machine-removed' | 'machine-started' | 'machine-stopped' | 'machine-moved' | 'machine-reconciled' | 'image-added' | 'image-removed' | 'certificate-issued' | 'user-changed' | 'notifications-changed' | 'receiver-lost' | 'receiver-returned' | 'operation-began' | 'operation-ended' | 'noted'
  machine?: string  // VM that the event is about.
  node?: number  // Node that the event is about, or that reported it.
  sentence: string  // The message.
  severity: ClusterEventSeverity
  time: number  // Milliseconds since 1970, by the clock of the node that reported the event. It does not determine the order of events.
  user?: string  // User who requested the operation. Absent if the cluster started it.
}

type ClusterEventSeverity = 'information' | 'warning' | 'error'

interface ClusterMemberLine {
  id: number
  isCoordinator: boolean
  isPresent: boolean  // Whether the responding node sees this node.
  machines: number  // VMs that the node owns according to the configuration.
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
  balancingRevision?: string  // The revision of the settings of automatic balancing.
  cluster: string
  configuration: string  // Why the configuration can or cannot be changed.
  configurationLevel: number  // The configuration level, which determines the available features.
  deletedRetentionSeconds?: number  // How long deleted VMs and replaced disks are kept, in seconds. Absent from older versions.
  heartbeatTimeoutMilliseconds: number  // The storage heartbeat timeout.
  index: number  // Index of the last configuration log entry that this node knows.
  isDynamic: boolean
  isIsolated: boolean  // Whether the responding node has no quorum and keeps its VMs running.
  isModelAutomatic: boolean
  isOpen: boolean  // Whether the node's partition has quorum, and so can run VMs and change the configuration.
  isolationLimitSeconds?: number  // How long a node can stay isolated before it is fenced. Absent for no limit.
  leader?: string  // Node that determines the order of configuration changes. Absent without quorum.
  memoryPercent: number  // Memory overcommit limit: the percentage of its memory that each host can commit to VMs.
  memoryRevision?: string  // The revision of the memory overcommit limit.
  model: QuorumModel
  node: string  // The responding node.
  nodeAdditionProblem?: string  // Why the cluster cannot accept another node. Absent if it can.
  nodes: ClusterMemberLine[]
  otherWarnings?: string[]  // The warnings that protection does not list as problems or as acknowledged. Absent if they were not assessed.
  protection?: ProtectionReport  // Whether the VMs would survive the next failure. Absent if it was not assessed.
  quorumRevision?: string  // The revision of the quorum settings.
  secondsUntilStop: number  // How long VMs stay paused without quorum before they are stopped, unless stopsPausedVMs is false.
  shortages?: { count: number, machines: string[], node: string, reason?: string }[]  // VMs that could not restart if a node failed. At most a minute old. Absent if unknown, or if any node failure stops the cluster.
  stopsPausedVMs: boolean  // Whether secondsUntilStop applies.
  tokenMilliseconds: number  // Corosync's token timeout for two nodes.
  tolerance: string  // Further failures that the cluster can tolerate.
  usesMigrationNetwork: boolean  // Whether the cluster can fall back to the migration network.
  votesNeeded: number
  votesPresent: number
  votesTotal: number
  warnings: string[]
  witness?: { condition: 'present' | 'maintenance' | 'lost', description: string, holder?: string, problem?: string, votes: number }
}

interface ClusterTask {
  bytesPerSecond?: number  // The recent average rate.
  canCancel?: boolean  // Whether the task can be canceled. Absent in the entry of a node that has forwarded the request to another node.
  cancelRefusal?: string  // Why the task cannot be canceled.
  completedBytes?: number  // The data that the current step has processed.
  endedAt?: string  // Absent while the task is in progress.
  fraction?: number  // Progress, from 0 to 1. Absent if unknown.
  id: string  // ID of the task, and of its migration, validation or cluster operation. For a VM creation, the ID of the VM.
  kind: 'migration' | 'creation' | 'drain' | 'validation' | 'change'
  node?: string  // Node that runs the task.
  operation?: string  // Endpoint that starts such a task, for example POST /v1/images.
  outcome?: 'done' | 'failed' | 'cancelled'
  problem?: string  // Why the task failed.
  remainingSeconds?: number  // Estimated time until the current step completes.
  requestedBy?: string  // User who started the task. Empty if the cluster started it, and absent if unknown.
  startedAt: string
  step?: string  // Short description of the current step.
  subject: string  // Name of the VM, node or cluster.
  title: string  // Title of the task.
  totalBytes?: number  // The data of the whole step.
}

interface ClusterUpdateStatus {
  cephProblem?: string  // Why the update must wait for Ceph before its next step.
  isUnderWay: boolean
  lastEvent: number  // ID of the newest event. Later events report the progress.
  nodes: string[]  // Remaining nodes. While the update is in progress, the first one is being updated.
  problem?: string  // Why the update stopped before all nodes were updated.
}

interface ConfigurationFile {
  name: string  // The name for error messages. In an export, a relative path.
  tags?: string[]  // In an export, the tags of the VM that the file describes.
  text: string  // YAML or JSON documents, separated by ---.
}

interface DeletedMachineStatus {
  byteCount: number  // Total size of the VM's disks.
  definition: VMDefinition
  deletedAt: string
  deletedBy?: string  // User who deleted the VM.
  isExpired?: boolean  // True if the retention period has ended. Apus then purges the VM when it needs the space.
  isReplacedByRestore?: boolean  // True if these are the previous disks of a VM that was restored in place.
  keptUntil?: string  // End of the retention period. Until then, only a request that names the VM purges it.
}

type Departure = 'live' | 'quick' | 'stop'

interface DeployRequest {
  diskByteCount?: number  // Size of the first disk. It cannot be smaller than in the template.
  gateways?: IPNetwork[]  // Default gateways for static addresses, at most one for each IP version.
  memoryMiB?: number  // The memory of each VM.
  nameservers?: IPNetwork[]  // The DNS servers.
  network?: string  // Connection of the first adapter: a bridge, or network:NAME.
  passwordHash?: string  // Password hash in crypt(5) format.
  searchDomains?: string[]  // The DNS search domains.
  sshKeys?: string[]  // Public SSH keys for all VMs, in addition to those of the template.
  start?: boolean  // Start each VM after its creation.
  tags?: string[]  // Replaces the tags of the template.
  user?: string  // Account for the SSH keys and the password. Absent settings come from the template.
  userData?: string  // Replaces the user data of the template.
  vcpus?: number  // The vCPUs of each VM.
  vms: { addresses?: IPNetwork[], displayName?: string, name: string, sshKeys?: string[] }[]  // 1 to 500 VMs, in the order of their creation. If a creation fails or is canceled, the VMs before it remain.
  volume?: string  // Volume label. Absent for the volume with the most free space.
}

interface DestinationPlan {
  node: string
  plan?: MigrationPlan  // Absent if no estimate is available.
  refusal?: string  // Why no estimate is available.
}

interface DeviceEntry {
  address: string  // One PCI function (0000:01:00.1), all functions of a PCI device (0000:01:00), a USB port (1-2.3), or serial:TEXT for USB.
  identity?: DeviceIdentity  // The device that was at the address when it was mapped. The node sets it, and compares it before each start.
  node: string  // Node that has the device.
}

interface DeviceIdentity {
  classCode: number  // Class, subclass and programming interface or protocol, one byte each, such as 0x010802 for NVMe.
  product: number  // Product or device ID.
  vendor: number  // Vendor ID.
}

interface DeviceMapping {
  allowsReplicatedVMs?: boolean  // Whether VMs that are replicated between sites can use the devices.
  description?: string  // Purpose of the mapping, in one line.
  entries: DeviceEntry[]  // The devices.
  kind: 'pci' | 'usb'  // Bus of the devices.
  name: string  // Name of the mapping.
  needsPowerFencing?: boolean  // Whether a VM with such a device fails over only after its host was powered off or reset. Always true for storage adapters.
}

interface DeviceMappingStatus {
  entries: ({ entry: DeviceEntry, fault?: { problem: string, remedy: string, severity: 'unknown' | 'degraded' | 'blocking' }, vm?: string, warnings: string[] })[]  // State of each device, in the order of the mapping.
  mapping: DeviceMapping  // The mapping.
  revision: string  // Revision of the mapping, for the header Apus-Revision.
  vms: string[]  // VMs that name the mapping, now or after their next start. Sorted by name.
}

interface DirectoryReport {
  lastCheck?: string  // When this node last checked the directory successfully. Absent if it has not done so with these settings.
  node: string  // Node that answered the request.
  problems: { message: string, node: string }[]  // Nodes whose checks fail.
  revision: string  // Send it with a change, to protect against concurrent changes.
  settings?: DirectorySettings  // The settings, without the bind password. Absent if no directory is configured.
}

interface DirectorySettings {
  baseDN: string  // Distinguished name (DN) of the subtree that contains the users. With the ldap schema, it must also contain the groups.
  bindDN: string  // DN of a read-only account that searches the directory. Active Directory also accepts USER@DOMAIN.
  bindPassword?: string  // Password of the bind account. It is never returned. Omit it to keep the stored password.
  caCertificates?: string  // CA certificates that verify the servers, in PEM format. If absent, the CAs of the host are used.
  checkIntervalSeconds?: number  // Seconds between two checks of the accounts. The default is 30.
  gracePeriodSeconds?: number  // Seconds for which sessions and API tokens remain valid after the last successful check. The default is 300.
  groups: ({ name: string, role: 'reader' | 'operator' | 'administrator', tags?: string[] })[]  // Groups and their roles. Specify a group by its name or its DN.
  requiresSecondFactor?: boolean  // Whether all directory users must set up two-factor authentication. Absent means false.
  schema: 'active-directory' | 'ldap'  // Kind of directory.
  servers: string[]  // Server URLs, in order of preference: ldaps://HOST[:PORT], or ldap://HOST[:PORT] for StartTLS.
  userAttribute?: string  // Attribute that contains the user name, for the ldap schema. The default is uid.
  userFilter?: string  // LDAP filter that users must also match.
}

interface DirectoryTestReport {
  groups: { dn?: string, name: string, problem?: string }[]  // Result for each mapped group. Empty if no server works.
  node: string  // Node that ran the test.
  servers: { dn?: string, name: string, problem?: string }[]  // Result for each server.
  user?: { dn?: string, explanation: string, groups: ({ name: string, role: 'reader' | 'operator' | 'administrator', tags?: string[] })[], role?: 'reader' | 'operator' | 'administrator', tags?: string[], warnings?: string[] }  // Result for the requested account. Absent if none was requested, or if no server works.
}

interface DiscoveredTargets {
  targets: string[]  // Names of the targets that the portal offers to this host.
}

type DiskBus = 'virtio' | 'virtio-scsi' | 'sata' | 'pvscsi' | 'ide'

interface EncryptionStatus {
  keys: { addedAt: string, id: string, isCurrent: boolean, vms: string[] }[]  // Keys of the cluster. The last one is current.
  requiredVolumes: string[]  // Labels of the volumes that accept only encrypted VMs.
}

interface FailureForecast {
  failedNodes: string[]  // The nodes that are assumed to fail.
  hasQuorum: boolean  // Whether the remaining nodes would have quorum.
  isQuorumUnknown?: boolean  // True if hasQuorum is false only because a fact is unknown.
  machines: ({ cause?: 'policy' | 'possible-owners' | 'incompatible' | 'capacity' | 'device' | 'no-node' | 'storage' | 'network' | 'system-disk' | 'quorum' | 'fencing' | 'unknown', destination?: string, keepsMemory?: boolean, name: string, node: string, outcome: 'down' | 'unknown' | 'pauses' | 'restarts' | 'stays' | 'stopped', reason?: string })[]  // The effect on each VM, sorted by name.
  summary: string  // The effect on the cluster. It names no VMs.
}

interface FailureImpact {
  keepsQuorum?: boolean  // Absent if unknown.
  node?: string  // Absent for the witness.
  summary: string  // A phrase such as "2 VMs would restart on another node".
  verdict: ProtectionVerdict
}

type FencingLevel = 'reservations' | 'agent' | 'watchdog'

interface FencingNode {
  agent?: string  // Absent if the node has no fence device.
  hasPassword: boolean  // Whether a password is set. The password is never returned.
  isWatchdogPrecise?: boolean  // True if the watchdog is precise, so that a fence waits for one timeout instead of two.
  name: string
  options: Record<string, string>
  revision?: string  // The revision of the fence device.
  watchdogSeconds?: number  // Seconds without quorum after which the node's watchdog resets it. Absent if the watchdog is disabled.
}

interface FencingReport {
  nodes: FencingNode[]  // Sorted by name.
  order: FencingLevel[]  // All fencing levels, in the order in which they are tried.
  revision?: string  // The revision of the order.
}

interface FileShare {
  domain?: string  // Domain or workgroup of the SMB user.
  kind: 'nfs' | 'smb'  // The protocol.
  name: string  // Name of the share, and of its mount point.
  path: string  // Path of the NFS export, such as /volume1/backups, or name of the SMB share with an optional subdirectory.
  server: string  // Host name or IP address of the file server.
  use: 'backups' | 'witness' | 'volumes'  // What the share stores. It determines the mount options.
  user?: string  // SMB user. Absent for guest access and for NFS.
}

interface FileUpload {
  byteCount: number
  id: string
  path: string  // Path to pass to POST /v1/images on the same node when the upload is complete. The file is removed when it becomes an image.
  receivedByteCount: number  // Number of bytes received, counted from the start of the file.
}

interface FirewallEntry {
  origin: 'builtIn' | 'ruleSet' | 'adapter' | 'policy'  // Where the rule is defined.
  position: number  // Position in its list, starting at 1. It is 0 for a policy, and for the rules that replace a missing rule set.
  rule: string  // The rule.
  ruleSet?: string  // Name of the rule set, if that is the origin.
}

interface FirewallRuleSet {
  description?: string  // Purpose of the rule set, in one line.
  name: string  // Name of the rule set.
  priority?: number  // Order among the rule sets of an adapter, 0 to 1000. The lowest number is evaluated first. The default is 100.
  rules?: string[]  // Rules in the order of evaluation. The first match wins.
  tags?: string[]  // The set applies to each VM that has one of these tags.
}

interface FirewallTrace {
  adapter: string  // Name of the network adapter.
  entry?: FirewallEntry  // First matching rule. Absent if the adapter is not filtered.
}

interface FirewallTraceRequest {
  adapter?: string  // Name of the network adapter. Optional if the VM has only one.
  packet: { destination: string, direction: 'in' | 'out', icmpType?: number, ipProtocol: number, port?: number, source: string, sourcePort?: number }  // First packet of the connection.
}

type Firmware = { bios: {} } | { uefi: {} } | { kernel: { commandLine: string, initrd?: string, path: string } }

interface GuestInfo {
  fileSystems: { mountPoint: string, totalBytes: number, type: string, usedBytes: number }[]  // The mounted local file systems.
  hostName?: string  // The guest's own host name.
  interfaces: { addresses: IPNetwork[], mac?: string, name: string }[]  // Interfaces that have an IP address, with the network adapters of the VM first.
  kernel?: string  // The kernel release, or the build number of Windows.
  memory?: { totalBytes: number, usedBytes: number }  // Absent if the guest has no balloon driver.
  operatingSystem?: string  // The name and version of the operating system.
  reportedAt?: string  // When the guest agent last responded. Absent without an agent.
  startedAt?: string  // When the VM was last started or reset. A migration does not change it. Absent if unknown.
  unusedResources?: { memoryMiB: number, vcpus: number }  // Hot-added vCPUs and memory that the guest ignores. Absent if none are known.
}

interface GuestPasswordHash {
  passwordHash: string  // A salted hash in crypt(5) format, for `cloudInit.passwordHash`.
}

interface HostDevice {
  address: string  // PCI address, such as 0000:01:00.1, or USB port, such as 1-2.3.
  canReset: boolean  // Whether the kernel can reset a PCI function.
  driver?: string  // Kernel driver that is bound to the device.
  entryAddress?: string  // Address to use in a mapping. It selects all functions of a PCI device if they share an IOMMU group.
  hostUses: string[]  // Why the host needs the device, as clauses such as `sda1 is mounted on /`. A device with such a use cannot be mapped.
  identity: DeviceIdentity  // Vendor, product and class.
  iommuGroup?: number  // IOMMU group of a PCI function. Absent if the host has no active IOMMU.
  isBootDisplay: boolean  // Whether the host's firmware uses the device as its display.
  kind: 'pci' | 'usb'  // Bus of the device.
  name?: string  // Product name, if the host knows it.
  refusal?: string  // Why the device cannot be mapped, and what to do. Absent if it can be mapped.
  serial?: string  // Serial number of a USB device.
}

interface HostEvidence {
  node: string
  parts: { name: string, text: string }[]  // Logs and settings, without secrets.
}

interface HostSetupStatus {
  certificateFingerprint: string  // SHA-256 fingerprint of the web console's certificate, as browsers show it.
  consoleURL?: string  // URL of the web console of this host. Absent if the console is disabled.
  initiator?: string  // iSCSI initiator name of this host. Absent if the host has none.
  loginProblem?: string  // Why this host cannot log in to an iSCSI target through the API. Absent if it can.
  volumeByteCount?: number  // Default size of that volume. Absent on a cluster member, and if the path already has a volume or cannot hold one.
  volumePath: string  // Default path of the volume of a single server.
  volumeProblem?: string  // Why the default path cannot hold the volume.
}

type IPNetwork = string

interface ImageStatus {
  addedAt: string
  allocatedByteCount?: number  // Space that the image occupies on its volume. Absent during a download.
  byteCount: number  // Size of the disk in the image.
  digest?: string  // SHA-256 of the disk contents, in hexadecimal. For a sparse image from a file that was not raw, it covers only the data and its positions. Absent while the image is incomplete.
  displayName?: string  // The name as typed, if it differs from the identifier in name.
  isISO?: boolean  // True for the image of a CD or DVD. Absent for other images, and for those that version 0.5.0 or earlier has added.
  isSparse?: boolean  // True if only the data of the image is stored. Such an image cannot be in a CD-ROM drive. Otherwise absent.
  name: string
  note?: string  // Progress, while the image is incomplete.
  usedBy: string[]  // VMs that have the image in a CD-ROM drive.
  volume: string  // Label of the volume that stores the image.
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
  findings?: ({ message: string, outcome: 'changed' | 'guessed' | 'dropped' | 'ignored', settings: string[] })[]  // The warnings with their outcome. Every setting of the source that is not listed here is carried over. Absent from older versions.
  hardware: string[]  // The selected disk buses and adapter models, with reasons.
  images: Record<string, string>  // The source path of each disk.
  networks: { bridge: string, name: string }[]
  problems: string[]  // Why the import would be rejected. Empty if it can start.
  sourceState?: 'stopped' | 'running' | 'suspended'  // Absent for a file.
  warnings: string[]  // The settings that are omitted or changed.
}

interface ImportStatus {
  cutoverSeconds?: number  // The time from the detection of the source's power-off until the VM had started.
  endedAt?: string
  isWarm: boolean
  name: string  // The name of the new VM.
  node: string  // The node that runs the import.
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
  isDamaged?: boolean  // True if the last check found the backup damaged.
  machine: string  // Name of the VM at the time of the backup.
  machineID?: string  // The UUID of the VM.
  plan: string
  repository?: string  // The location of the repository.
  warnings?: string[]  // The protection that a restore would not bring back. Absent without BackupSelection.restoreAs.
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

interface ListBackupFilesRequest {
  fileSystem?: string  // The file system that contains the path, such as /dev/sdb1. Absent for the file systems that the guest mounts, or for the first file system if the disks have no single operating system.
  filter?: string  // Text that each name must contain. The comparison ignores the case of ASCII letters.
  id?: string  // A backup ID, or at least 8 characters of it. Absent for the newest backup. A complete ID is the fastest.
  machine: string  // The current or a former name of the VM.
  offset?: number  // The number of entries to skip.
  path?: string  // The directory in the guest, such as /etc or C:\Users. Absent for the root directory.
}

type LoadFigure = 'cpu' | 'memory' | 'disks' | 'network' | 'room'

interface LoadHistory {
  beginsAt: string  // Time of the first value.
  curves: { figure: LoadFigure, values: number[] }[]
  stepSeconds: number
}

interface MachineLoad {
  cpu: number  // Utilization of the vCPUs, from 0 to 1.
  memoryUsedBytes: number  // Memory that the guest reports as used, or else the host memory of the VM, up to its size.
  name: string
  readBytesPerSecond: number  // Disk read rate.
  receivedBytesPerSecond: number  // Network traffic that the guest receives.
  sentBytesPerSecond: number
  writeBytesPerSecond: number
}

interface MachinePolicy {
  apart?: string  // Anti-affinity group: VMs with the same value run on different nodes, if there are enough nodes.
  departure?: Departure  // How the VM leaves a node that is drained. Absent for live migration.
  drainDowntimeMilliseconds?: number  // The longest predicted downtime of a live migration in a drain. Absent for 5000.
  failback?: { from: number, to: number }  // Hours of the day during which the VM fails back to its preferred owner. Absent for no failback.
  failureLimit?: { count: number, hours: number }  // After this many failovers within this many hours, the VM stays stopped until an administrator acts. Absent for no limit.
  isExcludedFromBalancing?: boolean  // Whether balancing must not migrate the VM.
  possibleOwners: string[]  // The only nodes that can run the VM. Empty for all nodes.
  preferredOwners: string[]  // Preferred owner nodes, most preferred first.
  priority: Priority  // VMs with a higher priority are placed and started first.
  readiness?: string  // Check that this VM must pass before its dependents start. Absent if it only has to run.
  readinessTimeoutSeconds?: number  // How long its dependents wait for this VM. Absent for 300.
  savesOnDrain?: boolean  // With the departure `stop`: the VM is saved instead of shut down.
  startAfter?: string[]  // VMs that must be ready before this VM starts automatically. Absent for none.
  startsByItself: boolean  // Whether the VM restarts on another node when its node fails. Otherwise, it gets a new owner and stays off.
  together?: string  // Affinity group: VMs with the same value run on the same node, if it has enough capacity.
}

interface MachineSnapshot {
  changedHardware?: string[]  // Hardware that has changed since the snapshot. If present, a revert restores only the disks.
  description?: string  // The user's description. Absent for none.
  disks?: string[]  // Names of the disks in the snapshot, including disks that were detached later. Absent from older versions.
  displayName?: string  // The name as typed, if it differs from the identifier in name.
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
  state: 'free' | 'member' | 'stopped' | 'evicted'
}

type MigrationKind = 'live' | 'quick'

type MigrationOutcome = 'completed' | 'failed' | 'cancelled' | 'lost'

type MigrationPhase = 'queued' | 'preparing' | 'transferring' | 'pre-switchover' | 'device-state' | 'committing' | 'resuming' | 'post-copy' | 'completed' | 'failed' | 'cancelled'

interface MigrationPlan {
  compressedBytes?: number  // Expected size of the memory in use on the link, from a compressed sample. Absent if compression would not help.
  dirtyBytesPerSecond: number  // Measured through QEMU's `calc-dirty-rate`.
  linkBytesPerSecond: number  // Measured by sending data to the destination over the migration network, after the bandwidth cap.
  memoryBytes: number  // Guest memory in use, as far as it is known. All of it is transferred at least once.
  order: { autoConverge: boolean, bandwidthBitsPerSecond?: number, compression?: boolean, destination: string, isOffline?: boolean, kind: MigrationKind, maxBlackoutMilliseconds: number, postCopy: boolean, reason?: string, site?: string, source?: string, vm: string }
  predictedBlackoutMilliseconds?: number
  predictedPasses?: number
  predictedTotalMilliseconds?: number
  refusals: string[]  // Problems that prevent the migration. Empty if the migration can start.
  source: string
  summary: string  // The prediction as text.
  warnings?: string[]  // The protection that the VM loses in a move to another site.
  willConverge: boolean
}

interface MigrationProgress {
  bytesPerSecond: number  // Throughput over the last measuring interval, before compression.
  dirtyBytesPerSecond: number  // How fast the guest changes memory, as QEMU measured at the end of the last pass.
  elapsedMilliseconds: number
  note?: string  // The latest decision and its reason.
  pass: number  // Number of passes over memory so far, including the current pass.
  phase: MigrationPhase
  predictedBlackoutMilliseconds?: number  // Predicted downtime of an immediate switchover.
  remainingBytes: number
  throttlePercent: number  // How much the guest's vCPUs are throttled, in percent.
  totalBytes: number  // Guest memory, in bytes.
  transferredBytes: number  // Sent over the link so far, in bytes.
  uncompressedBytes?: number  // The size of the sent data before compression, in bytes.
}

interface MigrationRecord {
  blackoutMilliseconds?: number  // Downtime (blackout): the time from pausing the guest to resuming it.
  forwardedFrames: number  // Number of frames that reached the source after the guest was paused, and were forwarded to the destination.
  id: string
  isRunning: boolean  // Whether the VM is running on its owner.
  message: string  // The result, and what to do.
  order: { autoConverge: boolean, bandwidthBitsPerSecond?: number, compression?: boolean, destination: string, isOffline?: boolean, kind: MigrationKind, maxBlackoutMilliseconds: number, postCopy: boolean, reason?: string, site?: string, source?: string, vm: string }
  outcome: MigrationOutcome
  owner?: string  // Node that is now allowed to run the VM. Absent if unknown, with the reason in the message.
  passes: number
  requestedBy?: string  // The user who started the migration. Empty if the cluster started it, and absent if unknown.
  source: string
  startedAt: string
  totalMilliseconds: number  // Time from the request to the end of the migration.
  transferredBytes: number  // Sent over the link, in bytes.
  uncompressedBytes?: number  // The size of the sent data before compression, in bytes.
  visibleGapMilliseconds?: number  // Longest interruption that a network peer observed: from the last frame on the source to the first on the destination. Absent if the guest sent no frames.
}

interface MigrationStatus {
  id: string
  order: { autoConverge: boolean, bandwidthBitsPerSecond?: number, compression?: boolean, destination: string, isOffline?: boolean, kind: MigrationKind, maxBlackoutMilliseconds: number, postCopy: boolean, reason?: string, site?: string, source?: string, vm: string }
  progress: MigrationProgress
  record?: MigrationRecord  // Set when the migration has finished.
  source: string
  warnings?: string[]  // The protection that the VM loses in a move to another site. Only in the reply that starts the move.
}

interface NetworkReach {
  bondProblem?: string  // Why the uplink's bond mode is unsuitable for VMs, and the remedy. Absent if it is suitable.
  bridge?: string  // Bridge that VMs connect to. Absent if there is a problem.
  bytesPerSecond?: number  // Traffic that the node's VMs send and receive in the network.
  hostVLANs?: number[]  // The VLANs that a trunk cannot carry, because an interface of the host takes their frames. Absent for none.
  isUnlinked?: boolean  // True if the uplink currently has no link.
  lacksTrunks?: boolean  // True if VMs have VLAN trunks on the uplink, but the bridge cannot provide them.
  problem?: string  // Why VMs cannot use the network on the node, and what to do.
  unreachedNodes?: { nodes: string[], vlan?: number }[]  // Nodes whose periodic probes do not arrive in the network, or in a trunk VLAN of its uplink. Absent if all arrive.
}

interface NetworkStatus {
  machines: string[]  // VMs that have an adapter in the network.
  network: ClusterNetwork
  nodes: Record<string, NetworkReach>  // Status of the network on each node, by node name.
  revision?: string  // Send it with a change, to protect against concurrent changes.
}

interface NodeDevices {
  disks?: NodeDisk[]  // Disks of the host's kernel. Absent if they cannot be listed.
  interfaces?: NodeInterface[]  // Network interfaces, without the loopback interface and the taps of VMs. Absent if they cannot be listed.
  node: string  // The node on this host.
  passthrough?: HostDevice[]  // PCI functions and USB devices. Absent if they cannot be listed.
  problem?: string  // Why the interfaces or the disks cannot be listed.
}

interface NodeDisk {
  byteCount: number  // Size in bytes.
  model?: string  // Model that the disk reports.
  path: string  // Device path, such as /dev/sdb.
  serial?: string  // Serial number.
  transport?: string  // Connection type, such as sata, nvme, iscsi or fc.
  usage?: string  // What uses the disk, or why it cannot become a local volume. Absent if the disk is unused.
}

interface NodeFacts {
  acceleration: Acceleration  // Accelerator, detected by starting a minimal guest.
  accelerationEvidence: string  // Why this accelerator is used.
  accelerationProblem?: string  // Why KVM does not work on a node that requires it. Such a node accepts no VMs.
  accelerations: Acceleration[]  // Accelerators with which the node can receive a running VM.
  acceptsPostCopy: boolean  // Whether the host kernel allows QEMU to receive post-copy migrations. See the sysctl vm.unprivileged_userfaultfd.
  apusVersion: string
  bridgeDelays?: Record<string, number>  // For each bridge with spanning tree enabled, the seconds until a VM that migrates to this node is reachable.
  bridgeFaults?: Record<string, { kind: 'down' | 'detached' | 'blocked' | 'no-uplink', uplink?: string }>  // Bridges that are down or have no forwarding uplink, by name. A routed or host-only bridge has no uplink. Absent for none.
  bridgeMTUs?: Record<string, number>  // The largest packet in bytes that each bridge and its uplinks carry, by bridge. Absent from Apus 0.5.0.
  bridges: string[]
  certificateWarning?: string  // The warning about a console certificate that expires soon. Absent for none.
  condition?: { deviceFaults?: Record<string, { problem: string, remedy: string, severity: 'unknown' | 'degraded' | 'blocking' }>, facilityFaults?: Record<string, { problem: string, remedy: string, severity: 'unknown' | 'degraded' | 'blocking' }>, fenceDevices: Record<string, boolean>, firewallFaults?: Record<string, { problem: string, remedy: string, severity: 'unknown' | 'degraded' | 'blocking' }>, hasWitnessAccess?: boolean, links: ({ isUp: boolean, kind: 'cluster' | 'storage' | 'uplink', name: string, target: string })[], memoryFaults?: Record<string, { problem: string, remedy: string, severity: 'unknown' | 'degraded' | 'blocking' }>, missingFiles?: string[], repositoryFaults?: Record<string, { problem: string, remedy: string, severity: 'unknown' | 'degraded' | 'blocking' }>, shareFaults?: Record<string, string>, standbyGenerations?: Record<string, number>, storesConfiguration: boolean, systemDiskProblem?: string, volumes: ({ access: 'registered' | 'unreserved' | 'pending' | 'failed', backend?: { canFence?: boolean, problems: ({ kind: 'unreachable' | 'inactive' | 'degraded' | 'full' | 'nearly-full' | 'unsafe-replicas' | 'cannot-fence' | 'no-statistics', message: string, remedy: string })[] }, disk: string, label: string, osdFault?: { problem: string, remedy: string, severity: 'unknown' | 'degraded' | 'blocking' }, writeFault?: { problem: string, remedy: string, severity: 'unknown' | 'degraded' | 'blocking' } })[] }  // The state of its storage, links and fencing. Absent outside a cluster.
  cpuAddressBits?: number  // Width of the host's physical addresses.
  cpuFeatures?: string[]  // CPU features that are available to guests on this node, by their QEMU names. Absent if unknown.
  cpuModels: string[]  // CPU models that the node's QEMU can run with this accelerator.
  cpuVendor?: string  // GenuineIntel or AuthenticAMD.
  disks: string[]  // Shared disks that the node is connected to.
  freeDevices?: Record<string, number>  // Number of usable devices that no VM holds, by device mapping. Absent if the node has no mapped devices.
  isCompared: boolean  // Whether the VMs running on the node have been reconciled with the cluster configuration.
  isQuarantined?: boolean  // True if the node is the last choice for a VM. Placement sets it from the configuration, and nodes do not report it.
  layouts: number[]  // Device layouts that the node supports.
  machineTypes: string[]  // Versioned machine types that the node's QEMU supports.
  machinesRunning: number
  memoryAvailableMiB: number  // Memory available for a new VM. Excludes a host reserve and committed memory that VMs have not used yet.
  memoryPromisedMiB?: number  // Memory committed to the running VMs, including QEMU overhead. Absent for a user who sees only some VMs.
  memoryReclaimableMiB?: number  // Memory that the node can reclaim from VMs with dynamic memory, in addition to `memoryAvailableMiB`. Absent without such VMs.
  memoryTotalMiB: number
  missingPackages: ('ovmf' | 'swtpm')[]  // Debian packages that some types of VMs need and that are not installed on the node.
  networks?: Record<string, NetworkReach>  // Status of the VM networks on the node, by network name.
  node: string
  qemuVersion: string
  reservedAddresses?: IPNetwork[]  // IP addresses of the host and of its gateways, which only a router VM can use. Absent from Apus 0.5.0.
  unlinkedBridges?: string[]  // Bridges whose uplink has no link.
  vhostNetProblem?: string  // Why VMs under KVM cannot use vhost-net.
}

interface NodeInterface {
  addresses: string[]  // IP addresses with their prefix lengths, without link-local addresses.
  hasLink: boolean  // Whether the interface is enabled and has a carrier.
  isManaged: boolean  // Whether Apus created the interface for its VM networks.
  kind: 'adapter' | 'bond' | 'bridge' | 'vlan'  // The type of the interface.
  mac: string  // MAC address.
  master?: string  // The bridge or bond that the interface belongs to.
  megabitsPerSecond?: number  // Link speed in Mbit/s, if the driver reports it.
  mtu: number  // MTU in bytes.
  name: string  // Name of the interface, such as eno1.
}

interface NodeLoad {
  cpu: number  // CPU utilization of the node, from 0 to 1.
  cpuCount: number  // The number of logical CPUs.
  history: number[]  // CPU utilization for each of the last 60 minutes, newest last. Shorter if the node service started recently.
  machines: MachineLoad[]  // VMs that are running on the node, sorted by name.
  memoryBytes: number
  memoryUsedBytes: number  // Memory that is not available to new programs: `MemTotal` minus `MemAvailable` (proc(5)).
  node: string
}

type NodeState = 'up' | 'down' | 'paused' | 'draining' | 'quarantined' | 'evicted' | 'isolated'

interface NodeStatus {
  address: string
  ageSeconds?: number  // For how many seconds, at least, the node has not responded. Absent if it responds.
  facts?: NodeFacts  // Absent if the node did not respond.
  isCoordinator: boolean  // Whether the node writes the volume metadata.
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
  expiresAt: string  // When the node deletes the file.
  fileName: string  // The name of a single file, or of a `.tar.gz` archive.
  id: string
  machine: string  // The VM that the files belong to.
}

interface PriorValidation {
  run?: string  // ID of the validation run and its report. Absent if validation was skipped.
}

type Priority = 'high' | 'normal' | 'low'

type Protection = 'filters' | 'firewall' | 'encryption' | 'secure-boot' | 'tpm' | 'backup' | 'backup-plan' | 'replica' | 'failover' | 'recovery-points' | 'device-reset'

interface ProtectionImpactRequest {
  definitions?: VMDefinition[]  // The new definitions of existing VMs, which are found by their UUID.
  deletedVMs?: string[]
  evictedNodes?: string[]  // The names of nodes to evict.
  plans?: BackupPlan[]  // New or changed backup plans.
  removedPlans?: string[]
  removedRuleSets?: string[]  // The names of firewall rule sets to remove.
  ruleSets?: FirewallRuleSet[]  // New or changed firewall rule sets.
  tags?: Record<string, string[]>  // The new tags, by VM name.
}

interface ProtectionLoss {
  message: string  // Description of the loss.
  protection: Protection  // The name by which a request accepts the loss.
  setting?: string  // The key of `apus vm set` that controls the protection, such as macFilter.lan. Absent if the loss is a side effect.
  vm?: string  // Name of the VM before the change. Absent if the loss concerns every VM that uses a device.
}

interface ProtectionProblem {
  canAcknowledge?: boolean  // Whether an administrator can acknowledge the problem. True only if it and all of its effects are warnings.
  causedBy?: string  // The ID of the problem that causes this one. Absent if this problem is a cause.
  id?: string  // Identifies the problem until its text or its effects change. Absent for an effect of another problem.
  kind: 'failover' | 'quorum' | 'node' | 'storage' | 'witness' | 'fencing' | 'system-disk' | 'cluster-link' | 'storage-path' | 'uplink' | 'backup' | 'replica' | 'firewall' | 'memory' | 'device' | 'fault-tolerance' | 'vm' | 'cluster'
  machines: string[]  // The affected VMs.
  message: string
  node?: string  // The node that the problem is about.
  remedy: string  // What the administrator can do. Empty if the message of a notice includes it.
  severity: ProtectionVerdict
  volumes?: string[]  // The labels of the affected volumes, for a problem of a volume, a Ceph pool or a file system.
}

interface ProtectionReport {
  acknowledgments?: Acknowledgment[]  // The acknowledged warnings, which are not among the problems and notices. Absent if there are none.
  machines: VMProtection[]  // Sorted by name.
  nodes: FailureImpact[]  // The effect of the failure of each node that is up.
  notices?: ProtectionProblem[]  // Warnings about the configuration that do not affect the verdict. Absent if there are none.
  problems: ProtectionProblem[]  // The most severe first. One problem can affect many VMs.
  summary: string  // The verdict in one line. It names no VMs.
  verdict: ProtectionVerdict  // The severity of the worst problem.
  witness?: FailureImpact  // The effect of a witness failure. Absent without a working witness.
}

interface ProtectionStatus {
  destination?: string  // The node on which the VM would restart.
  newestAt?: string  // The time of the newest good backup or recovery point.
  reason?: string  // Why the VM is not protected.
  state: 'protected' | 'unprotected' | 'pending' | 'unknown' | 'off'  // The state is off if the protection is not configured, and pending before the first backup or recovery point.
}

type ProtectionVerdict = 'ok' | 'unknown' | 'warning' | 'critical'

type QuorumModel = 'node-majority' | 'node-and-disk-majority' | 'node-and-file-share-majority' | 'disk-only'

interface ReadinessStatus {
  detail: string  // What the check found.
  state: 'ready' | 'waiting' | 'not-ready'  // The state is waiting while the VM waits for its own dependencies.
}

interface ReceiverAnswer {
  answer?: string  // Response of the receiver. Absent if it did not accept the test.
  node: string  // The node that sent the test.
  problem?: string
}

interface ReceiverStatus {
  hasSecret: boolean  // Whether a secret or password is set. Its value is never returned.
  problem?: string  // Why delivery to the receiver has been failing.
  receiver: NotificationReceiver  // The receiver, without its secret or password.
  revision?: string  // Send it with a change, to protect against concurrent changes.
  sentUpTo: number  // Events up to this ID were sent, or occurred before the receiver was added. Some later events may have been sent too.
}

interface RecoveryPoint {
  capturedAt: string  // The instant that the point contains.
  id: string
  isApplicationConsistent?: boolean  // True if the guest file systems were frozen at the instant.
  isPinned: boolean  // Whether the point is kept until an administrator deletes it. A failback pins the writes that were never replicated.
  receivedAt: string  // When the point was complete at the site that stores it, by the clock of that site.
}

interface RehearsalResult {
  copySeconds?: number  // Time to copy the disks. It is not part of the recovery time.
  id: string  // Task ID of the rehearsal.
  problem?: string  // Why the rehearsal failed. Absent if it passed.
  recoverySeconds?: number  // Time from the first start until all VMs were ready. Absent if the rehearsal failed.
  vms: RehearsedVM[]  // In start order.
}

interface RehearsalSchedule {
  minute: number  // Start time in minutes after midnight.
  name: string
  timeZone: string  // IANA name of the time zone, such as Europe/Berlin. An empty name selects the time zone of the node.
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
  dataLossSeconds?: number  // The age of the tested recovery point.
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
  problem?: string  // Why replication does not work, or why its status is unknown.
  progress?: { activity?: string, changedBytes: number, cycles: number, fraction?: number, freezeProblem?: string, isReplicaUnencrypted?: boolean, newestPointAt?: string, problem?: string, sentBytes: number }  // Only for a primary.
  revision?: string  // Send it with a change, to protect against concurrent changes.
  role: ReplicationRole
  settings: ReplicationSettings
  site: string  // The name of the other site, or its ID if the pairing was revoked.
  siteFailover?: ProtectionStatus  // Whether the site of the replica could start it together with the other replicas.
  uncommittedFailover?: { isRestoring: boolean, point: string }  // Set until the failover to this site is committed.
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
  revision?: string  // Send it with a change, to protect against concurrent changes.
  settings: ReplicationSettings
  site: string
  tag: string
}

interface ReplicationSettings {
  bytesPerSecond?: number  // Bandwidth limit of the VM. Absent for no limit.
  intervalSeconds: number  // The time between the starts of two cycles.
  isApplicationConsistent?: boolean  // True if the guest is frozen for one recovery point per hour.
  isTemporary?: boolean  // True if the replica exists only for one migration.
  keepHours: number  // How long hourly recovery points are kept.
}

interface RepositoryStatus {
  checkedAt?: string  // When the last check ended.
  checkedPart?: number  // The part of the data, out of 28, that the last check read. Absent if it read all data.
  damaged: { date: string, id: string, machine?: string }[]  // The backups that cannot be restored, newest first.
  findings?: string  // Problems that the last check found. Absent if it passed.
  hasUnsavedKey?: boolean  // True until the key of the repository is saved outside the cluster. Its backups then protect no VM. Otherwise absent.
  id?: string  // restic's ID of the repository.
  location: string  // A path or an address.
  plans: string[]  // The plans that write to it.
  s3?: { bucketLookup?: 'auto' | 'dns' | 'path', proxy?: string, region?: string }  // The connection settings of an S3 repository. Absent for the defaults.
  warnings: string[]  // Problems of the location, such as a node that does not see it.
}

interface RuleSetStatus {
  revision: string  // Revision of the rule set, for the header Apus-Revision.
  ruleSet: FirewallRuleSet  // The rule set.
  vms: string[]  // VMs that the set filters, by a tag or by its name. Sorted by name.
}

interface SetBackupPlanRequest {
  adopts?: boolean  // If true, the plan can prune backups that other clusters created under its name.
  key?: string  // Key of the repository, if the cluster does not have it. It is tested before it is stored.
  login?: { password: string, user: string }  // Credentials for a REST or S3 server. If absent, the stored ones are kept.
  plan: BackupPlan  // The plan. Without a time zone, it gets the time zone of the node that handles the request.
  proxyLogin?: { password: string, user: string }  // Credentials for the proxy of an S3 repository. If absent, the stored ones are kept unless the proxy changes.
  replacesRepository?: boolean  // If true, accept a new or different repository at a known location.
}

interface SettingChange {
  new?: string  // The new value, or the added entry. Absent if there is none.
  old?: string  // The previous value, or the removed entry. Absent if there was none.
  setting: string  // The setting, such as memory or disk root size.
}

interface SettingInfo {
  absentValue?: string  // Value that an absent JSON field stands for. A request omits this value.
  applies: 'immediately' | 'nextStart' | 'ifPossible' | 'whileStopped' | 'never'  // When a change takes effect on a running VM.
  defaultNote?: string  // Description of a default that depends on other settings or on the cluster.
  defaultValue?: string  // Value that applies if a definition file omits the setting.
  description: string  // Meaning of the setting, in one or more sentences.
  isList: boolean  // Whether the setting has a list of values.
  isSettable: boolean  // Whether `apus vm set` accepts the key.
  key: string  // Key in a definition file and in `apus vm set`.
  label: string  // Title for a form.
  level: number  // Lowest configuration level at which a definition can contain the setting.
  property: string  // Name of the field in JSON.
  removalWord?: string  // Argument of `apus vm set` that removes the value. Absent if the value cannot be removed.
  syntax: string  // Placeholder for one value, such as `SIZE` or `yes|no`.
  type: 'boolean' | 'integer' | 'size' | 'rate' | 'choice' | 'word' | 'text' | 'prose' | 'script' | 'yaml' | 'sshKeys' | 'section' | 'state'  // Kind of value.
}

interface ShareMount {
  freeBytes?: number  // Free space on the share, in bytes.
  problem?: string  // Cause and remedy, if the state is failed or unknown.
  state: 'mounting' | 'mounted' | 'failed' | 'unknown'  // Whether the node can use the share. It is unknown if the node does not respond.
}

interface ShareRequest {
  password?: string  // Password of the SMB user. If absent, the stored password is kept, provided that the server and the user are unchanged.
  replaces?: boolean  // If true, change an existing share. Otherwise, the request fails if a share with this name has other settings.
  share: FileShare  // The settings. Their name must match the name in the path.
}

interface ShareStatus {
  directory: string  // Directory on the share for a backup repository, a witness or the files of volumes.
  nodes: Record<string, ShareMount>  // State of the mount, by node name.
  share: FileShare  // The settings, without the password.
  source: string  // The location in the notation of mount, such as nas:/backups or //nas/backups.
  usedBy: string[]  // What the cluster stores on the share. A share in use cannot be removed.
}

interface SharedDiskStatus {
  ageSeconds?: number  // Age of these values in seconds, if the disk does not respond. Otherwise absent.
  allocatedByteCount?: number  // Space that VMs, deleted VMs and images occupy. Set only for a volume of the cluster.
  backend?: { kind: 'local' | 'ceph' | 'nfs', location: string, monitors?: string[], node?: string, share?: string, user?: string }  // Absent for a LUN of the SAN.
  blockByteCount: number
  byteCount: number
  content: { empty: {} } | { clusterSharedVolume: { id: string, label: string } } | { foreign: { description: string } } | { damaged: { description: string } }
  deletedByteCount?: number  // Space used by deleted VMs.
  deletedExtents?: { byteCount: number, byteOffset: number, disk: string }[]  // The extents that belong to deleted VMs. Another VM can have the same name by now.
  extentLimit?: number  // Maximum number of extents on the volume.
  extents: { extent: { byteCount: number, byteOffset: number, disk: string }, name: string }[]
  freeByteCount?: number  // Free space, without the reserved space. Set only for a volume.
  grownByteCount?: number  // Size of the LUN, if the LUN has grown and byteCount has not been updated yet.
  id: string
  isForeign?: boolean  // True if the volume belongs to another cluster, or was released. Otherwise absent.
  leasedBy?: string[]  // Nodes that still use an image or freed space on the volume. That space is not reused yet.
  lun: number
  machines?: { allocatedByteCount: number, name: string, provisionedByteCount: number }[]  // Space of each VM on the volume, sorted by name.
  owner?: { id?: string, isReleased?: boolean, name: string }  // The cluster that the volume belongs to. Set only for a volume.
  pendingDiscardByteCount?: number  // Free space that has not been returned to Ceph yet.
  product: string
  provisionedByteCount?: number  // Space that would be allocated if all thin disks were full. The volume is overcommitted if this exceeds byteCount.
  reclaimableByteCount?: number  // Space used by deleted VMs whose retention period has ended. It is freed when it is needed.
  requiresEncryption?: boolean  // True if the volume accepts only encrypted VMs. Otherwise absent.
  reservedByteCount?: number  // Unallocated space that is reserved for the failover of replicas.
  serial: string
  vendor: string
  volumeState?: 'active' | 'draining' | 'unused'  // Absent unless the disk is a volume and the node is a cluster member.
}

interface SignInWays {
  hasDirectory?: boolean  // Whether users can also sign in with an Active Directory or LDAP account. Absent means false.
  provider?: string  // GET /v1/session/provider redirects to this provider.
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
  staysStopped?: boolean  // True if the VM was stopped at the primary site, so that the failover does not start it.
  vm: string
  warnings?: string[]  // The protection that the VM lacks after the failover. Several VMs can share a message.
}

interface SiteFailoverResult {
  dataLossSeconds?: number  // The age of the recovery point. It lacks all later writes.
  deletedPoints?: string[]  // The recovery points that the failover has deleted.
  details?: { definition: VMDefinition, isApplicationConsistent?: boolean, volumeBytes: Record<string, number>, warnings: string[] }  // Only in responses between nodes.
  isSkipped?: boolean  // True for a stale replica that was not selected by name. Its problem is not a failure.
  isTemplate?: boolean  // True for a template, which a failover does not start.
  node?: string
  point?: string  // The ID of the recovery point.
  problem?: string  // Why the operation failed for this VM. Absent on success.
  staysStopped?: boolean  // True if the VM was stopped at the primary site, so that the failover has not started it.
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
  revision?: string  // Send it with a change, to protect against concurrent changes.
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

interface StartOutlook {
  notes?: string[]  // Limits that the VM has because of its PCI and USB devices. Absent without such devices.
  warning?: string  // Why no node can start the VM, and what to do. Absent if a node can start it.
}

interface TargetLogin {
  keptCredentials: boolean  // Whether the host already had CHAP credentials for the target, and has kept them instead of those of the request.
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
  accessProblem?: string  // Why a directory user has no access. Absent if the user has access.
  hasSecondFactor?: boolean  // Whether the user has set up two-factor authentication. Absent means false.
  name: string
  needsSecondFactor?: boolean  // Whether two-factor authentication is required for the user. Absent means false.
  revision?: string  // Send it with a change, to protect against concurrent changes.
  role: 'reader' | 'operator' | 'administrator'
  signsInWithDirectory?: boolean  // Whether the user signs in with an Active Directory or LDAP account. Absent means false.
  signsInWithHost: boolean  // Whether PAM on the node that handles the sign-in checks the password.
  signsInWithProvider?: boolean  // Whether the user signs in through an OpenID Connect provider. Absent means false.
  tags?: string[]  // Limits the role to VMs with one of these tags. Absent for no limit.
  tokens: ({ expires?: string, label: string, role: 'reader' | 'operator' | 'administrator' })[]
}

interface VMDefinition {
  boot?: string[]  // Boot order: disk names, cdrom, and network.ADAPTER for PXE. Other disks follow, and then the CD-ROM drives.
  cdroms?: CDROMDrive[]  // CD-ROM drives, each with an image from the library or empty.
  clock?: 'utc' | 'local'  // Whether the hardware clock starts with UTC or with the node's local time. Default: local for Windows, otherwise utc.
  cloudInit?: { instanceID?: string, network?: string, passwordHash?: string, sshKeys: string[], user?: string, userData?: string }  // Settings for the first boot of a cloud image.
  cpuFeatures?: string[]  // CPU features to add to the model, by their QEMU names, such as aes or pcid.
  cpuModel: string  // QEMU CPU model such as EPYC-Rome, a level such as x86-64-v3, or best for the best model that all nodes support.
  description?: string  // Description of the VM. It can have several lines.
  disks: VMDisk[]  // Disks, in boot order.
  displayName?: string  // The name as typed, if it differs from the identifier. It is ignored if it belongs to another identifier.
  firmware: Firmware  // Firmware that boots the guest. For a direct kernel boot, a file has { kernel: PATH, initrd: PATH, commandLine: TEXT }.
  freezesForBackup?: boolean  // Whether the guest agent freezes the guest's file systems for a backup. Default: true.
  guest?: 'windows'  // Guest operating system, if it needs specific virtual devices.
  hasSharedMemory?: boolean  // Whether QEMU can be replaced without copying the memory. It takes effect at the next start, migration or QEMU replacement. Default: false.
  hotAdded?: { guestBaselineMiB?: number, modulesMiB: number[], vcpus: number }  // The part of memoryMiB and vcpus that was added since the VM booted. Ignored in requests.
  id: string  // SMBIOS system UUID of the VM.
  interfaces: VMInterface[]  // Network adapters.
  isEncrypted?: boolean  // Whether the data of the VM is encrypted at rest. To change it, run `apus vm encrypt NAME` or `apus vm decrypt NAME`. Default: false.
  isFaultTolerant?: boolean  // Experimental: whether the guest continues on a standby when its node fails. It slows the guest and its network. Default: false.
  isTemplate?: boolean  // Whether the VM is a template. A template cannot start. Only its name, description, tags and cloud-init settings can change. Default: false.
  machineType: string  // Versioned QEMU machine type: pc-q35-VERSION or pc-i440fx-VERSION.
  maxMemoryMiB?: number  // Size up to which memory can be added while the VM runs.
  maxVCPUs?: number  // Number up to which vCPUs can be added while the VM runs.
  memoryMiB: number  // Memory size. With minMemory, it is the most that the guest can use.
  memoryPriority?: Priority  // Which VMs keep their memory when a node lacks it. It has no effect without minMemory. Default: normal.
  minMemoryMiB?: number  // Enables dynamic memory: a node that lacks memory can shrink the guest to this size. Adding or removing it needs a restart.
  name: string  // Name of the VM, unique without regard to case. Replies contain its identifier, which has lowercase letters, digits and hyphens.
  needsBackup?: boolean  // Whether the cluster reports the VM if it is in no backup plan. A plan that selects the VM always backs it up. Default: true.
  onCrash: 'restart' | 'stop'  // Action when the guest hangs, QEMU exits unexpectedly or the node fails.
  pciDevices?: string[]  // Device mappings for PCI passthrough, at most 8. Repeat a name for another device. The VM cannot migrate while it runs.
  pciLayout?: 'bridge' | 'root-ports'  // PCI layout of a Q35 VM. bridge shortens the pause of a migration. A change can rename the guest's network interfaces. Default: bridge for a new VM; an existing VM keeps its layout, which is root-ports if it has no value.
  resetsConnections?: boolean  // Whether the guest's TCP connections are reset after a failover, so that clients do not hang. Default: true.
  secureBoot?: boolean  // Whether UEFI enforces Secure Boot. Have the BitLocker recovery key ready before a change. Default: true for Windows with UEFI, otherwise false.
  secureBootKeys?: '2023'  // Keys that Secure Boot trusts in addition to Microsoft's 2011 keys. Have the BitLocker recovery key ready before a change. Default: 2023 for a new VM; an existing VM keeps its keys.
  tags?: string[]  // Tags for finding VMs. Not case-sensitive.
  tpm?: boolean  // Whether a UEFI VM has a TPM 2.0. Have the BitLocker recovery key ready before a change. Default: true for Windows with UEFI, otherwise false.
  usb?: boolean  // Whether the VM always has a USB controller, so that USB devices can be added while it runs. Windows guests always have one. Default: false.
  usbDevices?: string[]  // Device mappings for USB passthrough, at most 3. Repeat a name for another device. The VM cannot migrate while it has one.
  vcpus: number  // Number of vCPUs, as cores of one socket.
  vnc: boolean  // Whether the VM has a display.
}

interface VMDisk {
  bus?: DiskBus  // Bus of the disk. Default: virtio.
  byteCount: number  // A multiple of 1 MiB. For a new disk with a source image, 0 selects the size of the image.
  bytesPerSecondLimit?: number  // Maximum rate of reads and writes together, in whole MiB/s, such as 50MiB/s. Default: none.
  iopsLimit?: number  // Maximum number of reads and writes per second. Default: none.
  isThin?: boolean  // Whether the disk uses volume space only as the guest writes. To change it, convert the disk. Default: false.
  name: string  // Name of the disk. The guest sees it as the serial number.
  port?: number  // Device slot, if it differs from the position in the list.
}

interface VMFirewallStatus {
  adapters: AdapterFirewallStatus[]  // Filtered adapters. Other adapters are omitted.
  droppedFrames?: ({ adapter: string, explanation: string, packets: number, reason: 'vlan-tag' | 'dhcp-server' | 'router-message' | 'reserved-address' | 'mac-address' | 'ip-address' | 'rate-limit' })[]  // Frames that the settings router, macFilter, addresses and rate have dropped. Absent if there are none.
  problem?: string  // Why the configured rules are not in effect. Absent if there is no problem.
}

interface VMInterface {
  addresses?: IPNetwork[]  // The only IP addresses and networks that the guest can send from.
  bitsPerSecondLimit?: number  // Maximum rate in each direction, in whole Mbit/s, such as 100Mbit/s. Default: none.
  bridge: string  // Host bridge that the adapter is connected to. It must exist on every node. Empty if the adapter has a network.
  hasMACFilter?: boolean  // Whether the guest can send only from the MAC addresses of the VM. Default: false.
  inboundPolicy?: 'accept' | 'drop'  // Action for inbound connections that match no firewall rule. A filtered adapter drops them by default.
  isRouter?: boolean  // Whether the guest can serve DHCP, advertise routes, send any VLAN tag, and use the IP address of a gateway or a node. Default: false; an existing adapter without a value stays unrestricted.
  mac: string  // Unicast MAC address.
  model?: AdapterModel  // Model of the adapter. Default: virtio.
  name: string  // Name of the adapter.
  network?: string  // Cluster network that the adapter is connected to.
  outboundPolicy?: 'accept' | 'drop'  // Action for outbound connections that match no firewall rule. They are accepted by default.
  port?: number  // Device slot, if it differs from the position in the list.
  queues?: number  // Queue pairs (multiqueue), 1 to 16. Default: 1.
  ruleSets?: string[]  // Firewall rule sets that apply in addition to those that select the VM by a tag.
  rules?: string[]  // Firewall rules that follow those of the rule sets, such as `in accept tcp port 22`. Any firewall setting enables filtering.
  vlans?: string[]  // Tagged VLANs that the guest receives in addition to the network (trunk).
}

interface VMProtection {
  backup: ProtectionStatus
  failover: ProtectionStatus
  name: string
  recovery?: { outcome: 'continues' | 'reboots' | 'unknown', reason?: string }  // Whether the guest would continue or reboot after a node failure. Absent unless the VM is running and fault-tolerant.
  replica: ProtectionStatus
}

type VMRunState = 'stopped' | 'starting' | 'running' | 'paused' | 'io-error' | 'migrating' | 'incoming' | 'crashed' | 'lost' | 'unknown'

interface VMSelection {
  all?: boolean  // Selects all eligible VMs. Specify exactly one of names, tag and all.
  names?: string[]
  tag?: string
}

interface VMSettingTable {
  adapter: SettingInfo[]  // Settings of each network adapter.
  cloudInit: SettingInfo[]  // Settings in the section `cloudInit`.
  disk: SettingInfo[]  // Settings of each disk.
  vm: SettingInfo[]  // Settings at the top level of a definition.
}

interface VMStatus {
  ageSeconds?: number  // For how many seconds, at least, the owner has not responded. Absent unless the state is unknown for that reason.
  backedUpAt?: string  // Point in time of the newest backup that a backup plan created.
  devices?: { address: string, isPresent: boolean, mapping: string }[]  // PCI and USB devices that the running VM holds. Absent for none.
  dynamicMemory?: { assignedMiB: number, balloon: 'untested' | 'working' | 'failed', demandMiB?: number, isPaused: boolean, problem?: string, residentMiB: number }  // Memory of a running VM that has a minimum. Otherwise absent.
  epoch: number  // Counter of ownership changes.
  failoverSource?: string  // Failed node from which the VM is failing over. Absent once the guest runs.
  faultTolerance?: { checkpointBytes?: number, intervalMilliseconds?: number, pauseMilliseconds?: number, problem?: string, standby?: string, state: 'starting' | 'copying' | 'synchronized' | 'unprotected' }  // Standby and checkpoints of a running VM that is fault-tolerant. Otherwise absent.
  generationID?: string  // VM generation ID. It changes when the VM is rolled back or copied. Absent if the guest has no such device.
  guest?: GuestInfo  // What the running guest reports. The guest controls these values, so treat them as untrusted.
  guestRequests?: { isThawPending?: boolean, shutdown?: 'stop' | 'restart' | 'drain', shutdownExpiresAt?: string }  // Shutdown and thaw requests that the guest has not completed.
  hasEnlargedQueues?: boolean  // True if the running VM cannot migrate to QEMU 11.1 or later without a restart. Otherwise absent.
  isPausedByUser?: boolean  // True if a user has paused the VM. Otherwise absent.
  isSecureBootInactive?: boolean  // True if the definition has Secure Boot and the firmware does not enforce it. Otherwise absent.
  machine: VirtualMachine
  namedAt?: string  // When the VM got its name. Earlier events and tasks with that name are about another VM. Absent if unknown.
  note?: string  // Reason for the current state.
  owner?: string  // Node that is allowed to run the VM, according to the ownership record.
  ownerState?: NodeState  // `isolated` or `down` if the owner is not in the cluster. Otherwise absent. VMs keep running on an isolated node.
  planned?: VMDefinition  // Definition that takes effect at the next start.
  policy?: MachinePolicy  // High availability policy. Absent for the default policy, or if unknown.
  policyRevision?: string  // The revision of the policy.
  processID?: number
  qemu?: { hasSharedMemory: boolean, isOutdated: boolean, version: string }  // The QEMU process of the VM. Absent if the VM has none.
  replication?: { isLate: boolean, isStale?: boolean, role: ReplicationRole, site: string }  // Role in replication. Absent if the VM has no counterpart at another site.
  savedAt?: string  // Time of the saved state that the next start continues from. The state of a saved VM is `stopped`.
  space?: { allocatedByteCount: number, provisionedByteCount: number }  // Space of the VM on all volumes.
  startedAt?: string  // When the running VM was started, restarted or reset. A migration does not change it. Absent if unknown.
  startupMemoryMiB?: number  // Smallest memory size with which the next start or failover can run a VM that has a minimum. Otherwise absent.
  state: VMRunState
  uncommittedFailover?: { isRestoring: boolean, point: string }  // Set until the failover to this site is committed.
}

interface ValidationOffer {
  cluster?: string
  diskProblem?: string  // Why the node could not list its disks.
  disks: SharedDiskStatus[]  // Disks that the node sees. You can select them for the tests that write.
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
  tests: { finishedSteps: number, id: string, milliseconds: number, remark?: string, state: TestState, steps: number, title: string, verdict?: Verdict }[]  // The selected tests, in the order of the catalog.
  verdict?: Verdict  // Set when the validation has finished.
}

type Verdict = 'not-applicable' | 'pass' | 'warning' | 'cancelled' | 'failure'

interface VirtualMachine {
  definition: VMDefinition
  detached?: VMDisk[]  // Detached disks, which keep their data.
  encryption?: { key: string, nonce: string }  // Present if each allocation of the VM is a LUKS container.
  erasure?: { extents: { extent: { byteCount: number, byteOffset: number, disk: string }, name: string }[], isDone: boolean }  // Previous disks of an encrypted VM that are being erased.
  extents: Record<string, { byteCount: number, byteOffset: number, disk: string }>  // First extent of each disk, by disk name. Most disks have only one extent.
  firmwareVariables?: { byteCount: number, byteOffset: number, disk: string }  // Extent of the UEFI variables. Only for a UEFI VM.
  hasJournal?: boolean  // Whether the VM has a journal with recovery points of replication.
  isIncomplete?: boolean  // True while the VM is being created or deleted. Otherwise absent.
  moreExtents?: Record<string, { byteCount: number, byteOffset: number, disk: string }[]>  // Additional extents of disks that have grown.
  moves?: Record<string, { encryption?: { key: string, nonce: string }, extents: { byteCount: number, byteOffset: number, disk: string }[], isDone: boolean }>  // Disks that are being moved to another volume, by disk name.
  needsInitialVariables?: boolean  // True until a change to UEFI has written the initial variables.
  origin?: { id: string, repository: string }  // Backup that supplies the data that has not been restored to the disks yet.
  ownershipSlot: { disk: string, index: number }  // Location of the ownership record, which names the node that is allowed to run the VM.
  partialSnapshot?: string  // Snapshot that is being created or deleted and cannot be used.
  pendingRemovals?: ({ kind: 'disk' | 'adapter', name: string })[]  // Devices that the guest was asked to release. They stay in the definition until the guest releases them. Requires configuration level 22.
  reverting?: string  // Snapshot that the disks are being reverted to.
}

type Weekday = 'monday' | 'tuesday' | 'wednesday' | 'thursday' | 'friday' | 'saturday' | 'sunday'

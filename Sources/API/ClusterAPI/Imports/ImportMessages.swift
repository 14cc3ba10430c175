import ClusterModel
public import Foundation

/// The SSH key with which a node logs in to source hosts.
public struct ImportKey: Hashable, Described {
    public var node: NodeName
    /// A line for `authorized_keys`.
    public var publicKey: String

    /// Describes the key of a node.
    public init(node: NodeName, publicKey: String) { (self.node, self.publicKey) = (node, publicKey) }
}

/// Asks a node to connect to a libvirt or Proxmox VE host.
public struct ImportHostRequest: Hashable, Described {
    /// [USER@]HOST[:PORT] of the SSH server. The prefix ssh:// is optional.
    public var host: String
    /// Fingerprint of the host key to trust from now on. The host must present this key.
    public var hostKey: String?

    /// Creates a request.
    public init(host: String, hostKey: String? = nil) { (self.host, self.hostKey) = (host, hostKey) }
}

/// Whether a node can log in to a source host.
public enum ImportHostAccess: String, Hashable, CaseIterable, Described {
    case ready
    case unknownHostKey = "unknown-host-key"
    case changedHostKey = "changed-host-key"
    /// The host does not accept the node's public key.
    case denied
}

/// A source host, as one node sees it.
public struct ImportHost: Hashable, Described {
    public var node: NodeName
    public var access: ImportHostAccess
    /// SSH key of the node. Add it to authorized_keys on the source host.
    public var publicKey: String
    /// Fingerprint of an unknown or changed host key. Verify it, and send it with the next request.
    public var hostKey: String?
    /// Empty unless access is ready.
    public var vms: [ImportCandidate] = []

    /// Describes a host without its VMs.
    public init(node: NodeName, access: ImportHostAccess, publicKey: String) {
        (self.node, self.access, self.publicKey) = (node, access, publicKey)
    }
}

/// The power state of a VM on its source host.
public enum ImportSourceState: String, Hashable, CaseIterable, Described { case stopped, running, suspended }

/// A VM on a source host.
public struct ImportCandidate: Hashable, Described {
    /// The name on the source host.
    public var name: String
    /// Address of the VM for POST /v1/imports.
    public var source: String
    public var state: ImportSourceState

    /// Describes a VM.
    public init(name: String, source: String, state: ImportSourceState) { (self.name, self.source, self.state) = (name, source, state) }
}

/// The firmware that an imported guest was installed with.
public enum ImportFirmware: String, Hashable, CaseIterable, Described { case bios, uefi }

/// The source of an import, and the settings that override those of the source.
public struct ImportRequest: Hashable, Described {
    /// ssh://USER@HOST/VM, or the absolute path of a file on the node, such as the path of an upload.
    public var source: String
    /// Copy the disks while the source VM runs, and wait for a cutover. Requires an ssh:// source.
    public var isWarm: Bool?
    public var name: VMName?
    /// The name as typed. You can also send it in name.
    public var displayName: DisplayName?
    public var memoryMiB: Int?
    public var vcpus: Int?
    public var firmware: ImportFirmware?
    /// Enable or disable Secure Boot. The default is the setting of the source.
    public var secureBoot: Bool?
    /// Add or omit a TPM. The default is the setting of the source.
    public var tpm: Bool?
    public var diskBus: DiskBus?
    public var adapterModel: AdapterModel?
    /// Bridge or cluster network (network:NAME) for each source network.
    public var bridges: [String: String]?
    /// Bridge or cluster network for all other source networks.
    public var defaultBridge: String?
    /// Label of the volume. The default is the volume with the most free space.
    public var volume: String?
    /// Create thin disks, which support snapshots. The default is thick disks.
    public var isThin: Bool?
    /// Encrypt the VM with the current key of the cluster.
    public var isEncrypted: Bool?

    /// Creates a request for a cold import with the settings of the source.
    public init(source: String) { self.source = source }
}

/// A network of the source VM, and where the import connects it.
public struct ImportNetwork: Hashable, Described {
    /// The key in ``ImportRequest/bridges``.
    public var name: String
    public var bridge: String

    /// Describes a mapping.
    public init(name: String, bridge: String) { (self.name, self.bridge) = (name, bridge) }
}

/// The VM that an import would create.
public struct ImportPreview: Hashable, Described {
    /// A disk of size 0 gets the size of its image.
    public var definition: VMDefinition
    /// Absent for a file.
    public var sourceState: ImportSourceState?
    /// The source path of each disk.
    public var images: [String: String] = [:]
    public var networks: [ImportNetwork] = []
    /// The selected disk buses and adapter models, with reasons.
    public var hardware: [String] = []
    /// The settings that are omitted or changed.
    public var warnings: [String] = []
    /// The warnings with their outcome. Every setting of the source that is not listed here is carried over. Absent from older versions.
    public var findings: [ImportFinding]?
    /// Why the import would be rejected. Empty if it can start.
    public var problems: [String] = []

    /// Creates a preview without findings.
    public init(definition: VMDefinition) { self.definition = definition }
}

/// Ends a warm import.
public struct CutoverRequest: Hashable, Described {
    /// The default of ``timeoutSeconds``.
    public static let defaultTimeoutSeconds = 300

    /// Start the imported VM. The default is true.
    public var start: Bool?
    /// Power off the source VM after the timeout. Otherwise, the cutover fails and the import continues.
    public var force: Bool?
    /// How long the source guest may take to shut down.
    public var timeoutSeconds: Int?

    /// Creates a request.
    public init(start: Bool? = nil, force: Bool? = nil, timeoutSeconds: Int? = nil) {
        (self.start, self.force, self.timeoutSeconds) = (start, force, timeoutSeconds)
    }

    public static var notes: [String: Note] {
        ["timeoutSeconds": "Time for the source guest to shut down. The default is \(defaultTimeoutSeconds)."]
    }
}

/// Cancels an import.
public struct CancelImportRequest: Hashable, Described {
    /// End the import even if the source host cannot be cleaned up.
    public var force: Bool?

    /// Creates a request.
    public init(force: Bool? = nil) { self.force = force }
}

extension ImportPhase: Described {}
extension ImportOutcome: Described {}

extension ImportFinding: Described {}

/// The state of an import.
public struct ImportStatus: Hashable, Described {
    /// The name of the new VM.
    public var name: VMName
    /// The node that runs the import.
    public var node: NodeName
    public var source: String
    public var isWarm: Bool
    public var phase = ImportPhase.copying
    public var startedAt: Date
    public var endedAt: Date?
    /// Step and progress. Absent after the import has ended.
    public var task: ClusterTask?
    /// Start of the last complete pass over the disks.
    public var syncedAt: Date?
    /// Last error. An import that has not ended retries automatically.
    public var problem: String?
    /// The time from the detection of the source's power-off until the VM had started.
    public var cutoverSeconds: Double?

    /// Describes a new import.
    public init(name: VMName, node: NodeName, source: String, isWarm: Bool, startedAt: Date) {
        (self.name, self.node, self.source, self.isWarm, self.startedAt) = (name, node, source, isWarm, startedAt)
    }
}

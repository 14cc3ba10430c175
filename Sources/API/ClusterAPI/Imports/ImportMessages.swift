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
    /// `[USER@]HOST[:PORT]`, with or without `ssh://`.
    public var host: String
    /// The fingerprint of the host key that the administrator has confirmed.
    public var hostKey: String?

    /// Creates a request.
    public init(host: String, hostKey: String? = nil) { (self.host, self.hostKey) = (host, hostKey) }

    public static var notes: [String: Note] {
        [
            "host": "[USER@]HOST[:PORT] of the SSH server.",
            "hostKey": "Fingerprint of the host key to trust from now on. The host must present this key.",
        ]
    }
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
    /// The node's line for `authorized_keys` on the source host.
    public var publicKey: String
    /// The fingerprint that the administrator must confirm.
    public var hostKey: String?
    /// Empty unless the node can log in.
    public var vms: [ImportCandidate] = []

    /// Describes a host without its VMs.
    public init(node: NodeName, access: ImportHostAccess, publicKey: String) {
        (self.node, self.access, self.publicKey) = (node, access, publicKey)
    }

    public static var notes: [String: Note] {
        [
            "publicKey": "SSH key of the node. Add it to authorized_keys on the source host.",
            "hostKey": "Fingerprint of an unknown or changed host key. Verify it, and send it with the next request.",
            "vms": "Empty unless access is ready.",
        ]
    }
}

/// The power state of a VM on its source host.
public enum ImportSourceState: String, Hashable, CaseIterable, Described { case stopped, running, suspended }

/// A VM on a source host.
public struct ImportCandidate: Hashable, Described {
    /// The name on the source host.
    public var name: String
    /// The value for ``ImportRequest/source``.
    public var source: String
    public var state: ImportSourceState

    /// Describes a VM.
    public init(name: String, source: String, state: ImportSourceState) { (self.name, self.source, self.state) = (name, source, state) }

    public static var notes: [String: Note] { ["source": "Address of the VM for POST /v1/imports."] }
}

/// The firmware that an imported guest was installed with.
public enum ImportFirmware: String, Hashable, CaseIterable, Described { case bios, uefi }

/// The source of an import, and the settings that override those of the source.
public struct ImportRequest: Hashable, Described {
    /// `ssh://USER@HOST/VM`, or an absolute path on the node, such as ``FileUpload/path``.
    public var source: String
    /// Whether the source VM keeps running until a cutover.
    public var isWarm: Bool?
    public var name: VMName?
    public var memoryMiB: Int?
    public var vcpus: Int?
    public var firmware: ImportFirmware?
    /// Overrides the Secure Boot setting of the source.
    public var secureBoot: Bool?
    /// Overrides whether the VM has a TPM.
    public var tpm: Bool?
    public var diskBus: DiskBus?
    public var adapterModel: AdapterModel?
    /// The value of ``VMInterface/link`` for each source network.
    public var bridges: [String: String]?
    /// The same for all other source networks.
    public var defaultBridge: String?
    public var volume: String?

    /// Creates a request for a cold import with the settings of the source.
    public init(source: String) { self.source = source }

    public static var notes: [String: Note] {
        [
            "source": "ssh://USER@HOST/VM, or the absolute path of a file on the node, such as the path of an upload.",
            "isWarm": "Copy the disks while the source VM runs, and wait for a cutover. Requires an ssh:// source.",
            "secureBoot": "Enable or disable Secure Boot. The default is the setting of the source.",
            "tpm": "Add or omit a TPM. The default is the setting of the source.",
            "bridges": "Bridge or cluster network (network:NAME) for each source network.",
            "defaultBridge": "Bridge or cluster network for all other source networks.",
            "volume": "Label of the volume. The default is the volume with the most free space.",
        ]
    }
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
    public var definition: VMDefinition
    /// nil for a file.
    public var sourceState: ImportSourceState?
    /// The source path of each disk.
    public var images: [String: String] = [:]
    public var networks: [ImportNetwork] = []
    /// The selected disk buses and adapter models, with reasons.
    public var hardware: [String] = []
    /// The settings that are omitted or changed.
    public var warnings: [String] = []
    /// The warnings with their outcome and source keys; nil from a node with an older version.
    public var findings: [ImportFinding]?
    /// Why the import would be rejected.
    public var problems: [String] = []

    /// Creates a preview without findings.
    public init(definition: VMDefinition) { self.definition = definition }

    public static var notes: [String: Note] {
        [
            "definition": "A disk of size 0 gets the size of its image.", "sourceState": "Absent for a file.",
            "images": "Source path of each disk.", "hardware": "Selected disk buses and adapter models, with reasons.",
            "warnings": "Settings that are omitted or changed.", "problems": "Why the import would be rejected. Empty if it can start.",
            "findings": "The warnings with their outcome. Every setting of the source that is not listed here is carried over.",
        ]
    }
}

/// Ends a warm import.
public struct CutoverRequest: Hashable, Described {
    /// The default of ``timeoutSeconds``.
    public static let defaultTimeoutSeconds = 300

    /// Whether the imported VM starts; nil for true.
    public var start: Bool?
    /// Whether the source VM is powered off after the timeout.
    public var force: Bool?
    /// How long the source guest may take to shut down.
    public var timeoutSeconds: Int?

    /// Creates a request.
    public init(start: Bool? = nil, force: Bool? = nil, timeoutSeconds: Int? = nil) {
        (self.start, self.force, self.timeoutSeconds) = (start, force, timeoutSeconds)
    }

    public static var notes: [String: Note] {
        [
            "start": "Start the imported VM. The default is true.",
            "force": "Power off the source VM after the timeout. Otherwise, the cutover fails and the import continues.",
            "timeoutSeconds": "Time for the source guest to shut down. The default is \(defaultTimeoutSeconds).",
        ]
    }
}

/// Cancels an import.
public struct CancelImportRequest: Hashable, Described {
    /// Whether the import ends even if the source host cannot be cleaned up.
    public var force: Bool?

    /// Creates a request.
    public init(force: Bool? = nil) { self.force = force }

    public static var notes: [String: Note] { ["force": "End the import even if the source host cannot be cleaned up."] }
}

extension ImportPhase: Described {}
extension ImportOutcome: Described {}

extension ImportFinding: Described {
    public static var notes: [String: Note] {
        [
            "outcome": "What happens to the settings. Ignored settings have no effect on the guest.",
            "settings": "Keys in the source. A key includes all keys below it.",
        ]
    }
}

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
    /// The progress; nil after the end.
    public var task: ClusterTask?
    /// The start of the last complete pass.
    public var syncedAt: Date?
    /// The last error. An import that has not ended retries.
    public var problem: String?
    /// The time from the detection of the source's power-off until the VM had started.
    public var cutoverSeconds: Double?

    /// Describes a new import.
    public init(name: VMName, node: NodeName, source: String, isWarm: Bool, startedAt: Date) {
        (self.name, self.node, self.source, self.isWarm, self.startedAt) = (name, node, source, isWarm, startedAt)
    }

    public static var notes: [String: Note] {
        [
            "name": "Name of the new VM.", "task": "Step and progress. Absent after the import has ended.",
            "syncedAt": "Start of the last complete pass over the disks.",
            "problem": "Last error. An import that has not ended retries automatically.",
            "cutoverSeconds": "Time from the detection of the source's power-off until the VM had started.",
        ]
    }
}

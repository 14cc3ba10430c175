import ClusterModel

/// The steps that bring a cluster to the state that a manifest describes.
public struct ApplyPlan: Sendable {
    /// The disruptive changes that the user has requested.
    public struct Options: Sendable {
        /// Restart running VMs that have pending changes.
        public var restart: Bool
        /// Allow steps that detach disks or prune VMs that are not stopped.
        public var force: Bool
        /// The objects to delete if the manifest does not contain them; nil for none.
        public var prune: PruneScope?

        /// Creates options; by default, nothing is restarted or deleted.
        public init(restart: Bool = false, force: Bool = false, prune: PruneScope? = nil) {
            self.restart = restart
            self.force = force
            self.prune = prune
        }
    }

    /// The objects that a manifest is responsible for.
    public enum PruneScope: Hashable, Sendable {
        /// The VMs with this tag.
        case tag(MachineTag)
        /// All VMs, networks and backup plans, and all rule sets or device mappings if the manifest describes any.
        case all
    }

    /// One request to the cluster. `from` is the value that the plan was compared with.
    public enum Action: Hashable, Sendable {
        case setNetwork(ClusterNetwork, from: ClusterNetwork?)
        case setRuleSet(FirewallRuleSet, from: FirewallRuleSet?)
        case setDeviceMapping(DeviceMapping, from: DeviceMapping?)
        case stopVM(VMName, force: Bool)
        /// `immediate` contains the part of the change that needs no restart.
        case changeVM(VMDefinition, from: VMDefinition, immediate: VMDefinition)
        case createVM(VMDefinition, volume: String?, images: [String: String], template: VMName?)
        case setPolicy(VMName, MachinePolicy, from: MachinePolicy)
        case setBackupPlan(BackupPlan, from: BackupPlan?)
        case startVM(VMName)
        case resumeVM(VMName)
        case restartVM(VMName)
        case deleteVM(VMDefinition)
        case removeBackupPlan(BackupPlan)
        case removeNetwork(ClusterNetwork)
        case removeRuleSet(FirewallRuleSet)
        case removeDeviceMapping(DeviceMapping)
    }

    /// An action and the document that causes it.
    public struct Step: Hashable, Sendable {
        /// The request to send.
        public var action: Action
        /// nil if the step prunes an object.
        public var source: DocumentSource?
    }

    /// The steps in the order of execution. They must not run if there are ``problems``.
    public internal(set) var steps: [Step] = []
    /// The reasons why the manifest cannot be applied, each with its file and line.
    public internal(set) var problems: [String] = []
    /// The VMs that still have pending changes after the last step.
    public internal(set) var pendingRestarts: [VMName] = []
    /// The site of each VM that the plan skips because another site owns it, by the name in the manifest.
    public internal(set) var remoteVMs: [VMName: String] = [:]
    /// The objects that the plan skips or does not prune, with the reasons.
    public internal(set) var notices: [String] = []

    /// Compares a manifest with a cluster.
    public init(_ manifest: Manifest, for inventory: ClusterInventory, options: Options = Options()) {
        var planner = Planner(manifest: manifest, inventory: inventory, options: options)
        self = planner.run()
    }

    init() {}
}

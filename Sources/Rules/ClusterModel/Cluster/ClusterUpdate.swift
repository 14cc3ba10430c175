public import Foundation

/// New packages for the hosts of all nodes, one after the other, while the machines run.
public struct ClusterUpdate: Hashable, Sendable, Codable {
    public var id: UUID
    /// Those that are still to be done; the first is in hand. None when all are done.
    public var nodes: [NodeID]
    /// A folder with packages that lies on every host; nil: what the hosts' own sources have.
    public var packages: String?
    /// The codename of Debian's next release, which the hosts get; nil: they keep theirs.
    public var release: String?
    /// Whether the update covers only some of the nodes.
    @OmittedIfFalse public var isForSome = false
    /// True if the drains may shut down VMs with host devices; otherwise nil.
    public var restartsVMs: Bool?
    public var beganAt: WallTime
    /// Nodes that were paused before, and stay so.
    public var paused: [NodeID] = []
    /// Why it ended before all were done; nil while all is well.
    public var problem: String?

    /// Whether it goes on.
    public var isUnderWay: Bool { problem == nil && !nodes.isEmpty }
    /// Whether a user ended it.
    public var isCanceled: Bool { problem?.hasSuffix(Self.cancellation(by: "")) == true }
    /// The ``problem`` of a canceled update. Older nodes write the same text, so do not reword it.
    public static func cancellation(by user: String) -> String { "\(user) canceled the update." }

    public init(id: UUID, nodes: [NodeID], packages: String?, release: String? = nil, isForSome: Bool = false, beganAt: WallTime) {
        self.id = id
        self.nodes = nodes
        self.packages = packages
        self.release = release
        self.isForSome = isForSome
        self.beganAt = beganAt
    }
}

/// How far a host is with a ``ClusterUpdate``.
public struct HostUpdate: Hashable, Sendable, Codable {
    public enum Phase: String, Hashable, Sendable, Codable, CaseIterable {
        /// It finds out what there is.
        case looking
        /// There are packages to install.
        case due
        /// There is nothing to install.
        case current
        case installing
        case installed
        /// The host goes down, to come back with its new kernel.
        case restarting
        case failed
    }
    /// ID of the update. Absent before the first update.
    public var update: UUID?
    public var phase: Phase
    /// Why the update failed.
    public var problem: String?
    /// Whether the installed packages take effect only after a restart of the host.
    public var needsRestart: Bool
    /// Result of the pre-check for the upgrade to the next Debian release, while the upgrade is pending.
    public var outlook: UpgradeOutlook?
    /// Names of the service units that have failed since the packages were installed.
    public var failedServices: [String]?
    /// The worldwide name of a shared disk that has fewer working paths than before the update; nil for none.
    public var missingPath: String?
    /// Version of QEMU that the pending update installs. Absent if QEMU does not change.
    public var dueQEMUVersion: String?
    /// True if the pending update installs only packages of QEMU. Otherwise absent.
    @OmittedIfFalse public var isQEMUOnly = false
    public init(
        update: UUID?, phase: Phase, problem: String? = nil, needsRestart: Bool = false, outlook: UpgradeOutlook? = nil,
        failedServices: [String]? = nil
    ) {
        self.update = update
        self.phase = phase
        self.problem = problem
        self.needsRestart = needsRestart
        self.outlook = outlook
        self.failedServices = failedServices
    }
}

/// What a host is to do for a ``ClusterUpdate``.
public struct HostWork: Hashable, Sendable, Codable {
    public enum Action: String, Hashable, Sendable, Codable, CaseIterable { case look, install, restart }
    public var update: UUID
    public var action: Action
    /// Directory on the host that contains the packages.
    public var packages: String?
    /// Codename of the next Debian release. Absent to stay on the current release.
    public var release: String?
    public init(update: UUID, action: Action, packages: String?, release: String? = nil) {
        self.update = update
        self.action = action
        self.packages = packages
        self.release = release
    }
}

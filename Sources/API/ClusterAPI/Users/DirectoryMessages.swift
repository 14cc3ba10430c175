import ClusterModel
public import Foundation

/// The directory settings, and the result of the periodic checks.
public struct DirectoryReport: Hashable, Described {
    /// The settings, without the bind password. Absent if no directory is configured.
    public var settings: DirectorySettings?
    /// Send it with a change, to protect against concurrent changes.
    public var revision: Revision
    /// Node that answered the request.
    public var node: NodeName
    /// When this node last checked the directory successfully. Absent if it has not done so with these settings.
    public var lastCheck: Date?
    /// Nodes whose checks fail.
    public var problems: [DirectoryProblem]

    /// Creates a report, and removes the password from the settings.
    public init(settings: DirectorySettings?, node: NodeName, lastCheck: Date? = nil, problems: [DirectoryProblem] = []) {
        self.settings = settings?.withoutPassword
        revision = Revision(of: self.settings)
        self.node = node
        self.lastCheck = lastCheck
        self.problems = problems
    }
}

/// A failure of the directory checks on one node.
public struct DirectoryProblem: Hashable, Described {
    /// Node whose checks fail.
    public var node: NodeName
    /// Cause and remedy.
    public var message: String

    /// Creates a problem.
    public init(node: NodeName, message: String) {
        self.node = node
        self.message = message
    }
}

/// Replaces the directory settings.
public struct DirectoryRequest: Hashable, Described {
    /// The complete new settings.
    public var settings: DirectorySettings
    /// Saves the settings without testing them. Absent means false.
    public var force: Bool?

    /// Creates a request.
    public init(settings: DirectorySettings, force: Bool? = nil) {
        self.settings = settings
        self.force = force
    }
}

/// Tests directory settings without saving them.
public struct DirectoryTestRequest: Hashable, Described {
    /// Settings to test. If absent, the stored settings are tested.
    public var settings: DirectorySettings?
    /// Name of an account whose role the reply explains.
    public var user: String?

    /// Creates a request.
    public init(settings: DirectorySettings? = nil, user: String? = nil) {
        self.settings = settings
        self.user = user
    }
}

/// The result of a directory test.
public struct DirectoryTestReport: Hashable, Described {
    /// Node that ran the test.
    public var node: NodeName
    /// Result for each server.
    public var servers: [DirectoryTestResult]
    /// Result for each mapped group. Empty if no server works.
    public var groups: [DirectoryTestResult]
    /// Result for the requested account. Absent if none was requested, or if no server works.
    public var user: DirectoryUserReport?

    /// Creates a report.
    public init(node: NodeName, servers: [DirectoryTestResult], groups: [DirectoryTestResult], user: DirectoryUserReport? = nil) {
        self.node = node
        self.servers = servers
        self.groups = groups
        self.user = user
    }
}

/// The result of a directory test for one server or group.
public struct DirectoryTestResult: Hashable, Described {
    /// The server URL or the group, as in the settings.
    public var name: String
    /// Distinguished name of a group that was found.
    public var dn: String?
    /// Cause and remedy of a failure. Absent if the test passed.
    public var problem: String?

    /// Creates a result.
    public init(name: String, dn: String? = nil, problem: String? = nil) {
        self.name = name
        self.dn = dn
        self.problem = problem
    }
}

/// Explains which role a directory account gets.
public struct DirectoryUserReport: Hashable, Described {
    /// Distinguished name of the account. Absent if it was not found.
    public var dn: String?
    /// Mapped groups that contain the account.
    public var groups: [SignOnProvider.Group]
    /// Resulting role. Absent if the account cannot sign in.
    public var role: UserRole?
    /// Limits the role to VMs with one of these tags. Absent for no limit.
    public var tags: [MachineTag]?
    /// The result and its reason.
    public var explanation: String
    /// Why the directory would reject the correct password. The explanation also contains these sentences. Absent for none.
    public var warnings: [String]?

    /// Creates a report.
    public init(dn: String?, groups: [SignOnProvider.Group] = [], rights: DirectoryRights? = nil, explanation: String) {
        self.dn = dn
        self.groups = groups
        role = rights?.role
        tags = rights?.tags
        self.explanation = explanation
    }
}

extension DirectorySettings: Described {}
extension DirectorySettings.Schema: Described {}

import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct DirectoryCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "directory", abstract: "Let Active Directory or LDAP users sign in with the roles of their groups.",
        discussion: """
            EXAMPLES
              apus user directory show
              apus user directory test alice
            """,
        subcommands: [ShowDirectory.self, SetDirectory.self, TestDirectory.self, RemoveDirectory.self])
}

struct ShowDirectory: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show the directory settings and the result of the last check.",
        discussion: "Example: apus user directory show")
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let report = try await client.call(Endpoints.directory)
        try show(report) { Self.text(of: report) }
    }

    static func text(of report: DirectoryReport) -> String {
        guard let settings = report.settings else { return "No directory is configured. See: apus user directory set --help" }
        let facts: [(label: String, value: String?)] = [
            ("Schema", settings.schema.rawValue), ("Servers", settings.servers.joined(separator: ", ")), ("Base DN", settings.baseDN),
            ("Bind account", settings.bindDN), ("Trusted CAs", settings.caCertificates == nil ? "those of the host" : "custom"),
            ("User attribute", settings.userAttribute), ("User filter", settings.userFilter),
            ("Two-factor", settings.requiresSecondFactor == true ? "required" : "optional"),
            ("Check interval", "\(settings.checkInterval.components.seconds) s"),
            ("Grace period", "\(settings.gracePeriod.components.seconds) s"),
            (
                "Last check",
                report.lastCheck.map { "\(APICoding.text(of: $0)) on \(report.node)" } ?? "none has succeeded on \(report.node)"
            ),
        ]
        let lines = facts.compactMap { fact in fact.value.map { (fact.label + ":").padding(toLength: 17, withPad: " ", startingAt: 0) + $0 }
        }
        let problems = report.problems.map { "Problem on \($0.node): \($0.message)" }
        return (lines + problems + ["", groupTable(settings.groups)]).joined(separator: "\n")
    }
}

struct SetDirectory: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Test and save the directory settings.",
        discussion: """
            The first call needs --server, --base-dn, --bind-dn, --bind-password-file and --group. Later calls change only the options \
            that you specify. Map a group, by its name or DN, with GROUP=ROLE. To limit the role to VMs with a tag, use GROUP=ROLE:TAG.

            EXAMPLES
              apus user directory set --server ldaps://dc1.example.org --server ldaps://dc2.example.org \\
                --base-dn dc=example,dc=org --bind-dn apus@example.org --bind-password-file secret.txt \\
                --ca-file ca.pem --group vm-admins=administrator
              apus user directory set --group shop=operator:shop --remove-group interns
            """)
    @Option(help: "Set the kind of directory: active-directory or ldap. (default: active-directory)", transform: parseSchema)
    var schema: DirectorySettings.Schema?
    @Option(help: ArgumentHelp("Replace the servers: ldaps://HOST, or ldap://HOST for StartTLS. Can be repeated.", valueName: "url"))
    var server: [String] = []
    @Option(name: .customLong("base-dn"), help: ArgumentHelp("Search for users below this DN.", valueName: "dn")) var baseDN: String?
    @Option(name: .customLong("bind-dn"), help: ArgumentHelp("Search with this read-only account.", valueName: "dn")) var bindDN: String?
    @Option(
        help: ArgumentHelp("Read the password of the bind account from this file, or - for standard input.", valueName: "path"),
        completion: .file())
    var bindPasswordFile: String?
    @Option(
        help: ArgumentHelp("Verify the servers with the CAs in this PEM file. \"\" selects the CAs of the host.", valueName: "path"),
        completion: .file())
    var caFile: String?
    @Option(help: ArgumentHelp("Read user names from this attribute, with the ldap schema. (default: uid)", valueName: "name"))
    var userAttribute: String?
    @Option(help: ArgumentHelp("Accept only users who match this LDAP filter. \"\" removes the filter.", valueName: "filter"))
    var userFilter: String?
    @Option(help: "Map a group to a role, or change its role. Can be repeated.", transform: parseGroup)
    var group: [SignOnProvider.Group] = []
    @Option(help: ArgumentHelp("Remove the mapping of a group. Can be repeated.", valueName: "group")) var removeGroup: [String] = []
    @Flag(name: .customLong("require-2fa"), inversion: .prefixedNo, help: "Require two-factor authentication for all directory users.")
    var requiresSecondFactor: Bool?
    @Option(help: ArgumentHelp("Check the accounts at this interval. (default: 30s)", valueName: "time"), transform: parseDirectoryTime)
    var checkInterval: Int?
    @Option(
        help: ArgumentHelp(
            "Keep sessions and API tokens valid this long after the last successful check. (default: 5m)", valueName: "time"),
        transform: parseDirectoryTime)
    var gracePeriod: Int?
    @Flag(help: "Save the settings without testing them.") var force = false
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let current = try await client.call(Endpoints.directory)
        let request = DirectoryRequest(settings: try settings(changing: current.settings), force: force ? true : nil)
        let report = try await client.expecting(current.revision).call(Endpoints.setDirectory, body: request)
        try show(report) {
            "The directory settings were \(force ? "saved without a test" : "tested and saved").\n\n" + ShowDirectory.text(of: report)
        }
    }

    private func settings(changing stored: DirectorySettings?) throws -> DirectorySettings {
        if stored == nil, server.isEmpty || baseDN == nil || bindDN == nil || bindPasswordFile == nil || group.isEmpty {
            throw CommandFailure(message: "Specify --server, --base-dn, --bind-dn, --bind-password-file and at least one --group.")
        }
        var settings =
            stored ?? DirectorySettings(schema: .activeDirectory, servers: [], baseDN: "", bindDN: "", bindPassword: nil, groups: [])
        settings.schema = schema ?? settings.schema
        if !server.isEmpty { settings.servers = server }
        settings.baseDN = baseDN ?? settings.baseDN
        settings.bindDN = bindDN ?? settings.bindDN
        settings.bindPassword = try bindPasswordFile.map(PasswordFile.read)
        if let caFile { settings.caCertificates = caFile.isEmpty ? nil : try InputFile.text(of: caFile) }
        if schema == .activeDirectory { settings.userAttribute = nil }
        if let userAttribute { settings.userAttribute = userAttribute.isEmpty ? nil : userAttribute }
        if let userFilter { settings.userFilter = userFilter.isEmpty ? nil : userFilter }
        if let requiresSecondFactor { settings.requiresSecondFactor = requiresSecondFactor ? true : nil }
        settings.checkIntervalSeconds = checkInterval ?? settings.checkIntervalSeconds
        settings.gracePeriodSeconds = gracePeriod ?? settings.gracePeriodSeconds

        let mapped = settings.groups.map { $0.name.lowercased() }
        if let unknown = removeGroup.first(where: { !mapped.contains($0.lowercased()) }) {
            throw CommandFailure(message: "Group \(unknown) is not mapped. See: apus user directory show")
        }
        let replaced = (removeGroup + group.map(\.name)).map { $0.lowercased() }
        settings.groups = settings.groups.filter { !replaced.contains($0.name.lowercased()) } + group
        return settings
    }
}

struct TestDirectory: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "test", abstract: "Test the servers and groups, and explain which role a user gets.",
        discussion: """
            The test runs on the node that receives the request. The command fails if a server or a group does not work, or if the user \
            cannot sign in. It does not need the user's password.

            EXAMPLES
              apus user directory test
              apus user directory test alice
            """)
    @Argument(help: "The account to look up: NAME, NAME@DOMAIN or DOMAIN\\NAME.") var user: String?
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let report = try await client.call(Endpoints.testDirectory, body: DirectoryTestRequest(user: user))
        try show(report) {
            var lines = report.servers.map { "Server \($0.name): \($0.problem ?? "OK")" }
            lines += report.groups.map { group in group.problem ?? "Group \(group.name): OK (\(group.dn ?? ""))" }
            if let user = report.user {
                lines += [""] + (user.dn.map { ["Account: \($0)"] } ?? []) + (user.groups.isEmpty ? [] : [groupTable(user.groups)])
                lines.append(user.explanation)
            }
            return lines.joined(separator: "\n")
        }
        let hasProblem = (report.servers + report.groups).contains { $0.problem != nil }
        if hasProblem || user != nil && (report.user?.role == nil || report.user?.warnings != nil) { throw CommandFailure(exitCode: 1) }
    }
}

struct RemoveDirectory: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove the directory settings and all directory users.",
        discussion: """
            The users lose their sessions, API tokens and two-factor settings. Nothing changes in the directory.

            Example: apus user directory remove
            """)
    @Flag(help: "Do not ask for confirmation.") var yes = false
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        if !yes { try Question(text: "Remove the directory settings and all directory users?", refusal: "Nothing was changed.").confirm() }
        try await client.call(Endpoints.removeDirectory)
        try show(["removed": "directory"]) { "The directory settings and all directory users were removed." }
    }
}

private func parseSchema(_ text: String) throws -> DirectorySettings.Schema {
    let name = text.lowercased()
    guard let schema = name == "ad" ? .activeDirectory : DirectorySettings.Schema(rawValue: name) else {
        throw ValidationError("\"\(text)\" is not a valid schema. Use active-directory or ldap.")
    }
    return schema
}

private func parseDirectoryTime(_ text: String) throws -> Int {
    guard let seconds = Quantity.duration(text, in: .seconds) else {
        throw ValidationError("\"\(text)\" is not a valid duration. Use a value such as 30s or 5m.")
    }
    return seconds
}

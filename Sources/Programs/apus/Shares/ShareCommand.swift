import ArgumentParser
import ClusterAPI
import ClusterModel
import Executors
import NodeClient

struct ShareCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "share", abstract: "Mount NFS and SMB shares for volumes, backups or a witness.",
        discussion: """
            Every node mounts each share below \(ShareName.mountRoot), also after a reboot.

            EXAMPLES
              apus share add nas nas.example.org:/volume1/backups
              apus backup add nightly --to \(ShareName.mountRoot)/nas/apus-backups
              apus share list
            """,
        subcommands: [AddShare.self, ListShares.self, SetShare.self, RemoveShare.self])
}

extension FileShare.Use: ExpressibleByArgument {}

/// The location of a share, in the notation of mount(8).
struct ShareSource {
    static let help: ArgumentHelp = "The location: SERVER:/PATH for NFS, or //SERVER/SHARE for SMB."

    let kind: FileShare.Kind
    let server: String
    let path: String

    init(_ text: String) throws {
        if let match = text.replacing("\\", with: "/").wholeMatch(of: /\/\/([^\/]+)\/(.+)/) {
            (kind, server, path) = (.smb, String(match.1), String(match.2))
        } else if let match = text.wholeMatch(of: /\[?([^\/\[\]]+)\]?:(\/(?!\/).*)/) {
            (kind, server, path) = (.nfs, String(match.1), String(match.2))
        } else {
            throw ValidationError("Specify SERVER:/PATH for NFS, or //SERVER/SHARE for SMB.")
        }
    }
}

/// The SMB account of a share.
struct ShareLoginOptions: ParsableArguments {
    @Option(help: "Log in to the SMB server as this user.") var user: String?
    @Option(help: "Set the domain or workgroup of the user.") var domain: String?
    @Option(help: ArgumentHelp("Read the user's password from this file, or from standard input with -.", valueName: "file"))
    var passwordFile: String?
}

extension RemoteCommand {
    /// Saves a share, and waits until every node has tried to mount it.
    fileprivate func save(_ request: ShareRequest, _ client: NodeClient) async throws {
        let name = request.share.name
        var all = try await client.call(Endpoints.setShare, name, body: request)
        try await poll(within: .seconds(60), every: .milliseconds(500)) { () async throws -> Bool in
            all = try await client.call(Endpoints.shares).filter { $0.share.name == name }
            return !all.contains { $0.nodes.values.contains { $0.state == .mounting } }
        }
        guard let status = all.first else { throw CommandFailure(message: "Share \(name) was removed in the meantime.") }
        try show(status) { ShareText.shares([status]) }
        guard status.nodes.values.contains(where: { $0.state == .failed || $0.state == .mounting }) else { return }
        throw CommandFailure(message: "Share \(name) was saved, but not every node can use it. The nodes keep trying. See: apus share list")
    }
}

struct AddShare: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Add a share, and mount it on every node.",
        discussion: """
            The command waits for the nodes, and fails if one of them cannot use the share. The share is saved in that case too.

            EXAMPLES
              apus share add nas nas.example.org:/volume1/backups
              apus share add office //files.example.org/backups --user apus --password-file -
              apus share add quorum nas.example.org:/volume1/witness --use witness
              apus share add vms nas.example.org:/volume1/vms --use volumes
            """)
    @Argument(help: "The name of the new share.", transform: ShareName.parse) var name: ShareName
    @Argument(help: ShareSource.help, transform: ShareSource.init) var source: ShareSource
    @Option(help: "Specify what the share stores. This selects its mount options. Volumes need NFS.") var use = FileShare.Use.backups
    @OptionGroup var login: ShareLoginOptions
    @OptionGroup var connection: ConnectionOptions

    private var share: FileShare {
        FileShare(name: name, kind: source.kind, server: source.server, path: source.path, use: use, user: login.user, domain: login.domain)
    }

    func validate() throws {
        if let problem = share.problem { throw ValidationError(problem) }
        guard (login.user == nil) == (login.passwordFile == nil) else {
            throw ValidationError("--user and --password-file must be used together.")
        }
    }

    func run(asking client: NodeClient) async throws {
        try await save(ShareRequest(share: share, password: try login.passwordFile.map(PasswordFile.read)), client)
    }
}

struct SetShare: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Change the location or the login of a share.",
        discussion: """
            The nodes mount the share again, which can interrupt a running backup. A new server or user requires the password.

            EXAMPLES
              apus share set office --password-file -
              apus share set nas --source 192.0.2.20:/volume1/backups
            """)
    @Argument(help: "The share.", completion: Completions.shares, transform: ShareName.parse) var name: ShareName
    @Option(help: "Set the location: SERVER:/PATH for NFS, or //SERVER/SHARE for SMB.", transform: ShareSource.init)
    var source: ShareSource?
    @OptionGroup var login: ShareLoginOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard source != nil || login.user != nil || login.domain != nil || login.passwordFile != nil else {
            throw ValidationError("Specify a setting to change: --source, --user, --domain or --password-file.")
        }
    }

    func run(asking client: NodeClient) async throws {
        guard var share = try await client.call(Endpoints.shares).first(where: { $0.share.name == name })?.share else {
            throw CommandFailure(message: "Share \(name) does not exist. See: apus share list")
        }
        if let source { (share.kind, share.server, share.path) = (source.kind, source.server, source.path) }
        if share.kind == .nfs { (share.user, share.domain) = (nil, nil) }
        (share.user, share.domain) = (login.user ?? share.user, login.domain ?? share.domain)
        try await save(ShareRequest(share: share, password: try login.passwordFile.map(PasswordFile.read), replaces: true), client)
    }
}

struct ListShares: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the shares and their state on each node.",
        discussion: """
            EXAMPLE
              apus share list
            """)
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let all = try await client.call(Endpoints.shares)
        try show(all) { ShareText.shares(all) }
    }
}

struct RemoveShare: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Unmount and remove an unused share. Its files are kept.",
        discussion: """
            EXAMPLE
              apus share remove nas
            """)
    @Argument(help: "The share.", completion: Completions.shares, transform: ShareName.parse) var name: ShareName
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let all = try await client.call(Endpoints.removeShare, name)
        try show(all) { "Share \(name) was removed." }
    }
}

private enum ShareText {
    static func shares(_ all: [ShareStatus]) -> String {
        guard !all.isEmpty else { return "The cluster has no shares. To add one, see: apus share add --help" }
        return all.map { status in
            let facts = Table.list([
                ("Share", status.share.name.rawValue), ("Location", status.source), ("User", status.share.user),
                ("Use", status.share.use.rawValue), ("Directory", status.directory),
                ("Stores", status.usedBy.isEmpty ? nil : status.usedBy.joined(separator: ", ")),
            ])
            var table = Table("NODE", "STATE", "FREE", "PROBLEM")
            for (node, mount) in status.nodes.sorted(by: { $0.key < $1.key }) {
                table.add(node, mount.state.rawValue, mount.freeBytes.map(Quantity.text(roundingDown:)), mount.problem)
            }
            return facts + "\n\n" + table.text(none: "")
        }.joined(separator: "\n\n")
    }
}

import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct SetSignOn: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "sign-on", abstract: "Have people of a provider of OpenID Connect sign in at the console.",
        discussion: """
            Without options it shows what is set. Each group that has a role here is given as GROUP=ROLE, or as GROUP=ROLE:TAG where the role holds \\
            for machines with a tag alone. The provider has to know the client, and for each node the address \\
            https://NODE:7061/v1/session/provider/return.

            EXAMPLE
              apus user sign-on --issuer https://login.example.org --client apus --secret-file secret.txt \\
                --group admins=administrator --group shop=operator:shop
            """)
    @Option(help: "Address of the provider, as its tokens have it.") var issuer: String?
    @Option(help: "What the provider calls this cluster.") var client: String?
    @Option(help: ArgumentHelp("File with the client's secret; - reads it from standard input.", valueName: "path"), completion: .file())
    var secretFile: String?
    @Option(help: "The member of its tokens that has the groups.") var groupsClaim = "groups"
    @Option(help: "An additional scope to request; may be repeated. (default: groups, if the provider offers it)") var scope: [String] = []
    @Option(help: "A group with its role; may be repeated.", transform: parseGroup) var group: [SignOnProvider.Group] = []
    @Flag(help: "Let nobody sign in by a provider any more.") var remove = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        let isSet = issuer != nil || client != nil || !group.isEmpty || !scope.isEmpty
        if remove, isSet { throw ValidationError("Give --remove alone.") }
        if isSet, issuer == nil || client == nil || group.isEmpty {
            throw ValidationError("Give --issuer, --client and at least one --group.")
        }
    }

    func run(asking client: NodeClient) async throws {
        if let issuer, let name = self.client {
            var provider = SignOnProvider(
                issuer: issuer, client: name, secret: try secretFile.map { try PasswordFile.read($0) }, groupsClaim: groupsClaim,
                groups: group)
            provider.scopes = scope.isEmpty ? nil : scope
            return try Self.show(try await client.setSignOn(SignOnRequest(provider: provider)), self)
        }
        try Self.show(remove ? try await client.setSignOn(SignOnRequest(provider: nil)) : try await client.signOn(), self)
    }

    private static func show(_ report: SignOnReport, _ command: SetSignOn) throws {
        try command.show(report) {
            guard let provider = report.provider else { return "Nobody signs in by a provider." }
            var table = Table("GROUP", "ROLE")
            for group in provider.groups { table.add(group.name, group.role.rawValue + reach(of: group.tags)) }
            return "People of \(provider.issuer) sign in, as \(provider.client).\n" + table.text(none: "")
        }
    }
}

private func parseGroup(_ text: String) throws -> SignOnProvider.Group {
    // Names of groups may have any letter, also "=".
    guard let end = text.lastIndex(of: "="), end > text.startIndex else { throw ValidationError("\"\(text)\" is not like GROUP=ROLE.") }
    let parts = text[text.index(after: end)...].split(separator: ":", maxSplits: 1)
    let tags = try parts.dropFirst().flatMap { $0.split(separator: ",") }.map { try MachineTag.parse(String($0)) }
    return SignOnProvider.Group(name: String(text[..<end]), role: try parseRole(String(parts.first ?? "")), tags: tags.isEmpty ? nil : tags)
}

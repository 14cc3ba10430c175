import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct ClusterCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster", abstract: "The cluster: form it, look at it, end it.",
        discussion: """
            EXAMPLES
              apus cluster create prod --nodes n1,n2 --token $(ssh n2 apus node token)
              apus cluster status
              apus cluster quorum
              apus cluster balance
              apus cluster update
              apus cluster shutdown
              apus cluster backup /mnt/elsewhere/prod.json
              apus cluster destroy prod
            """,
        subcommands: [
            CreateCluster.self, ClusterStatus.self, ClusterQuorum.self, ClusterFencing.self, ClusterMemory.self, BalanceCluster.self,
            UpdateCluster.self,
            ShutDownCluster.self, StartCluster.self, BackUpCluster.self, RestoreCluster.self, DestroyCluster.self,
        ])
}

struct CreateCluster: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Form a cluster of this node and others.",
        discussion: """
            Asked at one of the nodes; none of them belongs to a cluster yet. Each other node shows a one-time word with \
            `apus node token`. The nodes are validated first, as `apus validate` does, unless that was done within the last day and \
            nothing failed; if they are not suitable you are asked whether to go on. If anything fails, every node is left as it was.

            WITNESS: an even number of nodes needs one to break a tie. `auto` takes the first shared disk that all nodes see, which must \
            be empty. For an odd number it takes an empty disk of at most 1 GiB, if there is one.

            WHEN A CLUSTER WAS LOST: --from-backup gives the new one the machines that `apus cluster backup` has written down. Their disks are \
            found again on their volumes, whatever the nodes are called and whichever LUNs the volumes have now. The machines are off \
            afterwards. The former witness disk is taken again with --force.

            EXAMPLES
              apus cluster create prod --nodes n1,n2 --token $(ssh n2 apus node token)
              apus cluster create prod --nodes n1,n2,n3 --token WORD --token WORD
              apus cluster create prod --nodes n1,n2 --token WORD --witness disk:ID
              ssh n2 apus node token | apus cluster create prod --nodes n1,n2 --token -
              apus cluster create prod --nodes n3,n4 --token WORD --force --from-backup prod.json
            """)
    @Argument(help: "How the cluster will be called.", transform: ClusterName.parse) var name: ClusterName
    @Option(help: ArgumentHelp("Every node of it, this one included.", valueName: "n1,n2,..."), transform: parseNodeNames)
    var nodes: [NodeName] = []
    @Option(
        name: .customLong("token"),
        help: ArgumentHelp(
            "What `apus node token` printed on another node; once for each. With - they are read from standard input, where no other user sees "
                + "them.", valueName: "word"))
    var tokens: [String] = []
    @Option(help: ArgumentHelp("auto, disk:ID, share:PATH or none.", valueName: "witness"), transform: parseWitness)
    var witness = WitnessChoice.auto
    @Flag(help: "Destroy what the witness disk carries.") var force = false
    @Option(
        help: ArgumentHelp("Give it the machines, users and settings of a cluster that is gone.", valueName: "file"), completion: .file())
    var fromBackup: String?
    @OptionGroup var former: FormerClusterOptions
    @OptionGroup var prior: PriorValidationOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if fromBackup == nil, former.formerNodesAreOff { throw ValidationError("--former-nodes-are-off goes with --from-backup.") }
        if fromBackup == "-", tokens.contains("-") {
            throw ValidationError("Standard input is one thing: the tokens or the backup. Give the other one by its name.")
        }
    }

    func run(asking client: NodeClient) async throws {
        let restore = try fromBackup.map { try former.request($0) }
        let tokens = try TokenWords.read(tokens)
        let validation = try await prior.validate(tokens, nodes: nodes, asking: client, isQuiet: connection.json)
        let request = CreateClusterRequest(
            name: name, nodes: nodes, tokens: tokens, witness: witness, force: force, validation: validation, restore: restore)
        try await follow(try await client.createCluster(request), asking: client)
    }
}

struct ClusterStatus: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "How the cluster is, as this node sees it.",
        discussion: """
            EXAMPLE
              apus cluster status
            """)
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let membership = try await client.membership()
        guard membership.state == .member else { return try show(membership) { Self.text(membership) } }
        // A node that is down must not keep the rest from being seen.
        async let nodes = try? client.waiting(.milliseconds(700)).nodes()
        let report = try await client.clusterStatus()
        let facts = await nodes?.map(\.facts)
        try show(report) { ClusterText.status(report, facts) }
    }

    static func text(_ membership: Membership) -> String {
        Table.list([
            ("Node", membership.node.rawValue), ("Cluster", membership.cluster ?? "none"), ("State", membership.state.rawValue),
            ("UUID", membership.clusterID?.uuidString.lowercased()), ("Note", membership.note),
        ])
    }
}

struct DestroyCluster: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "destroy", abstract: "End the cluster: every node belongs to none afterwards.",
        discussion: """
            Refused while machines run. Volumes and what is on them stay; the witness disk is made empty. Asks first, as \
            `apus vm delete` does. A node that does not answer is left out only with --force; it has to be made a free one by itself later.

            With --local only this node is made a free one: one that was evicted, or that was left over by a cluster that is gone.

            EXAMPLES
              apus cluster destroy prod
              apus cluster destroy --local
              apus cluster destroy --local --force
            """)
    @Argument(help: "The cluster's name.", transform: ClusterName.parse) var name: ClusterName?
    @Flag(help: "Only make this node a free one.") var local = false
    @Flag(help: "Although a node does not answer; with --local: although this one was not evicted.") var force = false
    @Flag(help: "Do not ask.") var yes = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if name == nil, !local { throw ValidationError("Give the name of the cluster, or --local to make only this node a free one.") }
    }

    func run(asking client: NodeClient) async throws {
        let what = local ? "Make this node a free one; it forgets its cluster" : "End the cluster \(name.map { "\($0)" } ?? "")"
        if !yes { try Question(text: "\(what)?", refusal: "Nothing was changed.").confirm() }
        let request = DestroyClusterRequest(name: name, localOnly: local, force: force)
        try await follow(try await client.destroyCluster(request), asking: client)
    }
}

func parseNodeNames(_ text: String) throws -> [NodeName] {
    try text.split(separator: ",", omittingEmptySubsequences: false).map { try NodeName.parse(String($0)) }
}

func parseWitness(_ text: String) throws -> WitnessChoice {
    guard let choice = WitnessChoice(text) else {
        throw ValidationError("\"\(text)\" is no witness; write auto, none, disk:ID or share:/PATH.")
    }
    return choice
}

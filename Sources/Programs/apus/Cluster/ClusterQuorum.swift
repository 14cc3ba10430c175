import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct ClusterQuorum: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "quorum", abstract: "Show or change the quorum and witness settings.",
        discussion: """
            EXAMPLES
              apus cluster quorum
              apus cluster quorum set --dynamic off
            """,
        subcommands: [Show.self, SetQuorum.self], defaultSubcommand: Show.self)

    struct Show: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "show", abstract: "Show the votes, the witness and the failures that the cluster can tolerate.",
            discussion: """
                A cluster partition has quorum only if it has more than half of the votes. This prevents split-brain. The witness breaks \
                ties.

                EXAMPLE
                  apus cluster quorum
                """)
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            let report = try await client.clusterStatus()
            try show(report) { ClusterText.quorum(report) }
        }
    }

    struct SetQuorum: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "set", abstract: "Change the quorum settings while the cluster is running.",
            discussion: """
                MODELS
                  auto                          select by the number of nodes
                  node-majority                 only nodes vote (odd number of nodes)
                  node-and-disk-majority        a disk breaks ties (even number of nodes)
                  node-and-file-share-majority  a directory on a file share breaks ties
                  disk-only                     only the witness disk votes (for repairs)

                WITNESS
                Specify auto, none, disk:ID (see `apus disk list`) or share:/PATH. You can replace the witness while the cluster is \
                running. Apus initializes the new witness, removes the vote of the old one, and then gives the vote to the new one.

                Before you work on the storage array, turn on witness maintenance. The nodes then do not access the witness disk, and its \
                loss raises no alert.

                EXAMPLES
                  apus cluster quorum set --model auto
                  apus cluster quorum set --witness disk:naa.6001405abcdef
                  apus cluster quorum set --witness-maintenance on
                  apus cluster quorum set --dynamic off --stop-after 120
                  apus cluster quorum set --isolation-limit 4min --token-timeout 3s
                  apus cluster quorum set --heartbeat-timeout 20s
                """)
        @Option(
            help: ArgumentHelp("Set the quorum model: auto, or one of the models above.", valueName: "model"),
            completion: .list(["auto"] + QuorumModel.allCases.map(\.rawValue)))
        var model: String?
        @Option(
            help: ArgumentHelp("Replace the witness: auto, disk:ID, share:/PATH or none.", valueName: "witness"), transform: parseWitness)
        var witness: WitnessChoice?
        @Flag(help: "With --witness, overwrite existing data on the disk or in the directory.") var force = false
        @Option(help: ArgumentHelp("Suspend the witness vote during storage maintenance (on), or restore it (off).", valueName: "on|off"))
        var witnessMaintenance: String?
        @Option(
            help: ArgumentHelp("Adjust votes to the nodes that are up (on), or keep the vote of every node (off).", valueName: "on|off"))
        var dynamic: String?
        @Option(
            help: ArgumentHelp("Stop VMs that have been paused without quorum for this long. (default: never)", valueName: "time|never"),
            transform: TimeLimit.init(parsing:))
        var stopAfter: TimeLimit?
        @Option(
            help: ArgumentHelp(
                "Fence a node that has been isolated for this long, or immediately with 0. (default: none)", valueName: "time|none"),
            transform: TimeLimit.init(parsing:))
        var isolationLimit: TimeLimit?
        @Option(
            help: ArgumentHelp(
                "Set Corosync's token timeout, 1s to 5s. Detecting a failure takes about twice as long. (default: 1s)", valueName: "time"),
            transform: Units.parseMilliseconds)
        var tokenTimeout: Int?
        @Option(
            help: ArgumentHelp(
                "Set the storage heartbeat timeout, 2.2s to 60s. Failover after a power cut waits this long. (default: 2.2s)",
                valueName: "time"),
            transform: Units.parseMilliseconds)
        var heartbeatTimeout: Int?
        @Option(help: ArgumentHelp("Use the migration network while the cluster network is down. (default: on)", valueName: "on|off"))
        var migrationFallback: String?
        @Flag(help: "Do not ask for confirmation.") var yes = false
        @OptionGroup var connection: ConnectionOptions

        func validate() throws {
            let settings: [Any?] = [
                model, dynamic, stopAfter, witnessMaintenance, isolationLimit, tokenTimeout, heartbeatTimeout, migrationFallback,
            ]
            guard witness != nil || settings.contains(where: { $0 != nil }) else {
                throw ValidationError(
                    "Specify a setting to change: --model, --witness, --witness-maintenance, --dynamic, --stop-after, --isolation-limit, "
                        + "--token-timeout, --heartbeat-timeout or --migration-fallback.")
            }
            if witness != nil, settings.contains(where: { $0 != nil }) {
                throw ValidationError("--witness cannot be combined with other settings. Replace the witness first, then change the rest.")
            }
            if force, witness == nil { throw ValidationError("--force requires --witness.") }
            if let model, model != "auto", QuorumModel(rawValue: model) == nil {
                throw ValidationError(
                    "\"\(model)\" is not a quorum model. Use auto, \(QuorumModel.allCases.map(\.rawValue).joined(separator: ", ")).")
            }
            for (option, value) in [
                ("--dynamic", dynamic), ("--witness-maintenance", witnessMaintenance), ("--migration-fallback", migrationFallback),
            ] {
                if let value, value != "on", value != "off" { throw ValidationError("\(option) must be on or off, not \"\(value)\".") }
            }
        }

        func run(asking client: NodeClient) async throws {
            if let witness {
                return try await follow(
                    try await client.call(Endpoints.setWitness, body: SetWitnessRequest(witness: witness, force: force)), asking: client)
            }
            if model == QuorumModel.diskOnly.rawValue, !yes {
                let warning =
                    "With disk-only, the cluster stops if the witness disk fails, even if all nodes are up. A single node can have quorum."
                Console.complain(warning)
                try Question(text: "Use only the witness disk for quorum?", refusal: "Nothing was changed.", warning: warning).confirm()
            }
            var request = SetQuorumRequest(
                model: model.flatMap(QuorumModel.init), isModelAutomatic: model.map { $0 == "auto" }, isDynamic: dynamic.map { $0 == "on" },
                secondsUntilStop: stopAfter?.seconds, isWitnessInMaintenance: witnessMaintenance.map { $0 == "on" })
            if stopAfter == .unlimited { request.stopsPausedVMs = false }
            if isolationLimit == .unlimited { request.hasIsolationLimit = false }
            request.isolationLimitSeconds = isolationLimit?.seconds
            request.tokenMilliseconds = tokenTimeout
            request.heartbeatTimeoutMilliseconds = heartbeatTimeout
            request.usesMigrationNetwork = migrationFallback.map { $0 == "on" }
            let report = try await client.call(Endpoints.setQuorum, body: request)
            try show(report) { ClusterText.quorum(report) }
        }
    }
}

struct StartCluster: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "start", abstract: "Force quorum on a partition that has no majority.",
        discussion: """
            Use this command only if the other nodes will not return soon. The nodes that this node can reach become the majority.

            WARNING: Power off the other nodes first. Otherwise, both partitions can write to the same disks (split-brain).

            Configuration changes that only the other nodes have are lost. When those nodes rejoin, they adopt the configuration of this \
            partition. The event log records who forced quorum and why.

            EXAMPLE
              apus cluster start --force-quorum --reason "n2 and n3 destroyed by fire" --yes
            """)
    @Flag(help: "Force quorum. This flag is required.") var forceQuorum = false
    @Option(help: "Record this reason in the event log.") var reason: String
    @Flag(help: "Do not ask for confirmation.") var yes = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard forceQuorum else {
            throw ValidationError(
                "A cluster starts automatically when a majority of its votes is present. To start without a majority, use --force-quorum.")
        }
    }

    func run(asking client: NodeClient) async throws {
        let before = try await client.clusterStatus()
        guard !before.isOpen else { throw CommandFailure(message: "This partition already has quorum. You do not need to force it.") }
        let warning = Self.warning(before)
        Console.complain(warning)
        // A script that forgot about it must not do this by accident.
        if !yes {
            try Question(text: "Force quorum without the unreachable nodes?", refusal: "Nothing was changed.", warning: warning)
                .confirm()
        }
        let report = try await client.call(Endpoints.forceQuorum, body: ForceQuorumRequest(reason: reason))
        try show(report) { ClusterText.quorum(report) }
    }

    /// What is about to happen, with names.
    static func warning(_ report: ClusterStatusReport) -> String {
        let missing = report.nodes.filter { !$0.isPresent }.map(\.name.rawValue).joined(separator: ", ")
        var lines = [
            "You are about to force quorum on the partition of \(report.node): "
                + "\(report.votesPresent) of \(report.votesTotal) votes present, "
                + "\(report.votesNeeded) needed.",
            "Unreachable nodes: \(missing.isEmpty ? "none" : missing). These nodes must not run any VMs until they have rejoined. "
                + "Power them off, or both partitions can write to the same disks.",
        ]
        if let witness = report.witness {
            let holder = witness.holder.map { "even from \($0), its last holder" } ?? "even if another node holds it"
            lines.append(
                witness.problem.map {
                    "The \(witness.description) is not usable from this node, so the configuration may be outdated: \($0)"
                }
                    ?? "If the \(witness.description) is reachable, this partition takes it over, \(holder).")
        }
        lines.append("Configuration changes that only the other nodes have are lost. Those nodes discard and report them when they rejoin.")
        return lines.joined(separator: "\n")
    }
}

/// The cluster in words.
enum ClusterText {
    /// - Parameter nodes: nil when not all answered in time.
    static func status(_ report: ClusterStatusReport, _ nodes: [NodeFacts?]? = nil) -> String {
        let processor = nodes.flatMap { $0.contains { $0 == nil } ? nil : CommonProcessor(of: $0) }
        let features = processor.map { $0.features.isEmpty ? "" : " with " + abbreviatedList($0.features) } ?? ""
        return
            [
                Table.list([
                    ("Cluster", report.cluster), ("Quorum", state(report)), ("Protection", report.protection.map(ProtectionText.verdict)),
                    ("Votes", votes(report)), ("Tolerance", report.tolerance), ("Capacity", report.shortages.map(room)),
                    ("Configuration", report.configuration),
                    ("CPU", processor.map { "\($0.generation?.model ?? $0.level.name)\(features), on every node" }),
                ]), "", self.nodes(report),
            ].joined(separator: "\n") + warnings(report) + (report.isOpen ? "" : "\n\nSee troubleshooting.md: The cluster has no quorum.")
    }

    private static func state(_ report: ClusterStatusReport) -> String {
        guard !report.isOpen else { return "OK" }
        return "no quorum (as seen from \(report.node))" + (report.isIsolated ? ", but its VMs keep running" : "")
    }

    static func quorum(_ report: ClusterStatusReport) -> String {
        var pairs: [(String, String?)] = [
            ("Model", "\(report.model)" + (report.isModelAutomatic ? " (selected automatically)" : " (set manually)")),
            ("Dynamic", report.isDynamic ? "on (votes adjust to the nodes that are up)" : "off"), ("Votes", votes(report)),
            ("Tolerance", report.tolerance),
        ]
        if let witness = report.witness {
            let holder = witness.holder.map { "held by \($0)" } ?? "not held by any node"
            pairs.append(
                (
                    "Witness",
                    "\(witness.description), \(witness.condition.rawValue), \(counted(witness.votes, "vote")), \(holder)"
                ))
            pairs.append(("", witness.problem))
        }
        let stop = report.stopsPausedVMs ? " and stopped after \(report.secondsUntilStop) s" : ""
        if report.isolationLimitSeconds == 0 {
            pairs.append(("On quorum loss", "VMs are paused immediately\(stop)"))
        } else {
            pairs.append(("On quorum loss", "VMs keep running while their node can access the volumes. Otherwise, they are paused\(stop)"))
            pairs.append(("Isolation", report.isolationLimitSeconds.map { "a node is fenced after \($0) s" } ?? "no time limit"))
        }
        pairs.append(("Token timeout", "\(report.tokenMilliseconds) ms"))
        pairs.append(("Heartbeat", "times out after \(report.heartbeatTimeoutMilliseconds) ms"))
        pairs.append(("Fallback", report.usesMigrationNetwork ? "migration network" : "off"))
        return Table.list(pairs) + "\n\n" + nodes(report) + warnings(report)
    }

    /// What the loss of a node would leave down: the worst case with names, and how many there are.
    static func room(_ shortages: [NodeShortage]) -> String {
        guard let worst = shortages.max(by: { $0.count < $1.count }) else {
            return "If any one node fails, the other nodes have enough capacity for its VMs."
        }
        let names = worst.machines.prefix(3).map(\.rawValue).joined(separator: ", ")
        let more = worst.count > 3 ? " and \(worst.count - 3) more" : ""
        let others = shortages.filter { $0.node != worst.node }.map(\.node.rawValue)
        let list = others.prefix(3).joined(separator: ", ") + (others.count > 3 ? ", ..." : "")
        let also = others.isEmpty ? "" : " A failure of \(list) would also leave VMs stopped."
        if let reason = worst.reason { return "If \(worst.node) fails, no other node can run \(names)\(more): \(reason)\(also)" }
        return "If \(worst.node) fails, no other node has enough capacity for \(names)\(more).\(also)"
    }

    private static func votes(_ report: ClusterStatusReport) -> String {
        "\(report.votesPresent) of \(report.votesTotal) present, \(report.votesNeeded) needed"
    }

    private static func nodes(_ report: ClusterStatusReport) -> String {
        var table = Table(">ID", "NODE", "STATE", "REACHABLE", ">VOTES", ">VMS", "ROLE")
        for node in report.nodes {
            let roles = [node.isCoordinator ? "coordinator" : nil, report.witness?.holder == node.name ? "holds the witness" : nil]
            table.add(
                "\(node.id)", node.name.rawValue, node.state.rawValue, node.isPresent ? "yes" : "no", String(node.votes),
                String(node.machines), roles.compactMap { $0 }.joined(separator: ", "))
        }
        return table.text(none: "The cluster has no nodes.")
    }

    private static func warnings(_ report: ClusterStatusReport) -> String {
        // Without quorum, the protection report lacks the warnings.
        let others = report.otherWarnings == nil ? report.warnings.map { "Warning: \($0)" } : []
        let lines = ProtectionText.lines(report.protection?.problems ?? []) + ProtectionText.notices(of: report.protection) + others
        return lines.isEmpty ? "" : "\n\n" + lines.joined(separator: "\n")
    }
}

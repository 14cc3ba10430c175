import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct MigrateMachine: LossAcceptingCommand {
    static let configuration = CommandConfiguration(
        commandName: "migrate", abstract: "Migrate a VM to another node or site.",
        discussion: """
            A live migration copies the memory while the VM runs, and pauses the VM only to copy the last changes. A quick migration \
            pauses the VM first and copies the memory once. Neither loses network packets. If a migration fails before its last step, the \
            VM keeps running on the source node.

            Ctrl-C cancels the migration and waits until it has stopped. Press Ctrl-C again to exit without waiting. With --plan, the \
            exit code is 1 if the migration would be rejected or would not converge.

            With --to SITE/NODE, the VM moves to a paired site with its disks. A replicated VM sends only its latest changes, and \
            replication then runs in reverse. A VM without a replica is copied, and then deleted at this site. Packets that arrive \
            during the switchover are lost, but TCP connections survive if the sites share the VM's layer 2 network. If they do not, \
            or if their CPUs differ, use --restart.

            EXAMPLES
              apus vm migrate web                      select the best node
              apus vm migrate web --to n2
              apus vm migrate web --to n2 --plan
              apus vm migrate web --to n2 --max-downtime 100ms --bandwidth 1Gbit
              apus vm migrate web --to n2 --quick
              apus vm migrate web --to n2 --detach     do not wait; see apus migration list
              apus vm migrate web --to dr/n2           move to node n2 of site dr
              apus vm migrate web --to dr/ --restart   shut down, and start on any node of site dr
              apus vm migrate web --cancel
            """)
    @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
    @Option(
        name: .customLong("to"),
        help: ArgumentHelp("The destination: NODE, SITE/NODE or SITE/. (default: the best node for the VM)", valueName: "node"),
        completion: Completions.nodes,
        transform: MigrationTarget.parse)
    var destination: MigrationTarget?
    @Flag(help: "Shut the VM down and start it at the other site, instead of migrating its memory.") var restart = false
    @Flag(help: "Use quick migration: pause the VM, copy its memory once, and resume it.") var quick = false
    @Flag(help: "Estimate the duration and downtime without migrating the VM.") var plan = false
    @Option(
        help: ArgumentHelp("The maximum downtime (blackout): how long the guest can be paused. (default: 300ms)", valueName: "time"),
        transform: Units.parseMilliseconds)
    var maxDowntime: Int?
    @Option(
        help: ArgumentHelp("Limit the bandwidth of the migration, for example to 1Gbit.", valueName: "rate"),
        transform: Units.parseBitsPerSecond
    )
    var bandwidth: UInt64?
    @Flag(
        help:
            """
            If the migration does not converge, run the VM on the destination before all memory is copied. If either node then fails, the \
            VM's memory is lost.
            """
    )
    var postCopy = false
    @Flag(help: "Do not throttle the guest if the migration does not converge.") var noAutoConverge = false
    @Flag(
        inversion: .prefixedNo,
        help:
            """
            --compression also sends only the changed parts of a page that is sent again. --no-compression sends all memory \
            uncompressed. (default: compress if the link limits the transfer)
            """
    )
    var compression: Bool?
    @Flag(help: "Cancel the migration of this VM.") var cancel = false
    @Flag(help: "Start the migration without waiting for it to complete.") var detach = false
    @OptionGroup var losses: AcceptLossOption
    @Option(help: ArgumentHelp("Record why you migrate the VM in the event log.", valueName: "text")) var reason: String?
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if cancel {
            guard destination == nil, !quick, !plan, !detach, !restart else {
                throw ValidationError("--cancel cannot be combined with other options.")
            }
            return
        }
        if restart, destination?.site == nil { throw ValidationError("--restart needs another site: --to SITE/NODE") }
        if destination?.site != nil, quick || postCopy || compression != nil {
            throw ValidationError("--quick, --post-copy and --compression are not available for a move to another site.")
        }
        if restart, noAutoConverge || bandwidth != nil || maxDowntime != nil {
            throw ValidationError("--restart cannot be combined with live migration options, because it transfers no memory.")
        }
        if plan, detach { throw ValidationError("--plan cannot be combined with --detach, because it starts no migration.") }
        if quick, postCopy || noAutoConverge || compression != nil || maxDowntime != nil {
            throw ValidationError(
                "--quick cannot be combined with live migration options, because it pauses the VM for the entire copy.")
        }
    }

    func run(asking client: NodeClient) async throws {
        if cancel {
            let status = try await client.cancelMigration(of: name)
            return try show(status) { status.record?.message ?? "The migration of \(name) is being canceled." }
        }
        if let site = destination?.site {
            guard reason == nil else { throw ValidationError("--reason applies only to a migration within the cluster.") }
            return try await move(to: site, with: client)
        }
        let destination = try await selectDestination(with: client)
        var order = MigrationOrder(
            vm: name, destination: destination, kind: quick ? .quick : .live, bandwidthBitsPerSecond: bandwidth,
            autoConverge: !noAutoConverge, postCopy: postCopy, reason: reason)
        if let limit = maxDowntime { order.maxBlackoutMilliseconds = limit }
        order.compression = compression
        if plan { return try await showPlan(client.planMigration(order)) }
        try await carryOut(with: client) { [order] () async throws(APIError) in try await client.startMigration(order) }
    }

    private func move(to site: SiteName, with client: NodeClient) async throws {
        var request = SiteMoveRequest(site: site, node: destination?.node, restart: restart)
        request.maxBlackoutMilliseconds = maxDowntime
        (request.bandwidthBitsPerSecond, request.autoConverge) = (bandwidth, !noAutoConverge)
        if plan { return try await showPlan(client.call(Endpoints.planSiteMove, name, body: request)) }
        try await carryOut(with: client) { [name, request] () async throws(APIError) in
            let status = try await client.call(Endpoints.startSiteMove, name, body: request)
            Console.warn(status.warnings)
            return status
        }
    }

    private func selectDestination(with client: NodeClient) async throws -> NodeName {
        if let node = destination?.node { return node }
        let best = try await client.call(Endpoints.bestNode, name)
        if !connection.json { Console.print(Table.list([("Best node:", best.reason)])) }
        return best.node
    }

    private func showPlan(_ plan: MigrationPlan) throws {
        try show(plan) { ([MigrationText.plan(plan)] + (plan.warnings ?? []).map { "Warning: \($0)" }).joined(separator: "\n") }
        guard plan.refusals.isEmpty, plan.willConverge else { throw CommandFailure() }
    }

    private func carryOut(with client: NodeClient, begin: () async throws -> MigrationStatus) async throws {
        if detach {
            let status = try await begin()
            return try show(status) { "\(name) is being migrated to \(status.order.target). See: apus migration list" }
        }
        let ended = try await MigrationDisplay.follow(name, on: client, output: ProgressOutput(isQuiet: connection.json), start: begin)
        guard let record = ended.record else { throw CommandFailure(message: "The migration of \(name) ended without a result.") }
        try show(ended) { MigrationText.result(record) }
        guard record.outcome == .completed else { throw CommandFailure(message: record.message) }
    }
}

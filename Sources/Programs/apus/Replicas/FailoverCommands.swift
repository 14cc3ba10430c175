import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct TestReplicas: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "test", abstract: "Start copies of replicas in an isolated network.",
        discussion: """
            Run this command at the site that stores the replicas. Each copy is named VM-test and needs its own volume space. The copies \
            start in start order on one node, in the network failover-test, where they reach only each other. Replication continues. \
            If the name is taken, the copy gets a number. A replica that could not start in a real failover fails the test.

            EXAMPLES
              apus replica test --tag shop
              apus replica test web1 --point 3f2a91c0
              apus replica test --all --stop
            """)

    @OptionGroup var selection: VMSelectionOptions
    @Option(help: VMSelectionOptions.pointHelp) var point: String?
    @Flag(help: "Power off the test copies and delete them with their disks.") var stop = false
    @Flag(help: "Start the copy although a real failover could not start the VM.") var force = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if stop, point != nil { throw ValidationError("Specify --point or --stop, not both.") }
        _ = try selection.request(point: point)
    }

    func run(asking client: NodeClient) async throws {
        var request = try selection.request(point: point)
        request.force = force
        try await perform(stop ? Endpoints.stopTestFailover : Endpoints.startTestFailover, request, on: client) {
            stop ? "\($0.vm) was deleted." : "\($0.startText) Remove it with: apus replica test \($0.vm) --stop"
        }
    }
}

struct FailOverReplicas: LossAcceptingCommand {
    static let configuration = CommandConfiguration(
        commandName: "failover", abstract: "Take over replicated VMs after a disaster at their primary site.",
        discussion: """
            Run this command as an administrator at the site that stores the replicas. It shows the data loss, asks for confirmation and \
            starts the VMs in start order. If only the link has failed, the VMs run at both sites until the link returns. While both sites \
            work, use `apus vm migrate`, which loses no data. To complete an interrupted failover, repeat the command.

            The other recovery points are kept until `apus replica commit`. Until then, --point restarts the VM from another point. \
            For that, large thick disks become thin disks, without a copy.

            With --all or --tag, a VM that was stopped at the primary site is taken over, but stays stopped.

            EXAMPLES
              apus replica failover --all --plan
              apus replica failover --tag shop
              apus replica failover web1 --point 3f2a91c0 --yes
            """)

    @OptionGroup var selection: VMSelectionOptions
    @Option(help: VMSelectionOptions.pointHelp) var point: String?
    @Flag(help: "Show the data loss, the start order and the nodes, and change nothing.") var plan = false
    @Flag(help: "Commit at once: delete the other recovery points, and keep thick disks thick.") var commit = false
    @Flag(help: "Also start the VMs that were stopped at the primary site.") var startStopped = false
    @Flag(help: "Skip the confirmation prompt.") var yes = false
    @Flag(help: "Fail over although the primary site runs the VM, which it then powers off, or although the VM cannot start yet.")
    var force = false
    @OptionGroup var losses: AcceptLossOption
    @OptionGroup var connection: ConnectionOptions

    func validate() throws { _ = try selection.request(point: point) }

    func run(asking client: NodeClient) async throws {
        var request = try selection.request(point: point)
        request.force = force
        request.commit = commit
        request.startsStopped = startStopped || request.startsStoppedVMs
        let plans = try await client.call(Endpoints.planSiteFailover, body: request)
        let text = Self.text(of: plans)
        if plan { return try show(plans) { text } }
        if connection.json { Console.progress(text + "\n") } else { Console.print(text) }
        let ready = plans.count { $0.problem == nil }
        if let blocked = plans.first(where: { ready == 0 || $0.primary == .running && $0.isSkipped != true && !force }) {
            throw CommandFailure(message: "No VM has failed over. \(blocked.problem ?? "")")
        }
        if !yes {
            try Question(text: "Fail over \(counted(ready, "VM"))?", refusal: "No VM has failed over.", warning: text)
                .confirm()
        }
        // The confirmation applies only to the VMs that were shown.
        request.vms = VMSelection(names: plans.filter { $0.isSkipped != true }.map(\.vm))
        try await perform(Endpoints.failOverReplicas, request, on: client) { $0.startText }
    }

    private static func text(of plans: [SiteFailoverPlan]) -> String {
        var table = Table("VM", "FROM SITE", "PRIMARY", "POINT", ">DATA LOSS", "NODE")
        for plan in plans {
            let point = plan.point.map { $0.short + (plan.isApplicationConsistent == true ? " (application-consistent)" : "") }
            table.add(
                plan.vm.rawValue, plan.site, plan.primary.rawValue, point, plan.dataLossSeconds.map { "\($0) s" }, plan.node?.rawValue)
        }
        var lines = [table.text(none: ""), ""] + plans.compactMap(\.problem)
        lines += Set(plans.filter { $0.problem == nil }.flatMap { $0.warnings ?? [] }).sorted().map { "Warning: \($0)" }
        let stopped = plans.filter { $0.problem == nil && $0.staysStopped == true }.map(\.vm.rawValue).joined(separator: ", ")
        if !stopped.isEmpty {
            lines.append("These VMs were stopped at the primary site, and stay stopped unless you use --start-stopped: \(stopped).")
        }
        if let loss = plans.filter({ $0.isSkipped != true }).compactMap(\.dataLossSeconds).max() {
            lines.append("A failover loses up to \(counted(loss, "second")) of data.")
        }
        if plans.contains(where: { [.unreachable, .unpaired].contains($0.primary) }) {
            lines.append("Make sure that the VMs are off at the primary site. Otherwise they will run at both sites.")
        }
        return lines.joined(separator: "\n")
    }
}

struct CommitFailovers: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "commit", abstract: "Make a failover final, and delete the recovery points that it has kept.",
        discussion: """
            Run this command at the site that took over the VMs, after you have checked their data. The VMs keep running, and pinned \
            points are kept. A VM can move back to the other site only after the commit.

            EXAMPLES
              apus replica commit web1
              apus replica commit --all --yes
            """)

    @OptionGroup var selection: VMSelectionOptions
    @Flag(help: "Skip the confirmation prompt.") var yes = false
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let request = try selection.request()
        if !yes {
            try Question(
                text: "Commit the failover of \(request.vms), and delete the unpinned recovery points?",
                refusal: "No failover was committed."
            ).confirm()
        }
        try await perform(Endpoints.commitFailovers, request, on: client, none: "No selected VM has a failover to commit.") {
            "The failover of \($0.vm) was committed. Its recovery points at this site were deleted, except pinned ones."
        }
    }
}

struct FailBackReplicas: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "failback", abstract: "Replicate VMs back to this site after a failover.",
        discussion: """
            Run this command at the original site. Each superseded VM becomes a replica, and the other site sends only the differences. \
            The writes that were never replicated are kept in a pinned recovery point. To move a VM back, run `apus vm migrate` at the \
            other site afterward. An earlier failover of the VM to this site must be committed first.

            EXAMPLES
              apus replica failback web1
              apus replica failback --all
            """)

    @OptionGroup var selection: VMSelectionOptions
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        try await perform(Endpoints.failBackReplicas, selection.request(), on: client) {
            "\($0.vm) is now a replica. Its previous content is kept in "
                + ($0.point.map { "the pinned recovery point \($0.short)." } ?? "a pinned recovery point.")
        }
    }
}

struct ConfirmReplicas: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "confirm", abstract: "Allow replicated VMs to start while the other site is unreachable.",
        discussion: """
            First make sure that the VMs have not failed over. Otherwise they run at both sites until the link returns. VMs that are \
            waiting start automatically. The confirmation lasts until the other site responds or this cluster has a complete outage.

            EXAMPLES
              apus replica confirm web1 db1
              apus replica confirm --all
            """)

    @OptionGroup var selection: VMSelectionOptions
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        try await perform(Endpoints.confirmReplicas, selection.request(), on: client) { "\($0.vm) may start without the other site." }
    }
}

extension VMSelectionOptions {
    fileprivate static var pointHelp: ArgumentHelp {
        ArgumentHelp("Use this recovery point from `apus replica points`. (default: the newest)", valueName: "id")
    }

    fileprivate func request(point: String? = nil) throws -> SiteFailoverRequest {
        let request = SiteFailoverRequest(vms: selection, point: point)
        if let problem = request.problem { throw ValidationError(problem) }
        return request
    }
}

extension RemoteCommand {
    /// Sends the request and prints one line for each VM. Fails if any VM has a problem.
    fileprivate func perform(
        _ endpoint: Endpoint<SiteFailoverRequest, [SiteFailoverResult]>, _ request: SiteFailoverRequest, on client: NodeClient,
        none: String? = nil, line: (SiteFailoverResult) -> String
    ) async throws {
        let progress = { @Sendable () async throws -> String? in
            let vms = try await client.waiting(.seconds(5)).machines()
            if let copy = vms.first(where: { $0.machine.isIncomplete }), let note = copy.note {
                return "\(copy.machine.name): \(note)"
            }
            return "\(counted(vms.count { $0.state == .running }, "VM")) running at this site."
        }
        let results = try await OrderProgress.showing(progress, farewell: "Stopped waiting. To see the result, run: apus replica list") {
            try await client.call(endpoint, body: request)
        }
        Console.warn(results.flatMap { $0.warnings ?? [] })
        let lines = results.filter { $0.problem == nil }.map(line)
        if results.isEmpty, let none { return try show(results) { none } }
        if connection.json || !lines.isEmpty { try show(results) { lines.joined(separator: "\n") } }
        // Skipped replicas are a failure only if nothing else was selected.
        let isTolerated = { (result: SiteFailoverResult) in result.isSkipped == true && !lines.isEmpty }
        for reason in results.filter(isTolerated).compactMap(\.problem) { Console.progress(reason + "\n") }
        let problems = results.filter { !isTolerated($0) }.compactMap { result in result.problem.map { "\(result.vm): \($0)" } }
        guard problems.isEmpty else { throw CommandFailure(message: problems.joined(separator: "\n")) }
    }
}

extension SiteFailoverResult {
    fileprivate var startText: String {
        if isTemplate == true { return "The template \(vm) is available at this site." }
        if staysStopped == true {
            return "\(vm) has failed over, and stays stopped as at its primary site. To start it, run: apus vm start \(vm)"
        }
        return "\(vm) \(point == nil ? "is running" : "started") on \(node?.rawValue ?? "its node")"
            + (point.map { " from recovery point \($0.short) (\(dataLossSeconds ?? 0) s old)." } ?? ".")
    }
}

extension UUID {
    fileprivate var short: String { uuidString.prefix(8).lowercased() }
}

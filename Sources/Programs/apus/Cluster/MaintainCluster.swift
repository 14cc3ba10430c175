import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct ShutDownCluster: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "shutdown", abstract: "Shut down all VMs before you power off all hosts.",
        discussion: """
            Use this command before power maintenance, or in a UPS shutdown script. Guests are shut down in order of priority, lowest \
            first. VMs that are still running after four minutes are powered off. The hosts stay on.

            When a node is back up, its VMs start again, highest priority first. A VM with the setting after= shuts down before \
            its dependencies and starts after them. You can safely run the command twice, or on every host.

            EXAMPLES
              apus cluster shutdown
              apus cluster shutdown --save
              SHUTDOWNCMD "apus cluster shutdown --yes; shutdown -h now"      in upsmon.conf of each host
            """)
    @Flag(help: "Save the VMs, so that they continue where they stopped. A VM that cannot be saved is shut down.") var save = false
    @Flag(help: "Do not ask for confirmation.") var yes = false
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        if !yes { try Question(text: "\(save ? "Save" : "Shut down") all VMs in the cluster?", refusal: "Nothing was changed.").confirm() }
        try await follow(try await client.call(save ? Endpoints.saveCluster : Endpoints.shutDownCluster), asking: client)
    }
}

struct UpdateCluster: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "update", abstract: "Run a rolling update of all hosts while the VMs keep running.",
        discussion: """
            Apus updates one host at a time. It live-migrates the VMs to other nodes, installs the packages, reboots the host if its \
            kernel requires it, and migrates the VMs back. The update stops at the first host that does not return healthy. Hosts with \
            nothing to install are skipped.

            If only QEMU changes, the VMs stay on their hosts, and Apus replaces their QEMU processes. That also works on a single server.

            Packages come from each host's apt sources, or from a directory that has the same path on every host. Downgrades are rejected.

            With --release, the hosts are upgraded to the next Debian release. Before Apus drains a host, it checks that there is enough \
            free space and that no manually installed or third-party package would be removed. You cannot return to the previous release. \
            The upgrade continues after a power failure.

            Ctrl-C stops the progress display. The update continues.

            EXAMPLES
              apus cluster update
              apus cluster update --packages /srv/apus-0.3
              apus cluster update --release trixie n1      upgrade one host first
              apus cluster update --cancel
            """)
    @Option(help: ArgumentHelp("Install the packages in this directory on every host.", valueName: "directory")) var packages: String?
    @Option(help: ArgumentHelp("Upgrade to this Debian release, which must be the next one.", valueName: "codename")) var release: String?
    @Argument(help: ArgumentHelp("The nodes to update. (default: all nodes)", valueName: "node"), transform: NodeName.parse) var nodes:
        [NodeName] = []
    @Flag(name: .customLong("restart-vms"), help: "Shut down the VMs that have host devices, and start them on other nodes.")
    var restartsVMs = false
    @Flag(help: "Cancel the update. The node that is being updated stays paused.") var cancel = false
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        if cancel {
            let status = try await client.call(Endpoints.cancelUpdate)
            return try show(status) { "The update was canceled. No more hosts will be updated." }
        }
        var request = UpdateClusterRequest(packages: packages, release: release, nodes: nodes.isEmpty ? nil : nodes)
        request.restartsVMs = restartsVMs ? true : nil
        let first = try await client.call(Endpoints.updateCluster, body: request)
        try await Reader.whilePresent { try await watch(first, asking: client) }
    }

    /// The node that is asked restarts, too: what happens is read from the history.
    private func watch(_ first: ClusterUpdateStatus, asking client: NodeClient) async throws {
        var (status, shown) = (first, first.lastEvent)
        // The host of this node reboots, which takes longer than a restart of its service.
        status = try await Follower(reconnectTimeout: .seconds(600)).query(every: .seconds(1)) { () async throws -> ClusterUpdateStatus? in
            for event in try await client.events(after: shown) {
                shown = event.id
                if !connection.json { Console.progress("  \(event.sentence)\n") }
            }
            guard status.isUnderWay else { return status }
            let latest = try await client.call(Endpoints.updateStatus)
            // A restarted node can report the previous update until it has caught up.
            if latest.lastEvent > first.lastEvent, latest.lastEvent >= shown { status = latest }
            return nil
        }
        if connection.json { try Console.print(json: status) }
        if let problem = status.problem { throw CommandFailure(message: connection.json ? nil : problem) }
        if !connection.json { Console.print("\(nodes.isEmpty ? "All hosts" : "The selected hosts") are up to date.") }
    }
}

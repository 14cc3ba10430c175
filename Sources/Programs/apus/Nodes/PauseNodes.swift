import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct PauseNode: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "pause", abstract: "Pause a node for maintenance, and optionally drain its VMs.",
        discussion: """
            No new VMs are placed on a paused node. With --drain, its VMs are live-migrated to other nodes, unless you set another action \
            for a VM with `apus vm set`. Apus retries a failed migration twice, within the VM's drainDowntime. If the VM still \
            cannot migrate, it keeps running and the command fails with the reason. \
            If no other node can run a VM, Apus reports the reason and migrates the VM as soon as capacity is available.

            A VM with a PCI or USB device of the host cannot migrate. Apus rejects the drain unless the VM has drain=stop or you use \
            --restart-vms. Without a free device on another node, the VM stays off until you resume the node.

            Ctrl-C stops only the progress display. To stop the drain, run `apus node resume`.

            A paused node stays paused after a reboot, unless you use --until-up. With --until-up, VMs that cannot be migrated are shut \
            down after two minutes and started again when the node returns. `apus-drain.service` does this whenever the host shuts down.

            EXAMPLES
              apus node pause n1 --drain
              apus node resume n1
            """)
    @Argument(help: "The node. (default: the node that you are connected to)", completion: Completions.nodes, transform: NodeName.parse)
    var node: NodeName?
    @Flag(help: "Migrate the node's VMs to other nodes.") var drain = false
    @Flag(help: "Resume the node automatically the next time it comes up.") var untilUp = false
    @Flag(name: .customLong("restart-vms"), help: "Shut down the VMs that have host devices, and start them on other nodes.")
    var restartsVMs = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if restartsVMs, !drain { throw ValidationError("--restart-vms requires --drain.") }
    }

    func run(asking client: NodeClient) async throws {
        let node = if let node { node } else { try await client.membership().node }
        var request = PauseNodeRequest(drain: drain, untilUp: untilUp ? true : nil)
        request.restartsVMs = restartsVMs ? true : nil
        try await follow(try await client.call(Endpoints.pauseNode, node, body: request), asking: client)
    }
}

struct ResumeNode: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "resume", abstract: "Resume a paused or quarantined node, so that it can run VMs again.",
        discussion: """
            A node that fails three times within an hour is quarantined and receives only VMs that no other node can run. The \
            quarantine ends when the node has been up for an hour. Before you end it earlier, check `apus events` for the cause.

            EXAMPLE
              apus node resume n1 --failback
            """)
    @Argument(help: "The node.", completion: Completions.nodes, transform: NodeName.parse) var node: NodeName
    @Flag(help: "Migrate the VMs that were drained from the node back to it.") var failback = false
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        try await follow(try await client.call(Endpoints.resumeNode, node, body: ResumeNodeRequest(failback: failback)), asking: client)
    }
}

struct ConfirmNodeOff: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "confirm-off", abstract: "Confirm that a failed node is powered off, so that its VMs can fail over.",
        discussion: """
            Use this command only if `apus events` reports that the cluster cannot fence the node. Check the host first. If it is still \
            running, two nodes can write to the same disks. Apus rejects the confirmation if the node shows signs of life.

            EXAMPLE
              apus node confirm-off n2
            """)
    @Argument(help: "The node.", completion: Completions.nodes, transform: NodeName.parse) var node: NodeName
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        try await follow(try await client.call(Endpoints.confirmNodeOff, node), asking: client)
    }
}

import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct NetworkCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "network", abstract: "Manage cluster-wide VM networks.",
        discussion: """
            A network is a VLAN on an uplink of the hosts. Each node creates the bridge for it. To connect a VM, specify the network in \
            the VM definition: \
            networks: [{ name: lan, network: office }]

            EXAMPLES
              apus network add office --uplink bond0 --vlan 20 --note "second floor"
              apus network list
              apus vm set web1 network.lan=network:office
              apus validate --tests network/vlans
            """,
        subcommands: [AddNetwork.self, ListNetworks.self, ShowNetwork.self, SetNetwork.self, RemoveNetwork.self])
}

extension RemoteCommand {
    fileprivate func status(of name: NetworkName, among all: [NetworkStatus]) throws -> NetworkStatus {
        guard let status = all.first(where: { $0.network.name == name }) else {
            throw CommandFailure(message: "There is no network \(name). See: apus network list")
        }
        return status
    }

    fileprivate func set(_ network: ClusterNetwork, _ client: NodeClient) async throws {
        let status = try status(of: network.name, among: await client.call(Endpoints.setNetwork, body: network))
        try show(status) { NetworkText.network(status) }
    }
}

struct AddNetwork: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Add a VM network.",
        discussion: """
            If the uplink has host IP addresses, Apus does not change it until you approve the change on that node. See: apus node network \
            --help

            EXAMPLES
              apus network add office --uplink bond0 --vlan 20 --note "second floor"
              apus network add guests --uplink bond0 --vlan 30 --isolated
              apus network add test                  for VMs that stay on one node
            """)
    @Argument(help: "The name of the new network.", transform: NetworkName.parse) var name: NetworkName
    @Option(help: ArgumentHelp("Use this host interface as the uplink. It must have the same name on all nodes.", valueName: "interface"))
    var uplink: String?
    @Option(help: "Set the VLAN ID on the uplink. (default: untagged)") var vlan: Int?
    @Flag(help: "Block traffic between the VMs on this network.") var isolated = false
    @Option(help: ArgumentHelp("Set a description.", valueName: "text")) var note: String?
    @OptionGroup var connection: ConnectionOptions

    private var network: ClusterNetwork {
        ClusterNetwork(name: name, uplink: uplink, vlan: vlan, isIsolated: isolated ? true : nil, note: note)
    }

    func validate() throws { if let mistake = network.mistake { throw ValidationError(mistake) } }

    func run(asking client: NodeClient) async throws {
        let current = try await client.call(Endpoints.networks).first { $0.network.name == name }
        if let other = current?.network, other != network {
            throw CommandFailure(message: "Network \(name) already exists (\(other.place)). To change it, see: apus network set --help")
        }
        try await set(network, client.expecting(current == nil ? .absent : current?.revision))
    }
}

struct SetNetwork: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Change a network. The change also applies to running VMs.",
        discussion: """
            EXAMPLES
              apus network set office --vlan 21
              apus network set office --vlan none --no-isolated --note none
            """)
    @Argument(help: "The network.", completion: Completions.networks, transform: NetworkName.parse) var name: NetworkName
    @Option(help: ArgumentHelp("Set the uplink interface, or none.", valueName: "interface")) var uplink: String?
    @Option(help: "Set the VLAN ID, or none for untagged.") var vlan: String?
    @Flag(inversion: .prefixedNo, help: "Block or allow traffic between the VMs on this network.") var isolated: Bool?
    @Option(help: ArgumentHelp("Set the description, or none.", valueName: "text")) var note: String?
    @OptionGroup var connection: ConnectionOptions

    private func value(_ text: String) -> String? { text.lowercased() == "none" ? nil : text }

    func validate() throws {
        guard uplink != nil || vlan != nil || isolated != nil || note != nil else {
            throw ValidationError("Specify a setting to change: --uplink, --vlan, --isolated or --note.")
        }
        if let tag = vlan.flatMap(value), Int(tag) == nil {
            throw ValidationError("\"\(tag)\" is not a VLAN ID. Use a number such as 20, or none.")
        }
    }

    func run(asking client: NodeClient) async throws {
        let current = try status(of: name, among: await client.call(Endpoints.networks))
        var network = current.network
        if let uplink { network.uplink = value(uplink) }
        if let vlan { network.vlan = Int(vlan) }
        if let isolated { network.isIsolated = isolated ? true : nil }
        if let note { network.note = value(note) }
        try await set(network, client.expecting(current.revision))
    }
}

struct ListNetworks: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the networks and the nodes on which they are available.",
        discussion: """
            EXAMPLE
              apus network list
            """)
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let all = try await client.call(Endpoints.networks)
        try show(all) { NetworkText.networks(all) }
    }
}

struct ShowNetwork: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show a network, its VMs and its status on each node.",
        discussion: """
            EXAMPLE
              apus network show office
            """)
    @Argument(help: "The network.", completion: Completions.networks, transform: NetworkName.parse) var name: NetworkName
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let status = try status(of: name, among: await client.call(Endpoints.networks))
        try show(status) { NetworkText.network(status) }
    }
}

struct RemoveNetwork: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove a network that no VM uses.",
        discussion: """
            EXAMPLE
              apus network remove office
            """)
    @Argument(help: "The network.", completion: Completions.networks, transform: NetworkName.parse) var name: NetworkName
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let all = try await client.call(Endpoints.removeNetwork, name)
        try show(all) { "Network \(name) was removed." }
    }
}

struct NodeNetwork: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "network", abstract: "Preview or apply this host's bridge configuration for the VM networks.",
        discussion: """
            A node creates bridges automatically, except on an uplink that has host IP addresses. Use --take to bridge such an uplink. \
            Apus moves the addresses and routes to the bridge, and rolls back if it cannot reach the other nodes and the shared disks \
            within 30 seconds. After a successful change, Apus applies it again at every boot. The host's own network configuration is not \
            modified.

            EXAMPLES
              apus node network --plan
              apus node network --plan --take bond0
              apus node network --take bond0
            """)
    @Flag(help: "Show the changes without applying them.") var plan = false
    @Option(help: ArgumentHelp("Add this uplink to a bridge and move the host's addresses to the bridge.", valueName: "interface"))
    var take: String?
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let report = try await client.call(Endpoints.changeHostNetwork, body: HostNetworkRequest(take: take, isPlan: plan))
        try show(report) {
            let steps = report.steps.map { "  \($0)\n" }.joined()
            let head = steps.isEmpty ? "\(report.node) needs no changes.\n" : "\(report.node) \(plan ? "would run" : "ran"):\n\(steps)"
            return head + "\n" + NetworkText.reach(report.networks, of: "NETWORK")
        }
    }
}

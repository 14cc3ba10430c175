import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient
import VMDefinitions

struct CloneMachine: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "clone", abstract: "Make a copy of a machine, with all that is on its disks.",
        discussion: """
            It may run meanwhile. Then the copy is as if its power had been cut when the command was given: the guest repairs its file systems at \
            the first start, and what it had not written is missing.

            The copy has a UUID and MAC addresses of its own, and is left stopped. What the guest keeps by itself, such as its host name \
            and SSH keys, is the same in both.

            EXAMPLE
              apus vm clone web web-test
            """)
    @Argument(help: "The machine.", completion: Completions.machines, transform: VMName.parse) var name: VMName
    @Argument(help: "The copy's name.", transform: VMName.parse) var new: VMName
    @Option(help: ArgumentHelp("The volume to put its disks on; without it the one with the most room.", valueName: "label"))
    var volume: String?
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let original = try await client.machine(name).machine.definition
        let definition = original.copy(named: new)
        let request = CreateMachineRequest(definition: definition, volume: volume, copyOf: name)
        let status = try await CreateMachine.showingProgress(of: new, asking: client) { try await client.createMachine(request) }
        let hasLostAddress = original.cloudInit?.network != nil && definition.cloudInit?.network == nil
        let note =
            hasLostAddress ? " The fixed address in its cloudInit.network was left out; give it one of its own: apus vm edit \(new)." : ""
        try show(status) { "\(new) is a copy of \(name).\(note) Start it with: apus vm start \(new)" }
    }
}

struct RestoreMachine: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Bring a deleted machine back, with all that was on its disks.",
        discussion: """
            A deleted machine's disks are kept until somebody needs their room. When several had \
            the same name, the one that was deleted last comes back; the UUID chooses another.

            Use --as if another VM has its name or one of its MAC addresses, for example a copy \
            restored from a backup. Network adapters whose MAC address is in use then get a new one.

            EXAMPLES
              apus vm list --deleted
              apus vm restore web
              apus vm restore web --as web-old
            """)
    @Argument(help: "The name that it had, or its UUID.") var machine: String
    @Option(name: [.customLong("as"), .customLong("name")], help: "Another name for it.", transform: VMName.parse) var name: VMName?
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let deleted = try await client.deletedMachines()
        guard let found = deleted.first(where: { $0.definition.name.rawValue == machine || $0.definition.id == UUID(uuidString: machine) })
        else {
            throw CommandFailure(message: "There is no deleted machine \(machine) that can be had back. See: apus vm list --deleted")
        }
        let status = try await client.restoreMachine(found.definition.id, RestoreMachineRequest(name: name))
        let formerAddresses = found.definition.interfaces.map(\.mac)
        let changed = status.machine.definition.interfaces.filter { !formerAddresses.contains($0.mac) }
        let note = changed.map { " Network adapter \($0.name) has the new MAC address \($0.mac)." }.joined()
        try show(status) { "\(status.machine.name) is there again.\(note) Start it with: apus vm start \(status.machine.name)" }
    }

    static func text(_ machines: [DeletedMachineStatus]) -> String {
        var table = Table("NAME", "DELETED", "BY", ">DISKS", "UUID")
        for machine in machines {
            table.add(
                machine.definition.name.rawValue, Units.time(machine.deletedAt), machine.deletedBy, Units.bytes(machine.byteCount),
                machine.definition.id.uuidString.lowercased())
        }
        return table.text(none: "No deleted machine can be had back.")
    }
}

import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient
import VMDefinitions

struct CloneMachine: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "clone", abstract: "Clone a VM, including the contents of its disks.",
        discussion: """
            You can clone a running VM. The clone is then crash-consistent, as if the VM had lost power when you ran the command: the \
            guest repairs its file systems at the first start, and data that it had not yet written to disk is missing.

            The clone gets a new UUID and new MAC addresses, and is not started. Settings inside the guest, such as its host name and SSH \
            keys, are the same in both VMs.

            EXAMPLE
              apus vm clone web web-test
            """)
    @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
    @Argument(help: ArgumentHelp("The name of the clone.", valueName: "new"), transform: SpelledName<VMName>.parse)
    var clone: SpelledName<VMName>
    @Option(help: ArgumentHelp("The volume for the disks. (default: the volume with the most free space)", valueName: "label"))
    var volume: String?
    @OptionGroup var detach: DetachOption
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let source = try await client.machine(name)
        Console.warn(aboutSuspending: source)
        let original = source.machine.definition
        let new = clone.name
        var definition = original.copy(named: new)
        definition.displayName = clone.displayName
        let request = CreateMachineRequest(definition: definition, volume: volume, copyOf: name, startsOnBestNode: true)
        if detach.isSet { return try show(detached: await client.start(Endpoints.createMachine, body: request)) }
        let status = try await CreateMachine.showingProgress(of: new, asking: client) { try await client.createMachine(request) }
        let hasLostAddress = original.cloudInit?.network != nil && definition.cloudInit?.network == nil
        let note =
            hasLostAddress
            ? " The static IP address in cloudInit.network was not copied. To assign a new one, run `apus vm edit \(new)`." : ""
        let filtered = zip(original.interfaces, definition.interfaces).filter { $0.addresses != $1.addresses }.map(\.1.name)
        let filterNotes = filtered.map {
            " Adapter \($0) keeps its IP filter. Allow an address with `apus vm set \(new) addresses.\($0)=IP`."
        }
        try show(status) { "\(name) was cloned to \(clone).\(note)\(filterNotes.joined()) Start it with: apus vm start \(new)" }
    }
}

struct RestoreMachine: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Undelete a VM, including the contents of its disks.",
        discussion: """
            The disks of a deleted VM are kept for the retention period. If several deleted VMs had the same name, the command \
            restores the most recently deleted one. To select a different one, specify its UUID.

            Use --as if another VM has its name or one of its MAC addresses, for example a copy restored from a backup. Network adapters \
            whose MAC address is in use then get a new one, and the VM gets the isolated network restored-copies.

            EXAMPLES
              apus vm list --deleted
              apus vm restore web
              apus vm restore web --as web-old
            """)
    @Argument(help: "The name or UUID of the deleted VM.") var machine: String
    @Option(name: [.customLong("as"), .customLong("name")], help: "Restore the VM under this name.", transform: SpelledName<VMName>.parse)
    var name: SpelledName<VMName>?
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let deleted = try await client.call(Endpoints.deletedMachines)
        let typed = try VMName.parse(machine)
        guard let found = deleted.first(where: { $0.definition.name == typed || $0.definition.id == UUID(uuidString: machine) })
        else {
            throw CommandFailure(message: "There is no deleted VM \(machine) that can be restored. See: apus vm list --deleted")
        }
        var request = RestoreMachineRequest(name: name?.name)
        request.displayName = name?.displayName
        let status = try await client.call(Endpoints.restoreMachine, found.definition.id, body: request)
        let formerAddresses = found.definition.interfaces.map(\.mac)
        let changed = status.machine.definition.interfaces.filter { !formerAddresses.contains($0.mac) }
        let note = changed.map { " Network adapter \($0.name) has the new MAC address \($0.mac)." }.joined()
        if status.machine.definition.interfaces.map(\.link) != found.definition.interfaces.map(\.link) {
            Console.warn(RestoredCopy.notice(about: status.machine.name, original: found.definition).map { [$0] })
        }
        let next =
            status.replication?.role.mayRun == false
            ? "It belongs to another site. See: apus replica list" : status.nextStep
        try show(status) { "\(status.machine.name) was restored.\(note) \(next)" }
    }

    static func text(_ machines: [DeletedMachineStatus]) -> String {
        var table = Table("NAME", "DELETED", "BY", "KEPT UNTIL", ">DISKS", "UUID", "NOTE")
        for machine in machines {
            table.add(
                machine.definition.name.rawValue, Units.time(machine.deletedAt), machine.deletedBy,
                machine.isExpired == true ? "space is needed" : machine.keptUntil.map(Units.time), Units.bytes(machine.byteCount),
                machine.definition.id.uuidString.lowercased(), machine.isReplacedByRestore ? "Disks replaced by a restore" : nil)
        }
        return table.text(none: "There are no deleted VMs that can be restored.")
    }
}

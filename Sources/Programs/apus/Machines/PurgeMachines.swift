import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct PurgeMachines: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "purge", abstract: "Permanently delete deleted VMs, and free their space.",
        discussion: """
            The command acts only on the entries of `apus vm list --deleted`, which include the disks that a restore has replaced. If \
            several entries have the same name, specify the UUID.

            EXAMPLES
              apus vm purge web
              apus vm purge --all --yes
            """)
    @Argument(help: ArgumentHelp("The names or UUIDs of the deleted VMs.", valueName: "vm")) var machines: [String] = []
    @Flag(help: "Purge all deleted VMs.") var all = false
    @Flag(help: "Do not ask for confirmation.") var yes = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws { if all != machines.isEmpty { throw ValidationError("Specify either deleted VMs or --all.") } }

    func run(asking client: NodeClient) async throws {
        let deleted = try await client.call(Endpoints.deletedMachines).map(\.definition)
        let ids = Set(try machines.map { try Self.find($0, among: deleted).id })
        let selected = deleted.filter { all || ids.contains($0.id) }
        let names = selected.map(\.name.rawValue).joined(separator: ", ")
        if !yes, !selected.isEmpty {
            try Question(text: "Permanently delete the disks of these deleted VMs: \(names)?", refusal: "No VM was purged.").confirm()
        }
        for vm in selected { try await client.call(Endpoints.discardMachine, vm.id) }
        try show(["purged": selected.map(\.id)]) { selected.isEmpty ? "There are no deleted VMs." : "Purged: \(names)." }
    }

    private static func find(_ text: String, among deleted: [VMDefinition]) throws -> VMDefinition {
        let matches = deleted.filter { $0.name == (try? VMName(text)) || $0.id == UUID(uuidString: text) }
        guard let first = matches.first else {
            throw CommandFailure(message: "There is no deleted VM \(text). No VM was purged. See: apus vm list --deleted")
        }
        guard matches.count == 1 else {
            throw CommandFailure(
                message: "\(matches.count) deleted VMs have the name \(text). Specify the UUID. See: apus vm list --deleted")
        }
        return first
    }
}

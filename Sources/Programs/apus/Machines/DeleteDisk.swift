import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct DeleteDisk: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete-disk", abstract: "Permanently delete a detached disk of a VM.",
        discussion: """
            The VM can keep running. First detach the disk, and delete the snapshots that contain it. The command asks for \
            confirmation in the same way as `apus vm delete`.

            EXAMPLE
              apus vm set web disk.data=none
              apus vm delete-disk web data
            """)

    @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
    @Argument(help: "The name of the detached disk.") var disk: String
    @Flag(help: "Do not ask for confirmation.") var yes = false
    @OptionGroup var connection: ConnectionOptions

    /// The name becomes part of the request path.
    func validate() throws {
        guard disk.wholeMatch(of: /[a-z0-9-]+/) != nil else {
            throw ValidationError("A disk name consists of lowercase letters, digits and hyphens. See: apus vm show \(name)")
        }
    }

    func run(asking client: NodeClient) async throws {
        if !yes { try Question(text: "Delete disk \(disk) of \(name) and all its data?", refusal: "The disk was not deleted.").confirm() }
        try await client.call(Endpoints.deleteDisk, name, disk)
        try show(["deleted": disk]) { "Disk \(disk) of \(name) was deleted." }
    }
}

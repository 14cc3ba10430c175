import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct MoveDisks: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "move-disks", abstract: "Move the disks of a running or stopped VM to another volume.",
        discussion: """
            The guest keeps running, but its disks are slower during the move. If the node fails before the move completes, the disks \
            stay on the original volume. The VM's metadata (a few KiB) and its UEFI variables stay on the volume on which the VM was \
            created.

            With --compact, a thin disk releases the space that its guest has discarded (with `fstrim -a`, or automatically with the \
            mount option discard). The target can be the disk's current volume. The VM must be stopped for --compact.

            EXAMPLES
              apus vm move-disks web fast
              apus vm move-disks web archive --disk data
            """)
    @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
    @Argument(help: "The target volume, as `apus disk list` shows it.") var volume: String
    @Option(name: .customLong("disk"), help: ArgumentHelp("Move only this disk. Can be repeated. (default: all disks)", valueName: "name"))
    var disks: [String] = []
    @Flag(help: "Release the unused space of thin disks.") var compact = false
    @OptionGroup var detach: DetachOption
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let request = MoveDisksRequest(volume: volume, disks: disks.isEmpty ? nil : disks, isCompacted: compact ? true : nil)
        if detach.isSet { return try show(detached: await client.start(Endpoints.moveDisks, name, body: request)) }
        let note = { @Sendable in try await client.waiting(.seconds(5)).machine(name).note }
        let farewell = "The move continues in the background. To see its progress, run: apus vm show \(name)"
        let status = try await OrderProgress.showing(note, farewell: farewell) {
            try await client.call(Endpoints.moveDisks, name, body: request)
        }
        try show(status) { "The disks of \(name) are now on \(volume)." }
    }
}

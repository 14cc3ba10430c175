import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct ConvertDisks: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "convert-disks", abstract: "Convert the disks of a stopped VM to thin or thick provisioning.",
        discussion: """
            Each disk is copied, so its volume needs free space for the copy. An interrupted conversion leaves the disk unchanged. Only \
            thin disks support snapshots: delete them before you convert a disk to thick.

            EXAMPLES
              apus vm convert-disks web thin
              apus vm convert-disks web thick --disk data
            """)

    @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
    enum Provisioning: String, ExpressibleByArgument, CaseIterable { case thin, thick }
    @Argument(help: "The new provisioning type.") var provisioning: Provisioning
    @Option(name: .customLong("disk"), help: ArgumentHelp("Convert only this disk. Can be repeated. (default: all)", valueName: "name"))
    var disks: [String] = []
    @OptionGroup var detach: DetachOption
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let request = ConvertDisksRequest(isThin: provisioning == .thin, disks: disks.isEmpty ? nil : disks)
        if detach.isSet { return try show(detached: await client.start(Endpoints.convertDisks, name, body: request)) }
        let status = try await OrderProgress.showing(name, on: client) {
            try await client.call(Endpoints.convertDisks, name, body: request)
        }
        try show(status) { "The \(disks.isEmpty ? "" : "selected ")disks of \(name) are now \(provisioning.rawValue)." }
    }
}

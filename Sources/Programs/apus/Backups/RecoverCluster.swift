import ArgumentParser
import ClusterAPI
import NodeClient

struct RecoverCluster: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover", abstract: "Restore the configuration, VMs and plans of a lost cluster from a repository.",
        discussion: """
            Use this on a new cluster when all hosts and volumes are lost. Add the repository first. Each VM is restored from its newest intact \
            backup and left stopped. If the recovery is interrupted, run the command again: it skips what is complete.

            If the volumes still exist, use `apus cluster restore` instead.

            EXAMPLES
              apus backup repository add /mnt/nas/apus --key-file -
              apus backup recover /mnt/nas/apus --start
            """)
    @Argument(help: "The location of the repository.", completion: .directory) var location: String
    @Option(help: ArgumentHelp("The name or ID of the lost cluster, if several used the repository.", valueName: "name")) var cluster:
        String?
    @Flag(help: "Start the VMs that were running at the time of the backup.") var start = false
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let location = try await client.repository(at: connection.repositoryLocation(location)).location
        let request = RecoverClusterRequest(location: location, cluster: cluster, start: start ? true : nil)
        try await follow(try await client.call(Endpoints.recoverCluster, body: request), asking: client)
    }
}

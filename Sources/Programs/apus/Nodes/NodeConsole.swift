import ArgumentParser
import ClusterAPI
import NodeClient

struct NodeConsole: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "console", abstract: "Show the URL and the certificate fingerprint of this node's web console.",
        discussion: """
            Compare the fingerprint with the one in your browser before you accept the certificate. The certificate changes when the \
            node joins or leaves a cluster, and when it is renewed.

            EXAMPLES
              apus node console
            """)
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let status = try await client.call(Endpoints.hostSetup)
        guard let url = status.consoleURL else {
            throw CommandFailure(message: "The web console of this node is disabled. To enable it, set console.port in node.yaml.")
        }
        try show(["url": url, "fingerprint": status.certificateFingerprint]) {
            Table.list([("Web console", url), ("SHA-256 fingerprint", status.certificateFingerprint)])
        }
    }
}

import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct AcknowledgeCommand: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "acknowledge", abstract: "Acknowledge a known warning, or withdraw an acknowledgment.",
        discussion: """
            An acknowledged warning does not affect the verdict or the exit code of `apus cluster protection`, which lists it with your \
            name and reason. The acknowledgment expires when the warning ends or changes. You cannot acknowledge a critical problem or \
            its cause.

            EXAMPLES
              apus cluster acknowledge backup-3fa9c1d2 --reason "The repository is copied to tape every night."
              apus cluster acknowledge backup-3fa9c1d2 --withdraw
            """)
    @Argument(help: "The ID of the warning, as `apus cluster protection` shows it.") var id: String
    @Option(help: ArgumentHelp("Why you accept the warning.", valueName: "text")) var reason: String?
    @Flag(help: "Withdraw the acknowledgment.") var withdraw = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard withdraw == (reason == nil) else { throw ValidationError("Specify either --reason or --withdraw.") }
        if let problem = reason.flatMap(Acknowledgment.problem(ofReason:)) { throw ValidationError(problem) }
    }

    func run(asking client: NodeClient) async throws {
        let report =
            if let reason {
                try await client.call(Endpoints.acknowledgeWarning, id, body: AcknowledgeRequest(reason: reason))
            } else {
                try await client.call(Endpoints.withdrawAcknowledgment, id)
            }
        try show(report) {
            (withdraw ? "The acknowledgment was withdrawn.\n" : "The warning was acknowledged.\n") + ProtectionText.verdict(report)
        }
    }
}

import ArgumentParser

/// The other end of the lab's guests: what a network peer of a machine sees, and what its disk proves afterwards.
@main
struct Entry: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "apus-lab-client",
        abstract: "Measure the availability and performance of a lab VM from outside.",
        discussion: """
            Every command prints one JSON object when it exits: after --seconds, or when it receives SIGTERM or SIGINT.
            Example: apus lab exec client -- apus-lab-client echo 10.77.1.10 --seconds 20
            """,
        subcommands: [
            EchoCommand.self, UDPCommand.self, FramesCommand.self, StreamCommand.self, SinkCommand.self, JournalCommand.self,
            RelayCommand.self, OrderCommand.self, LoadCommand.self, BlockedCommand.self,
        ]
    )
}

import ArgumentParser
import Foundation
import NodeClient

@main
enum Main {
    static func main() async {
        Console.openStandardStreams()
        // A reader that goes away must not break off an order, nor the building of a lab; whoever follows something looks for himself.
        signal(SIGPIPE, SIG_IGN)
        // One call, one thread: a pool of them would only cost start-up time.
        NodeClient.useOneThread()
        exit(await run(Array(CommandLine.arguments.dropFirst())))
    }

    /// - Returns: 0 done, 1 refused or failed, 2 wrong command line; a command may say in its help that it means something else by them.
    static func run(_ arguments: [String]) async -> Int32 {
        do {
            var command = try await parse(arguments)
            if var command = command as? any AsyncParsableCommand {
                try await command.run()
            } else {
                try command.run()
            }
            return 0
        } catch let failure as CommandFailure {
            if let message = failure.message { Console.complain(message) }
            return failure.exitCode
        } catch {
            return report(error)
        }
    }

    /// Parses and validates a command line without running it.
    static func parse(_ arguments: [String]) async throws -> any ParsableCommand {
        try await Apus.asyncParseAsRoot(ConnectionOptions.movedBehindCommand(in: arguments))
    }

    /// Help and version come as errors too, with exit code 0.
    private static func report(_ error: any Error) -> Int32 {
        switch Apus.exitCode(for: error) {
        case .success:
            Console.print(Apus.fullMessage(for: error))
            return 0
        case .validationFailure:
            let text = Apus.fullMessage(for: error)
            Console.complain(withCommand(text.hasPrefix("Error: ") ? String(text.dropFirst(7)) : text))
            return 2
        default:
            Console.complain(String(describing: error))
            return 1
        }
    }

    /// Where a command was to follow, the parser calls what it does not know an argument.
    static func withCommand(_ text: String) -> String {
        let unknown = /^(Unexpected argument|[0-9]+ unexpected arguments:) '([^']+)'[^\n]*\nUsage: (apus[^\n]*) <subcommand>/
        guard let found = text.firstMatch(of: unknown) else { return text }
        // The usage line of a command with options lists them before the subcommand.
        let command = found.3.split(separator: " ").prefix { $0.first?.isLetter == true }.joined(separator: " ")
        return "There is no command `\(command) \(found.2)`.\nUsage: \(found.3) <subcommand>" + text[found.range.upperBound...]
    }
}

/// A command that did not do what was asked.
struct CommandFailure: Error {
    /// nil when the reason was already printed.
    var message: String?
    var exitCode: Int32 = 1
}

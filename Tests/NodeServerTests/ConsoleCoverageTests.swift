import Foundation
import Testing

/// The console claims to do all that `apus` does but for what the manual's table names.
@Suite("What the console cannot do")
struct ConsoleCoverageTests {
    /// What does the same on the console's pages: words that stand there.
    private static let places = [
        "backup add": "Create a plan…", "backup check": "Check repository…", "backup key": "Show the encryption key",
        "backup list": "Backups of", "backup restore": "Restore as a new VM",
        "backup remove": "Remove the plan…", "backup run": "Back up now", "backup show": "Last backup",
        "cluster backup": "Save the configuration", "cluster balance": "Use the nodes more evenly…", "cluster create": "Form the cluster",
        "cluster destroy": "End the cluster…", "cluster fencing": "How lost nodes are fenced",
        "cluster memory": "How much memory hosts promise…",
        "cluster quorum set": "Change quorum and witness…", "cluster quorum show": "What may fail next",
        "cluster restore": "Restore from a backup…", "cluster shutdown": "Shut down all machines…", "cluster start": "Force quorum…",
        "cluster status": "What may fail next", "cluster update": "Update all hosts…",
        "disk init": "Make a disk a volume…", "disk list": "All disks",
        "events": "All events", "events notify": "Add a receiver…", "load": "Over time",
        "image add": "Add an image…", "image list": "Images", "image remove": "Remove the image",
        "migration list": "Moves", "node add": "Add a node…", "node confirm-off": "Confirm that it is off…", "node evict": "Evict…",
        "node fence": "Fence…", "node fencing": "What switches it off…", "node list": "All nodes", "node pause": "Drain…",
        "node resume": "Resume",
        "node start": "Start", "node stop": "Stop…", "node token": "Making a word",
        "network list": "Networks of the machines", "network show": "Networks of the machines",
        "report diff": "What changed from", "report list": "Validation reports", "report show": "Validation reports",
        "support bundle": "Pack a bundle for support",
        "user add": "Add a user…", "user list": "Users", "user remove": "Remove…", "user remove-token": "Remove",
        "user second-factor": "Second factor", "user role": "What the user may do",
        "user set": "Change role or password…", "user token": "Make a token…", "validate": "Validate a configuration…",
        "vm backup": "Back up…", "vm clone": "Clone…", "vm delete": "Delete…", "vm list": "All machines", "vm migrate": "Move…",
        "vm move-disks": "Move its disks…", "vm rename": "Name", "vm restore": "Restore…", "vm set": "Where and when it runs…",
        "vm show": "Settings", "vm snapshot create": "Take a snapshot…", "vm snapshot delete": "Delete", "vm snapshot list": "Snapshots",
        "vm snapshot revert": "Revert", "vm start": "Start", "vm stop": "Shut down…",
    ]

    private struct Help: Decodable {
        struct Command: Decodable {
            struct Argument: Decodable {
                struct Name: Decodable { var name: String }
                var names: [Name]?
            }
            var commandName: String
            var subcommands: [Command]?
            var arguments: [Argument]?

            /// Every command below this one that does something, with its options.
            func leaves(_ path: String = "") -> [(path: String, options: [String])] {
                let options = (arguments ?? []).flatMap { $0.names ?? [] }.map(\.name)
                let below = (subcommands ?? []).filter { $0.commandName != "help" }
                let own = below.isEmpty || !options.filter { !["help", "h", "version"].contains($0) }.isEmpty ? [(path, options)] : []
                return own + below.flatMap { $0.leaves(path.isEmpty ? $0.commandName : path + " " + $0.commandName) }
            }
        }
        var command: Command
    }

    @Test("Each command has a place there, or stands in the manual's table; and the table names nothing that there is not")
    func table() async throws {
        let run = await CommandRun.apus(["--experimental-dump-help"], socket: "")
        let commands = try JSONDecoder().decode(Help.self, from: Data(run.output.utf8)).command.leaves().filter { !$0.path.isEmpty }
        #expect(commands.count > 50)
        let root = URL(filePath: #filePath).appending(path: "../../..").standardized
        let manual = try String(contentsOf: root.appending(path: "Docs/console.md"), encoding: .utf8)
        let section = try #require(manual.components(separatedBy: "## What it cannot do").last?.components(separatedBy: "\n## ").first)
        let cells = section.split(separator: "\n").filter { $0.hasPrefix("| `") }.compactMap { $0.split(separator: "|").first }
        let exceptions = cells.flatMap { $0.matches(of: /`(?:apus )?([a-z][a-z -]*?)(?: --[^`]*| \.\.\.)?`/).map { String($0.1) } }

        let web = root.appending(path: "Web")
        let files = try #require(FileManager.default.enumerator(at: web, includingPropertiesForKeys: nil)).compactMap { $0 as? URL }
        let pages = try files.filter { $0.pathExtension == "js" }.map { try String(contentsOf: $0, encoding: .utf8) }.joined()
        for (path, _) in commands {
            let isException = exceptions.contains { path == $0 || path.hasPrefix($0 + " ") }
            if let place = Self.places[path] {
                #expect(pages.contains(place), "\"\(place)\", which stands for `apus \(path)`, is on no page.")
            } else {
                #expect(isException, "`apus \(path)` is neither on a page nor in the table of Docs/console.md.")
            }
        }
        #expect(Set(Self.places.keys).subtracting(commands.map(\.path)).isEmpty)
        for exception in exceptions {
            #expect(
                commands.contains { $0.path == exception || $0.path.hasPrefix(exception + " ") || $0.path.hasSuffix(exception) },
                "\(exception)")
        }
        let options = Set(commands.flatMap(\.options))
        for option in cells.flatMap({ $0.matches(of: /--([a-z-]+)/).map { String($0.1) } }) {
            #expect(options.contains(option), "There is no option --\(option).")
        }
    }
}

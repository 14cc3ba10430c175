import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct NodeFencing: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "fencing", abstract: "What switches a node off when it is lost: its fence device.",
        discussion: """
            A lost node must be proven unable to write before its machines start elsewhere. Where the reservations of the volumes do not \
            prove it, the others switch the node off at its management board, a power switch or a hypervisor. The programs that do so are \
            Debian's fence agents; all other nodes need the one that is named here. `fence_ipmilan -o metadata` tells its options.

            A device takes the place of the one before, with all its options. Without options of its own this shows what is set; a \
            password is never shown. With --test the other nodes ask the device whether the node has power; nothing is switched.

            EXAMPLES
              apus node fencing n2 --agent fence_ipmilan --option ip=192.0.2.7 --option lanplus=1 --option username=apus --password-file -
              apus node fencing n2 --test
              apus node fencing n2 --remove
            """)
    @Argument(help: "The node that is to be switched off when it is lost.", completion: Completions.nodes, transform: NodeName.parse)
    var name: NodeName
    @Option(help: ArgumentHelp("The fence agent for its device.", valueName: "fence_...")) var agent: String?
    @Option(
        name: .customLong("option"), help: ArgumentHelp("An option for the agent; once for each.", valueName: "name=value"),
        transform: parseAgentOption)
    var options: [(name: String, value: String)] = []
    @Option(
        help: ArgumentHelp("File with the password for the device; - reads it from standard input.", valueName: "path"), completion: .file()
    )
    var passwordFile: String?
    @Flag(help: "Let nothing switch the node off any more.") var remove = false
    @Flag(help: "Have the other nodes ask the device; nothing is switched.") var test = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard [agent != nil, remove, test].count(where: { $0 }) <= 1 else {
            throw ValidationError("Give one of --agent, --remove and --test.")
        }
        guard let agent else {
            if !options.isEmpty || passwordFile != nil { throw ValidationError("--option and --password-file go with --agent.") }
            return
        }
        if let twice = Dictionary(grouping: options, by: \.name).first(where: { $0.value.count > 1 }) {
            throw ValidationError("The option \(twice.key) is given twice.")
        }
        if let mistake = device(agent, password: nil).mistake { throw ValidationError(mistake) }
    }

    private func device(_ agent: String, password: Secret?) -> FenceDevice {
        FenceDevice(agent: agent, options: Dictionary(options.map { ($0.name, $0.value) }) { first, _ in first }, password: password)
    }

    func run(asking client: NodeClient) async throws {
        if test { return try await runTest(client) }
        var report = try await client.fencing()
        guard report.nodes.contains(where: { $0.name == name }) else {
            throw CommandFailure(message: "There is no node \(name) in the cluster. See: apus node list")
        }
        if let agent {
            let device = device(agent, password: try passwordFile.map(PasswordFile.read))
            report = try await client.setFenceDevice(of: name, FenceDeviceRequest(device: device))
        } else if remove {
            report = try await client.setFenceDevice(of: name, FenceDeviceRequest(device: nil))
        }
        let nodes = report.nodes.filter { $0.name == name }
        try show(nodes.first) { FencingText.nodes(nodes) + (agent == nil ? "" : "\nTry it: apus node fencing \(name) --test") }
    }

    private func runTest(_ client: NodeClient) async throws {
        let answers = try await client.testFenceDevice(of: name)
        try show(answers) {
            var table = Table("ASKED BY", "\(name)", "PROBLEM")
            for answer in answers { table.add(answer.node.rawValue, answer.isOn.map { $0 ? "on" : "off" }, answer.problem) }
            return table.text(none: "Nobody asked.")
        }
        let failed = answers.filter { $0.isOn == nil }.map(\.node.rawValue)
        guard failed.isEmpty else {
            throw CommandFailure(message: "\(failed.joined(separator: ", ")) could not switch \(name) off if it were lost.")
        }
    }
}

struct ClusterFencing: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "fencing", abstract: "How lost nodes are fenced, and in which order the ways are tried.",
        discussion: """
            LEVELS
              reservations  the node's registration is removed from the volumes, which takes its right to write; done within a second
              agent         its fence device switches it off (`apus node fencing`)
              watchdog      its own watchdog has reset it (`watchdog:` in its node.yaml)

            The next level is tried where the one before proved nothing. Reservations follow in any case: they also keep a node off the \
            disks that is switched on again. The last level is an operator's word: `apus node confirm-off`.

            EXAMPLES
              apus cluster fencing
              apus cluster fencing --order agent,reservations
            """)
    @Option(help: ArgumentHelp("The levels, the first one first.", valueName: "level,..."), transform: parseFencingOrder)
    var order: [FencingLevel]?
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let report =
            if let order { try await client.setFencingOrder(FencingOrderRequest(order: order)) } else { try await client.fencing() }
        try show(report) { "Order: \(report.order.map(\.rawValue).joined(separator: ", "))\n\n" + FencingText.nodes(report.nodes) }
    }
}

enum FencingText {
    static func nodes(_ nodes: [FencingReport.Node]) -> String {
        var table = Table("NODE", "AGENT", "OPTIONS", "PASSWORD", "WATCHDOG")
        for node in nodes {
            let options = node.options.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }.joined(separator: " ")
            table.add(
                node.name.rawValue, node.agent ?? "none", options, node.hasPassword ? "set" : nil, node.watchdogSeconds.map { "\($0) s" })
        }
        return table.text(none: "The cluster has no nodes.")
    }
}

/// A password that stands in a file, since every user of a host can read the command lines of all.
enum PasswordFile {
    /// - Parameter path: `-` for standard input.
    static func read(_ path: String) throws -> Secret {
        let text: String?
        if path == "-" {
            if Console.terminal != nil { Console.prompt("Enter the password: ") }
            text = readLine()
        } else {
            do { text = try String(contentsOfFile: path, encoding: .utf8) } catch {
                throw CommandFailure(message: "The password cannot be read from \(path): \(error.localizedDescription)")
            }
        }
        // Editors and `echo` end a file with a new line.
        let password = (text ?? "").trimmingCharacters(in: .newlines)
        guard !password.isEmpty else { throw CommandFailure(message: "There is no password in \(path == "-" ? "standard input" : path).") }
        return Secret(password)
    }
}

func parseAgentOption(_ text: String) throws -> (name: String, value: String) {
    let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
    guard parts.count == 2, !parts[0].isEmpty else { throw ValidationError("\"\(text)\" is no option of an agent; write name=value.") }
    return (String(parts[0]), String(parts[1]))
}

func parseFencingOrder(_ text: String) throws -> [FencingLevel] {
    let levels = try text.split(separator: ",", omittingEmptySubsequences: false).map { word in
        guard let level = FencingLevel(rawValue: String(word)) else {
            throw ValidationError("\"\(word)\" is no level. Use \(FencingLevel.allCases.map(\.rawValue).joined(separator: ", ")).")
        }
        return level
    }
    guard Set(levels).count == levels.count else { throw ValidationError("Name each level once.") }
    return levels
}

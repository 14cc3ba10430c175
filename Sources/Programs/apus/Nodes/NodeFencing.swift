import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct NodeFencing: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "fencing", abstract: "Show, configure or test the fence device of a node.",
        discussion: """
            A failed node must be fenced before its VMs restart on other nodes. If persistent reservations cannot confirm that the node \
            has stopped writing, the other nodes power it off through its fence device: a BMC, a power switch or a hypervisor. Apus uses \
            Debian's fence agents. Install the agent on all other nodes. To list the options of an agent, run it as in `fence_ipmilan -o \
            metadata`.

            --agent replaces the previous device and all of its options. Without options, the command shows the current settings. The \
            password is never shown. With --test, the other nodes query the power state from the device without changing it.

            EXAMPLES
              apus node fencing n2 --agent fence_ipmilan --option ip=192.0.2.7 --option lanplus=1 --option username=apus --password-file -
              apus node fencing n2 --test
              apus node fencing n2 --remove
            """)
    @Argument(help: "The node that the device powers off.", completion: Completions.nodes, transform: NodeName.parse)
    var name: NodeName
    @Option(help: ArgumentHelp("Use this fence agent.", valueName: "fence_...")) var agent: String?
    @Option(
        name: .customLong("option"), help: ArgumentHelp("Pass an option to the fence agent. Can be repeated.", valueName: "name=value"),
        transform: parseAgentOption)
    var options: [(name: String, value: String)] = []
    @Option(
        help: ArgumentHelp("Read the device password from this file, or - for standard input.", valueName: "path"), completion: .file()
    )
    var passwordFile: String?
    @Flag(help: "Remove the fence device.") var remove = false
    @Flag(help: "Query the power state from the other nodes without changing it.") var test = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard [agent != nil, remove, test].count(where: { $0 }) <= 1 else {
            throw ValidationError("Specify only one of --agent, --remove and --test.")
        }
        guard let agent else {
            if !options.isEmpty || passwordFile != nil { throw ValidationError("--option and --password-file require --agent.") }
            return
        }
        if let twice = Dictionary(grouping: options, by: \.name).first(where: { $0.value.count > 1 }) {
            throw ValidationError("The option \(twice.key) is specified more than once.")
        }
        if let mistake = device(agent, password: nil).mistake { throw ValidationError(mistake) }
    }

    private func device(_ agent: String, password: Secret?) -> FenceDevice {
        FenceDevice(agent: agent, options: Dictionary(options.map { ($0.name, $0.value) }) { first, _ in first }, password: password)
    }

    func run(asking client: NodeClient) async throws {
        if test { return try await runTest(client) }
        var report = try await client.call(Endpoints.fencing)
        guard report.nodes.contains(where: { $0.name == name }) else {
            throw CommandFailure(message: "There is no node \(name) in the cluster. See: apus node list")
        }
        if let agent {
            let device = device(agent, password: try passwordFile.map(PasswordFile.read))
            report = try await client.call(Endpoints.setFenceDevice, name, body: FenceDeviceRequest(device: device))
        } else if remove {
            report = try await client.call(Endpoints.setFenceDevice, name, body: FenceDeviceRequest(device: nil))
        }
        let nodes = report.nodes.filter { $0.name == name }
        try show(nodes.first) { FencingText.nodes(nodes) + (agent == nil ? "" : "\nTo test it, run: apus node fencing \(name) --test") }
    }

    private func runTest(_ client: NodeClient) async throws {
        let answers = try await client.call(Endpoints.testFenceDevice, name)
        try show(answers) {
            var table = Table("TESTED FROM", "\(name)", "PROBLEM")
            for answer in answers { table.add(answer.node.rawValue, answer.isOn.map { $0 ? "on" : "off" }, answer.problem) }
            return table.text(none: "No other node is available to test the device.")
        }
        let failed = answers.filter { $0.isOn == nil }.map(\.node.rawValue)
        guard failed.isEmpty else {
            throw CommandFailure(message: "\(failed.joined(separator: ", ")) would not be able to power off \(name) after a failure.")
        }
    }
}

struct ClusterFencing: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "fencing", abstract: "Show the fencing configuration, or set the order of the fencing levels.",
        discussion: """
            LEVELS
              reservations  revoke the node's write access to the volumes by removing its registration (within a second)
              agent         power off the node through its fence device (`apus node fencing`)
              watchdog      wait until the node's watchdog has reset it (`watchdog:` in its node.yaml)

            If a level cannot confirm that the node is fenced, Apus tries the next level. The node's registration is always removed as \
            well, so that the node cannot write to the volumes when it is powered on again. As a last resort, you can confirm manually \
            that the node is off with `apus node confirm-off`. NFS has no reservations, so VMs on NFS wait for one of the other levels.

            EXAMPLES
              apus cluster fencing
              apus cluster fencing --order agent,reservations
            """)
    @Option(help: ArgumentHelp("Try the fencing levels in this order.", valueName: "level,..."), transform: parseFencingOrder)
    var order: [FencingLevel]?
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let report =
            if let order { try await client.call(Endpoints.setFencingOrder, body: FencingOrderRequest(order: order)) } else {
                try await client.call(Endpoints.fencing)
            }
        try show(report) { "Order: \(report.order.map(\.rawValue).joined(separator: ", "))\n\n" + FencingText.nodes(report.nodes) }
    }
}

enum FencingText {
    static func nodes(_ nodes: [FencingReport.Node]) -> String {
        var table = Table("NODE", "AGENT", "OPTIONS", "PASSWORD", "WATCHDOG")
        for node in nodes {
            let options = node.options.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }.joined(separator: " ")
            let watchdog = node.watchdogSeconds.map { "\($0) s" + (node.isWatchdogPrecise ? ", precise" : "") }
            table.add(node.name.rawValue, node.agent ?? "none", options, node.hasPassword ? "set" : nil, watchdog)
        }
        return table.text(none: "The cluster has no nodes.")
    }
}

/// A password that stands in a file, since every user of a host can read the command lines of all.
enum PasswordFile {
    /// - Parameter path: `-` for standard input.
    static func read(_ path: String) throws -> Secret {
        if path == "-", Console.terminal != nil { Console.prompt("Enter the password: ") }
        let text = try path == "-" ? InputFile.line() : InputFile.text(of: path)
        // Editors and `echo` end a file with a new line.
        let password = text.trimmingCharacters(in: .newlines)
        guard !password.isEmpty else { throw CommandFailure(message: "There is no password in \(path == "-" ? "standard input" : path).") }
        return Secret(password)
    }
}

func parseAgentOption(_ text: String) throws -> (name: String, value: String) {
    let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
    guard parts.count == 2, !parts[0].isEmpty else { throw ValidationError("\"\(text)\" is not a valid agent option. Use name=value.") }
    return (String(parts[0]), String(parts[1]))
}

func parseFencingOrder(_ text: String) throws -> [FencingLevel] {
    let levels = try text.split(separator: ",", omittingEmptySubsequences: false).map { word in
        guard let level = FencingLevel(rawValue: String(word)) else {
            throw ValidationError(
                "\"\(word)\" is not a fencing level. Use \(FencingLevel.allCases.map(\.rawValue).joined(separator: ", ")).")
        }
        return level
    }
    guard Set(levels).count == levels.count else { throw ValidationError("Specify each level only once.") }
    return levels
}

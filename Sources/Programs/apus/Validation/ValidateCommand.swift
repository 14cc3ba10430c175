import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Validation

/// `apus validate`: tests nodes before they become a cluster, and a cluster at any time after.
struct ValidateCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "validate", abstract: "Test whether nodes, networks and shared disks are suitable for a cluster.",
        discussion: """
            On a standalone node, the command tests that node and the nodes whose join tokens (`apus node token`) you specify. Validation \
            does not use up the tokens. On a cluster node, it tests all cluster nodes or the nodes that you name, plus any new nodes whose \
            tokens you specify.

            On a terminal, a wizard guides you through the options. With --yes, or without a terminal, the tests start immediately.

            TESTS
            Specify `all`, a category (inventory, network, storage, system, hypervisor, cluster) or a single test such as network/latency. \
            Separate multiple values with commas. --list shows all tests.

            Tests write to a disk only if you select it with --disk or --all-empty-disks. The disk must be visible to every node, not in \
            use, and either empty or an Apus volume without VMs. Tests write only to a scratch area and restore its contents afterward.

            EXAMPLES
              apus validate
              apus validate --token $(ssh n2 apus node token) --yes
              apus validate --token $(ssh n2 apus node token) --all-empty-disks --yes
              apus validate n1 n2 --tests network,system --skip network/throughput
              apus validate --all-pairs --tests network
              apus validate --list

            EXIT CODES
              0  suitable, possibly with warnings
              1  not suitable
              2  validation could not run or was canceled
            """)

    @Argument(help: ArgumentHelp("The nodes to test. (default: all nodes)", valueName: "node"), transform: NodeName.parse) var nodes:
        [NodeName] = []
    @Option(
        name: .customLong("token"),
        help: ArgumentHelp(
            "Also test the standalone node with this join token. Can be repeated. Use - to read the tokens from standard input.",
            valueName: "token"))
    var tokens: [String] = []
    @Option(help: ArgumentHelp("Run only these tests.", valueName: "tests"), transform: Self.parseTests) var tests: [[String]] = []
    @Option(help: ArgumentHelp("Skip these tests.", valueName: "tests"), transform: Self.parseTests) var skip: [[String]] = []
    @Option(
        name: .customLong("disk"),
        help: ArgumentHelp(
            "Allow tests to write to this shared disk if it is empty or an unused Apus volume. Can be repeated.", valueName: "id"))
    var disks: [String] = []
    @Flag(help: "Allow tests to write to all empty shared disks.") var allEmptyDisks = false
    @Option(
        name: .customLong("share"), help: ArgumentHelp("Test the file share that is mounted at this path on all nodes.", valueName: "path"))
    var shares: [String] = []
    @Flag(help: "Run the network, storage and migration tests between all pairs of nodes, not only between neighbors in a ring.")
    var allPairs = false
    @Flag(help: "Run without prompts.") var yes = false
    @Flag(help: "List the tests and exit.") var list = false
    @Option(help: ArgumentHelp("Test the nodes of this lab. See `apus lab`.", valueName: "prefix")) var lab: String?
    @OptionGroup var connection: ConnectionOptions

    static func parseTests(_ text: String) throws -> [String] {
        text.split(separator: ",").map { $0.trimmingCharacters(in: .whitespaces) }.filter { !$0.isEmpty }
    }

    func validate() throws {
        do { _ = try TestSelection(tests.flatMap { $0 }, excluding: skip.flatMap { $0 }) } catch {
            throw ArgumentParser.ValidationError(error.description)
        }
        if lab != nil, connection.node != nil || connection.socket != nil {
            throw ArgumentParser.ValidationError("--lab cannot be combined with --node or --socket.")
        }
    }

    func run() async throws {
        if list {
            if connection.json { return try Console.print(json: ValidationText.catalogueEntries) }
            return Console.print(ValidationText.catalogue())
        }
        do { try await validateNodes() } catch let error as APIError {
            throw CommandFailure(message: (error.node.map { "\($0): " } ?? "") + error.message, exitCode: 2)
        } catch let failure as CommandFailure {
            throw CommandFailure(message: failure.message, exitCode: failure.exitCode == 1 && failure.message != nil ? 2 : failure.exitCode)
        }
    }

    /// The lab that is named, or that stands in for a node of this host.
    private func labTargets() async throws -> LabTargets? {
        if let lab { return try LabTargets(of: try await Lab.open(prefix: lab)) }
        guard connection.node == nil, connection.socket == nil else { return nil }
        let home = await HomeNode.find()
        guard case .lab(let lab, _) = home else { return nil }
        home.announce()
        return try LabTargets(of: lab)
    }

    private func validateNodes() async throws {
        var request = StartValidationRequest(
            nodes: nodes, tokens: try TokenWords.read(tokens), tests: tests.flatMap { $0 }, skip: skip.flatMap { $0 },
            disks: disks.map { DiskID($0) },
            allEmptyDisks: allEmptyDisks ? true : nil, shares: shares, allPairs: allPairs ? true : nil)
        let client: NodeClient
        if let targets = try await labTargets() {
            client = targets.client
            request.tokens += try await targets.tokens()
        } else {
            client = try await connection.client()
        }
        let offer = try await client.call(Endpoints.validationOffer)
        let isAsking = !yes && !connection.json && Console.terminal != nil && !Console.isDumb
        if isAsking {
            guard let wanted = try ValidationWizard(prompt: .terminal, offer: offer).order(from: request) else {
                throw CommandFailure(message: "Nothing was tested.", exitCode: 2)
            }
            request = wanted
        } else if !connection.json {
            for sentence in WrittenDisks(request, offer).sentences { Console.progress(sentence + "\n") }
        }
        let first = try await client.call(Endpoints.startValidation, body: request)
        let status = try await ValidationDisplay.follow(first, on: client, isQuiet: connection.json)
        let run = try? await client.call(Endpoints.validationReport, status.id)
        if connection.json {
            if let run { try Console.print(json: run) } else { try Console.print(json: status) }
        } else {
            let place = offer.cluster == nil ? "on \(offer.node)" : "on every cluster node. Path on \(offer.node)"
            let summary = ValidationText.summary(status, run, report: status.report.map { "The report is saved \(place): \($0)" })
            Console.print(isatty(STDOUT_FILENO) == 1 ? Paragraphs.wrapped(summary, to: Console.width) : summary)
            if isAsking, let run { ValidationWizard(prompt: .terminal, offer: offer).view(run, page: status.report) }
        }
        switch status.verdict {
        case .pass, .warning: return
        case .failure: throw CommandFailure(message: nil, exitCode: 1)
        case .cancelled, .notApplicable, nil: throw CommandFailure(message: status.verdict == nil ? status.problem : nil, exitCode: 2)
        }
    }
}

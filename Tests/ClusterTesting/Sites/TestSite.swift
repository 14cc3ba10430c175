import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// One cluster of ``TwoSites``. Calls go to the first running node unless you name a node.
struct TestSite: Sendable {
    let stage: ClusterStage

    init(_ lab: Lab) { stage = ClusterStage(lab, hasWitness: lab.nodes.count.isMultiple(of: 2) && lab.description.storage.hasSAN) }

    var lab: Lab { stage.lab }
    /// `hq` or `dr`.
    var name: String { lab.clusterName.rawValue }
    /// The value for `apus site add --address` at the other site.
    var addresses: String { lab.clusterAddresses.joined(separator: ",") }

    func node(_ name: String? = nil) throws -> LabNode {
        if let name { return try lab.node(name) }
        guard let node = lab.nodes.first(where: \.isRunning) else { throw Unexpected("All nodes of \(self.name) are off.") }
        return node
    }

    func client(_ node: String? = nil) throws -> NodeClient { try stage.client(of: self.node(node).name).waiting(.seconds(120)) }

    /// Runs `apus` with space-separated arguments and returns its trimmed standard output. Throws if the command fails.
    @discardableResult
    func apus(_ arguments: String, on node: String? = nil, seconds: Int = 240) async throws -> String {
        let result = try await attempt(arguments, on: node, seconds: seconds)
        guard result.isSuccess else {
            throw Unexpected(
                "\(name): `apus \(arguments)` exited with code \(result.code): \(result.errors.suffix(900)) \(result.output.suffix(900))")
        }
        return result.output.trimmingCharacters(in: .whitespacesAndNewlines)
    }

    /// Expects that an `apus` command fails with a message that contains `text`.
    func refuse(_ arguments: String, with text: String, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let result = try await attempt(arguments)
        let isExpected = !result.isSuccess && result.errors.replacing("\n", with: " ").contains(text)
        #expect(isExpected, "\(arguments): \(result.output) \(result.errors)", sourceLocation: sourceLocation)
    }

    /// Runs an `apus` command that is allowed to fail.
    func attempt(_ arguments: String, on node: String? = nil, seconds: Int = 240) async throws -> CommandResult {
        try await start(arguments, on: node, seconds: seconds).result()
    }

    /// Starts an `apus` command in the background.
    func start(_ arguments: String, on node: String? = nil, seconds: Int = 240) throws -> RunningCommand {
        try self.node(node).start([lab.tools.command] + arguments.split(separator: " ").map(String.init), seconds: seconds)
    }

    /// Runs an `apus` command with `--json` and decodes its output.
    func json<Value: Decodable>(_ arguments: String, as type: Value.Type = Value.self) async throws -> Value {
        try APICoding.decoder.decode(type, from: Data(try await apus(arguments + " --json").utf8))
    }

    /// Returns the status of a VM, or nil if this site has no such VM.
    func status(of vm: VMName) async throws -> VMStatus? { try await client().machines().first { $0.machine.name == vm } }

    /// Powers off all nodes. The SAN keeps running.
    func powerOff() async throws { try await stage.powerOff(lab.nodes.filter(\.isRunning).map(\.name)) }

    /// Powers on all nodes and waits until the cluster is healthy.
    func powerOn() async throws {
        try await stage.powerOn(stage.nodes)
        for node in lab.nodes { try await node.waitForService(seconds: 120) }
        try await stage.settle()
    }

    func formCluster() async throws {
        try await stage.formCluster()
        try await stage.settle()
        try await lab.makeVolume()
    }
}

import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// A cluster with a volume, operated with the command line as an administrator would.
struct ShellLab: LabStage {
    let lab: Lab
    /// A directory that both nodes see and that outlives the lab. Commands run in it.
    let folder: String

    var client: NodeClient { NodeClient(socketPath: lab.nodes[0].apiSocket).waiting(.seconds(60)) }

    /// Runs `body` with a new lab, then removes its hosts and its SAN.
    ///
    /// - Parameter folder: The default is a new temporary directory.
    static func with<Value>(
        in folder: String? = nil, csvGiB: UInt64 = 8, nodes: Int = 2, storage: LabStorage = .iscsi, ceph: CephOptions = CephOptions(),
        _ body: (ShellLab) async throws -> Value
    ) async throws -> Value {
        let temporary = try TemporaryPath.directory("shell", in: "/tmp")
        let disks = LabDisk.standard.map { $0.product == "CSV" ? LabDisk(product: "CSV", byteCount: csvGiB << 30) : $0 }
        return try await TestLab.run(prefix: labPrefix.own, nodes: nodes, disks: disks, storage: storage, ceph: ceph) { lab in
            try await lab.formCluster(of: lab.nodes, witness: storage.hasSAN && nodes > 1 ? .disk(try await lab.diskID(lun: 1)) : .none)
            try await lab.makeVolume()
            return try await body(ShellLab(lab: lab, folder: folder ?? temporary.path))
        }
    }

    /// Runs shell commands on a node and returns their standard error and standard output.
    @discardableResult
    func run(
        _ line: String, on node: Int = 0, succeeds: Bool = true, sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> String {
        let result = try await lab.nodes[node].exec(try words(line), seconds: 240)
        try #require(result.isSuccess == succeeds, "\(line): \(result.output) \(result.errors)", sourceLocation: sourceLocation)
        return result.errors + result.output
    }

    /// Requires that the commands fail with a message that contains `text`.
    func refuse(_ line: String, with text: String, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let message = try await run(line, succeeds: false, sourceLocation: sourceLocation)
        #expect(message.contains(text), "\(line): \(message)", sourceLocation: sourceLocation)
    }

    func words(_ line: String) throws -> [String] {
        let programs = URL(filePath: try LabTools.find().apusd).deletingLastPathComponent().path
        return ["bash", "-ec", "exec </dev/null; PATH=\(programs):$PATH; cd \(folder); \(line)"]
    }

    /// Creates a stopped VM whose disk has the random data of `NAME.img`.
    func createMachine(_ name: String, mebibytes: Int, isThin: Bool = false) async throws {
        try await run(
            """
            head -c \(mebibytes)M /dev/urandom >\(name).img
            printf 'name: \(name)\\nmemory: 64 MiB\\ndisks: [{ name: root, thin: \(isThin) }]\\nnetworks: [{ name: lan, bridge: br0 }]\\n' >\(name).yaml
            apus vm create \(name).yaml --image \(folder)/\(name).img
            """)
    }

    /// Requires that the disk of a stopped VM has the data that the VM `original` was created with.
    func compare(_ name: String, with original: String, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        try await run(
            "rm -rf out; apus vm backup \(name) \(folder)/out; cmp \(original).img out/\(name)-root.img", sourceLocation: sourceLocation)
    }
}

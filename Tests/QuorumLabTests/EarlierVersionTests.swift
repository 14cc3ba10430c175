import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Processes
import Testing

@testable import ClusterTesting

/// Goal: what an earlier version stored opens whole, on the disks of the nodes and on the shared ones.
@Suite("A cluster of an earlier version")
struct EarlierVersionTests {
    /// Addresses and paths of the lab that it was made in.
    private static let prefix = "keep"
    /// Two nodes' state folders and three disks, after a power cut of everything: 0.2.0, the first version with clusters.
    private static let archive = Checkout.url("Tests/Released/0.2.0.tar.zst").path

    @Test("0.2.0: its machines, disks, votes and history are there, and it takes new orders", .timeLimit(.minutes(6)))
    func opens() async throws {
        try await TestLab.run(prefix: Self.prefix, nodes: 2) { try await open($0) }
    }

    private func open(_ lab: Lab) async throws {
        for node in lab.nodes { try await node.powerOff() }
        try await lab.stopSAN()
        for node in lab.nodes { try FileManager.default.removeItem(atPath: "/run/apus-lab/\(Self.prefix)/\(node.name)/state") }
        let unpacked = try await runProgram(["tar", "-C", "/", "-I", "zstd", "--overwrite", "-xf", Self.archive])
        #expect(unpacked.isSuccess, "\(unpacked.errors)")
        try await lab.startSAN()
        for node in lab.nodes { try await node.powerOn() }

        let client = NodeClient(socketPath: lab.nodes[0].apiSocket).waiting(.seconds(5))
        defer { Task { await client.close() } }
        let files = VMName(unchecked: "files1")
        let runs = try await eventually(within: 90) { (try? await client.machine(files))?.state == .running }
        let machines = try await client.machines()
        #expect(runs, "\(machines)")
        #expect(machines.map(\.machine.name.rawValue) == ["files1", "mail1"] && machines.allSatisfy { $0.owner?.rawValue == "n2" })
        let status = try await client.clusterStatus()
        #expect(status.votesPresent == 3 && status.votesTotal == 3 && status.secondsUntilStop == 90)
        #expect(try await client.events(after: 0).contains { $0.sentence.contains("kept for later releases") })
        #expect(try await client.migrations().contains { $0.order.vm == files })
        #expect(try Self.blocks(in: lab.backingFile(lun: 2)) == 2_048)
        _ = try await client.setPolicy(of: files, MachinePolicy(priority: .high))
    }

    /// Its disk lies 17 MiB into the volume, and has a number in every 512 bytes.
    private static func blocks(in disk: String) throws -> Int {
        let file = try FileHandle(forReadingFrom: URL(filePath: disk))
        defer { try? file.close() }
        try file.seek(toOffset: 17 << 20)
        let bytes = try file.read(upToCount: 1 << 20) ?? Data()
        return (0..<2_048).count { number in
            let text = "block " + String(String(100_000_000 + number).dropFirst()) + "\n"
            let start = bytes.startIndex + number * 512
            return bytes.count >= (number + 1) * 512 && bytes[start..<start + text.utf8.count].elementsEqual(text.utf8)
        }
    }
}

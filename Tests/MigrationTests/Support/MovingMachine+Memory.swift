import ClusterModel
import Foundation
import Lab
import LabTesting
import Testing

/// For a guest that was booted with `apus.memory`.
extension MovingMachine {
    /// The guest reports its memory check on the console, as soon as it has been resumed.
    func expectGoodMemory(on node: NodeName) async throws {
        func reports() throws -> Int { try console(on: node).text.components(separatedBy: "MEMORY ").count }
        let before = try reports()
        let continues = try await eventually(within: 60, every: 100) { try reports() > before + 1 }
        let text = try console(on: node).text
        try #require(continues && !text.contains("STALE") && !text.contains("Kernel panic"), "\(node): \(text.suffix(600))")
    }

    /// Migrates the VM, and expects that the stream was compressed and the guest's memory is intact.
    func expectCompressedMigration(_ order: MigrationOrder) async throws {
        let record = try await record(of: start(order), within: 120)
        try #require(record.outcome == .completed, "\(record)")
        #expect(try record.transferredBytes < #require(record.uncompressedBytes) / 10 * 9, "\(record)")
        let log = try String(contentsOfFile: stage.lab.node(record.source.rawValue).serviceLog, encoding: .utf8)
        let timeline = try #require(log.split(separator: "\n").last { $0.contains("switchover timeline") && $0.contains("\(record.id)") })
        #expect(timeline.contains("postCopy") == order.postCopy, "\(timeline)")
        try await expectGoodMemory(on: order.destination)
    }
}

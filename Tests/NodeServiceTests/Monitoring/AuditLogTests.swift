import ClusterAPI
import ClusterModel
import Foundation
import Logging
import TestSupport
import Testing

@testable import NodeMonitoring

@Suite("The audit log")
struct AuditLogTests {
    @Test("It rotates, survives a restart with an incomplete line, and finds words")
    func lifecycle() async throws {
        let directory = try TemporaryPath.directory("audit")
        let path = directory.path + "/audit.log"
        func makeLog() -> AuditLog {
            AuditLog(path: path, node: NodeName(unchecked: "n1"), fileBytes: 100_000, logger: Logger(label: "test"))
        }
        func record(_ user: String, _ action: String) -> AuditRecord {
            AuditRecord(time: Date(), user: user, address: nil, request: "POST /v1/machines", action: action, result: "done")
        }
        let first = makeLog()
        for number in 0..<5_000 { first.append(record("otto", String(number))) }
        let kept = await first.search(AuditQuery(limit: 5_000)).records.compactMap { Int($0.action) }
        let newest: [Int] = (0..<5_000).suffix(kept.count).reversed()
        #expect(kept == newest)
        #expect((500...2_000).contains(kept.count))

        try Data("{\"time\":".utf8).write(to: URL(filePath: path))
        let second = makeLog()
        second.append(record("anna", "Deleting\nweb"))
        let report = await second.search(AuditQuery(text: "WEB anna", limit: 5))
        #expect(report.records.map(\.action) == ["Deleting\nweb"])
        #expect(report.warnings.count == 1)
        #expect(await second.search(AuditQuery(limit: 3)).records.count == 3)
    }
}

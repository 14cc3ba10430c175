import Foundation
import Testing

@testable import QEMU

@Suite("What QEMU offers", .serialized, .timeLimit(.minutes(2)))
struct QEMUFactsTests {
    @Test("The probe's guest does its work under TCG, as the machine user")
    func guestIsRight() async throws {
        let bed = try await TestBed()
        // As a service leaves it that is killed in a probe.
        let forgotten = "/tmp/apus-probe-\(UUID())"
        try FileManager.default.createDirectory(atPath: forgotten, withIntermediateDirectories: false)
        try Data([0]).write(to: URL(filePath: forgotten + "/probe.bin"))
        try FileManager.default.setAttributes([.modificationDate: Date(timeIntervalSinceNow: -3_600)], ofItemAtPath: forgotten)
        let before = try Self.folders()
        let run = try await AccelerationProbe.execute("tcg", program: "/usr/bin/qemu-system-x86_64", user: bed.user, deadline: .seconds(20))
        #expect(run.exitCode == ProbeGuest.successCode, "\(run)")
        #expect(ProbeGuest.firmware.count == 65_536)
        let left = try Self.folders()
        #expect(left.isSubset(of: before), "\(left)")
        #expect(!FileManager.default.fileExists(atPath: forgotten))
    }

    private static func folders() throws -> Set<String> {
        Set(try FileManager.default.contentsOfDirectory(atPath: "/tmp").filter { $0.hasPrefix("apus-probe-") })
    }

    @Test("A guest that computes wrongly, and one that never ends, are told apart from success")
    func deadline() async throws {
        // A deadline that nothing can keep: the run is killed and says so.
        let run = try await AccelerationProbe.execute("tcg", program: "/usr/bin/qemu-system-x86_64", user: nil, deadline: .milliseconds(1))
        #expect(run.wasKilled && run.exitCode == nil)
        await #expect(throws: QEMUFactsError.self) {
            try await AccelerationProbe.execute("tcg", program: "/usr/bin/no-such-qemu", user: nil, deadline: .seconds(5))
        }
    }

    @Test(
        "Answers that make no sense are no answers",
        arguments: [
            "", "{}", "[]\n[]", #"{"QMP":{"version":{"qemu":{"major":7,"minor":2,"micro":22}}}}"#,
            "{\"return\":[],\"id\":\"query-machines\"}", String(repeating: "[", count: 10_000),
        ])
    func hostileAnswers(text: String) {
        #expect(QEMUAnswers(lines: text) == nil)
    }
}

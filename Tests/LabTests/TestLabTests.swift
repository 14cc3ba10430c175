import Foundation
import Lab
import LabTesting
import Testing

@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct TestLabTests {
    enum Ending: CaseIterable { case success, failedExpectation, thrownError }

    private static let intended: Comment = "This failure is part of the test."

    @Test(
        "A failed test keeps the logs as they were at the failure", .timeLimit(.minutes(2)),
        .filterIssues { !$0.comments.contains(TestLabTests.intended) }, arguments: Ending.allCases)
    func logs(_ ending: Ending) async throws {
        let prefix = LabPrefix(letter: "l").own
        do {
            try await withLab(try LabDescription(prefix: prefix, nodeCount: 1, owner: getpid())) { lab in
                let log = URL(filePath: try lab.node("n1").serviceLog)
                try Data("at the failure".utf8).write(to: log)
                if ending == .thrownError { throw CancellationError() }
                #expect(ending != .failedExpectation, Self.intended)
                try FileManager.default.removeItem(at: log)
            }
            #expect(ending != .thrownError)
        } catch is CancellationError { #expect(ending == .thrownError) }
        #expect(!LabBuilder.prefixes().contains(prefix))

        try FileManager.default.createDirectory(atPath: TestLab.logDirectory, withIntermediateDirectories: true)
        let names = try FileManager.default.contentsOfDirectory(atPath: TestLab.logDirectory).filter { $0.hasPrefix(prefix + "-") }
        let directories = names.map { TestLab.logDirectory + "/" + $0 }
        let logs = Set(directories.compactMap { FileManager.default.contents(atPath: "\($0)/\(prefix)/n1/apusd.log") })
        for directory in directories { try FileManager.default.removeItem(atPath: directory) }
        #expect(logs == (ending == .success ? [] : [Data("at the failure".utf8)]))
    }
}

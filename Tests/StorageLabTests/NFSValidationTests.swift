import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing
import Validation

@testable import ClusterTesting

/// Goal: the NFS tests of a validation find provoked faults, and leave only the files that were on the share before.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct NFSValidationTests {
    private static let tests = ["export", "locks", "coherence", "writes", "fencing"].map { "storage/nfs-\($0)" }
    private let mountPoint = LabShare.name.mountPoint

    @Test("Validation finds a different, a read-only and a missing share, and cleans up after a cancellation", .timeLimit(.minutes(8)))
    func faults() async throws {
        try await ClusterStage.run(nodes: 2, hasWitness: true, storage: .nfs) { stage in
            try await stage.lab.makeVolume()
            // The lab's share is not NFS, and its nodes have no fence device. The speed of writes depends on the host.
            var results = try await validate(stage)
            #expect(results.prefix(3).map(\.verdict) == [.warning, .pass, .pass], "\(results)")
            #expect(results[0].findings.allSatisfy { $0.reason.hasSuffix("is not NFS.") })
            #expect(results[3].findings.map(\.figures.count) == [1, 1] && results[4].complaints.count == 2)

            _ = try await validate(stage, cancels: true)

            let other = "/var/lib/apus/other-export"
            try await stage.shell.run("mkdir \(other) && mount --bind \(other) \(mountPoint)", on: 1)
            results = try await validate(stage)
            #expect(results.prefix(3).allSatisfy { $0.verdict == .failure }, "\(results)")
            #expect(results[0].complaints.contains { $0.reason.hasSuffix("different file systems.") })

            try await stage.shell.run("umount --lazy \(mountPoint) && mount --bind -o ro \(other) \(mountPoint)", on: 1)
            try await expectFailures("Read-only file system", stage)

            try await stage.shell.run("umount --lazy \(mountPoint) && umount --lazy \(mountPoint)", on: 1)
            try await expectFailures("not mounted", stage)
            try await stage.shell.run("test -z \"$(ls -A \(mountPoint))\"", on: 1)
        }
    }

    private func expectFailures(_ cause: String, _ stage: ClusterStage) async throws {
        for result in try await validate(stage).prefix(4) {
            #expect(result.findings.contains { $0.verdict == .failure && $0.subject.node == n2 && $0.reason.contains(cause) }, "\(result)")
        }
    }

    /// - Returns: The results, in the order of ``tests``.
    private func validate(_ stage: ClusterStage, cancels: Bool = false) async throws -> [TestResult] {
        let client = try stage.client(of: n1).waiting(.seconds(240))
        func files() throws -> [String] { try FileManager.default.contentsOfDirectory(atPath: stage.lab.hostPath(ofShareFile: mountPoint)) }
        var status = try await client.call(Endpoints.startValidation, body: StartValidationRequest(tests: Self.tests))
        while !status.isEnded {
            for try await next in try await client.follow(Endpoints.followValidation, status.id) {
                status = next
                if cancels, next.tests.count(where: { $0.state == .ended }) > 1 {
                    try await client.call(Endpoints.cancelValidation, next.id)
                }
            }
        }
        try await requireEventually(within: 120, "Test files remain on the share.") { try files() == ["apus-volumes"] }
        let results = try await client.call(Endpoints.validationReport, status.id).results
        return try Self.tests.map { test in try #require(results.first { $0.id.description == test }) }
    }
}

import ClusterModel
import Testing
import Validation

@testable import NodeValidation

@Suite("Validation of encryption")
struct EncryptionJudgeTests {
    @Test("The tools of this host pass the round trip")
    func roundTrip() async throws {
        let evidence = try await EncryptionQuestion.roundTrip()
        #expect(EncryptionChecks.finding(on: try NodeName("n1"), evidence).verdict == .pass, "\(evidence)")
    }

    @Test("A failure names the node and the cause")
    func failure() throws {
        let finding = EncryptionChecks.finding(on: try NodeName("n2"), .init(problem: "Encryption needs cryptsetup."))
        #expect(finding.verdict == .failure)
        #expect(finding.reason == "n2 cannot encrypt disks. Encryption needs cryptsetup.")
    }
}

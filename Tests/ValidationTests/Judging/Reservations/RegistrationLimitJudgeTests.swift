import ClusterModel
import SCSI
import Testing
import Validation

@testable import NodeValidation

@Test(
    "A registration limit fails, warns or passes by the session that the array refuses",
    arguments: [(0, Verdict.failure), (1, .warning), (2, .pass)])
func registrationLimit(session: Int, verdict: Verdict) {
    let party = ReservationParty(NodeName(unchecked: "n3"), number: session, key: ReservationKey(rawValue: 1), hasOwnSession: true)
    let finding = RegistrationLimitTests.judge(DiskID("naa.1"), accepted: 5, refusal: (party, "Full."))
    #expect(finding.verdict == verdict && finding.reason.contains("after accepting 5"))
}

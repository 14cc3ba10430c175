import ISCSI
import TestSupport
import Testing

@Suite("Closing another iSCSI session", .timeLimit(.minutes(1)))
struct ReinstatementTests {
    @Test("Only the session with the same name and ISID ends, with and without CHAP", arguments: [true, false])
    func closeSession(usesCHAP: Bool) async throws {
        try await TestSAN.with([.init(serial: "A")]) { san in
            var target = san.target()
            if !usesCHAP {
                _ = try await san.administer("--mode", "account", "--op", "unbind", "--tid", "1", "--user", TestSAN.user)
                target.credentials = nil
            }
            // The first has the format of open-iscsi.
            let identities = [try #require(ISCSISessionIdentity(rawValue: 0x0002_3d00_0001)), ISCSISessionIdentity()]
            var sessions: [ISCSISession] = []
            for identity in identities { sessions.append(try await ISCSISession.open(target, identity: identity)) }
            for (index, identity) in identities.enumerated() {
                #expect(sessions[index].loss == nil)
                try await ISCSISession.closeSession(to: target, identity: identity)
                try await requireEventually(within: 120, every: 10) { sessions[index].loss != nil }
            }
        }
    }
}

import ClusterModel
import Foundation
import Logging
import TestSupport
import Testing

@testable import Membership

/// Goal: a member ends when it is told to, whatever its own duties wait for.
///
/// Without Corosync nothing is ever committed. So a change that a duty asks for is still without an answer when the member is to end; node
/// services that stopped in such a moment hung, and with them the end of their cluster.
@Suite("The end of a member", .timeLimit(.minutes(1)))
struct MemberEndTests {
    final class Silence: MemberDelegate {
        func standingChanged(_ standing: MembershipStanding, _ state: ClusterState) {}
        func openWitness(_ witness: Witness, cluster: UUID) async throws -> WitnessPort? { nil }
    }

    @Test("A change that it asked for itself, and that nobody answers, does not keep it")
    func endsWhileWaiting() async throws {
        let folder = try TemporaryPath.directory("member")
        let (id, name) = (try #require(NodeID(rawValue: 1)), try NodeName("n1"))
        let member = try await ClusterMember(
            settings: MemberSettings(cluster: UUID(), node: id, name: name, storeFolder: folder.path, corosyncFolder: folder.path),
            seed: nil,
            delegate: Silence(), logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })

        let (ended, end) = AsyncStream<Void>.makeStream()
        let run = Task {
            await member.run()
            end.yield()
        }
        // The member's own duties ask in the same way.
        let note = EventNote(node: nil, severity: .information, cause: nil, sentence: "Never committed.")
        let asker = Task { () async -> MembershipError? in
            do throws(MembershipError) {
                try await member.force(.noteEvent(note: note), requestedBy: "a test", within: .seconds(600))
            } catch {
                return error
            }
            return nil
        }
        try await requireEventually(within: 120, every: 5) { await member.isAsked }
        run.cancel()
        // Nil when the time of the test is over.
        #expect(await ended.first { _ in true } != nil, "the member goes on")
        #expect(await asker.value == .ended(node: name))
    }
}

import Foundation
import TestSupport
import Testing

@testable import QEMU

@Suite(.timeLimit(.minutes(1)))
struct ProcessActivityTests {
    @Test("A deadline is renewed for a busy process, up to its limit, and not for an idle one", arguments: [true, false])
    func renewal(isBusy: Bool) async throws {
        let process = try startProgram(["/bin/sh", "-c", "while :; do :; done"])
        defer { kill(process.processIdentifier, SIGKILL) }
        if !isBusy { try #require(kill(process.processIdentifier, SIGSTOP) == 0) }
        var deadline = ProgressDeadline(for: process.processIdentifier, timeout: .milliseconds(500), periods: 3)
        try await requireEventually(within: 120, every: 10) { deadline.hasExpired() }
        #expect(deadline.elapsedSeconds == (isBusy ? 1.5 : 0.5))
    }
}

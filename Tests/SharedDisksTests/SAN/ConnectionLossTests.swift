import CISCSI
import Foundation
import ISCSI
import SCSI
import TestSupport
import Testing

/// Goal: the owner of a broken connection finds its commands still in flight. `apus-diskd` relies on that to reset the LUN.
@Suite("A broken iSCSI connection", .timeLimit(.minutes(1)))
struct ConnectionLossTests {
    private func serve(_ connection: SessionConnection, until isDone: () -> Bool) async throws {
        try await requireEventually(within: 60, every: 5) {
            var interest = connection.interest
            if !isDone(), poll(&interest, 1, 0) > 0 { connection.exchange(interest.revents) }
            return isDone()
        }
    }

    @Test("Commands and resets end when the connection is closed, and not before") func completions() async throws {
        try await TestSAN.with([.init(serial: "A")]) { san in
            let connection = try SessionConnection(to: san.target(), as: ISCSISessionIdentity())
            try await serve(connection) { connection.loginOutcome() != nil }
            try connection.loginOutcome()?.get()
            #expect(fcntl(connection.interest.fd, F_GETFD) == FD_CLOEXEC)
            try await san.cutLink()
            let command = SessionCommand()
            var responses: [TaskManagementResponse?] = []
            let isResetSent = connection.resetLogicalUnit(lunOne) { responses.append($0) }
            let isSent = connection.send(command, SCSICommand.synchronizeCache16.descriptorBlock, on: lunOne, memory: nil, .none)
            try #require(isResetSent && isSent)
            connection.exchange(0)
            try #require(shutdown(connection.interest.fd, Int32(SHUT_RDWR)) == 0)
            try await serve(connection) { connection.loss != nil }
            #expect(!command.isOver && responses.isEmpty)
            connection.close()
            #expect(command.isOver && responses == [nil])
        }
    }
}

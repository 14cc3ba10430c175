import Foundation
import Processes

/// How a short run of QEMU, or of another program of the host, went.
struct QEMURun: Sendable {
    var exitCode: Int32?
    var output: String
    var errors: String
    /// It did not end by itself in time and was killed.
    var wasKilled: Bool

    /// Runs QEMU as a child, as `user` if one is given, and waits for its end.
    ///
    /// - Throws: ``QEMUFactsError/notStarted(program:reason:)``.
    static func run(
        _ program: String, _ arguments: [String], input: String, user: MachineUser?, deadline: Duration
    ) async throws(QEMUFactsError) -> QEMURun {
        guard access(program, X_OK) == 0 else { throw .notStarted(program: program, reason: systemMessage(errno)) }
        var command = [program] + arguments
        if let user {
            // setpriv(1) changes the user, and not swift-subprocess (1.0.2): it would call setgroups(3) and its like between fork and
            // execve, where they can wait for ever for a lock that a thread of ours held at the fork.
            let groups = user.groups.isEmpty ? ["--clear-groups"] : ["--groups", user.groups.map(String.init).joined(separator: ",")]
            command =
                ["/usr/bin/setpriv", "--reuid", "\(user.userID)", "--regid", "\(user.groupID)"] + groups
                + ["--no-new-privs", "--inh-caps=-all", "--"] + command
        }
        let qemu = Program(command, timeout: deadline, termination: .immediate, environment: Program.systemEnvironment)
        do {
            let result = try await qemu.run(input: input)
            let wasKilled = result.exitCode > 128
            return QEMURun(exitCode: wasKilled ? nil : result.exitCode, output: result.output, errors: result.errors, wasKilled: wasKilled)
        } catch { throw .notStarted(program: program, reason: "\(error)") }
    }
}

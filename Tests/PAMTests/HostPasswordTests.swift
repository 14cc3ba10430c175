import Foundation
import PAM
import TestSupport
import Testing

@Suite("Passwords of the host")
struct HostPasswordTests {
    /// Rules that ask a program, which knows one password.
    private static func withRules<Value>(_ body: (HostPasswords) async throws -> Value) async throws -> Value {
        let folder = try TemporaryPath.directory("pam")
        let program = folder.path + "/check"
        // pam_exec(8) hands over the password with a zero at its end.
        try writeScript("#!/bin/sh\n[ \"$PAM_USER:$(tr -d '\\0')\" = 'anna:correct horse' ]\n", to: program)
        // By itself pam_exec calls a refusal an error of the system.
        let rules = """
            auth [success=1 default=ignore] pam_exec.so quiet expose_authtok \(program)
            auth requisite pam_deny.so
            auth required pam_permit.so
            account required pam_permit.so

            """
        try Data(rules.utf8).write(to: URL(filePath: folder.path + "/apus"))
        return try await body(HostPasswords(folder: folder.path))
    }

    @Test("PAM decides")
    func right() async throws {
        try await Self.withRules { passwords in
            var answers: [Bool] = []
            for (user, password) in [("anna", "correct horse"), ("anna", "wrong"), ("bob", "correct horse")] {
                answers.append(try await passwords.isRight(password, of: user))
            }
            #expect(answers == [true, false, false])
        }
    }

    @Test("An account that is locked later is found out without its password, and a silent host locks nobody out")
    func accounts() async throws {
        let folder = try TemporaryPath.directory("pam")
        func write(_ account: String) throws {
            try Data("auth required pam_deny.so\naccount required \(account)\n".utf8).write(to: URL(filePath: folder.path + "/apus"))
        }
        let accounts = HostAccounts(HostPasswords(folder: folder.path), interval: .zero)
        #expect(await accounts.isOpen("anna"))
        try write("pam_permit.so")
        #expect(await accounts.isOpen("anna"))
        try write("pam_deny.so")
        #expect(await !accounts.isOpen("anna"))
        try FileManager.default.removeItem(atPath: folder.path + "/apus")
        #expect(await !accounts.isOpen("anna"))
    }

    @Test("Without rules nobody gets in, and it is said what to write")
    func noRules() async {
        let error = await #expect(throws: HostPasswordError.self) {
            try await HostPasswords(folder: "/nonexistent").isRight("a", of: "anna")
        }
        #expect(error.map { "\($0)".contains("/nonexistent/apus") } == true)
    }
}

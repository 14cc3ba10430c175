import Foundation
import Lab
import LabTesting
import Testing

/// Uses the port of the web console with curl, as a program does.
extension ConsoleStage {
    struct Reply {
        var status: Int
        /// The headers and the body.
        var text: String

        /// The header that continues the session of a sign-in.
        var session: String {
            get throws { "Cookie: \(try #require(text.firstMatch(of: /__Host-apus-\d+=[^;]+/), "\(text)").0)" }
        }
    }

    /// The command that requests a path below /v1/.
    func curl(_ path: String, _ options: [String], at node: String = "n1") throws -> [String] {
        ["curl", "--silent", "--insecure", "--include", "--no-buffer"] + options + [
            try address(at: node).replacing("#/", with: "v1/" + path)
        ]
    }

    func get(_ path: String, with header: String, at node: String = "n1") async throws -> Reply {
        try await send(curl(path, ["--header", header], at: node))
    }

    func postSignIn(_ user: String, password: String, at node: String = "n1") async throws -> Reply {
        let body = try JSONEncoder().encode(["user": user, "password": password])
        return try await send(curl("session", ["--json", String(decoding: body, as: UTF8.self)], at: node))
    }

    private func send(_ command: [String]) async throws -> Reply {
        let text = try await lab.client.check(command, seconds: 90)
        return Reply(status: try #require(text.prefixMatch(of: /HTTP\S+ (\d+)/).flatMap { Int($0.1) }, "\(text)"), text: text)
    }
}

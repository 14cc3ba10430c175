import ClusterModel
import Foundation
import Lab

@testable import ClusterTesting

/// A REST server for restic, in the network of the lab's SAN.
struct BackupServer: Sendable {
    static let address = "rest:http://10.72.0.254:8123/apus"
    static let login = BackupLogin(user: "apus", password: Secret("fir-tree"))
    private let san: LabMember
    /// Where it keeps what it gets: in memory, and seen only at the SAN.
    private static let folder = "/run/backups"

    /// Serves for as long as `body` runs.
    static func with(_ lab: Lab, _ body: (BackupServer) async throws -> Void) async throws {
        let server = BackupServer(san: try lab.member("san"))
        try await server.run("mkdir -p \(folder); mount -t tmpfs -o size=2G none \(folder)")
        let words = ["--addr", "10.72.0.254:8123", "--user", login.user, "--pass", login.password.exposed, "--rc", "--rc-no-auth", folder]
        let process = try server.san.start(["rclone", "serve", "restic"] + words, seconds: 3_000)
        try await withCleanup {
            try await server.run("for try in $(seq 150); do curl -so /dev/null 10.72.0.254:8123 && exit; sleep 0.2; done; exit 1")
            try await body(server)
        } cleanup: {
            server.hang(false)
            process.terminate()
            _ = try await process.result()
            try await server.run("umount --lazy \(folder)")
        }
    }

    private func run(_ line: String) async throws { try await san.check(["sh", "-c", line]) }

    /// - Parameter rate: As rclone takes it: `2M` bytes a second, or `off`.
    func limit(to rate: String) async throws { try await run("rclone rc core/bwlimit rate=\(rate)") }
    func hang(_ isOn: Bool) { for process in san.processes(named: "rclone") { kill(process, isOn ? SIGSTOP : SIGCONT) } }
    func fill(_ isOn: Bool) async throws {
        let used = "$(df --output=used -k \(Self.folder) | tail -1 | tr -d ' ')k"
        try await run("mount -o remount,size=\(isOn ? used : "2G") \(Self.folder)")
    }
}

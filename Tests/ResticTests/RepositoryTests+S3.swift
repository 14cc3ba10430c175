import ClusterModel
import Foundation
import Restic
import Subprocess
import Testing

/// Goal: the region, the bucket lookup and the proxy take effect on a real S3 server, and wrong settings are explained.
extension RepositoryTests {
    private static let minio = "/var/cache/apus-lab/minio/bin/minio"
    private static let hasS3Server = [minio, "/usr/bin/tinyproxy"].allSatisfy { FileManager.default.isExecutableFile(atPath: $0) }

    /// MinIO in the region north-1, and a proxy that requires a login and forwards all requests to MinIO.
    private struct S3Server {
        let directory: String
        let port = Int.random(in: 20_000..<30_000)
        var proxyPort: Int { port + 1 }

        func repository(
            region: String? = "north-1", lookup: S3Settings.BucketLookup = .dns, secret: String = "fir-tree",
            proxyPassword: String? = "pine-cone"
        ) -> ResticRepository {
            // restic uses no proxy for `localhost` or a loopback address.
            ResticRepository(
                location: "s3:http://s3.localhost:\(port)/backups/apus", key: Secret("oak"),
                login: BackupLogin(user: "apus", password: Secret(secret)),
                s3: S3Settings(region: region, bucketLookup: lookup, proxy: "http://127.0.0.1:\(proxyPort)"),
                proxyLogin: proxyPassword.map { BackupLogin(user: "anna", password: Secret($0)) }, cache: directory + "/cache")
        }

        func proxyLog() throws -> String { try String(contentsOfFile: directory + "/proxy.log", encoding: .utf8) }
    }

    private func withS3Server(_ body: (S3Server) async throws -> Void) async throws {
        try await withStage { stage in
            let server = S3Server(directory: stage.folder)
            let configuration = """
                Listen 127.0.0.1
                Port \(server.proxyPort)
                BasicAuth anna pine-cone
                Upstream http 127.0.0.1:\(server.port)
                LogLevel Connect
                LogFile "\(stage.folder)/proxy.log"

                """
            try configuration.write(toFile: stage.folder + "/proxy.conf", atomically: false, encoding: .utf8)
            let minio = [
                "MINIO_ROOT_USER=apus", "MINIO_ROOT_PASSWORD=fir-tree", "MINIO_BROWSER=off", "MINIO_UPDATE=off",
                "MINIO_SITE_REGION=north-1", "MINIO_DOMAIN=s3.localhost", "HOME=\(stage.folder)",
                Self.minio, "server", "--address", "127.0.0.1:\(server.port)", "\(stage.folder)/served",
            ]
            try await withThrowingTaskGroup(of: Void.self) { group in
                defer { group.cancelAll() }
                for command in [minio, ["tinyproxy", "-d", "-c", stage.folder + "/proxy.conf"]] {
                    group.addTask { _ = try await Subprocess.run(.name("env"), arguments: Arguments(command), output: .discarded) }
                }
                let probe = "curl -sf --noproxy '' -x anna:pine-cone@127.0.0.1:\(server.proxyPort) 127.0.0.1:\(server.port)"
                _ = try await shell("for try in $(seq 150); do \(probe)/minio/health/cluster && exit; sleep 0.2; done; exit 1", stage)
                try await body(server)
            }
        }
    }

    @Test("an S3 server behind a proxy stores, prunes, checks and restores backups", .enabled(if: hasS3Server, "Run: Lab/setup.sh s3"))
    func s3() async throws {
        try await withS3Server { server in
            let stage = Stage(folder: server.directory, repository: server.repository(), stranger: server.repository(secret: "guessed-it"))
            try await exercise(stage, rejection: "rejected the login") { try await stage.repository.create() }
            let pathRequest = "http://s3.localhost:\(server.port)/backups/apus/config"
            let log = try server.proxyLog()
            #expect(log.contains("http://backups.s3.localhost:\(server.port)/apus/config") && !log.contains(pathRequest))
            try await server.repository(region: nil, lookup: .path).open()
            #expect(try server.proxyLog().contains(pathRequest))

            let failures = [
                (server.repository(region: "south-1"), "--region"), (server.repository(proxyPassword: nil), "--proxy-user"),
                (server.repository(proxyPassword: "guessed:it@/"), "--proxy-user"),
                (server.repository(region: nil, proxyPassword: nil), "--proxy-user"),
            ]
            for (repository, remedy) in failures {
                let error = try await #require(throws: ResticError.self) { try await repository.backups() }
                #expect(error.kind == .other && error.description.contains(remedy) && !error.description.contains("guessed"), "\(error)")
            }
        }
    }
}

import ClusterModel
import Foundation
import Restic
import Subprocess
import Testing

/// Goal: the whole life of a repository works on real SFTP and S3 servers.
extension RepositoryTests {
    func exercise(_ stage: Stage, rejection: String, create: () async throws -> Void) async throws {
        let missing = await #expect(throws: ResticError.self) { try await stage.repository.open() }
        #expect(missing?.kind == .noRepository, "\(missing.debugDescription)")
        try await create()
        let refusal = await #expect(throws: ResticError.self) { try await stage.stranger.open() }
        #expect(refusal?.description.contains(rejection) == true, "\(refusal.debugDescription)")
        for seed in [1, 2] as [UInt8] {
            _ = try await add(Self.disk(seed), to: stage, at: Date(timeIntervalSince1970: 1_800_000_000 + Double(seed)))
        }
        let backups = try await stage.repository.backups()
        try await stage.repository.forget([backups[0].id])
        try await stage.repository.prune()
        #expect(try await stage.repository.check(part: 1, of: 1, scratch: stage.folder + "/scratch") == ResticRepository.Damage())
        #expect(try await restore(backups[1], byteCount: Self.disk(2).count, from: stage) == Self.disk(2))
    }

    @Test("an SFTP server takes, prunes, checks and restores backups, and an unknown SSH key is explained")
    func sftp() async throws {
        try await withStage { local in
            let (port, folder) = (Int.random(in: 20_000..<30_000), local.folder)
            _ = try await shell(
                """
                cd \(folder); mkdir served
                for name in host known unknown; do
                  ssh-keygen -q -t ecdsa -N '' -f $name
                  printf 'IdentityFile %s\\nIdentitiesOnly yes\\nUserKnownHostsFile %s\\n' $PWD/$name $PWD/hosts >$name.conf
                done
                echo "[127.0.0.1]:\(port) $(cat host.pub)" >hosts
                """, local)
            let words = [
                "serve", "sftp", "--addr", "127.0.0.1:\(port)", "--key", folder + "/host", "--authorized-keys", folder + "/known.pub",
            ]
            let server = Task {
                try await Subprocess.run(
                    .name("rclone"), arguments: Arguments(words + ["--dir-cache-time", "0s", folder + "/served"]), output: .discarded)
            }
            defer { server.cancel() }
            _ = try await shell(
                "for try in $(seq 100); do ssh-keyscan -p \(port) 127.0.0.1 | grep -q . && exit; sleep 0.2; done; exit 1", local)
            func repository(_ name: String) -> ResticRepository {
                ResticRepository(
                    location: "sftp://apus@127.0.0.1:\(port)//apus", key: Secret("oak"), cache: folder + "/cache",
                    sshConfiguration: "\(folder)/\(name).conf")
            }
            try await exercise(
                Stage(folder: folder, repository: repository("known"), stranger: repository("unknown")), rejection: "SSH key"
            ) {
                // rclone ends a session without an exit status, which fails `restic init` only.
                _ = try await shell("RESTIC_PASSWORD=oak restic -r \(folder)/served/apus init", local)
            }
        }
    }
}

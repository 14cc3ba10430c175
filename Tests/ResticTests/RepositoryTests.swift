import ClusterModel
import DiskImages
import Foundation
import NBDClient
import Restic
import Subprocess
import TestSupport
import Testing

/// Goal: a disk comes back byte for byte, also with restic and tar alone, and what has not changed is not stored again.
@Suite("A repository of restic", .serialized, .timeLimit(.minutes(3)), .enabled(if: geteuid() == 0, "Mounting needs root."))
struct RepositoryTests {
    static let piece = 4 << 20
    static let plan = BackupPlanName(unchecked: "nightly")
    static let machine = VMDefinition.sample("web1", memoryMiB: 512, disks: [VMDisk(name: "root", byteCount: UInt64(disk(1).count))])

    /// Zeros, then pieces of their own, and a last one that is not whole.
    static func disk(_ seed: UInt8) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: 5 * piece + (1 << 20))
        for place in stride(from: 2 * piece, to: bytes.count, by: 97) { bytes[place] = UInt8(truncatingIfNeeded: place >> 8) }
        bytes[3 * piece + 5] = seed
        return bytes
    }

    struct Stage {
        var folder: String
        var repository: ResticRepository
        var stranger: ResticRepository

        /// Replaces `create()`. `restic init` makes a key that costs each restic call half a second, and this one has scrypt's N=16.
        func copyEmptyRepository() throws {
            try FileManager.default.copyItem(atPath: Checkout.url("Tests/ResticTests/EmptyRepository").path, toPath: repository.location)
            for name in ["data", "index", "locks", "snapshots"] {
                try FileManager.default.createDirectory(atPath: repository.location + "/" + name, withIntermediateDirectories: false)
            }
        }
    }
    func withStage(_ body: (Stage) async throws -> Void) async throws {
        let folder = try TemporaryPath.directory("restic", in: "/tmp")
        func repository(_ key: String) -> ResticRepository {
            ResticRepository(location: folder.path + "/repository", key: Secret(key), cache: folder.path + "/cache")
        }
        try await body(Stage(folder: folder.path, repository: repository("fir-tree"), stranger: repository("oak")))
    }

    /// Backs up a disk with these bytes.
    ///
    /// - Returns: How much of it was read.
    func add(_ bytes: [UInt8], to stage: Stage, at date: Date, isIncremental: Bool = true) async throws -> UInt64 {
        try await add(MemoryDisk(bytes), to: stage, at: date, isIncremental: isIncremental)
    }

    func add(_ disk: MemoryDisk, to stage: Stage, at date: Date, isIncremental: Bool = true) async throws -> UInt64 {
        let socket = stage.folder + "/disk.sock"
        let last = isIncremental ? try await stage.repository.backups(of: Self.machine.id).last : nil
        try await ImageSocket.serve(disk, at: socket, for: 0) {
            let reader = try await FileCalls(about: socket).run { try NBDReader(path: socket, user: 0) }
            _ = try await stage.repository.add(
                ["root": reader], after: last, definition: "name: web1\n", of: Self.machine, asOf: date, by: Self.plan,
                at: stage.folder + "/pieces"
            ) { _ in }
        }
        #expect(!FileManager.default.fileExists(atPath: stage.folder + "/pieces"), "Nothing stays mounted.")
        return disk.readByteCount
    }

    /// What a person does who has nothing but restic and the key.
    func shell(_ line: String, _ stage: Stage) async throws -> Data {
        let ended = try await Subprocess.run(
            .name("sh"), arguments: ["-c", line],
            environment: .custom([
                "PATH": "/usr/bin:/bin", "RESTIC_PASSWORD": "fir-tree", "RESTIC_REPOSITORY": stage.repository.location,
                "RESTIC_CACHE_DIR": stage.folder + "/cache",
            ]), output: .data(limit: 64 << 20), error: .string(limit: 64 << 10))
        try #require(ended.terminationStatus.isSuccess, "\(line): \(ended.standardError)")
        return ended.standardOutput
    }

    @Test("two backups: what they hold comes back, by Apus and by hand; the second reads again only what is new")
    func roundTrip() async throws {
        try await withStage { stage in
            #expect(try await stage.repository.create() == stage.repository.open())
            let (first, second) = (Date(timeIntervalSince1970: 1_800_000_000), Date(timeIntervalSince1970: 1_800_086_400))
            _ = try await add(Self.disk(1), to: stage, at: first)
            let size = try await shell("du -sb $RESTIC_REPOSITORY | cut -f1", stage)
            let read = try await add(Self.disk(2), to: stage, at: second)
            let grown = try await shell("du -sb $RESTIC_REPOSITORY | cut -f1", stage)
            // All is looked at once, and one piece is read by restic.
            let whole = UInt64(Self.disk(2).count)
            #expect(read > whole && read <= whole + UInt64(Self.piece) + 4_096, "\(read) of \(whole)")
            let sizes = [size, grown].compactMap {
                Int(String(decoding: $0, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines))
            }
            #expect(sizes.count == 2 && sizes[1] - sizes[0] < 2 << 20, "\(sizes)")

            let known = try await stage.repository.backups(of: Self.machine.id)
            #expect(known.map(\.date) == [first, second] && known.allSatisfy { $0.machine == Self.machine.name && $0.plan == Self.plan })
            #expect(try await stage.repository.backups(of: UUID()).isEmpty)
            for (backup, seed) in [(known[0], 1 as UInt8), (known[1], 2)] {
                let bytes = try await stage.repository.reading(backup, at: stage.folder + "/open") { open in
                    #expect(open.definition == "name: web1\n")
                    let disk = try await open.disk("root", byteCount: whole)
                    #expect(await disk.run(at: 0) == ImageRun(isZero: true, end: UInt64(2 * Self.piece)))
                    #expect(await !disk.run(at: UInt64(3 * Self.piece)).isZero)
                    await #expect(throws: ImageProblem.self) { try await open.disk("root", byteCount: whole + (1 << 20)) }
                    // Over the edges of pieces.
                    var bytes: [UInt8] = []
                    while bytes.count < Int(whole) {
                        bytes += try await disk.read(at: UInt64(bytes.count), count: min(3 << 20, Int(whole) - bytes.count))
                    }
                    return bytes
                }
                #expect(bytes == Self.disk(seed))
                // As the manual says it.
                let byHand = try await shell("restic dump --archive tar \(backup.id) /root | tar -xO", stage)
                #expect([UInt8](byHand) == Self.disk(seed))
            }
            try await stage.repository.forget([known[0].id])
            try await stage.repository.prune()
            #expect(try await stage.repository.backups().map(\.id) == [known[1].id])
            _ = try await shell("restic check --read-data", stage)
        }
    }

    @Test("a disk that cannot be read makes no backup, and keeps the ones before")
    func broken() async throws {
        try await withStage { stage in
            try stage.copyEmptyRepository()
            _ = try await add(Self.disk(1), to: stage, at: Date(timeIntervalSince1970: 1_800_000_000))
            let disk = MemoryDisk(Self.disk(2), failsAt: UInt64(4 * Self.piece))
            let socket = stage.folder + "/disk.sock"
            await #expect(throws: (any Error).self) {
                try await ImageSocket.serve(disk, at: socket, for: 0) {
                    let reader = try await FileCalls(about: socket).run { try NBDReader(path: socket, user: 0) }
                    return try await stage.repository.add(
                        ["root": reader], after: nil, definition: "", of: Self.machine, asOf: Date(), by: Self.plan,
                        at: stage.folder + "/pieces"
                    ) { _ in }
                }
            }
            let contents = try await stage.repository.contents()
            #expect(contents.backups.count == 1 && contents.void.count == 2, "\(contents)")
            try await stage.repository.forget(contents.void)
            #expect(try await stage.repository.contents().void.isEmpty)
        }
    }

    @Test("a server that only appends takes backups and documents from who has its password, and lets nothing be deleted")
    func server() async throws {
        try await withStage { local in
            let (port, password) = (Int.random(in: 20_000..<30_000), "f:r@t/ree 1")
            try FileManager.default.createDirectory(atPath: local.folder + "/served", withIntermediateDirectories: true)
            let words = [
                "serve", "restic", "--addr", "127.0.0.1:\(port)", "--append-only", "--user", "apus", "--pass", password,
                local.folder + "/served",
            ]
            let server = Task { try await Subprocess.run(.name("rclone"), arguments: Arguments(words), output: .discarded) }
            defer { server.cancel() }
            func repository(_ password: String) -> ResticRepository {
                ResticRepository(
                    location: "rest:http://127.0.0.1:\(port)/apus", key: Secret("oak"),
                    login: BackupLogin(user: "apus", password: Secret(password)),
                    cache: local.folder + "/cache")
            }
            let stage = Stage(folder: local.folder, repository: repository(password), stranger: repository("guessed"))
            _ = try await shell("for try in $(seq 100); do curl -so /dev/null 127.0.0.1:\(port) && break; sleep 0.2; done", local)
            #expect(try await stage.repository.create() == stage.repository.open())
            let wrong = await #expect(throws: ResticError.self) { try await stage.stranger.open() }
            #expect(
                wrong?.description.contains("rejected the login") == true && wrong?.description.contains("guessed") == false,
                "\(wrong.debugDescription)")

            _ = try await add(Self.disk(1), to: stage, at: Date(timeIntervalSince1970: 1_800_000_000))
            try await stage.repository.add(.configuration, Data("{}".utf8), of: UUID(), by: Self.plan, at: stage.folder + "/pieces")
            let contents = try await stage.repository.contents()
            #expect(try await stage.repository.read(#require(contents.documents.first)) == Data("{}".utf8))
            let refusal = await #expect(throws: ResticError.self) { try await stage.repository.forget(contents.backups.map(\.id)) }
            #expect(refusal?.description.contains("--append-only") == true, "\(refusal.debugDescription)")
            #expect(try await stage.repository.backups().count == 1)
        }
    }

    @Test("another key, another folder and other files are told from each other")
    func mistakes() async throws {
        try await withStage { stage in
            let missing = await #expect(throws: ResticError.self) { try await stage.repository.open() }
            #expect(missing?.description.contains("mount it there") == true)
            try await stage.repository.create()
            let wrong = await #expect(throws: ResticError.self) { try await stage.stranger.open() }
            #expect(wrong?.description.contains("a different key") == true, "\(wrong.debugDescription)")
            try Data().write(to: URL(filePath: stage.folder + "/note"))
            let busy = ResticRepository(location: stage.folder, key: Secret("x"), cache: stage.folder + "/cache")
            let full = await #expect(throws: ResticError.self) { try await busy.create() }
            #expect(full?.description.contains("other files") == true)
        }
    }
}

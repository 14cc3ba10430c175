import ClusterModel
import Foundation
import Restic
import Subprocess
import Testing

/// Goal: damage is found and healed, an incomplete backup is recognized, and dead locks block nothing.
extension RepositoryTests {
    private static let night = Date(timeIntervalSince1970: 1_800_000_000)

    private static func randomDisk(mebibytes: Int) throws -> [UInt8] {
        let file = try FileHandle(forReadingFrom: URL(filePath: "/dev/urandom"))
        return [UInt8](try #require(try file.read(upToCount: mebibytes << 20)))
    }

    /// Reads the disk of a backup; `midway` runs after the backup is mounted.
    func restore(
        _ backup: ResticRepository.Backup, byteCount: Int, from stage: Stage, midway: @escaping @Sendable () async throws -> Void = {}
    ) async throws -> [UInt8] {
        try await stage.repository.reading(backup, at: stage.folder + "/open") { open in
            let disk = try await open.disk("root", byteCount: UInt64(byteCount))
            try await midway()
            return try await disk.read(at: 0, count: byteCount)
        }
    }

    @Test("a check names the damaged backup, spares one that shares its pack file, and the next backup heals it")
    func corruptPack() async throws { try await damage(isLost: false) }

    @Test("a check names the backups of a lost pack file, and the next backup heals them")
    func lostPack() async throws { try await damage(isLost: true) }

    private func damage(isLost: Bool) async throws {
        try await withStage { stage in
            func check() async throws -> ResticRepository.Damage {
                try await stage.repository.check(part: 1, of: 1, scratch: stage.folder + "/scratch")
            }
            try stage.copyEmptyRepository()
            let disk = try Self.randomDisk(mebibytes: 12)
            _ = try await add(disk, to: stage, at: Self.night)
            // One backup for each piece of that disk, without new data.
            for piece in 0..<3 {
                _ = try await add(Array(disk[piece * Self.piece..<(piece + 1) * Self.piece]), to: stage, at: Self.night + Double(piece + 1))
            }
            let backups = try await stage.repository.backups()
            #expect(try await check() == ResticRepository.Damage())
            let fault = isLost ? "rm $pack" : "printf rot | dd of=$pack bs=1 seek=$(($(stat -c %s $pack) / 2)) conv=notrunc"
            _ = try await shell("pack=$(ls -S $RESTIC_REPOSITORY/data/*/* | head -1); \(fault)", stage)
            let damage = try await check()
            #expect(damage.snapshots.contains(backups[0].id) && damage.packs.isEmpty && damage.repairProblem == nil, "\(damage)")
            #expect(isLost || damage.snapshots.count == 2, "\(damage)")
            #expect(try await check() == damage, "The damage is reported until it is healed.")
            _ = try await add(disk, to: stage, at: Self.night + 9, isIncremental: false)
            #expect(try await check() == ResticRepository.Damage())
            #expect(try await restore(backups[0], byteCount: disk.count, from: stage) == disk)
        }
    }

    @Test("a snapshot that lacks a file is incomplete, although nothing declared it void")
    func truncated() async throws {
        try await withStage { stage in
            try stage.copyEmptyRepository()
            _ = try await add(Self.disk(1), to: stage, at: Self.night)
            let disk = MemoryDisk(Self.disk(2), failsAt: UInt64(4 * Self.piece))
            await #expect(throws: (any Error).self) { try await add(disk, to: stage, at: Self.night + 1) }
            // A service that dies cannot write this note.
            _ = try await shell(
                #"restic forget $(restic snapshots --json | sed 's/},{/\n/g' | grep voids= | grep -o '"id":"[0-9a-f]*' | cut -c7-)"#, stage)
            var verdicts: [Bool] = []
            for backup in try await stage.repository.backups() { verdicts.append(try await stage.repository.isComplete(backup)) }
            #expect(verdicts == [true, false])
        }
    }

    @Test("the lock of a host that is off is removed, and a restore ignores locks")
    func locks() async throws {
        try await withStage { stage in
            try stage.copyEmptyRepository()
            for second in 0...1 { _ = try await add(Self.disk(1), to: stage, at: Self.night + Double(second)) }
            let backups = try await stage.repository.backups()
            // `check` takes the exclusive lock, then blocks on a pack file that is a pipe.
            _ = try await shell(
                """
                cd $RESTIC_REPOSITORY; pack=$(ls -S data/*/* | head -1); mv $pack ../pack; mkfifo $pack
                unshare --uts sh -c 'hostname n9; exec restic check --read-data' >/dev/null 2>&1 &
                for try in $(seq 200); do ls locks | grep -qx '[0-9a-f]*' && break; sleep 0.1; done
                kill -9 $!; mv ../pack $pack; test -n "$(ls locks)"
                """, stage)
            #expect(try await restore(backups[0], byteCount: Self.disk(1).count, from: stage) == Self.disk(1))
            let refusal = await #expect(throws: ResticError.self) { try await stage.repository.forget([backups[0].id]) }
            #expect(refusal?.description.contains("is locked") == true, "\(refusal.debugDescription)")
            let informed = ResticRepository(location: stage.repository.location, key: Secret("fir-tree"), cache: stage.folder + "/cache") {
                $0 == "n9"
            }
            try await informed.forget([backups[0].id])
            #expect(try await informed.backups() == [backups[1]])
        }
    }

    @Test("a restore continues when a prune moves its data")
    func prunedWhileReading() async throws {
        try await withStage { stage in
            try stage.copyEmptyRepository()
            let disk = try Self.randomDisk(mebibytes: 8)
            let half = Array(disk.prefix(Self.piece))
            for (second, bytes) in [disk, half].enumerated() { _ = try await add(bytes, to: stage, at: Self.night + Double(second)) }
            let backups = try await stage.repository.backups()
            let restored = try await restore(backups[1], byteCount: half.count, from: stage) { [repository = stage.repository] in
                try await repository.forget([backups[0].id])
                try await repository.prune()
            }
            #expect(restored == half)
        }
    }
}

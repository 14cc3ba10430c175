import Foundation

/// The removal of locks whose holders are dead.
///
/// Plain `restic unlock` is not used: it probes a local lock by sending SIGHUP to its process ID, which can belong to a VM by now.
extension ResticProgram {
    private struct Lock: Decodable {
        var time: String
        var hostname: String
        var pid: Int
    }

    /// restic renews its lock every 5 minutes, and regards a lock of this age as stale.
    private static let staleAge: TimeInterval = 1_800

    /// Removes all locks if none has a live holder. While one has, the others block nothing that could run.
    ///
    /// - Returns: Whether the repository is now free.
    func removeStaleLocks() async throws -> Bool {
        let ids = try await list("locks")
        for id in ids {
            // A lock that was released after the listing cannot be read. The caller's next attempt lists the locks again.
            guard let data = try? await data(["cat", "--no-lock", "lock", id]) else { return false }
            guard await isStale(try JSONDecoder().decode(Lock.self, from: data)) else { return false }
        }
        guard try await list("locks").isSubset(of: ids) else { return false }
        if !ids.isEmpty { try await run(["unlock", "--remove-all"]) }
        return true
    }

    /// The IDs of all files of one type, such as `packs`.
    func list(_ type: String) async throws -> Set<String> {
        Set(try await run(["list", "--no-lock", type]).split(whereSeparator: \.isNewline).map(String.init))
    }

    private func isStale(_ lock: Lock) async -> Bool {
        if let date = ResticSnapshot.date(lock.time), abs(date.timeIntervalSinceNow) > Self.staleAge { return true }
        func text(_ path: String) -> String? { try? String(contentsOfFile: path, encoding: .utf8) }
        guard text("/proc/sys/kernel/hostname") == lock.hostname + "\n" else { return await isHostOff(lock.hostname) }
        return text("/proc/\(lock.pid)/comm") != "restic\n"
    }
}

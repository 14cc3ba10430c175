import Foundation

/// A file that caches ``QEMUFacts``, because querying QEMU takes a second or more.
///
/// Facts for KVM also record that KVM has worked on this host. Facts for TCG say nothing about KVM: a failed probe is never cached.
struct QEMUFactsCache: Sendable {
    struct Entry: Codable {
        var key: String
        var facts: QEMUFacts

        var isFromThisBoot: Bool { key.contains(QEMUFactsCache.bootID) }
    }

    let path: String
    private static let bootID = line("/proc/sys/kernel/random/boot_id")

    /// - Returns: nil if the file is missing or damaged.
    func read() -> Entry? {
        MachineFolder.tail(of: path, byteCount: 1 << 20).flatMap { try? JSONDecoder().decode(Entry.self, from: Data($0.utf8)) }
    }

    func write(_ entry: Entry) throws(QEMUFactsError) {
        do {
            try JSONEncoder().encode(entry).write(to: URL(filePath: path), options: .atomic)
        } catch { throw .cache(path: path, reason: error.localizedDescription) }
    }

    /// Identifies everything that can change the facts: the program, the kernel, the boot and the user.
    static func key(program: String, user: MachineUser) throws(QEMUFactsError) -> String {
        var file = stat()
        guard stat(program, &file) == 0 else { throw .notStarted(program: program, reason: systemMessage(errno)) }
        return [
            program, "\(file.st_size)", "\(file.st_mtim.tv_sec)", line("/proc/sys/kernel/osrelease"), bootID, user.name,
            user.groups.sorted().map(String.init).joined(separator: ","),
        ].joined(separator: " ")
    }

    private static func line(_ path: String) -> String {
        ((try? String(contentsOfFile: path, encoding: .utf8)) ?? "unknown").trimmingCharacters(in: .whitespacesAndNewlines)
    }
}

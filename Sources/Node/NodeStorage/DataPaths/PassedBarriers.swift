import ClusterModel
import DurableFiles
import Foundation

/// Where nothing can land any more that this host has sent before it registered.
///
/// An array may hold a write back for longer than a host takes to start anew, or a node to return. So a barrier is due where the host was started since
/// the last one, or has lost its registration: whoever took that may not have come as far as the barrier.
struct PassedBarriers {
    private let file: String
    /// Names this start of the host.
    private let start = (try? String(contentsOfFile: "/proc/sys/kernel/random/boot_id", encoding: .utf8)) ?? ""
    /// In which start of the host a barrier was passed last; in none while one is due.
    private var passed: [DiskID: String]

    init(file: String) {
        self.file = file
        passed = FileManager.default.contents(atPath: file).flatMap { try? JSONDecoder().decode([DiskID: String].self, from: $0) } ?? [:]
    }

    /// - Parameter keyStood: This node was still registered there when it registered again.
    /// - Returns: False where this node has never been: it has sent nothing there.
    func isDue(at disk: DiskID, keyStood: Bool) -> Bool {
        guard let last = passed[disk] else { return false }
        return last != start || !keyStood
    }

    /// Outlives this service, so that one that dies between two steps does not take the first for both.
    mutating func note(_ disk: DiskID, isPassed: Bool) throws {
        let new = isPassed ? start : ""
        guard passed[disk] != new else { return }
        passed[disk] = new
        try DurableFile.replace(file, with: [UInt8](try JSONEncoder().encode(passed)))
    }
}

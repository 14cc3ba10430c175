import ClusterModel
import DurableFiles
import Executors
import Foundation
import Logging
import NodeStorage

/// What a test may leave on disks and shares, written down before it is done: whoever finds it can take it back.
protocol ProbeTrace: Codable, Sendable {
    /// Begins the names of its files.
    static var prefix: String { get }
    /// What is left somewhere when a file cannot be read any more: words within a sentence.
    static var remains: String { get }
    var id: UUID { get }
    /// What taking it back is: "removed key 0x4156… from naa.6001".
    var clause: String { get }
    /// Safe to repeat, and to do when nothing is left.
    func takeBack(_ storage: StorageAccess) async throws
}

/// The traces of this node's tests, in files of its state folder, and who takes back what a test could not: its service was killed, or the SAN was
/// away.
actor ProbeTraces {
    private let folder: String
    private let storage: StorageAccess
    private let logger: Logger
    private var known: [UUID: any ProbeTrace] = [:]
    /// Those that nobody else takes back.
    private var left: Set<UUID> = []
    private var complained = false

    /// - Parameter state: The node's state folder. What it holds before any test of this service was left by one that is gone.
    init(state: String, storage: StorageAccess, logger: Logger) {
        folder = state + "/validation"
        self.storage = storage
        self.logger = logger
        let found =
            Self.read(ScratchTrace.self, folder, logger) + Self.read(ShareTrace.self, folder, logger)
            + Self.read(ReservationTrace.self, folder, logger) + Self.read(CephImageTrace.self, folder, logger)
        for trace in found { known[trace.id] = trace }
        left = Set(known.keys)
    }

    private static func read<Trace: ProbeTrace>(_ type: Trace.Type, _ folder: String, _ logger: Logger) -> [any ProbeTrace] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
        // The service was killed while it wrote this record, so the test has not done what the record describes.
        for name in names where name.hasPrefix(Trace.prefix + "-") && name.hasSuffix(".json.new") {
            guard unlink("\(folder)/\(name)") != 0 else { continue }
            logger.warning("failed to delete an incomplete validation cleanup record", metadata: ["file": "\(folder)/\(name)"])
        }
        return names.sorted().filter { $0.hasPrefix(Trace.prefix + "-") && $0.hasSuffix(".json") }.compactMap { name in
            let path = "\(folder)/\(name)"
            guard let data = FileManager.default.contents(atPath: path) else { return nil }
            do { return try JSONDecoder().decode(Trace.self, from: data) } catch {
                logger.error(
                    "failed to read a validation cleanup record; test data may remain",
                    metadata: ["file": "\(path)", "what": "\(Trace.remains)", "reason": "\(error)"])
                return nil
            }
        }
    }

    private func path(_ trace: some ProbeTrace) -> String { "\(folder)/\(type(of: trace).prefix)-\(trace.id.uuidString).json" }

    func all<Trace: ProbeTrace>(_ type: Trace.Type) -> [Trace] { known.values.compactMap { $0 as? Trace } }
    func holds(_ trace: some ProbeTrace) -> Bool { known[trace.id] != nil }

    /// Before the test does what it names. Writing it again replaces it.
    func write(_ trace: some ProbeTrace) throws {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        try DurableFile.replace(path(trace), with: [UInt8](JSONEncoder().encode(trace)))
        known[trace.id] = trace
    }

    /// Nothing of it is left.
    func remove(_ trace: some ProbeTrace) {
        known[trace.id] = nil
        left.remove(trace.id)
        let path = path(trace)
        guard unlink(path) != 0, errno != ENOENT else { return }
        logger.warning(
            "failed to delete a validation cleanup record", metadata: ["file": "\(path)", "reason": "\(String(cString: strerror(errno)))"])
    }

    /// Its test could not take it back.
    func takeOver(_ trace: some ProbeTrace) {
        known[trace.id] = trace
        left.insert(trace.id)
    }

    /// Takes back whatever was left until cancelled; a SAN that cannot be reached is asked again.
    func keepClean() async {
        var (interval, remaining) = (1, 1)
        for await _ in ticks(every: .seconds(1), startsNow: true) {
            remaining -= 1
            guard remaining == 0 else { continue }
            await withTaskGroup(of: Void.self) { group in
                for trace in left.compactMap({ known[$0] }) { group.addTask { await self.clean(trace) } }
            }
            if left.isEmpty { complained = false }
            // A disk may be gone for good, and then there is no hurry.
            interval = left.isEmpty ? 1 : min(interval * 2, 10)
            remaining = interval
        }
    }

    private func clean(_ trace: some ProbeTrace) async {
        do {
            try await trace.takeBack(storage)
            remove(trace)
            logger.notice("cleaned up after an interrupted validation", metadata: ["what": "\(trace.clause)"])
        } catch {
            guard !complained, !Task.isCancelled else { return }
            complained = true
            logger.warning(
                "cannot clean up after a validation yet", metadata: ["what": "\(type(of: trace).remains)", "reason": "\(error)"])
        }
    }
}

import ClusterAPI
import ClusterModel
import DiskImages
import Dispatch
import Executors
import Foundation
import Logging
import Synchronization

/// The audit log of this node: one JSON record per line, in a current and a previous file.
///
/// It is not replicated, so it also records requests without quorum. Writes happen in the background, so a slow disk delays no request.
final class AuditLog: Sendable {
    private let path: String
    private let node: NodeName
    private let fileBytes: UInt64
    private let logger: Logger
    private let queue = DispatchQueue(label: "apus.audit-log")
    private let pending = Mutex<[AuditRecord]>([])
    /// How long a record waits for others. A write for each request would take a tenth of the CPU time of a small request.
    private static let batchDelay = Duration.milliseconds(20)
    private static let newline = UInt8(ascii: "\n")

    /// - Parameter fileBytes: The size at which the current file replaces the previous one.
    init(path: String, node: NodeName, fileBytes: UInt64 = 4 << 20, logger: Logger) {
        (self.path, self.node, self.fileBytes, self.logger) = (path, node, fileBytes, logger)
    }

    func append(_ record: AuditRecord) {
        let isFirst = pending.withLock { records in
            records.append(record)
            return records.count == 1
        }
        if isFirst { _ = SharedTimer(at: .now + Self.batchDelay) { self.queue.async { self.writePending() } } }
    }

    /// Waits for the pending writes.
    func flush() async {
        do { try await FileCalls(about: path).run(within: .seconds(2)) { [self] in queue.sync { writePending() } } } catch {
            logger.warning("failed to flush the audit log", metadata: ["reason": "\(error)"])
        }
    }

    func search(_ query: AuditQuery) async -> AuditReport {
        do { return try await FileCalls(about: path).run(within: .seconds(20)) { try self.read(query) } } catch {
            return AuditReport(records: [], warnings: ["Cannot read the audit log of \(node): \(error)"])
        }
    }

    private func writePending() {
        let records = pending.withLock { exchange(&$0, with: []) }
        // A file can exceed its limit by one write, so each write is small.
        for start in stride(from: 0, to: records.count, by: 64) {
            let batch = records[start...].prefix(64)
            do { try write(batch) } catch {
                for record in batch {
                    logger.error("failed to write to the audit log", metadata: ["record": "\(record)", "reason": "\(error)"])
                }
            }
        }
    }

    private func write(_ records: ArraySlice<AuditRecord>) throws {
        var lines = Data()
        for var record in records {
            record.node = node
            lines.append(try APICoding.encoder.encode(record))
            lines.append(Self.newline)
        }
        let descriptor = open(path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
        let file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        let size = try file.seekToEnd()
        if size > 0 {
            // A power failure or a full disk can leave an incomplete line.
            try file.seek(toOffset: size - 1)
            if try file.read(upToCount: 1)?.first != Self.newline { lines.insert(Self.newline, at: 0) }
        }
        try file.write(contentsOf: lines)
        if size >= fileBytes, rename(path, path + ".1") != 0 { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
    }

    private func read(_ query: AuditQuery) throws -> AuditReport {
        let files: [Data] = try queue.sync {
            writePending()
            return try [path, path + ".1"].filter { FileManager.default.fileExists(atPath: $0) }.map {
                try Data(contentsOf: URL(filePath: $0))
            }
        }
        let matches = query.predicate
        var report = AuditReport(records: [], warnings: [])
        for file in files where report.records.count < query.limit {
            for line in [UInt8](file).split(separator: Self.newline).reversed() where report.records.count < query.limit {
                do {
                    let record = try APICoding.decoder.decode(AuditRecord.self, from: Data(line))
                    if matches(record) { report.records.append(record) }
                } catch { report.warnings = ["The audit log of \(node) has damaged lines, which are not shown. See \(path) on that node."] }
            }
        }
        return report
    }
}

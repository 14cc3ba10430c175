import ClusterAPI
import ClusterModel
import DurableFiles
import Foundation
import Logging
import MachineRules

/// What a node stores of an import. The names are part of the file format.
struct ImportRecord: Codable, Hashable, Sendable {
    /// Also the ID of the task, and of the change tracking on the source host.
    var id = UUID()
    var request: ImportRequest
    var creation: CreateMachineRequest
    /// The path of each disk on the source host.
    var sourceDisks: [String: String] = [:]
    var life: ImportLife
    var user: String
    var startedAt = Date()
    var endedAt: Date?
    var cutover: CutoverRequest?
    var cutoverRequestedAt: Date?
    var cutoverSeconds: Double?
    /// Whether a canceled import ends even if the source host cannot be cleaned up.
    var isForced = false
    /// What the administrator must do after the import has ended.
    var warnings: [String] = []

    var name: VMName { creation.definition.name }

    /// How long after its request an interrupted cutover can resume.
    static let cutoverValidityMinutes = 10

    var shutdownTimeoutSeconds: Int { cutover?.timeoutSeconds ?? CutoverRequest.defaultTimeoutSeconds }

    /// Whether it is too late to shut down the source. A locked source may be shutting down, so it also gets the shutdown timeout.
    func isCutoverOverdue(at now: Date) -> Bool {
        let seconds: Int = Self.cutoverValidityMinutes * 60 + (life.mayBeLocked ? shutdownTimeoutSeconds : 0)
        return abs(now.timeIntervalSince(cutoverRequestedAt ?? startedAt)) > Double(seconds)
    }

    /// Whether the import can leave the list. A locked source needs the record for a rollback.
    func isExpired(at now: Date) -> Bool {
        guard let endedAt, !(life.phase == .completed && life.mayBeLocked) else { return false }
        return now.timeIntervalSince(endedAt) > 7 * 86_400
    }
}

/// One durable JSON file for each import of a node.
struct ImportStore: Sendable {
    let directory: String

    init(stateDirectory: String) throws {
        directory = stateDirectory + "/imports"
        try FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    }

    /// Reads all records. A damaged file is logged and skipped.
    func load(logger: Logger) throws -> [ImportRecord] {
        var records: [ImportRecord] = []
        for name in try FileManager.default.contentsOfDirectory(atPath: directory) where name.hasSuffix(".json") || name.hasSuffix(".v2") {
            let file = URL(filePath: "\(directory)/\(name)")
            do { records.append(try JSONDecoder().decode(ImportRecord.self, from: Data(contentsOf: file))) } catch {
                logger.error("ignoring an import whose state file cannot be read", metadata: ["file": "\(file.path)", "error": "\(error)"])
            }
        }
        return records.sorted { $0.startedAt < $1.startedAt }
    }

    func save(_ record: ImportRecord) throws { try DurableFile.replace(path(of: record), with: Array(JSONEncoder().encode(record))) }

    func remove(_ record: ImportRecord) throws { try FileManager.default.removeItem(atPath: path(of: record)) }

    /// A version without thin imports reads only `.json` files. It must not resume this import, because it would write raw data.
    private func path(of record: ImportRecord) -> String {
        "\(directory)/\(record.id.uuidString).\(record.request.isThin == true ? "v2" : "json")"
    }
}

import ClusterModel
import Foundation

/// What restic says of a backup, as JSON.
struct ResticSnapshot: Decodable {
    var id: String
    var time: String
    var hostname: String
    var tags: [String]?

    static func list(_ text: String) throws -> [ResticSnapshot] {
        // Some versions say null where there is none.
        try JSONDecoder().decode([ResticSnapshot]?.self, from: Data(text.utf8)) ?? []
    }

    /// Of the backup that was just made; the last line says it.
    static func id(inSummary text: String) throws -> String {
        struct Summary: Decodable {
            var id: String
            enum CodingKeys: String, CodingKey { case id = "snapshot_id" }
        }
        guard let line = text.split(separator: "\n").last(where: { $0.contains("snapshot_id") }) else {
            throw ResticError("restic did not report the ID of the new backup")
        }
        return try JSONDecoder().decode(Summary.self, from: Data(line.utf8)).id
    }

    /// As `--time` takes it, in UTC.
    static func text(of date: Date) -> String {
        date.formatted(Date.ISO8601FormatStyle(dateTimeSeparator: .space).year().month().day().time(includingFractionalSeconds: false))
    }

    var date: Date? { Self.date(time) }

    /// Parses `2026-12-24T17:40:59.761538Z` or `2026-12-24T18:40:59+01:00`, to the second.
    static func date(_ text: String) -> Date? {
        guard let match = text.wholeMatch(of: /([0-9T:-]{19})(?:\.\d+)?(?:Z|([+-])(\d\d):(\d\d))/),
            let shown = try? Date(String(match.1) + "Z", strategy: .iso8601)
        else { return nil }
        let offset = (match.3.flatMap { Double($0) } ?? 0) * 3_600 + (match.4.flatMap { Double($0) } ?? 0) * 60
        return shown + (match.2 == "-" ? offset : -offset)
    }
}

/// What the tags of a snapshot say: `machine=web1`. People read them, too (Docs/backups.md).
enum ResticTag: String {
    case machine, plan, bitmap
    /// The ID of the cluster that made the snapshot.
    case cluster
    /// The total size of the files that a complete snapshot has.
    case bytes
    /// The version of its ``PieceTable`` files. Older backups have none.
    case table
    /// What it holds, where that is no machine: ``ResticRepository/Document/Kind``.
    case document
    /// The snapshot with this ID lacks something, and counts for nothing.
    case voids

    func says(_ value: String) -> String { "\(rawValue)=\(value)" }
}

extension ResticSnapshot {
    subscript(tag: ResticTag) -> String? {
        let start = tag.says("")
        return tags?.first { $0.hasPrefix(start) }.map { String($0.dropFirst(start.count)) }
    }

    private func name<Name: OperatorName>(_ tag: ResticTag) -> Name? { self[tag].flatMap { try? Name($0) } }

    private var cluster: UUID? { self[.cluster].flatMap(UUID.init) }

    /// nil for what is none, or another program's.
    var backup: ResticRepository.Backup? {
        guard let machineID = UUID(uuidString: hostname), let date, let machine: VMName = name(.machine),
            let plan: BackupPlanName = name(.plan)
        else { return nil }
        return .init(
            id: id, date: date, machine: machine, machineID: machineID, plan: plan, bitmap: self[.bitmap], cluster: cluster,
            byteCount: self[.bytes].flatMap { UInt64($0) }, hasTables: self[.table] != nil)
    }

    var document: ResticRepository.Document? {
        guard let subject = UUID(uuidString: hostname), let date, let kind = self[.document].flatMap(ResticRepository.Document.Kind.init),
            let plan: BackupPlanName = name(.plan)
        else { return nil }
        return .init(id: id, date: date, kind: kind, subject: subject, plan: plan, cluster: cluster)
    }
}

extension [ResticSnapshot] {
    /// Those that count for nothing, and those that say so. restic tells only the beginning of a new one's ID.
    var void: [ResticSnapshot] {
        let voided = compactMap { $0[.voids] }
        return filter { snapshot in snapshot[.voids] != nil || voided.contains(where: snapshot.id.hasPrefix) }
    }
}

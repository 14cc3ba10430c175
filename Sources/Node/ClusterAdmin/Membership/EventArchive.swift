import ClusterModel
import Foundation

/// The history for longer than the configuration keeps it: every event that this node has seen, one JSON value a line.
///
/// What happened while the node was off may be missing. Two files take turns, so that it never grows beyond both.
struct EventArchive: Sendable {
    let path: String
    private var lastID: UInt64?
    private static let largest = 4 << 20

    /// - Parameter folder: ``ClusterFolder/path``: the history ends with the membership.
    init(folder: String) { path = folder + "/events.jsonl" }

    /// Adds what is not there yet. Cheap when nothing is new.
    mutating func add(_ history: [ClusterEvent]) throws {
        let known = lastID ?? Self.events(in: path, before: .max, atMost: 1).last?.id ?? 0
        lastID = known
        let fresh = history.filter { $0.id > known }
        guard let newest = fresh.last else { return }
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        var bytes = Data()
        for event in fresh { bytes += try encoder.encode(event) + Data("\n".utf8) }
        if let size = try? FileManager.default.attributesOfItem(atPath: path)[.size] as? Int, size > Self.largest {
            guard rename(path, path + ".old") == 0 else { throw CocoaError(.fileWriteUnknown) }
        }
        if !FileManager.default.fileExists(atPath: path) {
            guard FileManager.default.createFile(atPath: path, contents: nil, attributes: [.posixPermissions: 0o600]) else {
                throw CocoaError(.fileWriteUnknown)
            }
        }
        let file = try FileHandle(forUpdating: URL(filePath: path))
        defer { try? file.close() }  // Everything was written by then.
        let end = try file.seekToEnd()
        if end > 0 {
            // A power cut may have left half a line, which must not swallow this one.
            try file.seek(toOffset: end - 1)
            if try file.read(upToCount: 1) != Data("\n".utf8) { bytes = Data("\n".utf8) + bytes }
        }
        try file.write(contentsOf: bytes)
        lastID = newest.id
    }

    /// The newest events before one, oldest first.
    func events(before id: UInt64, atMost count: Int) -> [ClusterEvent] {
        let newer = Self.events(in: path, before: id, atMost: count)
        guard newer.count < count else { return newer }
        return Self.events(in: path + ".old", before: newer.first?.id ?? id, atMost: count - newer.count) + newer
    }

    /// The matching events, newest first.
    func search(_ query: EventQuery) -> [ClusterEvent] {
        let (decoder, matches) = (JSONDecoder(), query.predicate)
        var found: [ClusterEvent] = []
        for file in [path, path + ".old"] {
            for line in [UInt8](FileManager.default.contents(atPath: file) ?? Data()).split(separator: UInt8(ascii: "\n")).reversed() {
                guard found.count < query.limit else { return found }
                // A power cut can leave half a line.
                if let event = try? decoder.decode(ClusterEvent.self, from: Data(line)), matches(event) { found.append(event) }
            }
        }
        return found
    }

    /// Events lie in the order of their numbers, so few lines have to be read to find the place.
    private static func events(in path: String, before id: UInt64, atMost count: Int) -> [ClusterEvent] {
        guard let data = FileManager.default.contents(atPath: path) else { return [] }
        let lines = data.split(separator: UInt8(ascii: "\n"))
        // A power cut may have left half a line: it stands for nothing.
        func event(_ index: Int) -> ClusterEvent? { try? JSONDecoder().decode(ClusterEvent.self, from: lines[index]) }
        var (low, high) = (0, lines.count)
        while low < high {
            let middle = (low + high) / 2
            if let found = event(middle), found.id >= id { high = middle } else { low = middle + 1 }
        }
        return (max(0, low - count)..<low).compactMap(event).filter { $0.id < id }
    }
}

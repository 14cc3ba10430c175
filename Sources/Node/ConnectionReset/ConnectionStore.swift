import ClusterAPI
import Foundation

/// The connection lists on this node, one file for each VM. The runtime directory keeps them across a restart of the service.
struct ConnectionStore {
    /// The owner of a running VM replaces its list more often than this.
    static let lifetime: TimeInterval = 3_600

    private let directory: URL
    private var versions: [UUID: [UInt64]] = [:]

    init(runtime: String) { directory = URL(filePath: runtime).appending(path: "connections-v1") }

    func list(of vm: UUID) throws -> ConnectionList? {
        guard let data = FileManager.default.contents(atPath: file(of: vm).path) else { return nil }
        return try JSONDecoder().decode(ConnectionList.self, from: data)
    }

    /// Stores a list, unless a newer one was stored.
    mutating func save(_ list: ConnectionList) throws {
        guard versions[list.vm]?.lexicographicallyPrecedes(list.version) ?? true else { return }
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        try JSONEncoder().encode(list).write(to: file(of: list.vm), options: .atomic)
        versions[list.vm] = list.version
    }

    /// Deletes the lists that have not been replaced for ``lifetime``.
    mutating func prune(at now: Date) throws {
        guard FileManager.default.fileExists(atPath: directory.path) else { return }
        for name in try FileManager.default.contentsOfDirectory(atPath: directory.path) {
            let path = directory.appending(path: name).path
            guard let saved = try FileManager.default.attributesOfItem(atPath: path)[.modificationDate] as? Date,
                now.timeIntervalSince(saved) > Self.lifetime
            else { continue }
            try FileManager.default.removeItem(atPath: path)
            if let vm = UUID(uuidString: name) { versions[vm] = nil }
        }
    }

    private func file(of vm: UUID) -> URL { directory.appending(path: vm.uuidString) }
}

extension ConnectionList {
    /// Orders the lists of a VM lexicographically.
    var version: [UInt64] { [epoch, sequence] }
}

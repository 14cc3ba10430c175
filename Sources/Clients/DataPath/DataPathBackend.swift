import ClusterModel
import Foundation

/// The content of the file for `apus-diskd --backend`. Only root may read the file, because it can contain a Ceph key.
public struct DataPathBackend: Hashable, Sendable, Codable {
    public var id: DiskID
    public var backend: DiskBackend

    public init(id: DiskID, backend: DiskBackend) {
        self.id = id
        self.backend = backend
    }

    public init(contentsOf file: String) throws {
        self = try JSONDecoder().decode(Self.self, from: Data(contentsOf: URL(fileURLWithPath: file)))
    }
}

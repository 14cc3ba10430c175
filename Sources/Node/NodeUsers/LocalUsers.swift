import ClusterModel
import ClusterRules
import DurableFiles
import Foundation

/// Who may sign in at a node that belongs to no cluster, to form one with the browser. Afterwards the cluster has its users itself.
struct LocalUsers: Sendable {
    private let path: String
    /// - Parameter state: The node's state folder.
    init(state: String) { path = state + "/users.json" }

    var areThere: Bool { FileManager.default.fileExists(atPath: path) }

    func load() throws -> [UserName: ClusterUser] {
        guard let data = FileManager.default.contents(atPath: path) else { return [:] }
        return try JSONDecoder().decode([UserName: ClusterUser].self, from: data)
    }
    func save(_ users: [UserName: ClusterUser]) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .prettyPrinted]
        try DurableFile.replace(path, with: Array(try encoder.encode(users)), mode: 0o600)
    }
    func remove() throws { try FileManager.default.removeItem(atPath: path) }
}

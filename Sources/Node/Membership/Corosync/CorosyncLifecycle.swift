import ClusterAPI
import ClusterModel
import Corosync
import Foundation

/// Corosync on this host, as the cluster folder says it shall be: what every engine stands on.
struct CorosyncLifecycle: Sendable {
    private let folder: ClusterFolder
    private let files: CorosyncFiles
    private let process = CorosyncProcess()

    init(folder: ClusterFolder) {
        self.folder = folder
        files = CorosyncFiles()
    }

    var isStopped: Bool { (try? process.state()) == .stopped }

    /// Installs the files and starts the process, unless both were done.
    func start(_ member: MemberRecord) async throws(APIError) {
        do {
            try await install(member)
            try await process.start()
        } catch { throw APIError(.failed, "Cannot start Corosync on \(member.node): \(error)", node: member.node) }
    }

    /// The configuration that was delivered, unless one of the same cluster is there: that is as new or newer.
    private func install(_ member: MemberRecord) async throws {
        switch try files.content() {
        case .ours(let present) where present.clusterID == member.clusterID: return
        // Debian's package starts Corosync with its example, as a cluster of one that serves nobody. It would be taken for ours.
        case .nothing, .packageExample: try await process.stop()
        case .ours, .damaged, .foreign: break
        }
        let text = try String(contentsOfFile: folder.corosyncConfiguration, encoding: .utf8)
        let key = try Data(contentsOf: URL(filePath: folder.corosyncKey))
        try files.write(CorosyncConfiguration(parsing: text), key: [UInt8](key))
    }

    /// Leaves alone what serves another cluster, as does ``uninstall()``.
    func stop() async throws(APIError) {
        do { if try files.content() != .foreign { try await process.stop() } } catch { throw APIError(.failed, "\(error)") }
    }

    func uninstall() throws(APIError) {
        do { if try files.content() != .foreign { try files.remove() } } catch { throw APIError(.failed, "\(error)") }
    }
}

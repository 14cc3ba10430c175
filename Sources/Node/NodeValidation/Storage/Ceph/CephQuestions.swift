import Ceph
import ClusterModel
import ClusterRules
import NodeStorage

/// A Ceph or local volume in the configuration of a node. It contains no key.
struct BackendFacts: Hashable, Sendable, Codable {
    var disk: DiskID
    var label: String
    var summary: BackendSummary
    /// The result of the node's last health query; nil if there is none.
    var condition: BackendCondition?

    var pool: String { String(summary.location.prefix { $0 != "/" }) }
}

/// Opens Ceph images without changing them.
struct CephAccessQuestion: ProbeQuestion {
    struct Image: Codable, Hashable, Sendable {
        /// The ID of the image that now has the configured name.
        var id: DiskID?
        var unsupportedFeatures: [String] = []
        var problem: String?
    }
    struct Evidence: Codable, Hashable, Sendable {
        var libraryProblem: String?
        var images: [DiskID: Image] = [:]
    }
    static let name = "ceph-access"
    var disks: [DiskID]

    func answer(_ context: ProbeContext) async throws -> Evidence {
        do { try await BlockingWork.run("ceph") { _ in try CephClient.checkLibraries() } } catch {
            return Evidence(libraryProblem: "\(error)")
        }
        let images = try await disks.concurrentMap(atMost: 8) { await Self.inspect($0, context.storage) }
        return Evidence(images: Dictionary(zip(disks, images)) { $1 })
    }

    private static func inspect(_ disk: DiskID, _ storage: StorageAccess) async -> Image {
        var result = Image()
        do {
            let client = try await CephClient.connect(to: try cephImage(of: disk, in: storage))
            let info = try await client.imageInfo()
            (result.id, result.unsupportedFeatures) = (info.id, info.unsupportedFeatures)
            try await client.verifyBlocklistPermission()
        } catch { result.problem = "\(error)" }
        return result
    }
}

/// Queries the current problems of a volume's pool.
struct CephPoolQuestion: ProbeQuestion {
    static let name = "ceph-pool"
    var disk: DiskID

    func answer(_ context: ProbeContext) async throws -> [BackendProblem] {
        let image = try cephImage(of: disk, in: context.storage)
        do { return try await CephClient.connect(to: image).health(ofPool: image.pool).problems } catch {
            return BackendReading.failed("\(error)").condition(of: .rbd(image)).problems
        }
    }
}

/// Reads the timeouts of a volume's Ceph cluster.
struct CephTimeoutsQuestion: ProbeQuestion {
    static let name = "ceph-timeouts"
    var disk: DiskID

    func answer(_ context: ProbeContext) async throws -> [CephTimeout] {
        let client = try await CephClient.connect(to: try cephImage(of: disk, in: context.storage))
        return try CephTimeout.all(in: try await client.monitorCommand("config dump"))
    }
}

/// The location and credentials of a Ceph volume, from this node's configuration.
func cephImage(of disk: DiskID, in storage: StorageAccess) throws -> RBDImage {
    guard let image = storage.backend(of: disk)?.rbd else { throw ProbeProblem("The disk \(disk) is not a Ceph volume of this node.") }
    return image
}

import Ceph
import ClusterModel
import Foundation
import NodeStorage

/// Runs a ``CephFenceTrial`` on a temporary image in the pool of a volume.
struct CephFenceQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        var trial: CephFenceTrial.Outcome
        var cleanupProblem: String?
    }
    static let name = "ceph-fence"
    var disk: DiskID

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let trace = CephImageTrace(id: UUID(), volume: disk)
        let image = try trace.image(in: context.storage)
        let client = try await CephClient.connect(to: image)
        try await context.traces.write(trace)
        var evidence: Evidence
        do {
            let id = try await client.createImage(byteCount: CephFenceTrial.imageByteCount).id
            evidence = Evidence(trial: try await CephFenceTrial(image: image, id: id).run())
        } catch {
            await context.traces.takeOver(trace)
            throw error
        }
        do {
            try await trace.takeBack(context.storage)
            await context.traces.remove(trace)
        } catch {
            await context.traces.takeOver(trace)
            evidence.cleanupProblem = "\(error)"
        }
        return evidence
    }
}

/// The cleanup record of a temporary image. It names a volume, so that the record needs no key.
struct CephImageTrace: ProbeTrace {
    static let prefix = "ceph"
    static let remains = "an RBD image whose name starts with apus-validation"
    var id: UUID
    var volume: DiskID

    private var name: String { "apus-validation-\(id.uuidString.lowercased())" }
    var clause: String { "deleted the RBD image \(name)" }

    func image(in storage: StorageAccess) throws -> RBDImage {
        var image = try cephImage(of: volume, in: storage)
        image.image = name
        return image
    }

    func takeBack(_ storage: StorageAccess) async throws {
        let client = try await CephClient.connect(to: try image(in: storage))
        // The clients close the image in the background.
        do { try await client.removeImage(retryingFor: .seconds(10), every: .milliseconds(500)) } catch {
            if error.code != ENOENT { throw error }
        }
    }
}

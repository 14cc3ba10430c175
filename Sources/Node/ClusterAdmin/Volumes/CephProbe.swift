import Ceph
import ClusterAPI
import ClusterModel

/// Checks that a node can use a Ceph image, before the configuration depends on it.
enum CephProbe {
    /// Requires that the settings lead to `disk`, and that the user can write to it and fence other clients.
    static func check(_ image: RBDImage, is disk: DiskID, on node: NodeName) async throws(APIError) {
        do {
            let client = try await CephClient.connect(to: image)
            guard try await client.imageInfo().id == disk else {
                throw APIError(.refused, "It is not the disk \(disk). Check that the monitors belong to the same Ceph cluster.")
            }
            _ = try await client.attachImage()
            try await client.verifyBlocklistPermission()
        } catch { throw APIError(.refused, "\(node) cannot use the Ceph image \(image.name). \(error)", node: node) }
    }
}

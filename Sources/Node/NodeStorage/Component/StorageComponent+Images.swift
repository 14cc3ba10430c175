import ClusterAPI
import ClusterModel
import NodeContext

extension StorageComponent {
    /// The bytes of an image that the cluster keeps.
    package nonisolated func storedImage(named text: String) async throws -> StoredBytes {
        let name: ImageName
        do { name = try ImageName(text) } catch {
            throw self.error(
                .invalid, "\"\(text)\" is neither an absolute path on \(node) nor the name of an image in the image library.")
        }
        guard let image = await registry.state?.images?[name], image.digest != nil else {
            throw error(.notFound, "The image library has no image \(name). Specify a file by its absolute path, or see: apus image list")
        }
        return try await storage.bytes(of: image, named: name, byteCount: image.wholeByteCount, in: registry)
    }
}

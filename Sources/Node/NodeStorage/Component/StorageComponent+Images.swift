import ClusterAPI
import ClusterModel
import DiskImages
import NodeContext

extension StorageComponent {
    /// An image of the library as the content of a new disk.
    package nonisolated func storedImage(named text: String) async throws -> DiskSource {
        let name: ImageName
        do { name = try ImageName(text) } catch {
            throw self.error(
                .invalid, "\"\(text)\" is neither an absolute path on \(node) nor the name of an image in the image library.")
        }
        guard let image = await registry.state?.images?[name], image.digest != nil else {
            throw error(.notFound, "The image library has no image \(name). Specify a file by its absolute path, or see: apus image list")
        }
        guard image.isSparse != true else {
            let space = try await storage.bytes(of: image, named: name, in: registry)
            return .content(of: storage.sparseImage(in: space, byteCount: image.wholeByteCount))
        }
        let bytes = try await storage.bytes(of: image, named: name, byteCount: image.wholeByteCount, in: registry)
        return .raw(bytes, thinByteCount: bytes.byteCount)
    }
}

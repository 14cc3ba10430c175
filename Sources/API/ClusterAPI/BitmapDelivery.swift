import Foundation

/// One chunk of the qcow2 image that contains the dirty bitmaps of a migrated VM's disk. Chunks are sent in order.
public struct BitmapDelivery: Hashable, Sendable, Codable {
    public var migration: UUID
    public var disk: String
    /// The position of the chunk in the image.
    public var offset: Int
    /// A chunk of a qcow2 image, in Base64.
    public var bytes: Data
    public var isLast: Bool

    public init(migration: UUID, disk: String, offset: Int, bytes: Data, isLast: Bool) {
        (self.migration, self.disk, self.offset, self.bytes, self.isLast) = (migration, disk, offset, bytes, isLast)
    }
}

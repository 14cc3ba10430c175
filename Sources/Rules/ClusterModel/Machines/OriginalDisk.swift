/// What is known of a disk at the place that it is copied from, so that another image, or a part of one, is not taken for it.
public struct OriginalDisk: Hashable, Sendable, Codable {
    /// Expected disk size. A smaller image is rejected.
    public var byteCount: UInt64?
    /// Checksum of the file that contains the image: sha1:, sha256:, sha384: or sha512:, followed by hexadecimal digits.
    public var checksum: String?
    public init(byteCount: UInt64? = nil, checksum: String? = nil) {
        self.byteCount = byteCount
        self.checksum = checksum
    }
}

/// An amount of memory in `node.yaml`, such as `48 GiB`.
public struct MemorySize: Hashable, Sendable, WrittenAsText {
    public static let mistake = "is not a valid size. Use 1 MiB to 1024 TiB with its unit, such as 512 MiB or 48 GiB."

    /// The amount in MiB.
    public let mebibytes: Int

    /// Creates a size.
    public init(mebibytes: Int) { self.mebibytes = mebibytes }

    /// Parses a size with its unit.
    public init?(_ text: String) {
        guard let size = Quantity.mebibytes(text), (1...1 << 30).contains(size) else { return nil }
        mebibytes = Int(size)
    }

    public var description: String { Quantity.text(mebibytes: UInt64(clamping: mebibytes)) }
}

/// Memory that is aligned for direct I/O. It is `Sendable` because only one operation accesses it at a time.
final class AlignedBuffer: @unchecked Sendable {
    static let alignment = 4_096
    let bytes: UnsafeMutableRawBufferPointer

    init(zeros count: Int) {
        bytes = .allocate(byteCount: count, alignment: Self.alignment)
        bytes.initializeMemory(as: UInt8.self, repeating: 0)
    }

    convenience init(_ contents: [UInt8]) {
        self.init(zeros: contents.count)
        contents.withUnsafeBytes { bytes.copyMemory(from: $0) }
    }
    deinit { bytes.deallocate() }

    var contents: [UInt8] { withExtendedLifetime(self) { [UInt8](bytes) } }
}

import CZlib
import ClusterAPI

/// The encoding of disk data between sites. A payload that is shorter than its content is a zlib stream, and any other is the content.
enum BlockPayload {
    /// Compresses the bytes if that saves space.
    static func encode(_ bytes: [UInt8]) -> [UInt8] {
        // zlib is slowest on encrypted or compressed data, so a sample of each 16 KiB decides first.
        var sample: [UInt8] = []
        for end in stride(from: 16 << 10, through: bytes.count, by: 16 << 10) { sample += bytes[end - 512..<end] }
        guard bytes.count < 16 << 10 || deflate(sample) != nil else { return bytes }
        return deflate(bytes) ?? bytes
    }

    /// Returns exactly `count` bytes. The caller must limit `count`.
    static func decode(_ payload: [UInt8], count: Int) throws(APIError) -> [UInt8] {
        if payload.count == count { return payload }
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            var size = uLong(count)
            filled = uncompress(buffer.baseAddress, &size, payload, uLong(payload.count)) == Z_OK ? Int(size) : 0
        }
        guard bytes.count == count else { throw APIError(.invalid, "The replicated data cannot be decompressed.") }
        return bytes
    }

    /// - Returns: nil unless the result is shorter than the input.
    private static func deflate(_ bytes: [UInt8]) -> [UInt8]? {
        guard bytes.count > 1 else { return nil }
        let output = [UInt8](unsafeUninitializedCapacity: bytes.count - 1) { buffer, filled in
            var size = uLong(bytes.count - 1)
            filled = compress2(buffer.baseAddress, &size, bytes, uLong(bytes.count), Z_BEST_SPEED) == Z_OK ? Int(size) : 0
        }
        return output.isEmpty ? nil : output
    }
}

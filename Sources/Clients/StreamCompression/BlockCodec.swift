import CZstd

/// Compresses blocks with zstd. Each block is independent, so no dictionary or window is shared between VMs.
final class BlockCompressor {
    private let context: OpaquePointer

    init() {
        guard let context = ZSTD_createCCtx() else { fatalError("cannot allocate a zstd context") }
        self.context = context
        ZSTD_CCtx_setParameter(context, ZSTD_c_checksumFlag, 1)
    }

    deinit { ZSTD_freeCCtx(context) }

    /// Returns the compressed size, or nil if compression saves less than 3%.
    func compress(_ block: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer, level: Int32) -> Int? {
        // A frame that has failed leaves the context in a state that accepts no new level.
        ZSTD_CCtx_reset(context, ZSTD_reset_session_only)
        ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, level)
        let count = ZSTD_compress2(context, output.baseAddress, output.count, block.baseAddress, block.count)
        return ZSTD_isError(count) == 0 && count < block.count - block.count / 32 ? count : nil
    }
}

/// Restores the blocks of a ``BlockReader``. One thread at a time can use it.
public final class BlockDecoder {
    private let context: OpaquePointer
    private let output = UnsafeMutableRawBufferPointer.allocate(byteCount: BlockHeader.maxBlockBytes, alignment: 4_096)

    /// Creates a decoder with a buffer for one block.
    public init() {
        guard let context = ZSTD_createDCtx() else { fatalError("cannot allocate a zstd context") }
        self.context = context
    }

    deinit {
        ZSTD_freeDCtx(context)
        output.deallocate()
    }

    /// Returns the original bytes, which are valid until the next call and as long as `payload`.
    public func decode(_ header: BlockHeader, payload: UnsafeRawBufferPointer) throws(BlockError) -> UnsafeRawBufferPointer {
        guard payload.count == header.payloadBytes else { throw .incomplete }
        guard header.isCompressed else { return payload }
        // The size of the buffer bounds the result, whatever the frame declares.
        let count = ZSTD_decompressDCtx(context, output.baseAddress, output.count, payload.baseAddress, payload.count)
        guard ZSTD_isError(count) == 0 else { throw .damaged(String(cString: ZSTD_getErrorName(count))) }
        guard count > 0 else { throw .invalidSize(0) }
        return UnsafeRawBufferPointer(rebasing: output[..<count])
    }

    /// Returns the original bytes of a message that consists of a header and its payload.
    public func decode(message: [UInt8]) throws(BlockError) -> [UInt8] {
        try message.withUnsafeBufferPointer { buffer throws(BlockError) in
            let bytes = UnsafeRawBufferPointer(buffer)
            let header = try BlockHeader(bytes)
            return Array(try decode(header, payload: UnsafeRawBufferPointer(rebasing: bytes[BlockHeader.byteCount...])))
        }
    }
}

import CCeph
import Foundation

/// The librbd requests for one change of an image. Only a full pool needs more than one request (decision 0097).
///
/// It is `Sendable` because the caller keeps the data valid, and does not modify it, until the completion.
struct ImageWrite: @unchecked Sendable {
    /// Receives a negative `errno` value if the change fails.
    typealias Completion = @Sendable (Int) -> Void

    let client: RBDClient
    let range: Range<UInt64>
    /// nil to zero the range.
    let data: UnsafeRawBufferPointer?

    func start(imageByteCount: UInt64, monitor: FullPoolMonitor, completion: @escaping Completion) {
        guard let data else { return zero(completion) }
        if FullPoolRule.isMetadata(range, imageByteCount: imageByteCount) { return writeMetadata(completion) }
        switch monitor.limit {
        case .unlimited: send(completion)
        case .nothing: completion(-Int(ENOSPC))
        case .overwrites:
            let blocks = FullPoolRule.blocks(of: range, imageByteCount: imageByteCount)
            nonisolated(unsafe) let data = data  // See the type's comment.
            read(blocks, orFail: completion) { current in
                let isAdmitted = monitor.admits(data, at: Int(range.lowerBound - blocks.lowerBound), over: current)
                if isAdmitted { send(completion) } else { completion(-Int(ENOSPC)) }
            }
        }
    }

    private func send(_ completion: @escaping Completion) {
        if let data {
            let bytes = data.baseAddress?.assumingMemoryBound(to: CChar.self)
            client.start({ $0.rbd_aio_write($1, range.lowerBound, data.count, bytes, $2) }, completion: completion)
        } else {
            // rbd_aio_discard ignores small ranges. Ceph cannot reserve space for an image, so zeroing always deallocates.
            client.start({ $0.rbd_aio_write_zeroes($1, range.lowerBound, range.count, $2, 0, 0) }, completion: completion)
        }
    }

    /// A full pool rejects the first write of an ownership record, heartbeat or reset request that lies beyond the end of its object.
    private func writeMetadata(_ completion: @escaping Completion) {
        send { status in
            guard Self.isOutOfSpace(status) else { return completion(status) }
            Thread.detachNewThread {
                do throws(CephError) { try client.lengthenObjects(of: range) } catch { return completion(-Int(error.code)) }
                send(completion)
            }
        }
    }

    /// librbd zeroes the tail of an object by truncating it. If the object is shorter, that lengthens it, which a full pool rejects.
    private func zero(_ completion: @escaping Completion) {
        send { status in
            let boundary = (range.lowerBound + client.objectByteCount - 1) / client.objectByteCount * client.objectByteCount
            guard Self.isOutOfSpace(status), boundary > range.lowerBound, range.contains(boundary - 1) else { return completion(status) }
            read(range.lowerBound..<boundary, orFail: completion) { tail in
                guard tail.isZero else { return completion(status) }
                guard boundary < range.upperBound else { return completion(0) }
                ImageWrite(client: client, range: boundary..<range.upperBound, data: nil).send(completion)
            }
        }
    }

    private func read(
        _ range: Range<UInt64>, orFail fail: @escaping Completion, _ body: @escaping @Sendable (UnsafeRawBufferPointer) -> Void
    ) {
        // Only librbd accesses the buffer until the request completes.
        nonisolated(unsafe) let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: range.count, alignment: 16)
        let bytes = buffer.baseAddress?.assumingMemoryBound(to: CChar.self)
        client.start {
            $0.rbd_aio_read($1, range.lowerBound, buffer.count, bytes, $2)
        } completion: { status in
            defer { buffer.deallocate() }
            if status < 0 { fail(status) } else { body(UnsafeRawBufferPointer(buffer)) }
        }
    }

    private static func isOutOfSpace(_ status: Int) -> Bool { status == -Int(ENOSPC) || status == -Int(EDQUOT) }
}

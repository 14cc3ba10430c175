import CLocalDisk
import Checkpoints
import Foundation
import NBDClient

/// A failed request to a volume.
struct DiskFailure: Error {
    var message: String
    /// The connection to `apus-diskd` is missing, as during its restart.
    var isDisconnected = false
}

/// An open disk on the volume. Its calls block, and one thread uses it at a time.
protocol DiskHandle: Sendable {
    var byteCount: UInt64 { get }
    var blockByteCount: UInt32 { get }
    func read(into bytes: SharedBytes, at offset: UInt64) throws(DiskFailure)
    /// Executes operations that do not overlap, in any order.
    func perform(_ operations: [DiskOperation]) throws(DiskFailure)
}

/// An export of `apus-diskd`.
final class ExportHandle: DiskHandle {
    private let client: NBDBlockClient

    init(socket: String, export: String) throws(DiskFailure) {
        // A write that has timed out could still replace a later one, so the relay leaves all timeouts to the server.
        do { client = try NBDBlockClient(path: socket, export: export, user: 0, timeoutSeconds: 1_000_000) } catch {
            throw DiskFailure(message: error.description, isDisconnected: true)
        }
    }

    var byteCount: UInt64 { client.byteCount }
    var blockByteCount: UInt32 { client.blockByteCount }

    func read(into bytes: SharedBytes, at offset: UInt64) throws(DiskFailure) {
        defer { withExtendedLifetime(bytes) {} }
        try send([.read(offset: offset, into: bytes.start, count: bytes.count)])
    }

    func perform(_ operations: [DiskOperation]) throws(DiskFailure) {
        defer { withExtendedLifetime(operations) {} }
        let requests = operations.map { operation -> NBDBlockClient.Request in
            switch operation.action {
            case .write(let data): .write(offset: operation.range.lowerBound, from: data.start, count: data.count)
            case .zero(let keepsSpace): .zero(operation.range, keepsSpace: keepsSpace)
            case .discard: .discard(operation.range)
            case .flush: .flush
            }
        }
        try send(requests)
    }

    private func send(_ requests: [NBDBlockClient.Request]) throws(DiskFailure) {
        do { try client.perform(requests) } catch { throw DiskFailure(message: error.description, isDisconnected: !client.isConnected) }
    }
}

/// A block device or a regular file. It uses direct I/O, because another node writes to the same blocks.
final class DirectHandle: DiskHandle {
    private let descriptor: Int32
    let byteCount: UInt64
    let blockByteCount: UInt32

    init(path: String) throws(DiskFailure) {
        let descriptor = open(path, O_RDWR | O_CLOEXEC)
        let size = descriptor < 0 || clocal_set_direct(descriptor, true) < 0 ? -1 : lseek(descriptor, 0, SEEK_END)
        guard size >= 0 else {
            let failure = Self.failure("opening \(path) for direct I/O")
            if descriptor >= 0 { close(descriptor) }
            throw failure
        }
        // Direct I/O rejects a request that is smaller than a block.
        let hasLargeBlocks = SharedBytes(count: 512).withBuffer { pread(descriptor, $0.baseAddress, 512, 0) < 0 && errno == EINVAL }
        self.descriptor = descriptor
        byteCount = UInt64(size)
        blockByteCount = hasLargeBlocks ? 4_096 : 512
    }

    deinit { close(descriptor) }

    func read(into bytes: SharedBytes, at offset: UInt64) throws(DiskFailure) {
        try transfer(bytes, at: offset, "a read") { pread(descriptor, $0, $1, $2) }
    }

    func perform(_ operations: [DiskOperation]) throws(DiskFailure) {
        for operation in operations {
            let (offset, length) = (operation.range.lowerBound, UInt64(operation.range.count))
            switch operation.action {
            case .write(let data): try write(data, at: offset)
            case .zero(let keepsSpace):
                if !keepsSpace, clocal_deallocate(descriptor, offset, length) == 0 { continue }
                if clocal_zero(descriptor, offset, length) != 0 { try writeZeros(to: operation.range) }
            case .discard:
                // A discard is advisory, so a disk that does not support it has done enough.
                guard clocal_deallocate(descriptor, offset, length) == 0 || errno == EOPNOTSUPP else { throw Self.failure("a discard") }
            case .flush: guard fdatasync(descriptor) == 0 else { throw Self.failure("a flush") }
            }
        }
    }

    private func writeZeros(to range: Range<UInt64>) throws(DiskFailure) {
        let zeros = SharedBytes([UInt8](repeating: 0, count: SharedBytes.chunkByteCount))
        for offset in stride(from: range.lowerBound, to: range.upperBound, by: zeros.count) {
            try write(zeros[0..<min(zeros.count, Int(range.upperBound - offset))], at: offset)
        }
    }

    private func write(_ bytes: SharedBytes, at offset: UInt64) throws(DiskFailure) {
        try transfer(bytes, at: offset, "a write") { pwrite(descriptor, $0, $1, $2) }
    }

    private func transfer(
        _ bytes: SharedBytes, at offset: UInt64, _ name: String, _ call: (UnsafeMutableRawPointer, Int, off_t) -> Int
    ) throws(DiskFailure) {
        defer { withExtendedLifetime(bytes) {} }
        var done = 0
        while done < bytes.count {
            let count = call(bytes.start + done, bytes.count - done, off_t(offset) + done)
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw count == 0 ? DiskFailure(message: "\(name) reached the end of the disk") : Self.failure(name) }
            done += count
        }
    }

    private static func failure(_ operation: String) -> DiskFailure { DiskFailure(message: CheckpointError.system(operation).description) }
}

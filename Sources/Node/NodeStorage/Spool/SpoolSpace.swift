import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import DurableFiles
import Foundation
import NodeContext
import Synchronization

/// Provides the segments of a ``BlockSpool``: from the system disk within the ``SpoolBudget``, and then from volumes.
package struct SpoolSpace: NodeComponent {
    /// A part of a spool. Its space is released with the last reference.
    package final class Segment: Sendable {
        let bytes: any ImageBytes
        private let reservedBytes: UInt64

        package init(_ bytes: any ImageBytes, reservedBytes: UInt64 = 0) { (self.bytes, self.reservedBytes) = (bytes, reservedBytes) }
        deinit { SpoolSpace.release(reservedBytes) }
    }

    /// The size of all segments on the system disk of this node.
    private static let reservedBytes = Mutex<UInt64>(0)

    package let environment: NodeEnvironment
    private let storage: StorageAccess
    private let volumes: [DiskID]
    private let content: String
    private let remedy: String?
    private var directory: String { configuration.directories.state }

    /// - Parameters:
    ///   - volumes: The volumes to lease space on, with the preferred one first.
    ///   - content: What the spool stores, for the error message.
    ///   - remedy: What the user can do instead of freeing up space.
    package init(environment: NodeEnvironment, storage: StorageAccess, volumes: [DiskID], content: String, remedy: String? = nil) {
        (self.environment, self.storage, self.volumes) = (environment, storage, volumes)
        (self.content, self.remedy) = (content, remedy)
    }

    /// The space that the system disk can provide now.
    package var localBytes: UInt64 { Self.reservedBytes.withLock { budget(besides: $0) } }

    /// Returns a segment of at least one mebibyte.
    package func allocate(upTo byteCount: UInt64) async throws -> Segment {
        if let segment = try await allocateLocally(upTo: byteCount) { return segment }
        let canLease = await registry.state?.hasLevel(ClusterState.recoveryLevel) == true
        var failure: (any Error)?
        for volume in volumes where canLease {
            do {
                if let bytes = try await storage.spoolSpace(upTo: byteCount, on: volume, in: registry) { return Segment(bytes) }
            } catch {
                try Task.checkCancellation()
                failure = failure ?? error
            }
        }
        if let failure { throw failure }
        let places = directory + (canLease ? " or on a volume of the VM" : "")
        let alternative = remedy.map { ", or \($0)" } ?? ""
        throw APIError(.failed, "\(node) has no free space for \(content). Free up space in \(places)\(alternative).")
    }

    private func allocateLocally(upTo byteCount: UInt64) async throws -> Segment? {
        let size = Self.reservedBytes.withLock { reserved in
            let size = min(byteCount, budget(besides: reserved))
            reserved += size
            return size
        }
        guard size > 0 else { return nil }
        do { return Segment(try await SpoolFile(in: directory, byteCount: size), reservedBytes: size) } catch {
            Self.release(size)
            throw error
        }
    }

    private static func release(_ byteCount: UInt64) { reservedBytes.withLock { $0 -= byteCount } }

    private func budget(besides reserved: UInt64) -> UInt64 {
        guard let space = try? FileSystemSpace(at: directory) else { return 0 }
        return SpoolBudget.localBytes(freeBytes: space.availableBytes, totalBytes: space.totalBytes, reservedBytes: reserved)
    }
}

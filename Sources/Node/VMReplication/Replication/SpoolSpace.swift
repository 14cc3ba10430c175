import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Foundation
import NodeContext
import NodeStorage
import Synchronization
import VMRuntime

/// Provides the segments of a ``BlockSpool``: from the system disk within the ``SpoolBudget``, and then from the volumes of the VM.
struct SpoolSpace: Sendable {
    /// A part of a spool. Its space is released with the last reference.
    final class Segment: Sendable {
        let bytes: any ImageBytes
        private let reservedBytes: UInt64

        init(_ bytes: any ImageBytes, reservedBytes: UInt64 = 0) { (self.bytes, self.reservedBytes) = (bytes, reservedBytes) }
        deinit { SpoolSpace.release(reservedBytes) }
    }

    /// The size of all segments on the system disk of this node.
    private static let reservedBytes = Mutex<UInt64>(0)

    let vm: any SiteHandle
    let machine: VirtualMachine
    private var directory: String { vm.configuration.directories.state }

    /// The space that the system disk can provide now.
    var localBytes: UInt64 { Self.reservedBytes.withLock { budget(besides: $0) } }

    /// Returns a segment of at least one mebibyte.
    func allocate(upTo byteCount: UInt64) async throws -> Segment {
        if let segment = try await allocateLocally(upTo: byteCount) { return segment }
        let canLease = await vm.registry.state?.hasLevel(ClusterState.recoveryLevel) == true
        for volume in machine.disks where canLease {
            if let bytes = try await vm.storage.spoolSpace(upTo: byteCount, on: volume, in: vm.registry) { return Segment(bytes) }
        }
        throw APIError(
            .failed,
            "\(machine.name) writes faster than its changes can be sent, and \(vm.node) has no space to buffer them. Free up space in "
                + directory + (canLease ? " or on a volume of the VM" : "") + ", or increase the bandwidth.")
    }

    private func allocateLocally(upTo byteCount: UInt64) async throws -> Segment? {
        let size = Self.reservedBytes.withLock { reserved in
            let size = min(byteCount, budget(besides: reserved))
            reserved += size
            return size
        }
        guard size > 0 else { return nil }
        do { return Segment(try await SpareRoom(in: directory, byteCount: size, for: .replication), reservedBytes: size) } catch {
            Self.release(size)
            throw error
        }
    }

    private static func release(_ byteCount: UInt64) { reservedBytes.withLock { $0 -= byteCount } }

    private func budget(besides reserved: UInt64) -> UInt64 {
        var facts = statvfs()
        guard statvfs(directory, &facts) == 0 else { return 0 }
        let unit = UInt64(facts.f_frsize)
        return SpoolBudget.localBytes(
            freeBytes: UInt64(facts.f_bavail) * unit, totalBytes: UInt64(facts.f_blocks) * unit, reservedBytes: reserved)
    }
}

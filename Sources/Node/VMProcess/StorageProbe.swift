import ClusterModel
import Executors

/// Checks that the volumes of a VM respond, before a QEMU command that drains its disks (decision 0077).
///
/// During a storage stall, such a command blocks QEMU's main loop, and with it the monitor, the display and the guest.
package struct StorageProbe: Sendable {
    private let timeout: Duration
    private let read: @Sendable (DiskID) async throws -> Void

    /// - Parameter read: Reads from a volume without a cache.
    package init(timeout: Duration = .seconds(5), read: @escaping @Sendable (DiskID) async throws -> Void) {
        (self.timeout, self.read) = (timeout, read)
    }

    /// Throws unless each volume completes a read in time.
    func check(_ machine: VirtualMachine) async throws {
        let deadline = ContinuousClock.now + timeout
        for volume in Set(machine.extents.values.map(\.disk)) {
            // A SCSI command outlasts its cancellation, so a child task would not meet the deadline.
            let reading = Task { await Result { () async throws in try await read(volume) } }
            defer { reading.cancel() }
            let result = await reading.value(until: deadline)
            try Task.checkCancellation()
            guard let result else { throw Failure(volume: volume, problem: "does not respond") }
            if case .failure(let error) = result { throw Failure(volume: volume, problem: "cannot be read (\(error))") }
        }
    }

    struct Failure: Error, CustomStringConvertible {
        let volume: DiskID
        let problem: String
        var description: String { "Shared disk \(volume) \(problem). Check the storage and its connection to this node." }
    }
}

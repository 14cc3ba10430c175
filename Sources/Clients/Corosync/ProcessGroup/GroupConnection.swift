import CCorosync
import Executors
import Glibc

/// Makes the calls of a ``ProcessGroup`` that wait for Corosync's reply. If Corosync hangs, they block only the thread of this actor.
actor GroupConnection {
    /// A connection to Corosync that has joined a group.
    struct Handle: Sendable {
        let value: cpg_handle_t
        /// libqb's socket, which carries one byte for each request and each event.
        let descriptor: Int32
        fileprivate let context: Unmanaged<EventOutlet<ProcessGroupEvent>>

        /// Whether a message can be sent without blocking. libqb retries in a busy loop while the socket is full.
        var isWritable: Bool {
            var entry = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
            // A closed socket also counts, so that the send reports the error.
            return poll(&entry, 1, 0) > 0
        }
    }

    private nonisolated let executor = ThreadExecutor(label: "apus-cpg")
    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    /// Connects and joins. The caller must pass the result to ``finalize(_:)``.
    func join(
        _ name: String, delivering outlet: EventOutlet<ProcessGroupEvent>, limit: Duration, until deadline: ContinuousClock.Instant
    ) async throws(CorosyncError) -> Handle {
        var value: cpg_handle_t = 0
        let context = Unmanaged.passRetained(outlet)
        do throws(CorosyncError) {
            try await connecting("cpg_model_initialize", limit: limit, until: deadline) { ProcessGroup.initialize(&value, context) }
        } catch {
            context.release()
            throw error
        }
        var descriptor: Int32 = -1
        let code = cpg_fd_get(value, &descriptor)
        let handle = Handle(value: value, descriptor: descriptor, context: context)
        do throws(CorosyncError) {
            try check("cpg_fd_get", code)
            // The caller may have timed out while Corosync was unresponsive.
            guard !Task.isCancelled else { throw .cancelled(call: "cpg_join") }
            try await retrying("cpg_join", limit: limit, until: deadline) { () throws(CorosyncError) in
                var group = ProcessGroup.groupName(name)
                return cpg_join(handle.value, &group)
            }
        } catch {
            finalize(handle)
            throw error
        }
        return handle
    }

    /// Announces that this process leaves the group, and then calls `completion`.
    nonisolated func leave(_ name: String, _ handle: Handle, completion: @escaping @Sendable () -> Void) {
        executor.run {
            var group = ProcessGroup.groupName(name)
            // If Corosync rejects the request, the membership ends with the connection.
            _ = cpg_leave(handle.value, &group)
            completion()
        }
    }

    /// Closes the connection in the background.
    nonisolated func finalize(_ handle: Handle) {
        executor.run {
            _ = cpg_finalize(handle.value)
            // No callback can use the outlet after this point.
            handle.context.release()
        }
    }
}

import CProcess
import Dispatch
import Executors
import Glibc
import Synchronization

/// A process through a pidfd: it stands for this process for ever, whoever gets the number afterwards (pidfd_open(2)).
final class ProcessHandle: Sendable {
    let identity: ProcessIdentity
    private let descriptor: Int32
    /// Safe: sources may be used from any thread (dispatch_source_create(3)); the type is only not marked so.
    nonisolated(unsafe) private let source: any DispatchSourceRead
    private let hasExited = Atomic(false)
    private let exit = Broadcast()

    /// - Returns: nil when the process has ended, or its number belongs to another one by now.
    init?(_ identity: ProcessIdentity) {
        let descriptor = cprocess_pidfd_open(identity.processID)
        guard descriptor >= 0 else { return nil }
        // The descriptor is of whoever has the number at this moment; only now can it be compared.
        guard ProcessIdentity.current(identity.processID) == identity else {
            close(descriptor)
            return nil
        }
        self.identity = identity
        self.descriptor = descriptor
        // A pidfd becomes readable when its process ends.
        // The source closes its own copy whenever it is done with it; ours lives as long as we do, so a signal never meets a
        // descriptor that became another one.
        let watched = fcntl(descriptor, F_DUPFD_CLOEXEC, 0)
        guard watched >= 0 else {
            close(descriptor)
            return nil
        }
        source = DispatchSource.makeReadSource(fileDescriptor: watched, queue: DispatchQueue(label: "apus.process.exit"))
        source.setCancelHandler { close(watched) }
        source.setEventHandler { [weak self] in self?.ended() }
        source.activate()
    }

    deinit {
        source.cancel()
        close(descriptor)
    }

    var hasEnded: Bool { hasExited.load(ordering: .acquiring) || cprocess_pidfd_wait(descriptor, 0) == 1 }

    /// Blocks; only for threads of their own.
    func waitBlocking(milliseconds: Int32) -> Bool { cprocess_pidfd_wait(descriptor, milliseconds) == 1 }

    /// Returns when the process has ended or the task is cancelled.
    func waitForEnd() async { await exit.wait(within: nil) { hasExited.load(ordering: .acquiring) } }

    /// SIGKILL; nothing happens when it has ended.
    func kill() { _ = cprocess_pidfd_signal(descriptor, SIGKILL) }

    /// Does nothing if the process has exited.
    func send(_ signal: Int32) { _ = cprocess_pidfd_signal(descriptor, signal) }

    func end() async {
        kill()
        await waitForEnd()
    }

    private func ended() {
        hasExited.store(true, ordering: .releasing)
        source.cancel()
        exit.signal()
    }
}

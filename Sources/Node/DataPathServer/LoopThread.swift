import EmulatedDisks
import Foundation

/// A further thread of a data path. It runs an ``ExportLoop`` on the session of the main thread.
///
/// It is `Sendable` because the lock protects the loop. The thread releases the lock only while it waits for events.
final class LoopThread: @unchecked Sendable {
    private let loop: ExportLoop
    private let lock = FairLock()
    private let wakeUps: CompletionQueue<Void>
    private var isStopped = false

    /// - Parameter changes: Signaled when the status of the loop has changed.
    init(following leader: SessionLink, changes: CompletionQueue<Void>) throws {
        (loop, wakeUps) = (try ExportLoop(leader.makeFollower()), try CompletionQueue())
        try loop.poller.watchInput(of: wakeUps.descriptor)
        let thread = Thread { [self] in
            // The node service restarts the process, and the VMs reconnect.
            do { try run(changes) } catch { fatalError("\(error)") }
        }
        thread.name = "diskd-io"
        thread.start()
    }

    /// Gives the calling thread exclusive access to the loop.
    func withLoop<Value>(_ body: (ExportLoop) throws -> Value) rethrows -> Value {
        lock.lock()
        defer {
            lock.unlock()
            wakeUps.post(())
        }
        return try body(loop)
    }

    func stop() { withLoop { _ in isStopped = true } }

    private func run(_ changes: CompletionQueue<Void>) throws {
        lock.lock()
        defer { lock.unlock() }
        while !isStopped {
            let next = loop.link.look(at: loop.link.now)
            if loop.link.hasChanged {
                loop.link.changesAreTold()
                changes.post(())
            }
            let events = try loop.wait(until: next, releasing: lock)
            if loop.poller.events(of: wakeUps.descriptor) != 0 { _ = wakeUps.drain(isReadable: true) {} }
            loop.serve(sessionEvents: events)
        }
    }
}

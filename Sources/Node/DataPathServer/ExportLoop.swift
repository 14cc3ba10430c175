import ClusterModel
import DataPath
import Foundation

/// The NBD connections of one thread, and their access to the session.
final class ExportLoop {
    let link: SessionLink
    let poller: EventPoller
    let exports = OpenExports()
    private(set) var machines: [MachineConnection] = []
    /// The session whose socket the poller has, and the events for it.
    private var watchedSession: UInt64 = 0
    private var sessionEvents: Int16?

    init(_ link: SessionLink) throws { (self.link, poller) = (link, try EventPoller()) }

    func add(_ client: PendingConnection, _ selection: PendingConnection.Selection) {
        machines.append(MachineConnection(client, selection, link, exports))
    }

    /// Disconnects the VMs that have lost their export. They can run on another node, so their requests must not be sent.
    func removeRevokedMachines() { removeMachines { !$0.isExported } }

    private func removeMachines(where isRemoved: (MachineConnection) -> Bool) {
        let count = machines.count
        machines.removeAll(where: isRemoved)
        guard machines.count != count else { return }
        link.dropAbandoned()
        link.noteChange()
    }

    /// Whether this loop has an open export or an abandoned write in some of the extents.
    func accesses(_ extents: [Extent]) -> Bool {
        extents.contains { exports.overlaps($0) || link.units[$0.disk]?.hasAbandonedWrite(to: $0) == true }
    }

    /// Starts to abort the writes to an extent, and returns whether no write of this loop can still reach it.
    func quiesce(_ extent: Extent) -> Bool {
        !machines.contains { $0.canWrite(to: extent) } && link.units[extent.disk]?.quiesce(extent) == true
    }

    // MARK: Events

    /// Sends the queued output of a socket, and includes it in the next wait.
    func watch(_ socket: LocalSocket, acceptsInput: Bool = true) {
        socket.sendBatch()
        var interest = socket.interest
        if !acceptsInput { interest.events &= ~Int16(POLLIN) }
        do { try poller.watch(interest, registered: &socket.registeredEvents) } catch { socket.disconnect("\(error)") }
    }

    /// Waits until a socket is ready, and returns the events of the session's socket.
    ///
    /// - Parameter lock: The lock of the loop, which other threads can take during the wait.
    func wait(until end: ContinuousClock.Instant, releasing lock: FairLock? = nil) throws -> Int16 {
        for machine in machines { watch(machine.socket, acceptsInput: !machine.isFull) }
        let milliseconds = Int32(clamping: Int((max(end - link.now, .zero) / .milliseconds(1)).rounded(.up)))
        let (session, interest) = (link.session, link.interest ?? pollfd(fd: -1, events: 0, revents: 0))
        if watchedSession != session { (watchedSession, sessionEvents) = (session, nil) }
        // A login can replace the socket behind a descriptor, which epoll does not notice.
        if session != 0 { try poller.watch(interest, registered: &sessionEvents) }
        lock?.unlock()
        defer { lock?.lock() }
        guard session != 0 else { return try poller.wait(milliseconds: milliseconds, alsoFor: interest) }
        try poller.wait(milliseconds: milliseconds)
        return poller.events(of: interest.fd)
    }

    /// Handles the result of the last wait.
    func serve(sessionEvents: Int16) {
        for machine in machines { machine.serve(poller.events(of: machine.socket.descriptor)) }
        // This also sends the requests that have just arrived.
        link.exchange(sessionEvents)
        for machine in machines { machine.socket.sendBatch() }
        removeMachines { $0.socket.hasEnded }
    }
}

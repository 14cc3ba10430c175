import ClusterModel
import DataPath
import EmulatedDisks
import Foundation
import ISCSI

/// The data path of a node. Its main thread serves the node service and owns the session, and ``LoopGroup`` serves the VMs.
///
/// It decides nothing. Through a new session it serves machines only after the node service has admitted them, and it stops at once when the node's
/// registration is gone. Machines whose requests wait see a slow disk.
public final class DataPathServer {
    private let folder: DataPathFolder
    private let users: ExportAccess.Users
    private let link: SessionLink
    private let loops: LoopGroup
    private let machineListener: Int32
    private let controlListener: Int32
    private var pending: [PendingConnection] = []
    private var controls: [ControlConnection] = []
    /// When to tell of what changes all the time, and what was told last.
    private var nextTelling: ContinuousClock.Instant
    private var told: DataPathStatus?
    /// Since when no node service is connected.
    private var aloneSince: ContinuousClock.Instant?

    /// - Parameters:
    ///   - machineUser: The system user of QEMU. It may open the exports that name no user.
    ///   - machineIDs: The users of machines: each may open what is exported for it.
    /// - Throws: When its folder or sockets cannot be made.
    public convenience init(
        folder: DataPathFolder, target: ISCSITarget, identity: ISCSISessionIdentity, machineUser: uid_t, machineIDs: UserIDRange
    ) throws {
        let link = SessionLink(to: "\(target.name) at \(target.portal)") { () throws -> any TargetConnection in
            let connection = try SessionConnection(
                to: target, as: identity, silenceLimit: .seconds(3), answerLimit: SessionLink.answerLimit)
            connection.minimumTimeout = { folder.sessionTimeout }
            return connection
        }
        try self.init(folder: folder, link: link, machineUser: machineUser, machineIDs: machineIDs)
    }

    /// Serves one backend disk, with up to one thread for each CPU.
    ///
    /// - Parameter connect: Opens a new client for each session. It runs on a separate thread, and may block.
    public convenience init(
        folder: DataPathFolder, name: String, machineUser: uid_t, machineIDs: UserIDRange,
        connect: @escaping @Sendable () throws -> any BlockBackend
    ) throws {
        let link = SessionLink(to: name, connect: { try BackendConnection(connect: connect) })
        let threadLimit = min(ProcessInfo.processInfo.activeProcessorCount, 16)
        try self.init(folder: folder, link: link, machineUser: machineUser, machineIDs: machineIDs, threadLimit: threadLimit)
    }

    init(folder: DataPathFolder, link: SessionLink, machineUser: uid_t, machineIDs: UserIDRange = .standard, threadLimit: Int = 1) throws {
        self.folder = folder
        users = ExportAccess.Users(common: machineUser, own: machineIDs)
        self.link = link
        (nextTelling, aloneSince) = (link.now, link.now)
        try folder.create()
        controlListener = try LocalSocket.listen(at: folder.controlSocket, mode: 0o600)
        machineListener = try LocalSocket.listen(at: folder.machineSocket, mode: 0o666)
        loops = try LoopGroup(link, threadLimit: threadLimit)
        for listener in [controlListener, machineListener] { try loops.main.poller.watchInput(of: listener) }
    }

    /// Serves until the process ends.
    public func run() throws -> Never {
        while true { try turn() }
    }

    /// What is due, and then what comes before something else is; with `waits` false only what is there.
    func turn(waits: Bool = true) throws {
        let now = link.now
        var next = link.look(at: now)
        for control in controls { if let due = control.look(at: now) { next = min(next, due) } }
        try loops.synchronize()
        endMachinesOfFencedNode(at: now)
        tellChanges(at: now)
        try exchange(until: waits ? next : now)
    }

    private func exchange(until end: ContinuousClock.Instant) throws {
        let (loop, poller) = (loops.main, loops.main.poller)
        for control in controls { loop.watch(control.socket) }
        for client in pending { loop.watch(client.socket) }
        let events = try loop.wait(until: end)
        for control in controls { control.serve(poller.events(of: control.socket.descriptor)) }
        try serveHandshakes()
        loop.serve(sessionEvents: events)
        for control in controls { control.socket.sendBatch() }
        controls.removeAll { $0.socket.hasEnded }
        if poller.events(of: controlListener) != 0 {
            while let socket = LocalSocket.accept(from: controlListener) {
                let control = ControlConnection(socket, loops)
                control.tell(loops.status)
                controls.append(control)
            }
        }
        if poller.events(of: machineListener) != 0 {
            while let socket = LocalSocket.accept(from: machineListener) {
                // Whoever is no machine is let go.
                guard let user = socket.peer?.user, users.contains(user) else { continue }
                pending.append(PendingConnection(socket, ExportAccess(user: user, users: users, folder: folder), link))
            }
        }
        aloneSince = controls.isEmpty ? aloneSince ?? link.now : nil
    }

    private func serveHandshakes() throws {
        let poller = loops.main.poller
        try pending.removeAll { client in
            guard let selection = client.serve(poller.events(of: client.socket.descriptor)) else { return client.socket.hasEnded }
            try poller.remove(client.socket.descriptor, registered: &client.socket.registeredEvents)
            loops.add(client, selection)
            return true
        }
    }

    private func tellChanges(at now: ContinuousClock.Instant) {
        let isUrgent = link.hasChanged
        guard isUrgent || now >= nextTelling && !controls.isEmpty else { return }
        link.changesAreTold()
        nextTelling = now + .seconds(2)
        let status = loops.status
        guard isUrgent || status != told else { return }
        told = status
        // A node service that hangs is not to find hours of figures when it goes on.
        for control in controls where isUrgent || !control.socket.isWriting { control.tell(status) }
    }

    // MARK: A node that was fenced

    /// A node that was fenced from every disk is lost to the others, which may run its machines. Where its node service is gone too nobody else would
    /// end them here.
    private func endMachinesOfFencedNode(at now: ContinuousClock.Instant) {
        guard let aloneSince, now - aloneSince >= .seconds(3) else { return }
        // The status stops every loop for a moment.
        guard link.units.values.contains(where: \.isRefused), loops.status.isNodeFenced else { return }
        for process in Set(loops.withEach { $0.machines.compactMap(\.socket.peer?.process) }.joined()) {
            log("killing process \(process): this node was fenced, and its node service is not running")
            kill(process, SIGKILL)
        }
    }
}

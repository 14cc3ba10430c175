import Foundation
import StreamCompression

/// Carries one migration's memory between the QEMU of this node and the relay of another one, encrypted.
///
/// QEMU 7.2 encrypts each page by itself, and carries a third of what a relay does with full records (Docs/decisions/0018-tls-for-memory-streams.md). A
/// relay knows nothing of what it carries. It ends with the stream, and a stream that breaks at one end breaks at the other: QEMU then does what it
/// does when its connection is lost.
public struct MemoryRelay: Sendable {
    /// Where the other end is.
    public enum Way: Hashable, Sendable {
        /// QEMU here sends; the other node's relay listens there.
        case send(address: String, port: UInt16)
        /// Like ``send(address:port:)``, for a relay that starts before the destination is known.
        ///
        /// The first client of the listener is the node service. It writes `ADDRESS PORT` and a newline, and receives one byte when the
        /// other relay has accepted the connection. If it closes the connection without a request, the relay exits.
        ///
        /// For memory, the connection then carries 64-bit integers. The service sends each new limit in bytes per second, or 0 for none.
        /// The relay sends its totals before and after compression.
        case sendOnRequest
        /// QEMU here listens at this Unix socket.
        case receive(socket: String)
    }
    /// What a sender carries.
    public enum Content: Hashable, Sendable {
        /// A stream of requests and replies, which the relay forwards without a queue.
        case messages
        /// The memory of a VM. The relay applies the bandwidth limit of the node service, and can compress it.
        case memory(allowsCompression: Bool)
    }
    public var way: Way
    /// What this relay sends. A receiver follows its sender.
    public var content = Content.messages
    /// The node at the other end, as its certificate names it.
    public var peer: String
    public var migration: String
    /// Holds the node's certificate for memory streams; only read before privileges are given up.
    public var identityFolder: String
    /// The user and the group that the machine runs as, and the relay from when it has read its key.
    public var user: UInt32
    public var group: UInt32
    /// How many connections carry the memory side by side. The sender decides.
    public var connections: Int

    public init(
        way: Way, peer: String, migration: String, identityFolder: String, user: UInt32, group: UInt32, connections: Int = 1
    ) {
        (self.way, self.peer, self.migration, self.connections) = (way, peer, migration, connections)
        (self.identityFolder, self.user, self.group) = (identityFolder, user, group)
    }

    /// The first protocol version with compressed blocks. The receiver of release 0.5.0 announces version 1.
    private static let compressionVersion: UInt8 = 2
    var version = compressionVersion

    /// More would not help: QEMU reads its memory with one thread.
    public static let connectionLimit = 8

    /// For a handshake, and for the other end to do what it does in an instant.
    private static let handshake = Duration.seconds(5)
    /// The disks of a machine may be written by way of another node before its memory is sent.
    private static let patience = Duration.seconds(300)
    /// For what was sent last to be read at the other end.
    static let farewell = Duration.seconds(5)

    /// Carries the stream and returns when it has ended.
    ///
    /// - Parameter listener: A listening socket: Unix for QEMU that sends, TCP for the other node's relay. It is of no use to anybody afterwards.
    /// - Returns: What was carried. It stands in the log, too.
    @discardableResult
    public func run(listener: Int32) throws(RelayError) -> RelayReport {
        defer { shutdown(listener, Int32(SHUT_RDWR)) }
        let context = try readIdentity()
        try giveUpPrivileges()
        let link = StreamLink()
        guard way == .sendOnRequest else { return try serve(listener, context, link, request: nil) }
        let request = try DestinationRequest(from: listener, acceptWithin: Self.handshake)
        var sender = self
        sender.way = .send(address: request.address, port: request.port)
        return try sender.serve(listener, context, link, request: request)
    }

    private func serve(
        _ listener: Int32, _ context: TLSContext, _ link: StreamLink, request: DestinationRequest?
    ) throws(RelayError) -> RelayReport {
        let first = try open(listener, context, link, isFirst: true, request: request)
        // QEMU opens further connections for multifd channels, or for urgent pages in post-copy. The first one is the migration.
        Thread.detachNewThread {
            do throws(RelayError) {
                while true {
                    let next = try open(listener, context, link, isFirst: false)
                    Thread.detachNewThread { _ = carry(next) }
                }
            } catch {}
        }
        return carry(first) { request?.report(link.totals) }
    }

    /// Certificate and key are read one after the other. When the node renews them in between they do not fit, and the next time they do.
    private func readIdentity() throws(RelayError) -> TLSContext {
        func read() throws(RelayError) -> TLSContext {
            try TLSContext(identityFolder: identityFolder, isSender: isSender, peer: peer, migration: migration, version: version)
        }
        do { return try read() } catch {
            usleep(100_000)
            return try read()
        }
    }

    private var isSender: Bool { if case .receive = way { false } else { true } }

    private struct Ends: Sendable {
        var session: TLSSession
        var local: LocalSocket
        /// Where there are any, they carry what the source sends, and ``session`` the answers.
        var lanes: Lanes?
    }

    /// Opens the next connection from QEMU to QEMU. They reach the other one in the order in which this one opens them, by which it knows them.
    private func open(
        _ listener: Int32, _ context: TLSContext, _ link: StreamLink, isFirst: Bool, request: DestinationRequest? = nil
    ) throws(RelayError) -> Ends {
        let end = ContinuousClock.now + (isFirst ? Self.patience : .seconds(1_000_000))
        switch way {
        case .sendOnRequest: throw .noDestination
        case .send(let address, let port):
            // The first is ready before QEMU sends anything, because then the guest may stand still.
            let fewest = content == .messages ? 0 : 1
            func confirm() {
                note("ready")
                request?.confirm()
            }
            let early = isFirst ? try reachAll(address, port, context, besides: connections > 1 ? connections : fewest, confirm) : nil
            if content != .messages { request?.serve(link) }
            let local = LocalSocket(try awaitQEMU(listener, besides: early?.session, until: end))
            let (session, lanes) = if let early { early } else { try reachAll(address, port, context, besides: fewest) }
            try session.say(until: .now + Self.handshake)
            try session.hear(until: .now + Self.handshake)
            guard !lanes.isEmpty else { return Ends(session: session, local: local) }
            let allowsCompression = content == .memory(allowsCompression: true) && session.peerVersion >= Self.compressionVersion
            let reader = BlockReader(socket: local.descriptor, link: link, allowsCompression: allowsCompression)
            return Ends(session: session, local: local, lanes: Lanes(lanes, local: local, reader: reader))
        case .receive(let path):
            let session = try awaitPeer(listener, context, until: end)
            let count = Int(try session.hear(until: .now + Self.handshake))
            guard count <= Self.connectionLimit else { throw .refused(peer: peer, "the peer requested too many connections (\(count))") }
            var lanes: [TLSSession] = []
            while lanes.count < count { lanes.append(try awaitPeer(listener, context, until: .now + Self.handshake)) }
            // QEMU takes whoever connects for its source, so not before that sends.
            try session.hear(until: end)
            let local = LocalSocket(try connect(to: path))
            try session.say(until: .now + Self.handshake)
            return Ends(session: session, local: local, lanes: lanes.isEmpty ? nil : Lanes(lanes, local: local))
        }
    }

    /// - Parameters:
    ///   - count: Of the connections beside the first one.
    ///   - accepted: Called when the other relay has accepted the first connection. QEMU prepares its transfer during the other handshakes.
    private func reachAll(
        _ address: String, _ port: UInt16, _ context: TLSContext, besides count: Int, _ accepted: () -> Void = {}
    ) throws(RelayError) -> (session: TLSSession, lanes: [TLSSession]) {
        let session = try reach(address, port, context)
        try session.say(UInt8(count), until: .now + Self.handshake)
        accepted()
        var lanes: [TLSSession] = []
        while lanes.count < count { lanes.append(try reach(address, port, context)) }
        return (session, lanes)
    }

    private func reach(_ address: String, _ port: UInt16, _ context: TLSContext) throws(RelayError) -> TLSSession {
        let socket = try connect(to: address, port: port, until: .now + Self.handshake)
        prepare(socket)
        return try context.session(over: socket, isSender: true, within: Self.handshake)
    }

    private func giveUpPrivileges() throws(RelayError) {
        guard getuid() == 0, user != 0 else { return }
        guard setgroups(0, nil) == 0, setgid(group) == 0, setuid(user) == 0 else { throw .system("switching to user \(user)", errno) }
    }

    private func prepare(_ socket: Int32) {
        func set(_ level: Int32, _ option: Int32, _ value: Int32) {
            var value = value
            setsockopt(socket, level, option, &value, socklen_t(MemoryLayout<Int32>.size))
        }
        set(Int32(IPPROTO_TCP), TCP_NODELAY, 1)
        // A node that has lost its power says nothing, and a relay without another end must not stay for ever.
        set(SOL_SOCKET, SO_KEEPALIVE, 1)
        set(Int32(IPPROTO_TCP), TCP_KEEPIDLE, 30)
        set(Int32(IPPROTO_TCP), TCP_USER_TIMEOUT, 60_000)
    }

    /// - Parameter besides: The connection to the other relay, which ends when the migration is given up before it began.
    private func awaitQEMU(_ listener: Int32, besides session: TLSSession?, until end: ContinuousClock.Instant) throws(RelayError) -> Int32
    {
        while ContinuousClock.now < end {
            var waiting = [
                pollfd(fd: listener, events: Int16(POLLIN), revents: 0),
                pollfd(fd: session?.socket ?? -1, events: Int16(POLLIN), revents: 0),
            ]
            guard poll(&waiting, 2, 1_000) > 0 else { continue }
            if waiting[1].revents != 0 { throw .refused(peer: peer, "the peer closed the connection") }
            if let socket = try accept(on: listener, until: end) { return socket }
        }
        throw .silence
    }

    /// Whoever is not the node that is expected is sent away, and the next one may try.
    private func awaitPeer(_ listener: Int32, _ context: TLSContext, until end: ContinuousClock.Instant) throws(RelayError) -> TLSSession {
        while let socket = try accept(on: listener, until: end) {
            prepare(socket)
            do throws(RelayError) {
                return try context.session(over: socket, isSender: false, within: Self.handshake)
            } catch { note("\(error)") }
        }
        throw .silence
    }

    private func carry(_ ends: Ends, atEnd: () -> Void = {}) -> RelayReport {
        let (session, local, lanes) = (ends.session, ends.local, ends.lanes)
        // The first connection carries both directions, or the one from the destination.
        let (carriesThere, carriesBack) = lanes == nil ? (true, true) : (!isSender, isSender)
        lanes?.begin()
        let began = ContinuousClock.now
        var leaving = Passage()
        var arriving = Passage()
        while !leaving.isDone, !arriving.isDone, lanes?.isOver != true {
            let hasSent = carriesThere && leaving.step(take: { local.read(into: $0) }, give: { session.write($0) })
            let hasReceived = carriesBack && arriving.step(take: { session.read(into: $0) }, give: { local.write($0) })
            if hasSent || hasReceived { continue }
            // Who has nothing to be asked is left out: poll(2) tells of its end again and again.
            var (here, there): (Int32, Int32) = (0, 0)
            if !leaving.isEmpty { there |= POLLOUT } else if carriesThere { here |= POLLIN }
            if !arriving.isEmpty { here |= POLLOUT } else if carriesBack { there |= POLLIN }
            var waiting = [
                pollfd(fd: here == 0 ? -1 : local.descriptor, events: Int16(here), revents: 0),
                pollfd(fd: there == 0 ? -1 : session.socket, events: Int16(there), revents: 0),
            ]
            // Nothing here tells that the lanes are done.
            poll(&waiting, 2, lanes == nil ? -1 : 100)
        }
        atEnd()
        let carried = lanes?.carried ?? 0
        let report = RelayReport(
            sent: leaving.carried + (isSender ? carried : 0), received: arriving.carried + (isSender ? 0 : carried),
            took: ContinuousClock.now - began,
            problem: leaving.problem ?? arriving.problem ?? lanes?.problem)
        note("\(report)")
        // First: QEMU does nothing about a broken stream before it hears of it.
        shutdown(local.descriptor, Int32(SHUT_RDWR))
        session.finish(within: Self.farewell)
        lanes?.finish(within: Self.farewell)
        return report
    }
}

/// What a relay carried.
public struct RelayReport: Hashable, Sendable, CustomStringConvertible {
    /// Bytes of QEMU here, and for it.
    public var sent, received: UInt64
    public var took: Duration
    /// What that took of a processor: the whole process until now.
    public let processor = Self.processorTime()
    /// Why it ended early, when it did.
    public var problem: String?

    public var description: String {
        let seconds = took / .seconds(1)
        let rate = Double(max(sent, received)) * 8 / max(seconds, 0.001) / 1e6
        let numbers =
            "sent \(sent) bytes, received \(received), in \(Int(seconds * 1_000)) ms (\(Int(rate)) Mbit/s), CPU time "
            + "\(Int(processor / .milliseconds(1))) ms"
        return problem.map { "\(numbers); the stream failed: \($0)" } ?? numbers
    }

    private static func processorTime() -> Duration {
        var taken = timespec()
        clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &taken)
        return .seconds(taken.tv_sec) + .nanoseconds(taken.tv_nsec)
    }
}

/// Why a relay carried nothing.
public enum RelayError: Error, Hashable, Sendable, CustomStringConvertible {
    case identity(folder: String, String)
    case tls(String)
    case noAddress(String)
    /// A system call failed.
    case system(_ doing: String, _ errno: Int32)
    /// Somebody was there, and was not whom the migration expects, or did not take us for that.
    case refused(peer: String, String)
    case silence
    /// The node service closed its connection without a valid request.
    case noDestination

    public var description: String {
        switch self {
        case .identity(let folder, let reason): "The certificate for migration streams in \(folder) cannot be used: \(reason)."
        case .tls(let reason): "TLS cannot be set up: \(reason)."
        case .noAddress(let text): "\"\(text)\" is not an IP address."
        case .system(let doing, let error): "\(doing) failed: \(String(cString: strerror(error)))."
        case .refused(let peer, let reason): "Cannot open a migration stream between this node and \(peer): \(reason)."
        case .silence: "Timed out waiting for the sender or the receiver to connect."
        case .noDestination: "The node service did not specify a destination."
        }
    }
}

/// Into the log that is its standard error.
func note(_ text: String) {
    let line = Array((text + "\n").utf8)
    _ = write(STDERR_FILENO, line, line.count)
}

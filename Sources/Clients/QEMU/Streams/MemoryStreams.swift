import Executors
public import Foundation
import Glibc
import UnixSockets

/// What flows between the two QEMUs of a migration; each has a pair of relays.
public enum RelayCargo: Hashable, Sendable, CaseIterable {
    case memory
    /// The maps of thin disks that the source cannot write itself (Docs/decisions/0025-thin-disks-are-qcow2-in-extents.md).
    case disks
    /// The link between the checkpoint relays of a fault-tolerant VM (decision 0128).
    case checkpoints

    /// Of the names of its files.
    var prefix: String {
        switch self {
        case .memory: ""
        case .disks: "disks-"
        case .checkpoints: "ft-"
        }
    }
}

/// The ends of memory streams at this node that `apus-relay` carries: QEMU speaks to it by a Unix socket in the machine's folder.
///
/// A relay outlives the node service, and ends with its stream.
public struct MemoryStreams: Sendable {
    /// The node's certificate for memory streams, and its key.
    public let identityFolder: String
    private let user: MachineUser
    /// How many carry one machine's memory side by side.
    public let connections: Int
    /// Replaces the sending relay in tests, because the real one needs root and certificates.
    @TaskLocal static var simulatedSender: (any RelayStarter)?

    /// - Parameter connections: nil for as many as the processors can serve while guests run: one thread encrypts each.
    public init(identityFolder: String, user: MachineUser, connections: Int? = nil) {
        (self.identityFolder, self.user) = (identityFolder, user)
        self.connections = connections ?? min(max(ProcessInfo.processInfo.activeProcessorCount / 4, 1), 4)
    }

    /// Has QEMU's memory sent to another node. Returns when that takes it.
    ///
    /// - Parameters:
    ///   - destination: The node that may take it, as its certificate names it.
    ///   - address: Where its relay listens.
    /// - Returns: The path of the socket that QEMU connects to. The relay ends with the first of its connections.
    public func send(
        _ cargo: RelayCargo = .memory, of migration: UUID, from folder: MachineFolder, to destination: String, at address: String,
        port: Int
    ) async throws(MachineProcessError) -> String {
        try await startSender(cargo, of: migration, from: folder, to: destination).connect(to: address, port: port)
    }

    /// Starts the sending relay before the address of the other relay is known. See ``send(_:of:from:to:at:port:)``.
    ///
    /// With `isMultifd`, QEMU opens several channels, and each gets one connection.
    public func startSender(
        _ cargo: RelayCargo = .memory, of migration: UUID, from folder: MachineFolder, to destination: String, isMultifd: Bool = false,
        allowsCompression: Bool = true
    ) async throws(MachineProcessError) -> SendingRelay {
        if let sender = Self.simulatedSender { return try sender.start(in: folder) }
        await Self.end(cargo, in: folder)
        return try await onOwnThread("send \(folder.path)") { () throws(MachineProcessError) in
            let socket = folder.leavingSocket(for: cargo)
            try folder.remove(socket)
            let listener = try ListeningSocket(path: socket)
            // The relay takes its first client for the service, so QEMU gets access only afterward.
            let control = try SendingRelay.Connection(to: socket)
            guard chown(socket, user.userID, user.groupID) == 0 else {
                throw .file(path: socket, operation: "changing its owner to \(user.name)", errno: errno)
            }
            let count = cargo == .memory && !isMultifd ? connections : 1
            var arguments = ["--send-on-request", "--connections", "\(count)"]
            if cargo == .memory { arguments += allowsCompression ? ["--memory"] : ["--memory", "--no-compression"] }
            let (program, relay) = try start(arguments, listener, cargo, migration, with: destination, in: folder)
            return SendingRelay(
                isMultifd: isMultifd, socket: socket, control: control, program: program, process: relay, log: folder.relayLog(of: cargo))
        }
    }

    /// Has a QEMU that listens at ``MachineFolder/arrivingSocket(for:)`` get what another node sends.
    ///
    /// - Parameters:
    ///   - source: The node that may send.
    ///   - address: Of this node, on the migration network.
    /// - Returns: The port there.
    public func receive(
        _ cargo: RelayCargo = .memory, of migration: UUID, into folder: MachineFolder, from source: String, on address: String
    ) async throws(MachineProcessError) -> Int {
        try await onOwnThread("receive \(folder.path)") { () throws(MachineProcessError) in
            let relay = try ReceivingRelay(cargo, of: migration, from: source, on: address, identityFolder: identityFolder)
            try relay.start(in: folder, for: user)
            return relay.port
        }
    }

    func start(
        _ arguments: [String], _ listener: borrowing ListeningSocket, _ cargo: RelayCargo, _ migration: UUID, with peer: String,
        in folder: MachineFolder
    ) throws(MachineProcessError) -> (program: String, ProcessIdentity) {
        let program = try DetachedProgram.path(besideThisOne: "apus-relay")
        for file in [folder.relayLog(of: cargo), folder.relayRecord(of: cargo)] { try folder.remove(file) }
        let log = try folder.createForRoot(folder.relayLog(of: cargo))
        defer { close(log) }
        let record = try folder.createForRoot(folder.relayRecord(of: cargo))
        defer { close(record) }
        let common = [
            "--peer", peer, "--migration", migration.uuidString.lowercased(), "--identity", identityFolder, "--user", "\(user.userID)",
            "--group", "\(user.groupID)",
        ]
        // As root, because nobody else reads the key; it becomes the machine's user then.
        let relay = try DetachedProgram.spawn(
            program, arguments + common, input: listener.descriptor, log: log, record: record, user: 0, group: 0, groups: [])
        return (program, relay)
    }

    /// What the relay of the machine's last stream said, of how much it carried or why it did not.
    public static func words(of cargo: RelayCargo = .memory, in folder: MachineFolder) -> String? {
        let text = MachineFolder.tail(of: folder.relayLog(of: cargo), byteCount: 4_096) ?? ""
        return text.split(whereSeparator: \.isNewline).last.map(String.init)
    }

    /// Ends a relay that is still there.
    public static func end(_ cargo: RelayCargo = .memory, in folder: MachineFolder) async {
        await DetachedProgram.running(record: folder.relayRecord(of: cargo))?.end()
    }
}

/// Starts the sending relay of a VM.
protocol RelayStarter: Sendable {
    func start(in folder: MachineFolder) throws(MachineProcessError) -> SendingRelay
}

/// A socket that somebody may connect to; a program that is started gets it as its standard input.
struct ListeningSocket: ~Copyable {
    let descriptor: Int32

    /// A Unix socket.
    init(path: String) throws(MachineProcessError) {
        let descriptor = Self.listen(AF_UNIX) { UnixSocket.bind($0, to: path) }
        guard descriptor >= 0 else { throw Self.failure(path, closing: descriptor) }
        self.descriptor = descriptor
    }

    /// A TCP socket whose port the kernel chooses.
    ///
    /// - Parameter address: An IP address of this node.
    init(address: String) throws(MachineProcessError) {
        var hints = addrinfo()
        hints.ai_flags = AI_NUMERICHOST | AI_PASSIVE
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var found: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(address, "0", &hints, &found) == 0, let own = found?.pointee else {
            throw .file(path: address, operation: "listening on it", errno: EINVAL)
        }
        defer { freeaddrinfo(found) }
        let descriptor = Self.listen(own.ai_family) { bind($0, own.ai_addr, own.ai_addrlen) == 0 }
        guard descriptor >= 0 else { throw Self.failure(address, closing: descriptor) }
        self.descriptor = descriptor
    }

    deinit { close(descriptor) }

    private static func listen(_ family: Int32, _ bind: (Int32) -> Bool) -> Int32 {
        let descriptor = socket(family, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return -1 }
        if bind(descriptor), Glibc.listen(descriptor, 8) == 0 { return descriptor }
        let problem = errno
        close(descriptor)
        errno = problem
        return -1
    }

    private static func failure(_ place: String, closing descriptor: Int32) -> MachineProcessError {
        let problem = errno
        if descriptor >= 0 { close(descriptor) }
        return .file(path: place, operation: "listening on it", errno: problem)
    }

    /// Of a TCP socket.
    var port: Int {
        get throws(MachineProcessError) {
            var address = sockaddr_storage()
            var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
            let result = withUnsafeMutablePointer(to: &address) { pointer in
                pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { getsockname(descriptor, $0, &length) }
            }
            guard result == 0 else { throw .file(path: "socket", operation: "reading its port", errno: errno) }
            // The port is at the same place in both families (ip(7), ipv6(7)).
            return withUnsafeBytes(of: address) { Int(UInt16(bigEndian: $0.loadUnaligned(fromByteOffset: 2, as: UInt16.self))) }
        }
    }
}

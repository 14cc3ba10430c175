import Foundation
import NodeIdentity
import Synchronization
import UnixSockets

@testable import MemoryRelay

/// Nodes with certificates, and what stands for the QEMUs at both ends of a stream.
final class RelayStand {
    let folder = NSTemporaryDirectory() + "apus-relay-\(getpid())-\(UInt32.random(in: 0 ... .max))"
    private let authorities: [String: CertificateAuthority]
    /// Where the receiving relay listens.
    let port: UInt16
    private let network: Int32
    private let destination: Int32
    private static let migration = "d5a0d3a6-4a5b-4c0f-8f5e-6a5f0c1b2e3d"

    init() throws {
        // As the program does: OpenSSL writes to sockets whose other end may be gone.
        signal(SIGPIPE, SIG_IGN)
        let lab = try CertificateAuthority.create(cluster: "lab", now: Date())
        // The same cluster, after it has renewed its authority.
        authorities = try ["lab": lab, "renewed": lab.successor(now: Date()), "other": .create(cluster: "other", now: Date())]
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        let network = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(INADDR_LOOPBACK).bigEndian
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let result = withUnsafeMutablePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(network, $0, length) | listen(network, 8) | getsockname(network, $0, &length)
            }
        }
        guard result == 0 else { throw POSIXError(.EADDRNOTAVAIL) }
        self.network = network
        port = UInt16(bigEndian: address.sin_port)
        destination = try Self.listener(at: folder + "/arriving.sock")
    }

    deinit {
        close(destination)
        try? FileManager.default.removeItem(atPath: folder)
    }

    private static func listener(at path: String) throws -> Int32 {
        let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0)
        guard UnixSocket.bind(descriptor, to: path), listen(descriptor, 1) == 0 else { throw POSIXError(.EADDRNOTAVAIL) }
        return descriptor
    }

    private func identity(of node: String, in cluster: String) throws -> String {
        let identity = "\(folder)/\(cluster)-\(node)"
        try authorities[cluster]?.issueNodeCertificate(node: node, addresses: [], now: Date()).write(to: identity)
        return identity + "/qemu"
    }

    /// The relay of n2, which waits for n1.
    func receive(version: UInt8? = nil) throws -> RunningRelay {
        var relay = MemoryRelay(
            way: .receive(socket: folder + "/arriving.sock"), peer: "n1", migration: Self.migration,
            identityFolder: try identity(of: "n2", in: "lab"), user: 0, group: 0)
        if let version { relay.version = version }
        return RunningRelay(relay, listener: network)
    }

    /// Opens a stream with one lane in place of the relay of n1.
    func connectAsSender() throws -> (control: TLSSession, lane: TLSSession) {
        let context = try TLSContext(
            identityFolder: identity(of: "n1", in: "lab"), isSender: true, peer: "n2", migration: Self.migration, version: 0)
        let end = ContinuousClock.now + .seconds(10)
        func open() throws -> TLSSession {
            try context.session(over: connect(to: "127.0.0.1", port: port, until: end), isSender: true, within: .seconds(10))
        }
        let control = try open()
        try control.say(1, until: end)
        let lane = try open()
        try control.say(until: end)
        try control.hear(until: end)
        return (control, lane)
    }

    /// The relay of a node that sends to n2, and the connection of its QEMU.
    func send(
        as node: String = "n1", of cluster: String = "lab", to peer: String = "n2", migration: String = migration,
        connections: Int = 1
    ) throws -> (relay: RunningRelay, source: Int32) {
        let path = "\(folder)/leaving-\(UInt32.random(in: 0 ... .max)).sock"
        let listener = try Self.listener(at: path)
        let relay = MemoryRelay(
            way: .send(address: "127.0.0.1", port: port), peer: peer, migration: migration,
            identityFolder: try identity(of: node, in: cluster), user: 0, group: 0, connections: connections)
        let source = try connect(to: path)
        _ = fcntl(source, F_SETFL, 0)
        return (RunningRelay(relay, listener: listener), source)
    }

    /// The relay of n1 that waits for its destination, the connection of its node service, and the socket for its QEMU.
    func sendOnRequest(
        _ content: MemoryRelay.Content = .messages, connections: Int = 1
    ) throws -> (relay: RunningRelay, service: Int32, path: String) {
        let path = folder + "/leaving.sock"
        let listener = try Self.listener(at: path)
        var relay = MemoryRelay(
            way: .sendOnRequest, peer: "n2", migration: Self.migration, identityFolder: try identity(of: "n1", in: "lab"), user: 0,
            group: 0, connections: connections)
        relay.content = content
        return (RunningRelay(relay, listener: listener), try UnixSocket.open(path), path)
    }

    /// What the QEMU of n2 gets; nil when nothing came in time.
    func arrival(within limit: Duration = .seconds(10)) throws -> Int32? {
        guard let socket = try accept(on: destination, until: .now + limit) else { return nil }
        _ = fcntl(socket, F_SETFL, 0)
        return socket
    }
}

/// A relay on a thread of its own.
final class RunningRelay: Sendable {
    private let ending = Mutex<Result<RelayReport, RelayError>?>(nil)
    private let running = DispatchGroup()

    init(_ relay: MemoryRelay, listener: Int32) {
        running.enter()
        Thread.detachNewThread { [self] in
            let result: Result<RelayReport, RelayError>
            do throws(RelayError) { result = .success(try relay.run(listener: listener)) } catch { result = .failure(error) }
            ending.withLock { $0 = result }
            running.leave()
        }
    }

    /// nil when it goes on for longer.
    func result(within limit: Duration = .seconds(10)) -> Result<RelayReport, RelayError>? {
        running.wait(timeout: .now() + limit / .seconds(1)) == .success ? ending.withLock { $0 } : nil
    }
}

import ArgumentParser
import Glibc

struct BlockedCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "blocked",
        abstract: "Wait on idle TCP connections to a guest until they are reset.",
        discussion: """
            Prints {"connections", "reset", "outageMs", "resetDelayMs"}. The outage is the longest time without a reply to ping. The delay
            is the time from its end to the last reset, and is absent unless all connections were reset.
            """)

    @Argument(help: "Addresses of the guest. The first must be an IPv4 address.") var addresses: [String]
    @Option(help: "The number of connections to each address.") var connections = 1
    @Option(help: "Also accept one connection from the guest on this port.") var listen: UInt16?
    @Option(help: "The longest wait in seconds.") var seconds: Double = 600

    private static let pingInterval: UInt64 = 10_000_000

    struct Result: Encodable {
        var connections: Int
        var reset: Int
        var outageMs: Double
        var resetDelayMs: Double?
    }

    func validate() throws {
        guard (1...900).contains(connections * addresses.count) else { throw ValidationError("Specify 1 to 900 connections in total") }
        guard seconds > 0, seconds <= 3_600 else { throw ValidationError("--seconds must be greater than 0 and at most 3600") }
    }

    func run() throws {
        Stop.onSignals()
        let deadline = Deadline(seconds: seconds)
        let ping = try Self.pingSocket(to: addresses[0])
        var waiting = try open(until: deadline).map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        var result = Result(connections: waiting.count, reset: 0, outageMs: 0)
        var (lastReply, outageEnd, lastReset) = (Clock.monotonic(), Clock.monotonic(), UInt64(0))
        var buffer = [UInt8](repeating: 0, count: 256)
        var nextPing = lastReply
        while !deadline.isReached, !waiting.isEmpty || lastReply < lastReset {
            if Clock.monotonic() >= nextPing {
                // MSG_CONFIRM keeps the guest's MAC address in the neighbor table, so that ARP does not extend the outage.
                _ = send(ping.descriptor, [8, 0, 0xf7, 0xff, 0, 0, 0, 0] as [UInt8], 8, Int32(MSG_CONFIRM | MSG_DONTWAIT))
                nextPing = Clock.monotonic() + Self.pingInterval
            }
            let isReadable = ping.isReadable(withinNanoseconds: deadline.remaining(until: nextPing))
            let now = Clock.monotonic()
            // An echo reply has the type 0, behind the IP header.
            if isReadable, recv(ping.descriptor, &buffer, buffer.count, Int32(MSG_DONTWAIT)) > 20, buffer[20] == 0 {
                if Double(now - lastReply) / 1e6 > result.outageMs { (result.outageMs, outageEnd) = (Double(now - lastReply) / 1e6, now) }
                lastReply = now
            }
            guard poll(&waiting, nfds_t(waiting.count), 0) > 0 else { continue }
            for ended in waiting where ended.revents != 0 {
                if recv(ended.fd, &buffer, buffer.count, 0) < 0, errno == ECONNRESET { (result.reset, lastReset) = (result.reset + 1, now) }
                _ = close(ended.fd)
            }
            waiting.removeAll { $0.revents != 0 }
        }
        if result.reset == result.connections { result.resetDelayMs = Double(max(lastReset, outageEnd) - outageEnd) / 1e6 }
        try printJSON(result)
    }

    private func open(until deadline: Deadline) throws -> [Int32] {
        var descriptors: [Int32] = []
        if let listen {
            let listener = try Socket.listening(on: listen, backlog: 1)
            while !listener.isReadable(withinNanoseconds: 100_000_000) {
                guard !deadline.isReached else { throw SystemError("measure: the guest did not connect", code: ETIMEDOUT) }
            }
            descriptors.append(accept(listener.descriptor, nil, nil))
        }
        for address in addresses {
            for _ in 0..<connections {
                let socket = try Socket.connected(SOCK_STREAM, to: address, port: 7, timeoutSeconds: 60)
                descriptors.append(dup(socket.descriptor))
            }
        }
        guard !descriptors.contains(-1) else { throw SystemError("keep the connections open") }
        return descriptors
    }

    private static func pingSocket(to address: String) throws -> Socket {
        var peer = sockaddr_in()
        peer.sin_family = sa_family_t(AF_INET)
        guard inet_pton(AF_INET, address, &peer.sin_addr) == 1 else { throw SystemError("use \"\(address)\" for ping", code: EINVAL) }
        let ping = Socket(descriptor: socket(AF_INET, Int32(SOCK_RAW.rawValue), Int32(IPPROTO_ICMP)))
        let descriptor = ping.descriptor
        let status = withUnsafePointer(to: &peer) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) }
        }
        guard status == 0 else { throw SystemError("ping \(address)") }
        return ping
    }
}

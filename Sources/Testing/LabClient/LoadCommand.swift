import ArgumentParser
import Glibc

struct LoadCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "load",
        abstract: "Measure the network and disk speed of a guest that was booted with apus.load=DEVICE.",
        discussion: """
            Prints {"receiveMbit", "sendMbit", "requests", "read1", "read32", "write1", "write32"}: the Mbit/s that the guest receives
            and sends on one TCP connection, echo requests per second on 16 connections, and random 4 KiB disk requests per second at
            queue depths 1 and 32. "readMB" and "writeMB" are the sequential rates in MB/s, with four requests of 1 MiB in flight.
            The guest overwrites the start of DEVICE.
            """)

    @Argument(help: "IPv4 address.") var address: String
    @Option(help: "Duration of each measurement.") var seconds: Double = 2
    @Option(help: "Take only this measurement. You can repeat the option. (default: all)") var only: [Measurement] = []

    /// The keys of the output, in the order of measurement.
    enum Measurement: String, CaseIterable, ExpressibleByArgument {
        case receiveMbit, sendMbit, requests, write1, write32, writeMB, read1, read32, readMB
    }

    func validate() throws {
        guard seconds >= 0.01, seconds <= 60 else { throw ValidationError("--seconds must be 0.01 to 60") }
    }

    func run() throws {
        _ = signal(SIGPIPE, SIG_IGN)
        var result: [String: Double] = [:]
        for measurement in Measurement.allCases where only.isEmpty || only.contains(measurement) {
            result[measurement.rawValue] = try rate(measurement)
        }
        try printJSON(result.mapValues { ($0 * 10).rounded() / 10 })
    }

    private func rate(_ measurement: Measurement) throws -> Double {
        switch measurement {
        case .receiveMbit: try receiveRate() * 8 / 1e6
        case .sendMbit: try sendRate() * 8 / 1e6
        case .requests: try requestRate(connectionCount: 16)
        case .write1: try diskRate("write", depth: 1)
        case .write32: try diskRate("write", depth: 32)
        case .writeMB: try diskRate("seqwrite", depth: 4) * Double(1 << 20) / 1e6
        case .read1: try diskRate("read", depth: 1)
        case .read32: try diskRate("read", depth: 32)
        case .readMB: try diskRate("seqread", depth: 4) * Double(1 << 20) / 1e6
        }
    }

    /// Port of `Lab/guest/load.c`.
    private static let loadPort: UInt16 = 9_000
    private static let echoPort: UInt16 = 7
    /// Long enough for a nested guest to fill its disk before the first disk measurement.
    private static let timeoutSeconds = 120

    /// Bytes per second from the client to the guest. The time ends when the guest has confirmed the last byte.
    private func receiveRate() throws -> Double {
        let socket = try connect(command: "receive")
        let block = [UInt8](repeating: 0xa5, count: 64 << 10)
        let (start, deadline) = (Clock.monotonic(), Deadline(seconds: seconds))
        while !deadline.isReached {
            guard send(socket.descriptor, block, block.count, 0) > 0 else { throw SystemError("send data to \(address)") }
        }
        guard shutdown(socket.descriptor, Int32(SHUT_WR)) == 0 else { throw SystemError("close the stream to \(address)") }
        return try reply(from: socket, count: 1)[0] / elapsedSeconds(since: start)
    }

    /// Bytes per second from the guest to the client.
    private func sendRate() throws -> Double {
        let socket = try connect(command: "send")
        var buffer = [UInt8](repeating: 0, count: 256 << 10)
        let (start, deadline) = (Clock.monotonic(), Deadline(seconds: seconds))
        var total = 0
        while !deadline.isReached { total += try receive(from: socket.descriptor, into: &buffer) }
        return Double(total) / elapsedSeconds(since: start)
    }

    /// Echoed one-byte requests per second. Each connection sends its next request when it has the response.
    private func requestRate(connectionCount: Int) throws -> Double {
        var connections: [pollfd] = []
        defer { for connection in connections { _ = close(connection.fd) } }
        for _ in 0..<connectionCount {
            let socket = try Socket.connected(SOCK_STREAM, to: address, port: Self.echoPort, timeoutSeconds: Self.timeoutSeconds)
            let descriptor = dup(socket.descriptor)
            guard descriptor >= 0 else { throw SystemError("keep a connection open") }
            connections.append(pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0))
        }
        var byte: [UInt8] = [0]
        let (start, deadline) = (Clock.monotonic(), Deadline(seconds: seconds))
        var (responses, idle) = (0, connections)
        while !deadline.isReached {
            for connection in idle where send(connection.fd, byte, 1, 0) != 1 { throw SystemError("send a request to \(address)") }
            let ready = poll(&connections, nfds_t(connectionCount), Int32(Self.timeoutSeconds * 1_000))
            guard ready > 0 else { throw SystemError("get a response from \(address)", code: ready == 0 ? ETIMEDOUT : errno) }
            idle = connections.filter { $0.revents != 0 }
            for connection in idle { responses += try receive(from: connection.fd, into: &byte) }
        }
        return Double(responses) / elapsedSeconds(since: start)
    }

    /// Disk requests per second, as the guest counts them.
    private func diskRate(_ operation: String, depth: Int) throws -> Double {
        let socket = try connect(command: "\(operation) \(depth) \(Int(seconds * 1_000))")
        let numbers = try reply(from: socket, count: 2)
        return numbers[0] / numbers[1] * 1e6
    }

    private func connect(command: String) throws -> Socket {
        let socket = try Socket.connected(SOCK_STREAM, to: address, port: Self.loadPort, timeoutSeconds: Self.timeoutSeconds)
        socket.setTimeout(SO_RCVTIMEO, milliseconds: (Self.timeoutSeconds + Int(seconds)) * 1_000)
        let line = Array((command + "\n").utf8)
        guard send(socket.descriptor, line, line.count, 0) == line.count else { throw SystemError("send a command to \(address)") }
        return socket
    }

    /// Reads the guest's reply, which is one line with `count` numbers.
    private func reply(from socket: borrowing Socket, count: Int) throws -> [Double] {
        var (line, buffer): ([UInt8], [UInt8]) = ([], [UInt8](repeating: 0, count: 256))
        while line.last != UInt8(ascii: "\n"), line.count < 1_024 {
            let length = try receive(from: socket.descriptor, into: &buffer)
            line += buffer[..<length]
        }
        let text = String(decoding: line.dropLast(), as: UTF8.self)
        let numbers = text.split(separator: " ").compactMap { Double($0) }
        guard numbers.count == count else { throw SystemError("use the guest's reply \"\(text)\"", code: EBADMSG) }
        return numbers
    }

    /// Reads at least one byte.
    private func receive(from descriptor: Int32, into buffer: inout [UInt8]) throws -> Int {
        let count = recv(descriptor, &buffer, buffer.count, 0)
        guard count > 0 else { throw SystemError("read from \(address)", code: count == 0 ? ECONNRESET : errno) }
        return count
    }

    private func elapsedSeconds(since start: UInt64) -> Double { Double(Clock.monotonic() - start) / 1e9 }
}

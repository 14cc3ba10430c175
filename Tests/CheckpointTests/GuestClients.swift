import Checkpoints
import Foundation
import Synchronization
import TestSupport

/// Three TCP connections to a guest with `apus.continuity`. They never reconnect, so a broken one stays an error.
final class GuestClients: Sendable {
    /// How much each connection has completed.
    struct Progress: Equatable {
        var records = 0
        var rounds = 0
        var echoes = 0
    }

    private struct State {
        var progress = Progress()
        var records: [[UInt8]] = []
        var errors: [String] = []
        var sockets: [StreamSocket] = []
    }

    private static let recordSlots = 16_384
    private let state = Mutex(State())
    private let rawVolume: String?

    /// - Parameters:
    ///   - namespace: The path of the network namespace in which the guest has the address 10.77.0.2.
    ///   - rawVolume: The guest's disk, if its records are readable there.
    init(namespace: String, rawVolume: String?) {
        self.rawVolume = rawVolume
        start("commit", port: 9_100, in: namespace) { [self] in try commit($0) }
        start("verify", port: 9_100, in: namespace) { [self] in try verify($0) }
        start("echo", port: 7, in: namespace) { [self] in try echo($0) }
    }

    /// Throws if a connection has failed.
    var progress: Progress {
        get throws {
            let (progress, errors) = state.withLock { ($0.progress, $0.errors) }
            guard errors.isEmpty else { throw Unexpected(errors.joined(separator: "; ")) }
            return progress
        }
    }

    /// Waits for new replies on all connections.
    ///
    /// - Parameter rounds: The guest checks its entire disk area in 64 rounds.
    func awaitProgress(rounds: Int = 1) async throws {
        let start = try progress
        let hasAdvanced = try await eventually(within: 180) {
            let now = try progress
            // The first replies may have been released earlier.
            return now.records > start.records + 16 && now.rounds > start.rounds + rounds && now.echoes > start.echoes + 1
        }
        guard hasAdvanced else { throw Unexpected("a connection is stuck: \(try progress) after \(start)") }
    }

    /// Checks that the recent acknowledged records are on the volume.
    func checkRecords() throws {
        let records = state.withLock { $0.records }
        for number in records.indices.suffix(Self.recordSlots / 4) { try requireOnVolume(records[number], number: number) }
    }

    func close() { for socket in state.withLock({ $0.sockets }) { socket.shutDown() } }

    private func requireOnVolume(_ record: [UInt8], number: Int) throws {
        guard let rawVolume, try readFile(rawVolume, at: number % Self.recordSlots * 512, count: 64) != record else { return }
        throw Unexpected("record \(number) is acknowledged, but is not on the volume")
    }

    private func commit(_ socket: StreamSocket) throws {
        try socket.write(Array("commit\n".utf8))
        var (chain, bootID) = (UInt64(0), [UInt8]())
        for first in stride(from: 0, to: Int.max, by: 8) {
            try socket.write((first..<first + 8).flatMap { bigEndian(UInt64($0).byteSwapped) })
            for number in first..<first + 8 {
                let record = try socket.read(count: 64)
                let fields = record.withUnsafeBytes { bytes in [0, 8, 16].map { bytes.loadUnaligned(fromByteOffset: $0, as: UInt64.self) } }
                chain = chain &* 1_000_003 &+ fields[1]
                guard fields[0] == UInt64(number), fields[2] == chain else { throw Unexpected("record \(number) breaks the chain") }
                if number == 0 { bootID = Array(record[24...]) }
                guard Array(record[24...]) == bootID else { throw Unexpected("the boot ID has changed") }
                try requireOnVolume(record, number: number)
                state.withLock { state in
                    state.records.append(record)
                    state.progress.records += 1
                }
            }
        }
    }

    private func verify(_ socket: StreamSocket) throws {
        try socket.write(Array("verify\n".utf8))
        for round in 1... {
            var line: [UInt8] = []
            while line.last != UInt8(ascii: "\n") { line += try socket.read(count: 1) }
            guard line == Array("\(round)\n".utf8) else { throw Unexpected("round \(round): \(String(decoding: line, as: UTF8.self))") }
            state.withLock { $0.progress.rounds = round }
        }
    }

    private func echo(_ socket: StreamSocket) throws {
        for number in 1... {
            let data = bigEndian(number) + [UInt8](repeating: UInt8(number % 251), count: 16_000)
            try socket.write(data)
            guard try socket.read(count: data.count) == data else { throw Unexpected("echo \(number) differs") }
            state.withLock { $0.progress.echoes = number }
        }
    }

    private func start(_ name: String, port: UInt16, in namespace: String, _ client: @escaping @Sendable (StreamSocket) throws -> Void) {
        Thread.detachNewThread { [self] in
            do {
                let socket = try Self.connect(port: port, in: namespace)
                state.withLock { $0.sockets.append(socket) }
                try client(socket)
            } catch { state.withLock { $0.errors.append("\(name): \(error)") } }
        }
    }

    /// Moves the calling thread into the namespace, and connects to the guest.
    private static func connect(port: UInt16, in namespace: String) throws -> StreamSocket {
        // Swift does not import setns(2). The flag is CLONE_NEWNET.
        guard let symbol = dlsym(nil, "setns") else { throw Unexpected("the C library has no setns") }
        let file = try FileHandle(forReadingFrom: URL(filePath: namespace))
        let result = unsafeBitCast(symbol, to: (@convention(c) (Int32, Int32) -> Int32).self)(file.fileDescriptor, 0x4000_0000)
        guard result == 0 else { throw CheckpointError.system("entering \(namespace)") }
        try file.close()

        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        let connection = StreamSocket(descriptor: descriptor)
        var address = sockaddr_in()
        (address.sin_family, address.sin_port, address.sin_addr.s_addr) = (sa_family_t(AF_INET), port.bigEndian, inet_addr("10.77.0.2"))
        let isConnected = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                Foundation.connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
            }
        }
        guard isConnected else { throw CheckpointError.system("connecting to the guest") }
        return connection
    }
}

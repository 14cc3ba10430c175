import Checkpoints
import Foundation
import SeededRandom
import Synchronization
import TestSupport

extension SharedBytes {
    var array: [UInt8] { withBuffer { [UInt8]($0) } }
}

func bigEndian(_ number: some FixedWidthInteger) -> [UInt8] { withUnsafeBytes(of: number.bigEndian) { [UInt8]($0) } }

func socketPair() throws -> (StreamSocket, StreamSocket) {
    var ends: [Int32] = [0, 0]
    guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
        throw CheckpointError.system("socketpair")
    }
    return (StreamSocket(descriptor: ends[0]), StreamSocket(descriptor: ends[1]))
}

func readFile(_ path: String, at offset: Int, count: Int) throws -> [UInt8] {
    let file = try FileHandle(forReadingFrom: URL(filePath: path))
    try file.seek(toOffset: UInt64(offset))
    return [UInt8](try file.read(upToCount: count) ?? Data())
}

/// The parts of a migration stream, in the format of QEMU 11.1.
enum QEMUStream {
    static let header: [UInt8] = Array("QEVM".utf8) + [0, 0, 0, 3, 7, 0, 0, 0, 11] + Array("pc-q35-11.1".utf8)
    /// Opens the return path, and sends a ping.
    static let commands: [UInt8] = [8, 0, 1, 0, 0, 8, 0, 2, 0, 4, 0, 0, 0, 1]
    /// The start of a device state that has no length field.
    static let discardedState: [UInt8] = [4, 0, 0, 0, 0, 5] + Array("timer".utf8)
    static let request = bigEndian(UInt32(1))
    static let endOfSection: [UInt8] = bigEndian(UInt64(0x10)) + [0x7e, 0, 0, 0, 2]

    static var setup: [UInt8] {
        let parts: [[UInt8]] = [
            [1, 0, 0, 0, 2], name("ram"), [0, 0, 0, 0, 0, 0, 0, 4], bigEndian(UInt64(0x802_0000 | 4)), name("pc.ram"),
            bigEndian(UInt64(0x800_0000)), name("pc.rom"), bigEndian(UInt64(0x2_0000)), endOfSection,
        ]
        return Array(parts.joined())
    }

    /// A RAM section. The content of its pages imitates the stream's own markers.
    static func section(isLast: Bool = true, pages: Int, _ random: inout SeededGenerator) -> [UInt8] {
        var bytes: [UInt8] = [isLast ? 3 : 2, 0, 0, 0, 2]
        for index in 0..<pages {
            let (isZero, namesBlock) = (random.chance(300), index == 0 || random.chance(100))
            let flags: UInt64 = (isZero ? 2 : 8) | (namesBlock ? 0 : 0x20)
            bytes += bigEndian(UInt64(random.below(32_768)) << 12 | flags)
            if namesBlock { bytes += name("pc.ram") }
            bytes += isZero ? [0] : endOfSection + [UInt8](repeating: UInt8(random.below(256)), count: 4_096 - endOfSection.count)
        }
        return bytes + endOfSection
    }

    /// What follows the relay's reply to a request.
    static func checkpoint(memory: [UInt8], deviceState: [UInt8]) -> [UInt8] {
        let parts: [[UInt8]] = [bigEndian(UInt32(3)), memory, [0], bigEndian(UInt32(4)), bigEndian(UInt64(deviceState.count)), deviceState]
        return Array(parts.joined())
    }

    private static func name(_ text: String) -> [UInt8] { [UInt8(text.utf8.count)] + Array(text.utf8) }
}

/// A process whose output goes to a file, and that ends with the last reference.
final class TestProcess: Sendable {
    private let process: Mutex<Process>

    init(_ arguments: [String], log: String) throws {
        try Data().write(to: URL(filePath: log))
        let file = try FileHandle(forWritingTo: URL(filePath: log))
        process = Mutex(try startProgram(["/usr/bin/env"] + arguments, input: FileHandle.nullDevice, output: file, errors: file))
    }

    deinit { send(SIGKILL) }

    var id: Int32 { process.withLock { $0.processIdentifier } }
    var isRunning: Bool { process.withLock { $0.isRunning } }

    func send(_ signal: Int32) { if isRunning { kill(id, signal) } }

    /// Kills the process, and waits until it can write no more.
    func end() async throws {
        send(SIGKILL)
        guard try await eventually(within: 60, every: 5, { !isRunning }) else { throw MissedDeadline("process \(id) did not exit") }
    }
}

/// A running `apus-checkpoint`.
struct TestRelay: Sendable {
    let client: CheckpointRelayClient
    let process: TestProcess
    var paths: CheckpointPaths { client.paths }

    /// - Parameter prefix: A command that runs the relay.
    init(directory: String, isStandby: Bool, devices: CheckpointDevices, prefix: [String] = []) async throws {
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let client = CheckpointRelayClient(directory: directory)
        let command = prefix + [buildDirectory + "/apus-checkpoint"] + client.arguments(isStandby: isStandby)
        self.client = client
        process = try TestProcess(command, log: directory + "/relay.log")
        guard try await eventually(within: 60, every: 5, { (try? await client.status()) != nil }) else {
            throw MissedDeadline("the relay did not start")
        }
        try await client.configure(devices)
    }

    @discardableResult
    func awaitStatus(_ goal: String, _ isReached: (CheckpointStatus) -> Bool) async throws -> CheckpointStatus {
        let found = try await waitForValue(within: 120, every: 5) { () -> CheckpointStatus? in
            let status = try await client.status()
            return isReached(status) ? status : nil
        }
        guard let found else { throw MissedDeadline("the relay did not reach \(goal): \(try await client.status())") }
        return found
    }
}

/// Forwards the messages between two relays, and can interrupt them at a chosen message.
final class LinkProxy: Sendable {
    private struct State {
        var trigger: (@Sendable (LinkMessage) -> Bool)?
        var isInterrupted = false
        var links: [CheckpointLink] = []
    }

    private let state = Mutex(State())

    /// Listens at `path` for the source, and connects to the standby.
    init(path: String, standby: String) throws {
        let listener = try StreamListener(path: path)
        let toStandby = CheckpointLink(socket: try StreamSocket(connectingTo: standby))
        Thread.detachNewThread { [self] in
            guard let socket = try? listener.accept() else { return }
            let toSource = CheckpointLink(socket: socket)
            state.withLock { $0.links = [toSource, toStandby] }
            Thread.detachNewThread { [self] in forward(from: toStandby, to: toSource) }
            forward(from: toSource, to: toStandby)
        }
    }

    /// Whether the trigger has matched a message.
    var isInterrupted: Bool { state.withLock { $0.isInterrupted } }

    /// Discards the first message that matches, and all later ones except keepalives. The trigger must not call the proxy.
    func interrupt(at trigger: @escaping @Sendable (LinkMessage) -> Bool) { state.withLock { $0.trigger = trigger } }

    func awaitInterruption() async throws {
        guard try await eventually(within: 120, every: 5, { isInterrupted }) else { throw MissedDeadline("no message matched the trigger") }
    }

    func close() { for link in state.withLock({ $0.links }) { link.close() } }

    private func forward(from source: CheckpointLink, to target: CheckpointLink) {
        while let message = try? source.receive() {
            let passes = state.withLock { state -> Bool in
                if case .keepalive = message { return true }
                if !state.isInterrupted, state.trigger?(message) == true { state.isInterrupted = true }
                return !state.isInterrupted
            }
            if passes { target.post(message) }
        }
        close()
    }
}

import ByteStreams
import ClusterAPI
import Foundation
import Synchronization

/// What leads to a screen or serial port of a QEMU on this node.
protocol MachinePort: Sendable {
    /// nil when it has ended or the task is cancelled.
    func receive() async -> [UInt8]?
    /// - Returns: false when it has ended or the task is cancelled.
    func send(_ bytes: [UInt8]) async -> Bool
    func close() async
}

extension ByteStream: MachinePort {}

/// A channel to a machine whose QEMU is on this node.
final class LocalChannel: MachineChannel {
    let id = UUID()
    let kind: MachineChannelKind
    private let port: any MachinePort
    private let explain: @Sendable () async -> ChannelEnding
    private let register: OpenChannels
    private let ending = Mutex<ChannelEnding?>(nil)

    /// - Parameter explain: Why QEMU ended the connection.
    init(
        _ kind: MachineChannelKind, _ port: any MachinePort, in register: OpenChannels,
        explain: @escaping @Sendable () async -> ChannelEnding
    ) {
        self.kind = kind
        self.port = port
        self.register = register
        self.explain = explain
    }

    func receive() async throws(ChannelEnding) -> [UInt8] {
        guard let bytes = await port.receive() else { throw await reason() }
        return bytes
    }

    func send(_ bytes: [UInt8]) async throws(ChannelEnding) {
        guard await port.send(bytes) else { throw await reason() }
    }

    func close() async {
        await register.remove(self)
        await end(.failed("The node closed the connection."))
    }

    /// Whoever uses it is told so.
    func end(_ why: ChannelEnding) async {
        ending.withLock { $0 = $0 ?? why }
        await port.close()
    }

    private func reason() async -> ChannelEnding {
        if let known = ending.withLock({ $0 }) { return known }
        // Nobody will hear it.
        if Task.isCancelled { return .failed("The client disconnected.") }
        return await explain()
    }
}

import ByteStreams
import ClusterAPI
import ClusterModel
import Foundation
import QEMU

/// Who looks at the screen and the serial port of one QEMU.
package actor OpenChannels {
    /// For each kind.
    private static let mostOpen = 16

    private let machine: VMName
    private let folder: MachineFolder
    private let serialPort: SerialPort
    private var channels: [UUID: LocalChannel] = [:]
    /// Those that are just being opened, by kind.
    private var opening: [MachineChannelKind: Int] = [:]
    /// The machine has left.
    private var ending: ChannelEnding?

    init(machine: VMName, folder: MachineFolder) {
        self.machine = machine
        self.folder = folder
        serialPort = SerialPort(folder: folder)
    }

    /// - Parameter explain: Why QEMU ended the connection.
    package func open(
        _ kind: MachineChannelKind, explain: @escaping @Sendable () async -> ChannelEnding
    ) async throws(APIError) -> any MachineChannel {
        guard channels.values.count(where: { $0.kind == kind }) + opening[kind, default: 0] < Self.mostOpen else {
            throw APIError(
                .busy, "The \(kind.noun) of \(machine) already has the maximum of \(Self.mostOpen) connections. Close one and try again.")
        }
        guard FileManager.default.fileExists(atPath: kind.socket(in: folder)) else {
            throw APIError(
                .refused,
                "\(machine) was started without access to its \(kind.noun). Restart or migrate the VM to enable access.")
        }
        opening[kind, default: 0] += 1
        defer { opening[kind, default: 0] -= 1 }
        let port: any MachinePort
        do {
            port =
                switch kind {
                case .screen: try await ByteStream.connect(to: folder.vncSocket)
                case .serial: try await serialPort.join()
                }
        } catch { throw APIError(.failed, "Cannot connect to the \(kind.noun) of \(machine) in QEMU: \(error).") }
        let channel = LocalChannel(kind, port, in: self, explain: explain)
        channels[channel.id] = channel
        if let ending { await channel.end(ending) }
        return channel
    }

    func remove(_ channel: LocalChannel) { channels[channel.id] = nil }

    /// Ends all, for good.
    package func end(_ why: ChannelEnding) async {
        ending = why
        for channel in channels.values { await channel.end(why) }
    }
}

extension MachineChannelKind {
    fileprivate var noun: String {
        switch self {
        case .screen: "screen"
        case .serial: "serial console"
        }
    }

    fileprivate func socket(in folder: MachineFolder) -> String {
        switch self {
        case .screen: folder.vncSocket
        case .serial: folder.serialSocket
        }
    }
}

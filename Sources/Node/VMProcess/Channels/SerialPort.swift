import ByteStreams
import Executors
import Foundation
import QEMU

/// The first serial port of a machine, shared by all who look at it. QEMU lets in one at a time (char-socket.c, `tcp_chr_accept`).
///
/// Whoever is let in must always read: the port of the guest stands still while he does not (serial.c, `serial_xmit`), and so does its log. So viewers
/// who are slow miss something, and while nobody looks the socket is left to others.
actor SerialPort {
    /// How much a new viewer is shown first.
    private static let greetingByteCount = 8 << 10
    /// How much waits for a viewer who is slow.
    private static let mostWaiting = 256 << 10

    private let folder: MachineFolder
    private let opening = SerialGate()
    private var line: ByteStream?
    private var reader: Task<Void, Never>?
    private var recent: [UInt8] = []
    private var viewers: [UUID: Backlog] = [:]

    init(folder: MachineFolder) { self.folder = folder }

    /// - Throws: When QEMU cannot be reached.
    func join() async throws -> SerialViewer {
        // One after the other: a second connection would be taken by the kernel and heard by nobody.
        try await opening.run { try await self.add() }
    }

    private func add() async throws -> SerialViewer {
        let line = try await openLine()
        let id = UUID()
        let backlog = Backlog(greeting, limit: Self.mostWaiting)
        viewers[id] = backlog
        return SerialViewer(id: id, port: self, backlog: backlog, line: line)
    }

    private func openLine() async throws -> ByteStream {
        if let line { return line }
        let line = try await ByteStream.connect(to: folder.serialSocket)
        recent = MachineFolder.lastBytes(of: folder.serialLog, byteCount: 2 * Self.greetingByteCount) ?? []
        self.line = line
        reader = Task { [weak self] in
            while let bytes = await line.receive() { await self?.spread(bytes) }
            await self?.lose(line)
        }
        return line
    }

    private func spread(_ bytes: [UInt8]) {
        recent += bytes
        if recent.count > 4 * Self.greetingByteCount { recent.removeFirst(recent.count - 2 * Self.greetingByteCount) }
        for viewer in viewers.values { viewer.put(bytes) }
    }

    /// The last that the guest printed, from the beginning of a line where something had to be left out.
    private var greeting: [UInt8] {
        let last = recent.suffix(Self.greetingByteCount)
        guard last.count < recent.count, let end = last.dropLast().firstIndex(of: UInt8(ascii: "\n")) else { return Array(last) }
        return Array(last[(end + 1)...])
    }

    private func lose(_ line: ByteStream) {
        guard self.line === line else { return }
        self.line = nil
        for viewer in viewers.values { viewer.finish() }
        viewers = [:]
    }

    func leave(_ viewer: UUID) async {
        viewers.removeValue(forKey: viewer)?.finish()
        guard viewers.isEmpty, let line else { return }
        self.line = nil
        reader?.cancel()
        await line.close()
    }
}

/// One who looks at a serial port.
struct SerialViewer: MachinePort {
    let id: UUID
    let port: SerialPort
    let backlog: Backlog
    let line: ByteStream

    func receive() async -> [UInt8]? { await backlog.next() }
    func send(_ bytes: [UInt8]) async -> Bool { await line.send(bytes) }
    func close() async { await port.leave(id) }
}

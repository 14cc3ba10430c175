import Checkpoints
import NBD
import Synchronization

/// QEMU's NBD connection to one disk. Several threads take turns to receive a request, and each executes its own.
final class DiskConnection: Sendable {
    private static let threadCount = 8

    private let socket: StreamSocket
    private let disks: HeldDisks
    private let agreement: NBDAgreement
    private let receiving = Mutex(())
    private let sending = Mutex(())

    /// Serves a client until it disconnects.
    static func serve(_ socket: StreamSocket, disks: HeldDisks) {
        do throws(CheckpointError) {
            let connection = DiskConnection(socket, disks, try negotiate(socket, disks: disks))
            for _ in 1..<threadCount { startThread("disk") { connection.serveRequests() } }
            connection.serveRequests()
        } catch { log("an NBD handshake failed: \(error)") }
    }

    private init(_ socket: StreamSocket, _ disks: HeldDisks, _ agreement: NBDAgreement) {
        self.socket = socket
        self.disks = disks
        self.agreement = agreement
    }

    private static func negotiate(_ socket: StreamSocket, disks: HeldDisks) throws(CheckpointError) -> NBDAgreement {
        socket.setTimeout(.seconds(60))
        defer { socket.setTimeout(nil) }
        var handshake = NBDHandshake()
        handshake.offersBlockStatus = false
        try socket.write(NBDHandshake.greeting)
        var input = [UInt8]()
        while true {
            // The handshake has about 100 bytes, and must not consume the first request.
            input += try socket.read(count: 1)
            let step = input.withUnsafeBytes { bytes in
                handshake.take(bytes) { name in disks.exports.filter { name == nil || $0.name == name } }
            }
            input.removeFirst(step.count)
            try socket.write(step.output)
            if case .opened(let agreement)? = step.outcome { return agreement }
            if case .closed(let reason)? = step.outcome { throw .invalidData(reason) }
        }
    }

    private func serveRequests() {
        do throws(CheckpointError) {
            while true {
                let (request, payload) = try receiving.withLock { (_) throws(CheckpointError) in try receive() }
                let (header, data) = reply(to: request, payload: payload)
                try sending.withLock { (_) throws(CheckpointError) in
                    try socket.write(header)
                    if let data { try socket.write(data) }
                }
            }
        } catch {
            if error != .closed { log("the NBD connection of disk \(agreement.export.name) failed: \(error)") }
            socket.shutDown()
        }
    }

    private func receive() throws(CheckpointError) -> (NBDRequest, SharedBytes?) {
        let header = try socket.read(count: NBDRequest.byteCount)
        guard let request = header.withUnsafeBytes({ NBDRequest($0) }) else { throw .invalidData("a request has no magic number") }
        if request.command == .disconnect { throw .closed }
        guard request.command == .write else { return (request, nil) }
        guard request.length <= NBDHandshake.largestRequest else { throw .invalidData("a write of \(request.length) bytes is too large") }
        let payload = SharedBytes(count: Int(request.length))
        try payload.withBuffer { (buffer) throws(CheckpointError) in try socket.read(into: buffer) }
        return (request, payload)
    }

    private func reply(to request: NBDRequest, payload: SharedBytes?) -> (header: [UInt8], data: SharedBytes?) {
        let isStructured = agreement.hasStructuredReplies && request.command == .read
        do throws(NBDError) {
            let data = try execute(request, payload: payload)
            let cookie = request.cookie
            return (isStructured ? NBDReply.data(cookie, offset: request.offset, length: request.length) : NBDReply.simple(cookie), data)
        } catch {
            let cause = error == .noSpace ? "has no space left" : "has returned the error \(error.rawValue)"
            disks.alert(.requestFailed("disk \(agreement.export.name) \(cause)"))
            return (isStructured ? NBDReply.structured(request.cookie, error: error) : NBDReply.simple(request.cookie, error: error), nil)
        }
    }

    /// Returns the data of a read.
    private func execute(_ request: NBDRequest, payload: SharedBytes?) throws(NBDError) -> SharedBytes? {
        let disk = agreement.export.name
        let action: DiskOperation.Action
        switch (request.command, payload) {
        case (.read?, _):
            guard request.length <= NBDHandshake.largestRequest else { throw .invalid }
            return try disks.read(range(of: request), of: disk)
        case (.flush?, _):
            try disks.submit([.flush], to: disk)
            return nil
        case (.write?, let payload?): action = .write(payload)
        case (.writeZeroes?, _): action = .zero(keepsSpace: request.flags.contains(.keepsRoom))
        case (.trim?, _): action = .discard
        default: throw .notSupported
        }
        let operation = DiskOperation(action, disk: disk, range: try range(of: request))
        try disks.submit(request.flags.contains(.isDurable) ? [operation, .flush] : [operation], to: disk)
        return nil
    }

    /// A held operation can no longer fail, so its range must be valid for the volume.
    private func range(of request: NBDRequest) throws(NBDError) -> Range<UInt64> {
        let (size, block, length) = (agreement.export.byteCount, UInt64(agreement.export.blockByteCount), UInt64(request.length))
        guard request.offset <= size, length <= size - request.offset else { throw request.command == .read ? .invalid : .noSpace }
        guard length > 0, request.offset % block == 0, length % block == 0 else { throw .invalid }
        return request.offset..<request.offset + length
    }
}

import Foundation
import StreamCompression

/// The request with which the node service connects a sender to its destination. See ``MemoryRelay/Way/sendOnRequest``.
struct DestinationRequest: Sendable {
    let address: String
    let port: UInt16
    private let service: LocalSocket

    /// Accepts the connection of the node service, and waits until it sends the request or closes the connection.
    ///
    /// The service limits the wait for the request, because its timeout depends on the size of the VM.
    init(from listener: Int32, acceptWithin limit: Duration) throws(RelayError) {
        guard let socket = try accept(on: listener, until: .now + limit) else { throw .silence }
        service = LocalSocket(socket)
        var buffer = [UInt8](repeating: 0, count: 128)
        var count = 0
        while !buffer[..<count].contains(UInt8(ascii: "\n")) {
            var waiting = pollfd(fd: socket, events: Int16(POLLIN), revents: 0)
            poll(&waiting, 1, -1)
            let progress = buffer.withUnsafeMutableBytes { [service] in service.read(into: .init(rebasing: $0[count...])) }
            if case .moved(let more) = progress { count += more }
            if case .ended = progress { throw .noDestination }
            guard count < buffer.count else { throw .noDestination }
        }
        let words = String(decoding: buffer[..<count], as: UTF8.self).split(whereSeparator: \.isWhitespace)
        guard words.count == 2, let port = UInt16(words[1]) else { throw .noDestination }
        (address, self.port) = (String(words[0]), port)
    }

    /// Reports that the other relay has accepted the connection. A service that has exited meanwhile needs no reply.
    func confirm() { _ = [UInt8(1)].withUnsafeBytes(service.write) }

    /// Applies the bandwidth limits of the node service and reports the totals, until the service closes the connection.
    func serve(_ link: StreamLink) {
        Thread.detachNewThread {
            var reported = StreamTotals()
            while true {
                if isReady(service.descriptor, for: POLLIN, until: .now + .milliseconds(20)) {
                    var limit: UInt64 = 0
                    switch withUnsafeMutableBytes(of: &limit, service.read) {
                    case .moved: link.limit(to: limit == 0 ? nil : limit)
                    case .blocked: break
                    case .ended: return
                    }
                }
                let totals = link.totals
                if totals != reported, report(totals) { reported = totals }
            }
        }
    }

    /// Returns whether the connection has taken the report. It is full if the service does not read it.
    @discardableResult
    func report(_ totals: StreamTotals) -> Bool {
        if case .moved = [totals.uncompressedBytes, totals.sentBytes].withUnsafeBytes(service.write) { true } else { false }
    }
}

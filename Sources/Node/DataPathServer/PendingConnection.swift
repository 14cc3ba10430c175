import DataPath
import Foundation
import NBD

/// An NBD client that has not selected its export yet. The export determines which thread serves it.
final class PendingConnection {
    /// The result of the handshake.
    struct Selection {
        let agreement: NBDAgreement
        let export: DataPathExport
        var name: String { agreement.export.name }
    }

    let socket: LocalSocket
    let access: ExportAccess
    let input = InputBuffer()
    private let link: SessionLink
    private var handshake = NBDHandshake()

    init(_ socket: LocalSocket, _ access: ExportAccess, _ link: SessionLink) {
        (self.socket, self.access, self.link) = (socket, access, link)
        socket.write(NBDHandshake.greeting)
    }

    /// Continues the handshake, and returns its result when it is complete.
    func serve(_ events: Int16) -> Selection? {
        if events & Int16(POLLOUT) != 0 { socket.flush() }
        guard events & Int16(POLLIN | POLLHUP | POLLERR) != 0 else { return nil }
        _ = input.fill(from: socket)
        while !socket.hasEnded, case let step = handshake.take(input.unread, exports: offers), step.count > 0 {
            input.consume(step.count)
            if !step.output.isEmpty { socket.write(step.output) }
            switch step.outcome {
            case nil: break
            case .closed(let reason): socket.disconnect(reason)
            case .opened(let agreement):
                if let export = access.export(named: agreement.export.name) { return Selection(agreement: agreement, export: export) }
                socket.disconnect("its export no longer exists")
            }
        }
        return nil
    }

    private func offers(_ name: String?) -> [NBDExport] {
        func offer(_ name: String, _ export: DataPathExport) -> NBDExport {
            NBDExport(
                name: name, byteCount: export.byteCount, blockByteCount: UInt32(link.unit(export.disk).facts?.blockByteCount ?? 512),
                isReadOnly: export.isReadOnly)
        }
        guard let name else { return access.allExports.sorted { $0.key < $1.key }.map(offer) }
        return access.export(named: name).map { [offer(name, $0)] } ?? []
    }
}

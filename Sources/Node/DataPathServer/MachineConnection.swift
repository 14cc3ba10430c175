import ClusterModel
import DataPath
import Foundation
import NBD

/// A QEMU, or another NBD client of its user, that has a machine's disk open.
final class MachineConnection {
    let socket: LocalSocket
    private let access: ExportAccess
    private let input: InputBuffer
    private let agreement: NBDAgreement
    private let export: DataPathExport
    private let open: OpenExport
    private let unit: DiskUnit
    /// The copy that this connection was opened for.
    private let copy: DiskCopy?
    private let client: DiskRequest.Client
    private let bufferOwner: BufferPool.Owner
    /// A write whose data has not all come.
    private var incoming: (request: NBDRequest, memory: DiskMemory, byteCount: Int)?
    private var openRequests = 0
    private var openByteCount = 0

    init(_ pending: PendingConnection, _ selection: PendingConnection.Selection, _ link: SessionLink, _ exports: OpenExports) {
        (socket, access, input) = (pending.socket, pending.access, pending.input)
        (agreement, export) = (selection.agreement, selection.export)
        let (unit, open) = (link.unit(export.disk), exports.open(selection.name, extents: export.allExtents))
        (self.unit, self.open, bufferOwner) = (unit, open, link.buffers.makeOwner())
        unit.openCount += 1
        client = DiskRequest.Client {
            unit.openCount -= 1
            exports.close(open)
            link.noteChange()
        }
        copy = DiskCopy.join(of: export, open, unit: { link.unit($0.disk) }, noteChange: { link.noteChange() })
        link.noteChange()
        // For a node that could not do it any more, whose machine comes here.
        // The export stays dirty, because the source of a migration continues to write.
        unit.submit(DiskRequest(.flush, of: client, byteOffset: 0, byteCount: 0, isDurable: true) { _ in })
        // A client can send requests directly behind its handshake.
        takeRequests()
    }
    /// Whoever ends it calls ``SessionLink/dropAbandoned()`` then.
    deinit {
        client.isOver = true
        copy?.leave()
    }

    /// Whether what it has open is still its to use.
    var isExported: Bool { access.export(named: agreement.export.name)?.continues(export) ?? false }
    /// Whether the client or its copy can write to the extent.
    func canWrite(to extent: Extent) -> Bool {
        guard !export.isReadOnly else { return false }
        // Extents beyond the size of the export, which a pending resize has reserved, are out of its reach.
        let reachable = export.extents.prefix(export.places(at: 0, count: Int(export.byteCount)).count)
        return reachable.contains(extent) || export.copy?.contains(extent) == true
    }

    /// A client may have so much under way; what it sends beyond waits in its socket.
    var isFull: Bool { openRequests >= 256 || openByteCount >= 128 << 20 }

    func serve(_ events: Int16) {
        if events & Int16(POLLOUT) != 0 { socket.flush() }
        guard events & Int16(POLLIN | POLLHUP | POLLERR) != 0 else { return }
        while !socket.hasEnded, !isFull {
            if var write = incoming {
                // The rest of its data, straight to where the disk reads it.
                let count = socket.read(
                    into: UnsafeMutableRawBufferPointer(rebasing: write.memory.bytes[write.byteCount..<Int(write.request.length)]))
                guard count > 0 else { return }
                write.byteCount += count
                incoming = write
                takeIncoming()
                continue
            }
            let hasMore = input.fill(from: socket)
            takeRequests()
            if !hasMore { return }
        }
    }

    private func takeRequests() {
        while !socket.hasEnded, incoming == nil, input.unread.count >= NBDRequest.byteCount {
            guard let request = NBDRequest(input.unread) else { return socket.disconnect("it sent an invalid request") }
            input.consume(NBDRequest.byteCount)
            take(request)
        }
    }

    // MARK: Requests

    private func take(_ request: NBDRequest) {
        let isInside = request.offset <= export.byteCount && UInt64(request.length) <= export.byteCount - request.offset
        let block = UInt64(unit.facts?.blockByteCount ?? 512)
        let isWhole = request.offset % block == 0 && UInt64(request.length) % block == 0
        switch request.command {
        case .write:
            guard request.length <= NBDHandshake.largestRequest else {
                return socket.disconnect("a write of \(request.length) bytes is too large")
            }
            // Its data comes in any case.
            let memory = DiskMemory(byteCount: Int(request.length), for: bufferOwner)
            let there = min(input.unread.count, Int(request.length))
            memory.bytes.copyMemory(from: UnsafeRawBufferPointer(rebasing: input.unread[..<there]))
            input.consume(there)
            incoming = (request, memory, there)
            takeIncoming()
        case .disconnect:
            socket.end()
        case .flush: flush(request)
        case .read where isInside && isWhole && request.length <= NBDHandshake.largestRequest: read(request)
        case .writeZeroes where export.isReadOnly, .trim where export.isReadOnly: answer(request, .notPermitted)
        case .writeZeroes where isInside && isWhole:
            change(request, by: .zero(keepsRoom: request.flags.contains(.keepsRoom)))
        case .trim where isInside && isWhole: change(request, by: .trim)
        case .cache where isInside: answer(request, nil)
        case .blockStatus where isInside && agreement.hasBlockStatus && request.length > 0:
            // Volumes are thick: all of an extent is its own.
            socket.write(NBDReply.status(request.cookie, context: NBDHandshake.allocationContext, length: request.length))
        case .writeZeroes, .trim: answer(request, isInside ? .invalid : .noSpace)
        default: fail(request, request.command == nil ? .notSupported : .invalid)
        }
    }

    private func takeIncoming() {
        guard let write = incoming, write.byteCount == Int(write.request.length) else { return }
        incoming = nil
        let request = write.request
        let block = UInt64(unit.facts?.blockByteCount ?? 512)
        guard !export.isReadOnly else { return answer(request, .notPermitted) }
        guard request.offset <= export.byteCount, UInt64(request.length) <= export.byteCount - request.offset else {
            return answer(request, .noSpace)
        }
        guard request.offset % block == 0, UInt64(request.length) % block == 0 else { return answer(request, .invalid) }
        change(request, by: .write, write.memory)
    }

    private func read(_ request: NBDRequest) {
        begin(request)
        guard request.length > 0 else { return answer(request, nil) }
        let memory = DiskMemory(byteCount: Int(request.length), for: bufferOwner)
        unit.submit(.read, of: client, export, at: request.offset, count: Int(request.length), memory: memory) { [weak self] error in
            guard let self else { return }
            if let error { return fail(request, error) }
            done(request)
            open.noteRead(request.length)
            let head =
                agreement.hasStructuredReplies
                ? NBDReply.data(request.cookie, offset: request.offset, length: request.length) : NBDReply.simple(request.cookie)
            socket.write(head, memory, byteCount: Int(request.length))
        }
    }

    private func change(_ request: NBDRequest, by work: DiskRequest.Work, _ memory: DiskMemory? = nil) {
        begin(request)
        guard request.length > 0 else { return answer(request, nil) }
        let (offset, count, isDurable) = (request.offset, Int(request.length), request.flags.contains(.isDurable))
        // Also when another connection had it made.
        if let copy = open.copy, copy.covers(export) {
            copy.submit(work, of: client, at: offset, count: count, isDurable: isDurable, memory: memory) { [weak self, open] in
                open.markDirty()
                self?.answer(request, $0)
            }
        } else {
            open.beginLoneWrite()
            unit.submit(work, of: client, export, at: offset, count: count, isDurable: isDurable, memory: memory) {
                [weak self, open] error in
                open.markDirty()
                open.endLoneWrite()
                self?.answer(request, error)
            }
        }
    }

    private func flush(_ request: NBDRequest) {
        begin(request)
        let reply = { [weak self] (error: NBDError?) -> Void in self?.answer(request, error) }
        if let copy = open.copy, copy.covers(export) {
            copy.flush(of: client, reply: reply)
        } else {
            open.flush(unit, of: client, reply: reply)
        }
    }

    private func begin(_ request: NBDRequest) {
        openRequests += 1
        openByteCount += Int(request.length)
        isCounted.insert(request.cookie)
    }
    private var isCounted: Set<UInt64> = []

    private func done(_ request: NBDRequest) {
        guard isCounted.remove(request.cookie) != nil else { return }
        openRequests -= 1
        openByteCount -= Int(request.length)
    }

    private func answer(_ request: NBDRequest, _ error: NBDError?) {
        done(request)
        if error == nil, request.command == .write { open.noteWrite(request.length) }
        socket.write(NBDReply.simple(request.cookie, error: error))
    }

    /// Where data was asked for, a client with structured replies wants its error in one, too.
    private func fail(_ request: NBDRequest, _ error: NBDError) {
        guard agreement.hasStructuredReplies, request.command == .read || request.command == .blockStatus else {
            return answer(request, error)
        }
        done(request)
        socket.write(NBDReply.structured(request.cookie, error: error))
    }
}

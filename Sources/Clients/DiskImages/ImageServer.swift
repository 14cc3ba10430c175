import ByteStreams
import NBD
import Synchronization

/// Lets one program read and write a disk as if it were its own, by NBD, through a connection that only the two of them have.
final class ImageServer: Sendable {
    private let image: any ImageBytes
    private let offersBlockStatus: Bool
    private let onDisconnect: @Sendable (_ isOrderly: Bool) async -> Void
    private let state = Mutex(State())

    private struct State {
        /// The first that went wrong: the program only hears that there was an error.
        var problem: (any Error)?
        var requestCount = 0
        /// How much was read of it, up to the furthest place.
        var position: UInt64 = 0
    }

    init(_ image: any ImageBytes, offersBlockStatus: Bool = true, onDisconnect: @escaping @Sendable (Bool) async -> Void = { _ in }) {
        self.onDisconnect = onDisconnect
        self.image = image
        self.offersBlockStatus = offersBlockStatus
    }

    var problem: (any Error)? { state.withLock { $0.problem } }
    /// Rises as long as the program works.
    var requestCount: Int { state.withLock { $0.requestCount } }
    var position: UInt64 { state.withLock { $0.position } }

    /// Serves until the other end closes the connection, or says what is no NBD.
    func serve(_ stream: ByteStream) async {
        var input = Input(stream: stream)
        // Structured replies are what every client of QEMU asks for.
        guard await stream.send(NBDHandshake.greeting), await agree(&input)?.hasStructuredReplies == true else { return }
        await withDiscardingTaskGroup { group in
            while let head = await input.take(NBDRequest.byteCount), let request = head.withUnsafeBytes(NBDRequest.init) {
                guard request.command != .disconnect else { return await onDisconnect(true) }
                guard request.length <= NBDHandshake.largestRequest || request.command != .write else { break }
                guard let data = request.command == .write ? await input.take(Int(request.length)) : [] else { break }
                state.withLock { state in
                    state.requestCount += 1
                    if request.command == .read { state.position = max(state.position, request.offset + UInt64(request.length)) }
                }
                // At most sixteen: that many a client of QEMU's has under way.
                group.addTask { [self] in _ = await stream.send(await answer(request, data)) }
            }
            await onDisconnect(false)
        }
    }

    private func agree(_ input: inout Input) async -> NBDAgreement? {
        var handshake = NBDHandshake()
        handshake.offersBlockStatus = offersBlockStatus
        let export = NBDExport(name: "", byteCount: image.byteCount, blockByteCount: UInt32(image.blockByteCount))
        while true {
            let taken = input.bytes.withUnsafeBytes { handshake.take($0, exports: { _ in [export] }) }
            input.drop(taken.count)
            if !taken.output.isEmpty, await !input.stream.send(taken.output) { return nil }
            switch taken.outcome {
            case .opened(let agreement): return agreement
            case .closed: return nil
            case nil: if taken.count == 0, await !input.fill() { return nil }
            }
        }
    }

    private func answer(_ request: NBDRequest, _ data: [UInt8]) async -> [UInt8] {
        let (offset, count) = (request.offset, UInt64(request.length))
        guard offset <= image.byteCount, count <= image.byteCount - offset else { return NBDReply.simple(request.cookie, error: .invalid) }
        do {
            switch request.command {
            case .read where request.length <= NBDHandshake.largestRequest:
                let bytes = try await image.read(at: offset, count: Int(count))
                return NBDReply.data(request.cookie, offset: offset, length: request.length) + bytes
            case .write: try await image.write(data, at: offset)
            case .writeZeroes, .trim: try await image.zero(at: offset, count: count)
            case .flush: try await image.synchronize()
            case .cache: break
            case .blockStatus where count > 0:
                let run = await image.run(at: offset)
                let length = UInt32(clamping: min(run.end - offset, count))
                return NBDReply.status(request.cookie, context: NBDHandshake.allocationContext, length: length, isZero: run.isZero)
            case .read, .blockStatus, .disconnect, nil: return NBDReply.simple(request.cookie, error: .invalid)
            }
            if request.flags.contains(.isDurable) { try await image.synchronize() }
            return NBDReply.simple(request.cookie)
        } catch {
            state.withLock { if $0.problem == nil { $0.problem = error } }
            return request.command == .read
                ? NBDReply.structured(request.cookie, error: .failed) : NBDReply.simple(request.cookie, error: .failed)
        }
    }
}

/// What came and was not taken yet.
private struct Input {
    let stream: ByteStream
    var bytes: [UInt8] = []

    mutating func fill() async -> Bool {
        guard let more = await stream.receive() else { return false }
        bytes += more
        return true
    }
    mutating func drop(_ count: Int) { bytes.removeFirst(count) }

    /// Exactly so many bytes; nil when they do not come.
    mutating func take(_ count: Int) async -> [UInt8]? {
        bytes.reserveCapacity(count)
        while bytes.count < count { guard await fill() else { return nil } }
        defer { drop(count) }
        return Array(bytes[..<count])
    }
}

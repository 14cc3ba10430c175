/// The migration connection of a source's QEMU. It takes the role of COLO's secondary QEMU. One thread uses it, and its calls block.
public struct COLOConnection {
    private let socket: StreamSocket
    private var parser = MigrationStreamParser()
    private var chunk = SharedBytes(count: SharedBytes.chunkByteCount)
    /// The part of ``chunk`` that is received and not parsed.
    private var unparsed = 0..<0

    /// Takes a connection that QEMU has just opened.
    public init(socket: StreamSocket) { self.socket = socket }

    /// Returns the next part of the initial copy of the memory, or nil at its end.
    public mutating func readInitialMemory() throws(CheckpointError) -> SharedBytes? {
        while true {
            let (token, bytes) = try next()
            if token == .memory { return bytes }
            if token == .endOfCopy { return nil }
        }
    }

    /// Lets QEMU complete the initial copy, and discards the device state of that copy.
    ///
    /// - Parameter hasCompleted: Whether QEMU's migration has reached the status `colo`. Only that marks the end of the device state.
    public mutating func finishInitialCopy(hasCompleted: () -> Bool) throws(CheckpointError) {
        // MIG_RP_MSG_SHUT with the status 0.
        try socket.write([0, 1, 0, 4, 0, 0, 0, 0])
        unparsed = unparsed.upperBound..<unparsed.upperBound
        var isLastRound = false
        while !isLastRound {
            isLastRound = hasCompleted()
            while socket.isReadable(within: isLastRound ? .zero : .milliseconds(2)) { try discardSome() }
        }
    }

    /// Resumes the guest after the initial copy.
    public func beginCheckpoints() throws(CheckpointError) { try send([.ready]) }

    /// Waits until QEMU is ready for a checkpoint. The guest continues to run until ``capture(number:)``.
    public mutating func awaitRequest() throws(CheckpointError) {
        guard try next().token == .request else { throw .invalidData("QEMU did not request a checkpoint") }
    }

    /// Pauses the guest, and reads its changed memory and its device state. QEMU first completes and flushes all disk requests.
    ///
    /// - Returns: A checkpoint without disk operations. It is incomplete if it is ``Checkpoint/isTooLarge``.
    public mutating func capture(number: UInt64) throws(CheckpointError) -> Checkpoint {
        try send([.reply])
        var checkpoint = Checkpoint(number: number)
        while true {
            let (token, bytes) = try next()
            switch token {
            case .memory: checkpoint.add(memory: bytes)
            case .deviceState: checkpoint.add(deviceState: bytes)
            case .endOfCheckpoint: return checkpoint
            case .ignored, .endOfCopy, .request: break
            }
        }
    }

    /// Resumes the guest after a checkpoint.
    public func resume() throws(CheckpointError) { try send([.stateReceived, .stateLoaded]) }

    /// Discards the stream until QEMU closes it, as `x-colo-lost-heartbeat` does.
    public mutating func discardRest() { while (try? discardSome()) != nil {} }

    private func send(_ messages: [COLOMessage]) throws(CheckpointError) {
        var bytes = [UInt8]()
        for message in messages { bytes.append(bigEndian: message.rawValue) }
        try socket.write(bytes)
    }

    private mutating func next() throws(CheckpointError) -> (token: MigrationStreamParser.Token, bytes: SharedBytes) {
        while true {
            let input = chunk[unparsed]
            if let (token, count) = try parser.take(UnsafeRawBufferPointer(start: input.start, count: input.count)) {
                unparsed = unparsed.lowerBound + count..<unparsed.upperBound
                return (token, input[0..<count])
            }
            try receiveSome()
        }
    }

    private mutating func discardSome() throws(CheckpointError) {
        unparsed = unparsed.upperBound..<unparsed.upperBound
        try receiveSome()
        unparsed = unparsed.upperBound..<unparsed.upperBound
    }

    private mutating func receiveSome() throws(CheckpointError) {
        if unparsed.upperBound == chunk.count {
            // Earlier tokens still refer to the full chunk, so only the incomplete record moves.
            let rest = chunk[unparsed]
            (chunk, unparsed) = (SharedBytes(count: SharedBytes.chunkByteCount), 0..<rest.count)
            chunk.copy(from: rest)
        }
        let (socket, free) = (socket, chunk[unparsed.upperBound..<chunk.count])
        let count = try free.withBuffer { (buffer) throws(CheckpointError) -> Int in try socket.readSome(into: buffer) }
        unparsed = unparsed.lowerBound..<unparsed.upperBound + count
    }
}

import NBD

/// What a machine wants of a disk, until it has its answer.
final class DiskRequest {
    enum Work {
        case read, write, flush
        /// - Parameter keepsRoom: Zeros are written, and no room is given back.
        case zero(keepsRoom: Bool)
        case trim
        /// The keys of registered nodes.
        case keys
    }
    let work: Work
    let client: Client
    /// From the start of the shared disk.
    let byteOffset: UInt64
    let byteCount: Int
    /// On the medium before it is answered.
    let isDurable: Bool
    /// Whoever has a disk open. It lasts until nothing that he asked for is under way.
    final class Client {
        /// He does not wait any more.
        var isOver = false
        /// When something of it was refused first since its disk was served last: QEMU has stopped its guest for that.
        var refusedAt: ContinuousClock.Instant?
        private let atEnd: () -> Void
        init(atEnd: @escaping () -> Void = {}) { self.atEnd = atEnd }
        deinit { atEnd() }
    }
    /// Of reads and writes.
    let memory: DiskMemory?
    /// Where in the memory its data begins.
    let memoryOffset: Int
    /// When it came; set by the first disk that is given it.
    var since: ContinuousClock.Instant?
    /// Large ones take several commands.
    var doneByteCount = 0
    /// The data is there and has to be made durable by a command of its own.
    var isSynchronizing = false
    /// A command for it had no answer in time, and was ended.
    var wasLate = false
    /// Since the disk first put it off.
    var refusedSince: ContinuousClock.Instant?
    private let reply: (NBDError?) -> Void

    init(
        _ work: Work, of client: Client, byteOffset: UInt64, byteCount: Int, isDurable: Bool, memory: DiskMemory? = nil,
        memoryOffset: Int = 0, reply: @escaping (NBDError?) -> Void
    ) {
        self.work = work
        self.client = client
        self.byteOffset = byteOffset
        self.byteCount = byteCount
        self.isDurable = isDurable
        self.memory = memory
        self.memoryOffset = memoryOffset
        self.reply = reply
    }

    /// Whether it changes what is on the disk.
    var isChange: Bool {
        switch work {
        case .write, .zero, .trim: true
        case .read, .flush, .keys: false
        }
    }
    /// On the shared disk.
    var range: Range<UInt64> { byteOffset..<byteOffset + UInt64(byteCount) }

    /// To be called once, also when nobody waits any more.
    func end(_ error: NBDError? = nil) { reply(error) }
}

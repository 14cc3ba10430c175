import ClusterModel
import DataPath
import NBD

@testable import DataPathServer

/// A disk as `apus-diskd` serves it, in front of a ``MemoryTarget``; and what a guest is promised, watched over at every write.
final class Stand {
    static let key: UInt64 = 0x4150_5553_0001_0001
    let target = MemoryTarget()
    let link: SessionLink
    let unit: DiskUnit
    let client = DiskRequest.Client()

    /// What must never happen, in words.
    private(set) var violations: [String] = []
    private(set) var answers: [UInt64: (at: Duration, error: NBDError?)] = [:]
    private var lastNumber: UInt64 = 0

    init() {
        let target = target
        link = SessionLink(to: "memory", clock: { target.instant }, connect: target.connect)
        unit = link.unit(DiskID("disk"))
        unit.openCount = 1
        target.keys = [Self.key]
        target.onLanding = { [unowned self] number in
            if let answer = answers[number] { violations.append("write \(number) landed at \(target.now), answered at \(answer.at)") }
        }
        logIn()
        admit()
    }

    /// Lets the data path log in, if it has no session.
    func logIn() { while link.session == 0 { pass(.milliseconds(100)) } }

    /// - Parameter unmapBlockCount: As of a disk that takes back so many blocks with one command; nil for one that takes none.
    func admit(unmapBlockCount: Int? = nil) {
        unit.admit(
            DataPathUnit(
                disk: unit.disk, lun: 1, blockByteCount: MemoryTarget.blockByteCount, largestTransfer: 1 << 20, writeSameBlockCount: 0,
                canUnmap: unmapBlockCount != nil, unmapBlockCount: unmapBlockCount, key: Self.key))
    }

    /// Lets time pass, as the thread of the data path sees it.
    func pass(_ time: Duration) {
        let end = target.now + time
        while target.now < end {
            target.advance(to: min(target.now + .milliseconds(100), end))
            _ = link.look(at: target.instant)
            link.exchange(0)
            let copies = Dictionary(grouping: target.underWay.filter(\.isWrite), by: \.number).filter { $0.value.count > 1 }
            for number in copies.keys.sorted() { violations.append("write \(number) was under way twice at \(target.now)") }
        }
    }

    /// A guest's write of one block, which begins with its number.
    @discardableResult
    func write(at block: UInt64, of client: DiskRequest.Client? = nil) -> UInt64 {
        lastNumber += 1
        let number = lastNumber
        let memory = DiskMemory(byteCount: MemoryTarget.blockByteCount)
        memory.bytes.initializeMemory(as: UInt8.self, repeating: 0)
        memory.bytes.storeBytes(of: number.bigEndian, as: UInt64.self)
        unit.submit(
            DiskRequest(
                .write, of: client ?? self.client, byteOffset: block * UInt64(MemoryTarget.blockByteCount), byteCount: memory.bytes.count,
                isDurable: false,
                memory: memory
            ) { [unowned self] error in answers[number] = (target.now, error) })
        return number
    }

    /// Gives blocks back; they are known by no number.
    func trim(_ blocks: Range<Int>, done: @escaping (NBDError?) -> Void) {
        unit.submit(
            DiskRequest(
                .trim, of: client, byteOffset: UInt64(blocks.lowerBound * MemoryTarget.blockByteCount),
                byteCount: blocks.count * MemoryTarget.blockByteCount, isDurable: false, reply: done))
    }

    /// What the medium has: the number of the write that landed last.
    func content(of block: Int) -> UInt64 {
        target.medium[block * MemoryTarget.blockByteCount..<block * MemoryTarget.blockByteCount + 8].reduce(0) { $0 << 8 | UInt64($1) }
    }

    func isDone(_ number: UInt64) -> Bool { answers[number].map { $0.error == nil } ?? false }
    /// How often a write was begun.
    func copies(of number: UInt64) -> Int { target.commands.count { $0.isWrite && $0.number == number && !$0.isTold } }
}

import MachineRules
import SeededRandom
import Testing

@Suite("Operation lock")
struct OperationLockTests {
    /// A lock that a bulk copy holds.
    private func copying(_ activity: VMActivity, isYielding: Bool) -> (OperationLock, OperationLock.Turn) {
        var lock = OperationLock()
        let (turn, _) = lock.ask(for: .change)
        lock.setActivity(activity, turn)
        lock.setYielding(isYielding, turn)
        return (lock, turn)
    }

    @Test("Operations run in the order of their requests")
    func order() {
        var lock = OperationLock()
        let (first, begins) = lock.ask(for: .start)
        #expect(begins)
        let (second, third) = (lock.ask(for: .change), lock.ask(for: .delete))
        #expect(!second.begins && !third.begins)
        #expect(lock.takeIfFree(for: .reconcile) == nil)
        lock.end(first)
        #expect(lock.takeIfFree(for: .reconcile) == nil)
        #expect(lock.next()?.id == second.turn.id)
        #expect(lock.next() == nil)
        lock.giveUp(third.turn)
        lock.end(second.turn)
        #expect(lock.next() == nil && lock.isFree)
    }

    @Test("Only a power-off preempts an operation that waits for the guest", arguments: VMOperation.allCases)
    func preemption(operation: VMOperation) {
        var lock = OperationLock()
        let (first, _) = lock.ask(for: .shutDown)
        let (waiting, _) = lock.ask(for: .change)
        let (other, begins) = lock.ask(for: operation)
        #expect(!begins)
        lock.setYielding(true, first)
        let preempts = [.powerOff, .failover, .clusterShutdown].contains(operation)
        #expect((lock.next()?.id == other.id) == preempts)
        guard preempts else { return }
        #expect(lock.has(first) == false)
        lock.end(first)
        #expect(lock.has(other) == true)
        lock.end(other)
        #expect(lock.next()?.id == waiting.id)
    }

    @Test("The lock executes every cell of the rule for bulk copies", arguments: VMActivity.allCases.filter(\.isBulkCopy), [true, false])
    func cells(activity: VMActivity, isYielding: Bool) {
        for operation in VMOperation.allCases {
            var (lock, copy) = copying(activity, isYielding: isYielding)
            let (turn, begins) = lock.ask(for: operation)
            let admission = operation.admission(during: activity)
            #expect(begins == (admission == .run && isYielding), "\(operation)")
            #expect(lock.canceler == (admission == .cancel ? operation : nil))
            if begins {
                #expect(lock.has(copy) == nil)
                lock.end(turn)
                #expect(lock.has(copy) == true)
            } else if admission == .cancel {
                lock.revokeCopy()
                #expect(lock.next() == (isYielding ? turn : nil))
            }
        }
    }

    @Test("Only replication runs beside the copy of a stopped VM", arguments: VMActivity.allCases.filter(\.isBulkCopy))
    func stoppedCopy(activity: VMActivity) {
        var (lock, copy) = copying(activity, isYielding: false)
        lock.allowReplication()
        for operation in VMOperation.allCases where operation != .replicate { #expect(lock.takeIfFree(for: operation) == nil) }
        let cycle = lock.ask(for: .replicate)
        #expect(cycle.begins)
        lock.setYielding(true, cycle.turn)
        lock.revokeCopy()
        #expect(lock.takeIfFree(for: .powerOff) == nil)
        lock.end(cycle.turn)
        #expect(lock.has(copy) == true)
        lock.setActivity(.shortOperation, copy)
        #expect(lock.takeIfFree(for: .replicate) == nil)
    }

    @Test("Canceled zeroing blocks changes and cleanups until its last write has ended")
    func zeroing() {
        var (lock, zeroing) = copying(.zeroing, isYielding: true)
        lock.revokeCopy()
        let change = lock.ask(for: .change)
        #expect(!change.begins)
        #expect(lock.takeIfFree(for: .step) == nil)
        let round = lock.ask(for: .reconcile)
        #expect(round.begins)
        lock.end(round.turn)
        #expect(lock.next() == nil)
        lock.end(zeroing)
        #expect(lock.next() == change.turn)
    }

    @Test("In any sequence, a working holder keeps the lock, and every request gets it in the end", arguments: UInt64(0)..<100)
    func sequences(seed: UInt64) throws {
        var (random, lock) = (SeededGenerator(seed: seed), OperationLock())
        var (begun, waiting) = ([OperationLock.Turn](), 0)
        for step in 0..<600 {
            var working = lock.current.flatMap { $0.isYielding ? nil : $0 }
            switch step < 300 ? random.below(4) : 3 {
            case 0:
                let (turn, begins) = lock.ask(for: VMOperation.allCases[random.below(VMOperation.allCases.count)])
                if begins { begun.append(turn) } else { waiting += 1 }
            case 1:
                if let working, working.operation.access >= .disks, let copy = random.pick(VMActivity.allCases.filter(\.isBulkCopy)) {
                    lock.setActivity(copy, working)
                }
            case 2: if let turn = working.take() { lock.setYielding(true, turn) }
            default:
                guard !begun.isEmpty else { continue }
                let turn = begun.remove(at: random.below(begun.count))
                lock.end(turn)
                if turn.id == working?.id { working = nil }
            }
            if lock.canceler != nil { lock.revokeCopy() }
            while let turn = lock.next() { (begun, waiting) = (begun + [turn], waiting - 1) }
            if let working { try #require(lock.has(working) == true, "seed \(seed), step \(step)") }
        }
        #expect(lock.isFree && begun.isEmpty && waiting == 0)
    }
}

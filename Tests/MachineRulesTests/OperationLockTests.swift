import MachineRules
import Testing

@Suite("Whose turn it is to do something to a machine")
struct OperationLockTests {
    @Test("One after the other, in the order in which they asked")
    func order() {
        var turns = OperationLock()
        let (first, begins) = turns.ask(for: .start)
        #expect(begins)
        let (second, third) = (turns.ask(for: .change), turns.ask(for: .delete))
        #expect(!second.begins && !third.begins)
        #expect(turns.takeIfFree(for: .reconcile) == nil)
        turns.end(first)
        #expect(turns.next()?.id == second.turn.id)
        #expect(turns.next() == nil)
        turns.giveUp(third.turn)
        turns.end(second.turn)
        #expect(turns.next() == nil && turns.isFree)
    }

    @Test("Who ends a machine does not wait for one who only waits himself", arguments: OperationLock.Purpose.allCases)
    func overtaking(purpose: OperationLock.Purpose) {
        var turns = OperationLock()
        let (first, _) = turns.ask(for: .shutDown)
        let (waiting, _) = turns.ask(for: .change)
        let (other, begins) = turns.ask(for: purpose)
        #expect(!begins, "the first one is at work")
        turns.setYielding(true, first)
        #expect((turns.next()?.id == other.id) == purpose.overtakes)
        guard purpose.overtakes else { return }
        #expect(turns.has(first) == false)
        // Whoever was overtaken has nothing to let go.
        turns.end(first)
        #expect(turns.has(other) == true)
        turns.end(other)
        #expect(turns.next()?.id == waiting.id)
    }

    @Test("The node looks after a machine beside a copy of its disks, unless it reads them itself")
    func besideCopy() throws {
        var turns = OperationLock()
        let (copy, _) = turns.ask(for: .copy)
        #expect(turns.takeIfFree(for: .reconcile) == nil, "nothing may start it")
        turns.setYielding(true, copy)
        #expect(turns.takeIfFree(for: .discard) == nil)
        guard let look = turns.takeIfFree(for: .reconcile) else {
            Issue.record("the guest would stand still for hours for want of room")
            return
        }
        #expect(turns.has(copy) == nil, "he has to wait until that is done")
        turns.end(look)
        #expect(turns.has(copy) == true)
        // The QEMU that copied was ended.
        let taken = turns.takeIfFree(for: .reconcile)
        let second = try #require(taken)
        turns.endCopy()
        turns.end(second)
        #expect(turns.has(copy) == false && turns.isFree)
    }

    @Test("A guest whose disk refuses its writes leaves in the middle of a copy")
    func stuck() {
        var turns = OperationLock()
        let (copy, _) = turns.ask(for: .copy)
        turns.setYielding(true, copy)
        #expect(!turns.ask(for: .move).begins)
        #expect(turns.next(isStuck: true)?.purpose == .move)
    }
}

import NBD
import SCSI
import Testing

@testable import DataPathServer

/// Goal: resets, lost sessions and fences end commands without a word, or leave them alive; a guest's write is neither lost nor done twice at once.
@Suite("Resets, lost sessions and fences")
struct ResetTests {
    @Test("What another node's reset has ended is sent again, and what came after it lives on and is not doubled")
    func strangeReset() {
        let stand = Stand()
        // Those that come after the reset take longer than it takes to notice it.
        stand.target.fate = { $0.isWrite ? .after(.seconds(3)) : .init() }
        let before = stand.write(at: 1)
        stand.pass(.seconds(1))
        stand.target.reset()
        // Takes up what the reset tells; the key check would, half a second later.
        let told = stand.write(at: 2)
        let after = stand.write(at: 3)
        stand.pass(.seconds(8))
        #expect([before, told, after].allSatisfy(stand.isDone))
        #expect(stand.copies(of: before) == 2 && stand.copies(of: told) == 1)
        #expect(stand.violations.isEmpty, "\(stand.violations)")
    }

    @Test("A guest that waits for its only write learns of the reset by the check of the registration")
    func silentReset() {
        let stand = Stand()
        stand.target.fate = { $0.isWrite ? .after(.seconds(3)) : .init() }
        let write = stand.write(at: 1)
        stand.pass(.milliseconds(100))
        stand.target.reset()
        stand.pass(.seconds(6))
        #expect(stand.isDone(write) && stand.copies(of: write) == 2)
        #expect(stand.violations.isEmpty, "\(stand.violations)")
    }

    @Test("After a reset of this node's own its commands are sent again, once")
    func ownReset() throws {
        let stand = Stand()
        stand.target.fate = { $0.isWrite ? .after(.seconds(3)) : .init() }
        let write = stand.write(at: 1)
        stand.pass(.seconds(1))
        var isDone = false
        stand.link.reset(try #require(stand.unit.lun)) { isDone = $0 }
        stand.pass(.seconds(8))
        #expect(isDone && stand.isDone(write) && stand.copies(of: write) == 2)
        #expect(stand.violations.isEmpty, "\(stand.violations)")
    }

    @Test("Only the late reset of a fence lets writes pass, and its answer still comes from the target", arguments: [true, false])
    func lateReset(isForFence: Bool) throws {
        let stand = Stand()
        stand.target.delaysResets = true
        var isDone: Bool?
        stand.link.reset(try #require(stand.unit.lun), isForFence: isForFence) { isDone = $0 }
        let early = stand.write(at: 1)
        stand.pass(.seconds(5))
        #expect(stand.isDone(early) == isForFence && isDone == nil)

        // The reset ends this write without an answer.
        stand.target.fate = { $0.isWrite ? .after(.seconds(3)) : .init() }
        let late = stand.write(at: 2)
        stand.pass(.seconds(1))
        stand.target.completeResets()
        stand.pass(.seconds(10))
        #expect(isDone == true && stand.isDone(early) && stand.isDone(late))
        #expect(stand.copies(of: late) == (isForFence ? 2 : 1))
        #expect(stand.violations.isEmpty, "\(stand.violations)")
    }

    @Test("Writes wait for the node's own reset behind the late reset of a fence")
    func ownResetBehindFence() throws {
        let stand = Stand()
        let lun = try #require(stand.unit.lun)
        stand.target.delaysResets = true
        stand.link.reset(lun, isForFence: true) { #expect($0) }
        stand.pass(.seconds(3))
        stand.link.reset(lun) { #expect($0) }
        let write = stand.write(at: 1)
        stand.pass(.seconds(5))
        #expect(stand.copies(of: write) == 0)
        stand.target.completeResets()
        stand.pass(.seconds(1))
        #expect(stand.isDone(write) && stand.target.resetCount == 2)
    }

    @Test("A write that outlives its session is ended by a reset before it is sent through the next one")
    func lostSession() {
        let stand = Stand()
        stand.target.fate = { $0.isWrite && stand.copies(of: $0.number) == 1 ? .after(.seconds(5)) : .init() }
        let write = stand.write(at: 1)
        stand.pass(.seconds(1))
        stand.target.dropConnections()
        stand.pass(.milliseconds(200))
        stand.logIn()
        #expect(stand.copies(of: write) == 1)
        stand.admit()
        stand.pass(.seconds(10))
        #expect(stand.isDone(write) && stand.target.resetCount == 1 && stand.copies(of: write) == 2)
        #expect(stand.violations.isEmpty, "\(stand.violations)")
    }

    @Test("A session that is lost with nothing under way costs nobody a reset")
    func idleSession() {
        let stand = Stand()
        stand.target.dropConnections()
        stand.pass(.seconds(1))
        stand.logIn()
        stand.admit()
        let write = stand.write(at: 1)
        stand.pass(.seconds(1))
        #expect(stand.isDone(write) && stand.target.resetCount == 0)
    }

    @Test("A fenced node's requests are refused, and nothing lands any more", arguments: [true, false])
    func fence(isWriting: Bool) {
        let stand = Stand()
        stand.target.fate = { $0.isWrite ? .after(.seconds(2)) : .init() }
        let old = isWriting ? [stand.write(at: 1)] : []
        stand.pass(.seconds(1))
        stand.target.fence(Stand.key)
        stand.pass(.seconds(5))
        let new = stand.write(at: 1)
        stand.pass(.seconds(40))
        #expect((old + [new]).allSatisfy { stand.answers[$0]?.error == .notPermitted })
        #expect(stand.content(of: 1) == 0 && stand.unit.gate != .served)
    }
}

import NBD
import SCSI
import Testing

@testable import DataPathServer

/// Goal: however late an array answers, if at all, and in whichever order, each write of a guest is done in the end, never two copies of one are under
/// way, and none lands after it was answered. ``Stand/violations`` watches over the last two.
@Suite("An array that is slow, or forgets, keeps a guest waiting and nothing else")
struct SlowArrayTests {
    @Test("A write that takes its time is sent once", arguments: [1, 4, 5, 20, 29])
    func slowWrite(seconds: Int) {
        let stand = Stand()
        stand.target.fate = { $0.isWrite ? .after(.seconds(seconds)) : .init() }
        let write = stand.write(at: 8)
        stand.pass(.seconds(seconds + 1))
        #expect(stand.isDone(write) && stand.copies(of: write) == 1)
        #expect(stand.content(of: 8) == write)
        #expect(stand.violations.isEmpty, "\(stand.violations)")
    }

    @Test(
        "One that takes longer than Linux waits is ended first, then given more time; the next ones are not disturbed",
        arguments: [60, 100])
    func verySlowWrite(seconds: Int) {
        let stand = Stand()
        stand.target.fate = { $0.isWrite ? .after(.seconds(seconds)) : .init() }
        let first = stand.write(at: 8)
        stand.pass(.seconds(31 + seconds))
        #expect(stand.isDone(first) && stand.copies(of: first) == 2 && stand.target.abortCount == 1)
        let second = stand.write(at: 8)
        stand.pass(.seconds(seconds + 1))
        #expect(stand.isDone(second) && stand.copies(of: second) == 1 && stand.content(of: 8) == second)
        #expect(stand.violations.isEmpty, "\(stand.violations)")
    }

    @Test("Blocks are given back as many at a time as the disk takes")
    func trim() {
        let stand = Stand()
        stand.admit(unmapBlockCount: 100)
        var answers: [NBDError?] = []
        stand.trim(1_000..<1_250) { answers.append($0) }
        stand.pass(.seconds(1))
        let lists = stand.target.commands.filter { $0.code == 0x42 }.map { $0.data[8..<20].map(Int.init) }
        #expect(lists.map { $0[6] << 8 | $0[7] } == [1_000, 1_100, 1_200] && lists.map { $0[11] } == [100, 100, 50])
        #expect(answers == [nil])
    }

    /// The race: the newest copy is answered first, the guest writes the block anew, and the older copy lands over that.
    @Test("A block that is written anew keeps what was written last, when one answer in three is late")
    func writtenAnew() {
        let stand = Stand()
        stand.target.fate = { command in
            guard command.isWrite else { return .init() }
            return stand.target.commands.count % 3 == 0 ? .after(.seconds(4)) : .after(.milliseconds(50))
        }
        for _ in 0..<40 {
            let write = stand.write(at: 8)
            while !stand.isDone(write), stand.target.now < .seconds(600) { stand.pass(.milliseconds(100)) }
            #expect(stand.content(of: 8) == write)
        }
        stand.pass(.seconds(10))
        #expect(stand.content(of: 8) == 40 && stand.violations.isEmpty, "\(stand.violations)")
    }

    @Test("Answers may come in any order, twice, and long after the work")
    func disorder() {
        let stand = Stand()
        stand.target.fate = { command in
            guard command.isWrite else { return .init() }
            let late = Duration.seconds(10 - Int(command.number % 10))
            return .init(lands: .milliseconds(5), answers: [late, late + .seconds(3)])
        }
        let writes = (0..<10).map { stand.write(at: $0) }
        stand.pass(.seconds(20))
        #expect(writes.allSatisfy { stand.isDone($0) && stand.copies(of: $0) == 1 && stand.content(of: Int($0) - 1) == $0 })
        #expect(stand.violations.isEmpty, "\(stand.violations)")
    }

    @Test("A command that is never answered is ended and sent again", arguments: [true, false])
    func lostAnswer(hasLanded: Bool) {
        let stand = Stand()
        stand.target.fate = { command in
            command.isWrite && stand.copies(of: command.number) == 1 ? .init(lands: hasLanded ? .seconds(1) : nil, answers: []) : .init()
        }
        let write = stand.write(at: 8)
        stand.pass(.seconds(32))
        #expect(stand.isDone(write) && stand.copies(of: write) == 2 && stand.content(of: 8) == write)
        #expect(stand.violations.isEmpty, "\(stand.violations)")
    }

    @Test("A target that first finishes a command which it shall end is waited for, and its answer counts")
    func patientAbort() {
        let stand = Stand()
        stand.target.abortManner = .waits
        stand.target.fate = { $0.isWrite ? .after(.seconds(50)) : .init() }
        let write = stand.write(at: 8)
        stand.pass(.seconds(51))
        #expect(stand.isDone(write) && stand.copies(of: write) == 1 && stand.target.abortCount == 1)
        #expect(stand.violations.isEmpty, "\(stand.violations)")
    }

    @Test(
        "Where a target does not end a command the session does, and a reset comes before the command is sent again",
        arguments: [true, false])
    func stubbornTarget(answers: Bool) {
        let stand = Stand()
        stand.target.abortManner = answers ? .refuses : .silent
        stand.target.fate = { $0.isWrite && stand.copies(of: $0.number) == 1 ? .init(lands: .seconds(400), answers: []) : .init() }
        let session = stand.link.session
        let write = stand.write(at: 8)
        stand.pass(.seconds(answers ? 31 : 151))
        stand.logIn()
        #expect(stand.link.session != session && !stand.isDone(write) && stand.target.resetCount == 0)
        stand.admit()
        stand.pass(.seconds(1))
        #expect(stand.isDone(write) && stand.target.resetCount == 1)
        stand.pass(.seconds(400))
        #expect(stand.violations.isEmpty, "\(stand.violations)")
    }

    @Test("A slow array is not asked ever more often for this node's registration")
    func slowKeyCheck() {
        let stand = Stand()
        stand.target.fate = { _ in .after(.seconds(60)) }
        stand.pass(.seconds(29))
        #expect((2...6).contains(stand.target.underWay.count), "\(stand.target.underWay.count)")
    }
}

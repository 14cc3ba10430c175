import ClusterModel
import MigrationRules
import Testing

struct TakeoverTests {
    @Test("A prepared takeover ends with a change of the owner, of the epoch or of QEMU, and expires")
    func validity() {
        let record = OwnershipRecord(vmID: machine().definition.id, owner: n2, epoch: 3)
        let returned = OwnershipRecord(vmID: record.vmID, owner: n1, epoch: 4)
        let prepared = PreparedTakeover(record: record, writtenAt: .zero)
        #expect(prepared.isValid(for: 3, log: record, isCopyWaiting: true, at: .zero))
        #expect(!prepared.isValid(for: 5, log: record, isCopyWaiting: true, at: .zero))
        #expect(!prepared.isValid(for: 3, log: returned, isCopyWaiting: true, at: .zero))
        #expect(!prepared.isValid(for: 3, log: record, isCopyWaiting: false, at: .zero))
        #expect(!prepared.isValid(for: 3, log: record, isCopyWaiting: true, at: PreparedTakeover.lifetime))
    }

    @Test("A slow commit does not shorten the wait for the frames, and a lost source ends it")
    func waitForFrames() {
        var wait = ResumeRequestWait()
        let steps = [(true, 60), (true, 64), (false, 64), (true, 65)]
        let results = steps.map { wait.isOver(expectsFrames: $0.0, at: .seconds($0.1)) }
        #expect(results == [false, false, true, true])
    }
}

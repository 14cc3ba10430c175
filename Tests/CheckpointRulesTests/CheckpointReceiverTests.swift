import CheckpointRules
import Testing

@Suite("The receiver of checkpoints")
struct CheckpointReceiverTests {
    private func effects(of events: CheckpointReceiver.Event...) -> [[CheckpointReceiver.Effect]] {
        var receiver = CheckpointReceiver()
        return events.map { receiver.handle($0) }
    }

    @Test("A slow QEMU delays the next acknowledgment")
    func backPressure() {
        let found = effects(of: .received(1), .received(2), .loaded(1))
        #expect(found == [[.acknowledge(1), .load(1)], [], [.acknowledge(2), .load(2)]])
    }

    @Test("A takeover waits for the memory, ignores an unacknowledged checkpoint, and resumes after the replay")
    func takeover() {
        let found = effects(of: .received(1), .received(2), .takeOver, .replayed, .loaded(1), .takeOver, .replayed, .replayed)
        #expect(found == [[.acknowledge(1), .load(1)], [], [.closeLink], [], [.replay(1)], [], [.resume(1)], []])
    }

    @Test("The checkpoint outlasts the link, and no later one is accepted")
    func linkFailure() {
        let found = effects(of: .received(1), .loaded(1), .linkLost, .received(2), .takeOver)
        #expect(found == [[.acknowledge(1), .load(1)], [], [.closeLink], [], [.replay(1)]])
    }

    @Test("A gap or a repetition closes the link", arguments: [0, 1, 3, UInt64.max])
    func wrongNumber(number: UInt64) {
        #expect(effects(of: .received(1), .loaded(1), .received(number)).last == [.closeLink])
    }

    @Test("A standby without a checkpoint cannot take over")
    func empty() { #expect(effects(of: .takeOver, .received(1)) == [[.closeLink, .failTakeover], []]) }
}

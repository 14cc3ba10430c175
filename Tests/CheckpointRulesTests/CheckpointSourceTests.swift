import CheckpointRules
import SeededRandom
import Testing

@Suite("The source of checkpoints")
struct CheckpointSourceTests {
    private func effects(of events: CheckpointSource.Event...) -> [[CheckpointSource.Effect]] {
        var source = CheckpointSource()
        return events.map { source.handle($0) }
    }

    @Test("Writes follow the acknowledgment, frames follow the flush, and the next checkpoint follows the frames")
    func order() {
        let found = effects(of: .captured(1), .captured(2), .acknowledged(1), .flushed(1))
        #expect(found == [[.send(1), .capture], [], [.write(1)], [.releaseFrames(1), .send(2), .capture]])
    }

    @Test("After a link failure, nothing is released until the drop")
    func linkFailure() {
        let found = effects(of: .captured(1), .linkLost, .linkLost, .acknowledged(1), .captured(2), .dropped, .dropped)
        #expect(found == [[.send(1), .capture], [.requestDrop], [], [], [], [.passThrough], []])
    }

    @Test("A drop waits for the writes in flight")
    func dropDuringWrite() {
        let found = effects(of: .captured(1), .acknowledged(1), .captured(2), .dropped, .flushed(1))
        #expect(found == [[.send(1), .capture], [.write(1)], [], [], [.releaseFrames(1), .passThrough]])
    }

    @Test("An acknowledgment of another checkpoint ends the protection", arguments: [0, 2, UInt64.max])
    func wrongAcknowledgment(number: UInt64) {
        #expect(effects(of: .captured(1), .acknowledged(number)).last == [.requestDrop])
    }

    @Test("No sequence of events releases output without an acknowledgment or a drop", arguments: UInt64(0)..<50)
    func anySequence(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var source = CheckpointSource()
        var events: Set<CheckpointSource.Event> = []
        var effects: [CheckpointSource.Effect] = []
        var captured: UInt64 = 0
        for _ in 0..<200 {
            let next = source.released + 1
            var expected: [CheckpointSource.Event] = []
            if effects.count(where: { $0 == .capture }) >= captured { expected.append(.captured(captured + 1)) }
            if effects.contains(.send(next)) { expected.append(effects.contains(.write(next)) ? .flushed(next) : .acknowledged(next)) }
            let number = UInt64(random.below(Int(next) + 2))
            let arbitrary: [CheckpointSource.Event] = [.captured(number), .acknowledged(number), .flushed(number), .linkLost, .dropped]
            let choices = expected.isEmpty || random.chance(30) ? arbitrary : expected
            let event = choices[random.below(choices.count)]
            if event == .captured(captured + 1) { captured += 1 }
            events.insert(event)
            for effect in source.handle(event) {
                try #require(!effects.contains(.passThrough) && (effect == .capture || !effects.contains(effect)))
                switch effect {
                case .send(let n): #expect(events.contains(.captured(n)) && (n == 1 || effects.contains(.releaseFrames(n - 1))))
                case .write(let n): #expect(event == .acknowledged(n) && effects.contains(.send(n)))
                case .releaseFrames(let n): #expect(event == .flushed(n) && effects.contains(.write(n)))
                case .passThrough: #expect(events.contains(.dropped) && !effects.contains(.write(source.released + 1)))
                case .capture, .requestDrop: break
                }
                effects.append(effect)
            }
        }
    }

    @Test("The guest runs for three times the pause, within the limits", arguments: [(0, 40), (13, 40), (20, 60), (84, 250), (5_000, 250)])
    func interval(pause: Int, expected: Int) {
        #expect(CheckpointInterval.runTime(afterPause: .milliseconds(pause)) == .milliseconds(expected))
    }
}

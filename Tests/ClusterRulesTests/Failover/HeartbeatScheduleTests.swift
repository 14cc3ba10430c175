import ClusterModel
import ClusterRules
import SeededRandom
import Testing

struct HeartbeatScheduleTests {
    private let interval = HeartbeatTiming.interval

    @Test("No wall-clock time lengthens the interval of writes, and writes settle on the shared times", arguments: [UInt64](0..<4))
    func writes(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        for _ in 0..<500 {
            let start = Int64.random(in: -1_000_000...2_000_000_000_000, using: &random)
            let slow = Duration.milliseconds(Int.random(in: 0...600, using: &random))
            let delay = HeartbeatSchedule.writeDelay(after: slow, at: WallTime(milliseconds: start))
            #expect(delay >= .milliseconds(10) && delay <= max(interval - slow, .milliseconds(10)))

            // Each write takes 3 ms, and each timer is 1 ms late.
            var now = start
            for _ in 0..<8 {
                now += 3
                now +=
                    Int64((HeartbeatSchedule.writeDelay(after: .milliseconds(3), at: WallTime(milliseconds: now)) / .milliseconds(1))) + 1
            }
            #expect((now % 250 + 250) % 250 == 1, "first write at \(start)")
        }
    }

    @Test("A read notices a stopped heartbeat at its timeout, and the reads then continue at the usual rate")
    func reads() {
        let (state, heartbeat) = (ClusterState(), StorageHeartbeat(incarnation: 1, counter: 1, condition: .running))
        var now = HeartbeatSchedule.readOffset
        var observation = HeartbeatObservation(heartbeat, readAt: now, completedAt: now)
        var unchanged: [Duration] = []
        for _ in 0..<11 {
            let wallTime = WallTime(milliseconds: Int64((now / .milliseconds(1)).rounded()))
            now += HeartbeatSchedule.readDelay(after: .zero, at: wallTime, observations: [observation], in: state)
            observation.update(heartbeat, readAt: now, completedAt: now)
            unchanged.append(observation.unchangedFor)
        }
        #expect(unchanged.suffix(4) == [interval * 8, HeartbeatTiming.timeout, interval * 9, interval * 10])
    }
}

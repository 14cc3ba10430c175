import Membership
import Testing

/// Goal: nobody is taken for off who is seen to live, and the history does not claim more than was seen.
@Suite("Signs of life")
struct SignsOfLifeTests {
    @Test(
        "Each sign alone proves that a node lives",
        arguments: [
            (true, false, .stands, "ring"), (false, true, .noWitness, "cluster network"), (false, false, .moves, "witness"),
        ] as [(Bool, Bool, SignsOfLife.Heartbeat, String)])
    func lives(isInRing: Bool, answersOnLink: Bool, heartbeat: SignsOfLife.Heartbeat, word: String) {
        let signs = SignsOfLife(isInRing: isInRing, answersOnLink: answersOnLink, heartbeat: heartbeat, seconds: 3)
        #expect(signs.proof?.contains(word) == true)
    }

    @Test(
        "Without a sign it is said what was looked at, and what could not be",
        arguments: [
            (.stands, "had stopped"), (.noWitness, "no witness"), (.unreadable("no path to the disk"), "could not be read: no path"),
        ]
            as [(SignsOfLife.Heartbeat, String)])
    func silence(heartbeat: SignsOfLife.Heartbeat, words: String) {
        let signs = SignsOfLife(isInRing: false, answersOnLink: false, heartbeat: heartbeat, seconds: 3)
        #expect(signs.proof == nil && signs.silence.contains(words), "\(signs.silence)")
    }
}

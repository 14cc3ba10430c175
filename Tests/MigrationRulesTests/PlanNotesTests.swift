import ClusterModel
import MigrationRules
import Testing

@Suite("What the plan of a migration says besides")
struct PlanNotesTests {
    @Test("A bridge with spanning tree is named, with how long the guest is not heard; only one that the machine uses")
    func spanningTree() {
        var destination = facts(n2, bridges: ["br0", "br1"])
        #expect(planNotes(for: machine().definition, movingTo: destination).isEmpty)
        destination.bridgeDelays = ["br1": 30]
        #expect(planNotes(for: machine().definition, movingTo: destination).isEmpty)
        destination.bridgeDelays = ["br0": 30, "br1": 4]
        let notes = planNotes(for: machine().definition, movingTo: destination)
        #expect(notes.count == 1 && notes[0].contains("br0 on n2 has spanning tree enabled") && notes[0].contains("30 s"), "\(notes)")
    }
}

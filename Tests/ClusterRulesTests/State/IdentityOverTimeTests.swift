import ClusterModel
import ClusterRules
import Testing

@Suite("Names and accounts over time")
struct IdentityOverTimeTests {
    @Test("A tag-limited user sees nothing of an earlier VM with the same name", arguments: [11, 12])
    func reusedName(level: Int) throws {
        var state = try StateFixture.cluster(nodes: 2)
        let (old, tag, node) = (StateFixture.machine("a"), MachineTag(unchecked: "shop"), StateFixture.id(1))
        var new = StateFixture.machine("a", number: 8)
        new.definition.tags = [tag]
        let commands: [ClusterCommand] = [
            .raiseLevel(level: level), .addMachine(machine: old, owner: node, epoch: 1), .shelveMachine(machine: old.name, epoch: 1),
            .addMachine(machine: new, owner: node, epoch: 1),
        ]
        for (index, command) in commands.enumerated() { try apply(command, at: StateFixture.place(UInt64(index + 2)), to: &state) }
        let sight = MachineSight(tags: [tag], of: state)
        #expect(state.history.filter { sight.sees(event: $0) }.map(\.id) == [state.lastEventID])
        #expect(!sight.sees(new.name, at: StateFixture.place(3).time.date) && sight.sees(new.name, at: StateFixture.place(6).time.date))
        #expect(sight.extents == Set(new.allExtents))
    }

    @Test("The tokens of a single sign-on user work for 30 days after the upgrade or a sign-in")
    func tokenPeriod() throws {
        var state = try StateFixture.cluster(nodes: 2)
        let name = UserName(unchecked: "anna")
        func day(_ number: UInt64) -> CommandPlace { StateFixture.place(number * 86_400) }
        func works(on number: UInt64) -> Bool { state.users?[name]?.hasCurrentSignIn(at: day(number).time) == true }
        try apply(
            .setUser(change: UserChange(name: name, role: .reader, credential: .provider(issuer: "i", subject: "s"))), at: day(1),
            to: &state)
        #expect(works(on: 99))
        try apply(.raiseLevel(level: 12), at: day(100), to: &state)
        #expect(works(on: 129) && !works(on: 130))
        try apply(.setUser(change: UserChange(name: name, role: .operator)), at: day(140), to: &state)
        #expect(!works(on: 141))
        try apply(.confirmUser(user: name), at: day(150), to: &state)
        #expect(works(on: 179))
    }
}

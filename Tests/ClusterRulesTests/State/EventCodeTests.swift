import ClusterModel
import ClusterRules
import Foundation
import Testing

@Suite("Events are stored as codes with fields")
struct EventCodeTests {
    /// Computed with the last version that stored text at every level. If one differs, nodes of two versions disagree: fix the code.
    static let legacyDigests: [Int: UInt64] = [
        1: 0x7957_ab64_2790_13fe, 2: 0xacd6_d36a_620c_34fa, 3: 0xa3ad_7781_0bb6_575a, 4: 0xbe40_3c16_1c98_5a80,
        5: 0x66d9_3986_ed0b_d126, 6: 0x31fe_37d6_0d98_8c06, 7: 0x35b7_25b6_3aa8_41f6, 8: 0x4758_ae94_ad30_76ba,
        9: 0x2abe_6058_cc6a_b1c2, 10: 0xc112_70ff_85a4_33a9, 11: 0xd09b_7a7f_e66d_c337, 12: 0xd3aa_6d42_17d3_caf0,
    ]

    private func finalState() throws -> ClusterState {
        var last = ClusterState()
        try EventFixture.run(level: ClusterState.eventCodeLevel) { last = $0 }
        return last
    }

    /// The events of start dependencies and balancing, which need level 14.
    private func placementEvents() throws -> [ClusterEvent] {
        var state = try StateFixture.cluster(nodes: 2)
        (state.level, state.history) = (14, [])
        let (dc, sql) = (StateFixture.machine("dc", number: 7), StateFixture.machine("sql", number: 8))
        var policy = MachinePolicy()
        policy.startAfter = [dc.name]
        let move = BalanceMove(machine: sql.name, from: NodeName(unchecked: "node1"), to: NodeName(unchecked: "node2"), reason: "r")
        let commands: [ClusterCommand] = [
            .addMachine(machine: dc, owner: StateFixture.id(1), epoch: 1), .addMachine(machine: sql, owner: StateFixture.id(1), epoch: 1),
            .setPolicy(machine: sql.name, policy: policy), .removeMachine(machine: dc.name, epoch: 1), .startMachine(machine: sql.name),
            .setBalancing(change: BalancingChange(isEnabled: true)), .recordBalancing(move: move),
        ]
        for command in commands { try apply(command, at: StateFixture.place(), to: &state) }
        return state.history
    }

    private func event(_ code: EventCode) throws -> ClusterEvent {
        try #require(try finalState().history.first { $0.code == code.rawValue })
    }

    @Test("Below level 13 the state has the same bytes as in earlier versions", arguments: 1...12)
    func legacyBytes(level: Int) throws {
        #expect(try EventFixture.digest(level: level) == Self.legacyDigests[level])
    }

    @Test("At level 13 the codes and fields are fixed, whatever the wording")
    func currentBytes() throws {
        #expect(try EventFixture.digest(level: 13) == 0xc680_ac78_1300_1056)
    }

    @Test("Every code is recorded, and its message has no placeholder")
    func everyCode() throws {
        var events =
            try finalState().history.dropFirst() + placementEvents() + PairingRulesTests.events() + TwoSiteStormTests.events()
            + ProtectionEventTests.events() + RehearsalTests.events()
            + QuarantineTests.events() + KeptProtectionTests.events() + FailoverCommitTests.events()
        events += try BackendRulesTests.events()
        events += try PendingStartTests.events() + AcknowledgmentTests.events()
        events += try ShareTests.events() + NFSRulesTests.events()
        events += try EncryptionRulesTests.events()
        events += try DynamicMemoryRulesTests.events()
        events += try DirectoryUserTests.events()
        events += try FirewallStateTests.events()
        events += try RetentionTests.events()
        events += try PassthroughRulesTests.events()
        events += try StandbyLogTests.events() + OutageTests.events()
        // A cluster is created at level 1.
        #expect(
            Set(EventCode.allCases.map(\.rawValue)).subtracting(PowerTests.codes.map(\.rawValue))
                .subtracting(ReplicationRuleTests.codes.map(\.rawValue)).subtracting(events.compactMap(\.code))
                == [EventCode.clusterCreated.rawValue])
        for event in events {
            let text = event.sentence + (event.cause ?? "")
            #expect(event.code != nil && !text.contains("{") && !text.contains("Optional") && !text.contains("machine"), "\(text)")
            #expect(event.sentence.hasSuffix(".") || event.sentence.contains(": apus "), "\(text)")
        }
        #expect(try event(.nodeFenced).sentence == "node3 was fenced.")
        #expect(try event(.vmFailedOver).fields == ["vm": "web", "source": "node2", "node": "node1"])
        #expect(try event(.vmReassigned).severity == .information)
    }

    @Test("The stored state has text only for events from before level 13, and decodes to the same events")
    func storedForm() throws {
        let state = try finalState()
        let bytes = try ClusterCoding.bytes(of: state)
        let json = try #require(try JSONSerialization.jsonObject(with: Data(bytes)) as? [String: Any])
        let events = try #require((json["content"] as? [String: Any])?["history"] as? [[String: Any]])
        #expect(events.first?["sentence"] as? String == "The cluster office was created with node1, node2, node3.")
        #expect(events.dropFirst().allSatisfy { $0["sentence"] == nil && $0["cause"] == nil && $0["code"] != nil })
        #expect(!String(decoding: bytes, as: UTF8.self).contains("private-path"))
        #expect(try ClusterCoding.state(from: bytes) == state)
    }

    @Test("Outside the state an event has its text, code and fields")
    func apiForm() throws {
        let event = try event(.nodeFenced)
        let data = try JSONEncoder().encode(event)
        let json = try #require(try JSONSerialization.jsonObject(with: data) as? [String: Any])
        #expect(json["sentence"] as? String == "node3 was fenced." && json["cause"] as? String == event.cause)
        #expect(json["code"] as? String == "node-fenced" && json["fields"] as? [String: String] == ["node": "node3", "reason": "r"])
        #expect(try JSONDecoder().decode(ClusterEvent.self, from: data) == event)
    }

    @Test("An unknown code is shown with the sender's text, or else with its fields")
    func unknownCode() throws {
        func decode(_ more: String) throws -> ClusterEvent {
            let start = #"{"id":1,"time":0,"kind":"noted","severity":"warning","user":"anna","code":"fan-failed","#
            return try JSONDecoder().decode(ClusterEvent.self, from: Data((start + more + "}").utf8))
        }
        let stored = try decode(#""fields":{"node":"n1","fan":"2","reason":"dust"}"#)
        #expect(stored.sentence == "Event fan-failed (fan: 2, node: n1)." && stored.cause == "dust (requested by anna)")
        #expect(try decode(#""sentence":"A fan failed.""#).sentence == "A fan failed.")
    }

    @Test("A cause that is replaced does not remain in the fields")
    func withheldCause() throws {
        var event = try event(.backupNotFrozen)
        let cause = event.cause
        event.cause = cause
        #expect(event.fields?["reason"] == "no agent")
        event.cause = "Withheld."
        #expect(!String(decoding: try JSONEncoder().encode(event), as: UTF8.self).contains("no agent"))
    }
}

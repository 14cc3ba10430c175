import ClusterModel
import Foundation
import Testing

@Suite("Bytes of commands and of the state")
struct CodingTests {
    @Test("A newer format is refused with both numbers, whatever else it contains")
    func newer() throws {
        #expect(throws: ClusterCodingError.newer(noun: "configuration log entry", found: 99, known: ClusterCoding.version)) {
            try ClusterCoding.proposal(from: [99, 0])
        }
        #expect(throws: ClusterCodingError.newer(noun: "configuration snapshot", found: 99, known: ClusterCoding.version)) {
            try ClusterCoding.state(from: [UInt8](#"{"version":99,"content":{"unheard":"of"}}"#.utf8))
        }
    }

    @Test("An entry has the format of the previous release, unless it contains an addition")
    func levels() throws {
        var (plain, old) = (StateFixture.machine("web").definition, ClusterState())
        plain.interfaces = [VMInterface(name: "lan", mac: .derived(machine: plain.id, adapter: "lan"), bridge: "br0")]
        var guarded = plain
        guarded.interfaces[0].isRouter = false
        old.level = ClusterCoding.oldestSupportedLevel
        let commands: [(ClusterCommand, UInt8)] = [
            (.planMachine(machine: plain.name, definition: plain), 25), (.planMachine(machine: plain.name, definition: guarded), 26),
            (.transaction(commands: [.changeRetention(change: .set(seconds: 1))], preconditions: []), 26), (.raiseLevel(level: 25), 25),
        ]
        for (command, format) in commands {
            let proposal = CommandProposal(time: WallTime(milliseconds: 9), command: command)
            let bytes = try ClusterCoding.bytes(of: proposal)
            #expect(try bytes.first == format && ClusterCoding.proposal(from: bytes) == proposal)
            // A cluster that replays an old log must be able to raise its level.
            for state in [old, ClusterState()] { #expect((state.obstacle(to: command) == nil) == (format == 25)) }
        }
        var state = ClusterState()
        #expect(try String(decoding: ClusterCoding.bytes(of: state), as: UTF8.self).hasSuffix(#""version":1}"#))
        state.level = 2
        let copy = try ClusterCoding.bytes(of: state)
        #expect(try String(decoding: copy, as: UTF8.self).hasSuffix(#""version":2}"#) && ClusterCoding.state(from: copy) == state)
    }

    @Test(
        "Anything else that is no state is refused",
        arguments: [
            "{", "[]", #"{"version":1}"#, #"{"version":0,"content":{}}"#, #"{"version":-9223372036854775808,"content":1}"#,
            #"{"version":1e300,"content":{}}"#, #"{"version":1,"content":{"nodes":1}}"#,
        ])
    func hostileState(text: String) {
        #expect(throws: ClusterCodingError.self) { try ClusterCoding.state(from: [UInt8](text.utf8)) }
    }

    @Test(
        "Anything else that is no command is refused",
        arguments: [
            "", "{", #"{"unheard":{}}"#, #"{"nodeUp":{}}"#, #"{"nodeUp":{"node":0}}"#, #"{"nodeUp":{"node":70000}}"#,
            #"{"nodeUp":{"node":1},"nodeDown":{}}"#,
        ])
    func hostileCommand(text: String) {
        let head: [UInt8] = [1, 0, 0, 0, 0, 0, 0, 0, 9, 0, 1, 0x61]
        #expect(throws: ClusterCodingError.self) { try ClusterCoding.proposal(from: head + Array(text.utf8)) }
    }

    @Test(
        "A head that is none is refused",
        arguments: [[], [0], [1], [1, 0, 0, 0, 0, 0, 0, 0, 9, 255, 255, 0x7b], Array(repeating: 1, count: 11)])
    func hostileHead(bytes: [UInt8]) {
        #expect(throws: ClusterCodingError.self) { try ClusterCoding.proposal(from: bytes) }
    }

    @Test("No byte of an entry that is lost or changed stops the program")
    func damaged() throws {
        let bytes = try ClusterCoding.bytes(
            of: CommandProposal(
                time: WallTime(milliseconds: 1),
                command: .createCluster(founding: StateFixture.founding(nodes: 2, witness: .disk(id: StateFixture.witnessDisk)))))
        for position in stride(from: 0, to: bytes.count, by: 7) {
            #expect(throws: ClusterCodingError.self) { try ClusterCoding.proposal(from: Array(bytes.prefix(position))) }
            // Any 8 bytes are a time.
            guard position == 0 || position > 8 else { continue }
            var changed = bytes
            changed[position] = 0xff
            #expect(throws: ClusterCodingError.self) { try ClusterCoding.proposal(from: changed) }
        }
    }

    @Test("The state comes back whole, and no bytes are the state before the first entry")
    func state() throws {
        let state = try StateFixture.cluster(nodes: 4)
        #expect(try ClusterCoding.state(from: try ClusterCoding.bytes(of: state)) == state)
        #expect(try ClusterCoding.state(from: []) == ClusterState())
    }

    /// The format of what is on disk. When this fails, old logs cannot be read any more: raise the version and read both.
    @Test("The bytes of a command are these")
    func captured() throws {
        let proposal = CommandProposal(
            time: WallTime(milliseconds: 1_700_000_000_123), requestedBy: "root on node1",
            command: .changeVotes(
                table: VoteTable(version: 3, nodes: [StateFixture.id(10): 1, StateFixture.id(2): 0], witness: 1), reason: "r"))
        let text = #"{"changeVotes":{"reason":"r","table":{"nodes":{"10":1,"2":0},"version":3,"witness":1,"witnessID":0}}}"#
        let bytes: [UInt8] = [0, 0, 0x01, 0x8b, 0xcf, 0xe5, 0x68, 0x7b, 0, 13] + Array("root on node1".utf8) + Array(text.utf8)
        #expect(try ClusterCoding.bytes(of: proposal) == [25] + bytes)
        // Releases up to 0.5.0 wrote format 1 for this command.
        for format: UInt8 in [1, 25] { #expect(try ClusterCoding.proposal(from: [format] + bytes) == proposal) }
    }

    @Test("A private key does not show when the state is printed, interpolated or dumped")
    func secrets() throws {
        let state = try StateFixture.cluster(nodes: 1)
        var dumped = ""
        dump(state, to: &dumped)
        #expect(state.authority?.privateKeyPEM.exposed == "THE-KEY")
        for text in [dumped, "\(state)", String(reflecting: state), "\(state.authority as Any)"] { #expect(!text.contains("THE-KEY")) }
    }
}

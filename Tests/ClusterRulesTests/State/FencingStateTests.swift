import ClusterModel
import ClusterRules
import Testing

@Suite("How lost nodes are fenced, as the configuration has it")
struct FencingStateTests {
    private let node = StateFixture.id(2)
    private static let device = FenceDevice(agent: "fence_ipmilan", options: ["ip": "192.0.2.7"], password: Secret("board-secret"))

    @Test("Reservations come first unless the operator says otherwise, and an agent only where there is a device")
    func levels() throws {
        var state = try StateFixture.cluster(nodes: 2)
        #expect(state.fencingLevels(of: node) == [.reservations])
        try apply(.setFenceDevice(node: node, device: Self.device), at: StateFixture.place(), to: &state)
        #expect(state.fencingLevels(of: node) == [.reservations, .agent])
        try apply(.setFencingOrder(levels: [.agent]), at: StateFixture.place(), to: &state)
        #expect(state.fencingLevels(of: node) == [.agent, .reservations])
        try apply(.setFenceDevice(node: node, device: nil), at: StateFixture.place(), to: &state)
        #expect(state.fencingLevels(of: node) == [.reservations])
    }

    @Test("A watchdog counts only from when its node says so until that is lost, comes up anew or takes it back")
    func watchdog() throws {
        var state = try StateFixture.cluster(nodes: 2)
        try apply(.setWatchdog(node: node, seconds: 15), at: StateFixture.place(), to: &state)
        #expect(state.fencingLevels(of: node) == [.reservations, .watchdog])
        try apply(.nodeDown(node: node, presence: .lost, reason: ""), at: StateFixture.place(), to: &state)
        #expect(throws: CommandRejection.self) { try apply(.setWatchdog(node: node, seconds: nil), at: StateFixture.place(), to: &state) }
        #expect(state.fencingLevels(of: node) == [.reservations, .watchdog])
        try apply(.nodeUp(node: node), at: StateFixture.place(), to: &state)
        #expect(state.fencingLevels(of: node) == [.reservations])
        #expect(throws: CommandRejection.self) { try apply(.setWatchdog(node: node, seconds: 1), at: StateFixture.place(), to: &state) }
    }

    @Test("A precise watchdog ends with a report of a plain one or a restart of the node")
    func preciseWatchdog() throws {
        var state = try StateFixture.cluster(nodes: 2)
        let (precise, plain) = (
            ClusterCommand.setWatchdog(node: node, seconds: 15, isPrecise: true), ClusterCommand.setWatchdog(node: node, seconds: 15)
        )
        for commands in [[plain], [.nodeDown(node: node, presence: .lost, reason: ""), .nodeUp(node: node)]] {
            try apply(precise, at: StateFixture.place(), to: &state)
            #expect(state.nodes[node]?.isWatchdogPrecise == true)
            for command in commands { try apply(command, at: StateFixture.place(), to: &state) }
            #expect(state.nodes[node]?.isWatchdogPrecise == false)
        }
    }

    @Test("The initiator ports of a node outlast its failure, and their number is limited")
    func initiatorPorts() throws {
        var state = try StateFixture.cluster(nodes: 2)
        let port = InitiatorPort(target: "iqn.t", initiator: "iqn.i", sessionID: 1)
        try apply(.setInitiatorPorts(node: node, ports: [port]), at: StateFixture.place(), to: &state)
        let tooMany = ClusterCommand.setInitiatorPorts(node: node, ports: Array(repeating: port, count: InitiatorPort.limit + 1))
        #expect(throws: CommandRejection.self) { try apply(tooMany, at: StateFixture.place(), to: &state) }
        try apply(.nodeDown(node: node, presence: .lost, reason: ""), at: StateFixture.place(), to: &state)
        #expect(state.nodes[node]?.initiatorPorts == [port])
    }

    @Test("A password is kept, and shown by nothing")
    func password() throws {
        var state = try StateFixture.cluster(nodes: 2)
        let command = ClusterCommand.setFenceDevice(node: node, device: Self.device)
        try apply(command, at: StateFixture.place(), to: &state)
        var dumped = ""
        dump(state, to: &dumped)
        for text in [dumped, "\(state)", String(reflecting: command), "\(state.history)"] { #expect(!text.contains("board-secret")) }
        let copy = try ClusterCoding.state(from: ClusterCoding.bytes(of: state))
        #expect(copy.nodes[node]?.fenceDevice?.password?.exposed == "board-secret")
    }

    @Test("An operator's word is told apart from a fence")
    func word() throws {
        var state = try StateFixture.cluster(nodes: 2)
        state.level = 2
        let word = ClusterCommand.confirmNodeOff(node: node, reason: "r")
        #expect(throws: CommandRejection.self) { try apply(word, at: StateFixture.place(), to: &state) }
        try apply(.nodeDown(node: node, presence: .lost, reason: ""), at: StateFixture.place(), to: &state)
        try apply(word, at: StateFixture.place(), to: &state)
        #expect(state.nodes[node]?.presence == .fenced && state.history.last?.kind == .nodeConfirmedOff)
    }

    @Test(
        "What no agent can be given is refused",
        arguments: [
            ("sh", "ip", "1"), ("fence_/../../bin/sh", "ip", "1"), ("fence_x", "action", "on"), ("fence_x", "passwd", "p"),
            ("fence_x", "ip", ""),
            ("fence_x", "ip", "1\naction=on"), ("fence_x", "ip", " 1"), ("fence_x", "ipmitool_path", "/bin/sh"),
            ("fence_x", "debug_file", "/etc/x"),
            ("fence_x", "a=b", "1"),
        ])
    func mistakes(agent: String, option: String, value: String) throws {
        let device = FenceDevice(agent: agent, options: [option: value])
        var state = try StateFixture.cluster(nodes: 2)
        #expect(device.mistake != nil)
        #expect(throws: CommandRejection.self) {
            try apply(.setFenceDevice(node: node, device: device), at: StateFixture.place(), to: &state)
        }
    }
}

import ClusterModel
import Validation

/// Two nodes whose ways to each other are tested, on every network that both have.
struct NodePair: Sendable {
    let one: NodeName
    let other: NodeName
    let context: StepContext

    init(_ one: NodeName, _ other: NodeName, _ context: StepContext) {
        self.one = one
        self.other = other
        self.context = context
    }

    /// nil when one of them told nothing of itself.
    var inventories: (one: NodeInventory, other: NodeInventory)? {
        guard let first = context.inventory(of: one), let second = context.inventory(of: other) else { return nil }
        return (first, second)
    }

    /// One network, one direction.
    struct Way: Sendable {
        let from: NodeInventory
        let to: NodeInventory
        let role: AddressRole
        let target: AddressRole
        let context: StepContext

        var network: String { "\(role.role) network \(target.subnet ?? target.address)" }
        /// That of Corosync's link on this network. Beside a Corosync that runs it is taken; nil then.
        var corosyncPort: Int? { context.subject.cluster == nil ? (role.role == "cluster2" ? 5_406 : 5_405) : nil }

        /// Opens the first free one of the ports on the receiver, and sends packets or opens connections to it.
        func echo(
            _ transport: EchoTransport, count: Int, ports: [Int] = [0], payloadBytes: Int = 64, isWhole: Bool = false
        ) async throws -> EchoEvidence {
            let listener = try await context.ask(
                EchoListenQuestion(transport: transport, address: target.address, ports: ports), of: to.node)
            var evidence = try await send(transport, count: count, to: listener.port, payloadBytes: payloadBytes, isWhole: isWhole)
            evidence.received = try await context.ask(EchoTallyQuestion(listener: listener.listener), of: to.node).received
            return evidence
        }

        /// Sends packets or opens connections to a port that is already open.
        func send(
            _ transport: EchoTransport, count: Int, to port: Int, payloadBytes: Int = 64, isWhole: Bool = false
        ) async throws -> EchoEvidence {
            let question = EchoSendQuestion(
                transport: transport, from: role.address, to: target.address, port: port, count: count, payloadBytes: payloadBytes,
                isWhole: isWhole)
            let sending = try await context.ask(question, of: from.node)
            return EchoEvidence(from: from.node, to: to.node, network: network, port: port, sending: sending, received: nil)
        }
    }

    /// Every direction on every network that both nodes have an address on, one after the other.
    func both<Value: Sendable>(_ roles: [String], _ work: (Way) async throws -> Value) async throws -> [Value] {
        try await ways(roles).asyncMap(work)
    }

    func ways(_ roles: [String]) throws -> [Way] {
        guard let (one, other) = inventories else { return [] }
        var ways: [Way] = []
        for role in roles {
            guard let first = one.network.roles.first(where: { $0.role == role }),
                let second = other.network.roles.first(where: { $0.role == role })
            else { continue }
            ways.append(Way(from: one, to: other, role: first, target: second, context: context))
            ways.append(Way(from: other, to: one, role: second, target: first, context: context))
        }
        guard !ways.isEmpty else { throw ProbeProblem("\(one.node) and \(other.node) have no network in common.") }
        return ways
    }

    /// Datagrams to the ports of Corosync: sent once, because only one listener can have them, judged as a way and as a port.
    func corosyncLinks() async throws -> [(way: Way, echo: EchoEvidence)] {
        try await context.shared.once("corosync \(one) \(other)") {
            try await both(["cluster", "cluster2"]) { way in
                (way, try await way.echo(.udp, count: 20, ports: [way.corosyncPort, 0].compactMap(\.self)))
            }
        }
    }
}

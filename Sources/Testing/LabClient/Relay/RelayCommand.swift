import ArgumentParser
import Glibc

/// A target that is worse than the one behind it, for trying out what is made of such arrays.
struct RelayCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "relay", abstract: "Forward iSCSI connections to a target and inject storage array faults.",
        discussion: """
            Prints "ready" when it listens, and {"connections", "delayed", "lost", "refused", "repeated", "unreachable"} when it exits.

            \(RelayOrder.help)
            """)

    @Option(help: "TCP port to listen on.") var port: UInt16 = 3261
    @Option(help: "IPv4 or IPv6 address of the target.") var to: String
    @Option(help: "TCP port of the target.") var targetPort: UInt16 = 3260
    @Option(help: "Reject these SCSI commands as unsupported. Equivalent to --order \"refuse on=CODES\".") var refuse: String?
    @Option(name: .customLong("order"), help: "A fault rule to apply at startup. Can be repeated.") var orders: [String] = []
    @Option(help: "Create a control socket at this path, to which `apus-lab-client order` sends more rules.") var orderSocket: String?

    func validate() throws { _ = try firstOrders() }

    private func firstOrders() throws -> [RelayOrder] {
        try ((refuse.map { ["refuse on=\($0)"] } ?? []) + orders).map { try RelayOrder($0) }
    }

    func run() throws {
        Stop.onSignals()
        let relay = Relay(
            listener: try Socket.listening(on: port, backlog: 16), orders: try orderSocket.map { try OrderSocket(at: $0) },
            target: (to, targetPort))
        for order in try firstOrders() { relay.carryOut(order) }
        print("ready")
        fflush(nil)
        while !Stop.isRequested { try relay.turn() }
        try printJSON(relay.counts)
    }
}

/// Changes what a relay does while it runs.
struct OrderCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "order", abstract: "Send a fault rule to a running relay and wait until it takes effect.",
        discussion: """
            Prints the current counters of the relay. Without a rule, the command changes nothing.

            \(RelayOrder.help)
            """)

    @Argument(help: "The control socket of the relay (its --order-socket).") var socket: String
    @Argument(help: "The fault rule, as one argument or several.") var order: [String] = []

    func validate() throws { _ = try RelayOrder(order.joined(separator: " ")) }

    func run() throws {
        print(try OrderSocket.ask(socket, order.joined(separator: " ")))
    }
}

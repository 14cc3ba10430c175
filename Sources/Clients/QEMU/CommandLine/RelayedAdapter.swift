/// The datagram sockets between a network adapter and the checkpoint relay, which owns the tap.
public struct RelayedAdapter: Hashable, Sendable {
    /// The machine option of every QEMU that has a checkpoint relay. It omits the description that would follow each device state.
    static let machineOption = ",suppress-vmdesc=on"

    private let qemuSocket: String
    private let relaySocket: String

    /// Describes the two ends.
    public init(qemuSocket: String, relaySocket: String) { (self.qemuSocket, self.relaySocket) = (qemuSocket, relaySocket) }

    /// For `-netdev`, without an ID.
    var options: OptionValue {
        ["type": "dgram", "local": ["type": "unix", "path": .text(qemuSocket)], "remote": ["type": "unix", "path": .text(relaySocket)]]
    }

    /// Whether a QEMU with these arguments has a checkpoint relay.
    static func isUsed(in arguments: [String]) -> Bool {
        zip(arguments, arguments.dropFirst()).contains { $0 == "-machine" && $1.hasSuffix(machineOption) }
    }
}

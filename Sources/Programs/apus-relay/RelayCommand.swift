import ArgumentParser
import ClusterModel
import Foundation
import MemoryRelay

@main
struct RelayCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "apus-relay",
        abstract: "Transfer the memory of a migrating VM between two Apus nodes over an encrypted connection.",
        discussion: """
            apusd starts one relay on each node of a migration and passes the listening socket as standard input. The relay exits when \
            the migration ends. It keeps running when apusd exits.
            """, version: ApusVersion.current)

    @Option(help: "The name of the peer node.") var peer: String
    @Option(help: "The migration ID. Both relays must use the same ID.") var migration: String
    @Option(help: "The directory with the node's certificate for memory streams.") var identity: String
    @Option(help: "The user ID that VMs run as.") var user: UInt32
    @Option(help: "The group ID of that user.") var group: UInt32
    @Option(help: "Send to the peer's relay at this address.") var sendTo: String?
    @Option(help: "The port of the peer's relay.") var port: UInt16?
    @Flag(help: "Send to the address and port that the first client of the listening socket specifies.") var sendOnRequest = false
    @Option(help: "Deliver the received memory to this socket of the destination VM.") var deliverTo: String?

    @Option(help: "The number of parallel connections.") var connections = 1
    @Flag(help: "Send the memory of a VM, with compression and the bandwidth limit of apusd.") var memory = false
    @Flag(help: "Do not compress the memory.") var noCompression = false

    func validate() throws {
        guard (sendTo != nil) == (port != nil), [sendTo != nil, sendOnRequest, deliverTo != nil].count(where: \.self) == 1 else {
            throw ValidationError("Specify one of --send-to with --port, --send-on-request, and --deliver-to.")
        }
        guard 1...MemoryRelay.connectionLimit ~= connections else {
            throw ValidationError("--connections must be 1 to \(MemoryRelay.connectionLimit).")
        }
    }

    func run() throws {
        var way = deliverTo.map(MemoryRelay.Way.receive) ?? .sendOnRequest
        if let sendTo, let port { way = .send(address: sendTo, port: port) }
        var relay = MemoryRelay(
            way: way, peer: peer, migration: migration, identityFolder: identity, user: user, group: group, connections: connections)
        if memory { relay.content = .memory(allowsCompression: !noCompression) }
        // OpenSSL writes to sockets whose other end may be gone.
        signal(SIGPIPE, SIG_IGN)
        let report = try relay.run(listener: STDIN_FILENO)
        // A complete stream ends while the guest is paused. The exit of this process would take CPU time from the ownership change.
        if report.problem == nil { usleep(100_000) }
        // The threads of further connections may still use OpenSSL, so its exit handlers must not run.
        _exit(0)
    }
}

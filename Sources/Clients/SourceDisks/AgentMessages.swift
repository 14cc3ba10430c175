import Foundation
import SourceHosts

/// The first line of JSON that the node sends to the agent.
struct AgentRequest: Encodable, Sendable {
    enum Command: String, Encodable { case sizes, sync, cutOver, cleanUp, unlock }

    struct Target: Encodable {
        var path: String
        var byteCount: UInt64
    }

    var command: Command
    var vm: String
    var id: UUID?
    var targets: [Target] = []
    var isBlank = false
    var shutdownSeconds: Int64 = 0
    var force = false
}

/// A line of JSON from the agent. `disk` is an index into ``AgentRequest/targets``.
enum AgentMessage: Decodable, Sendable {
    /// The bytes follow the line.
    case data(disk: Int, offset: UInt64, count: UInt64)
    case zero(disk: Int, offset: UInt64, count: UInt64)
    /// The node replies with the SHA-256 digest of each MiB.
    case checksums(disk: Int, offset: UInt64, count: UInt64)
    /// The node replies when all writes are durable.
    case flush(disk: Int)
    /// The node replies immediately. The agent locks or stops the VM only after that.
    case confirm
    case progress(phase: SourceTransfer.Progress.Phase, done: UInt64, total: UInt64)
    case poweredOff
    case size(path: String, count: UInt64)
    case note(text: String)
    case done(isFinal: Bool)
    case error(cause: SourceError.Kind, text: String)
}

import Corosync
import Executors

/// Checks that Corosync's ring works, with a message that this node sends to itself.
public actor RingProbe {
    private static let timeout = Duration.seconds(1)
    private let name: String
    private let executor = ThreadExecutor(label: "apus-ring-probe")
    private var group: ProcessGroup?

    /// Each node has its own process group, so the other nodes need no probe and receive no messages.
    public init(node: UInt16) { name = "apus-watchdog-\(node)" }

    /// Whether a new message came back within a second. Joining the group can take another second.
    public func receivesOwnMessage() async -> Bool {
        if group == nil { group = try? await ProcessGroup.join(name, on: executor, within: Self.timeout) }
        guard let group else { return false }
        // A message of an earlier probe can still arrive.
        let message = (0..<8).map { _ in UInt8.random(in: .min ... .max) }
        await group.post(message, within: Self.timeout)
        let isReceived = await withTimeout(Self.timeout) { () -> Bool in
            for await case .message(_, message) in group.events { return true }
            return false
        }
        guard isReceived == true else {
            self.group = nil
            await group.leave(within: .milliseconds(100))
            return false
        }
        return true
    }
}

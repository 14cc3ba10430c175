import Executors
import Synchronization

/// Gives commands priority over queries on the channel of a guest agent.
///
/// QEMU serves one connection at a time, and the agent one request. A command that queued behind a query would use up its timeout there.
/// The state is kept per socket for the whole process, so that no caller can bypass it.
struct AgentChannel {
    private struct Use: Equatable {
        var commands = 0
        var isQuerying = false
        var isFrozen = false
    }

    private static let uses = Mutex<[String: Use]>([:])
    private static let queryEnds = Broadcast()
    let socketPath: String

    private func update<Value: Sendable>(_ change: (inout Use) -> Value) -> Value {
        Self.uses.withLock { uses in
            var use = uses[socketPath] ?? Use()
            let value = change(&use)
            uses[socketPath] = use == Use() ? nil : use
            return value
        }
    }

    /// Blocks new queries until ``endCommand()``, and waits for the one in progress, which has its own timeout.
    func beginCommand() async {
        update { $0.commands += 1 }
        await Self.queryEnds.wait(within: nil) { update { !$0.isQuerying } }
    }

    func endCommand() { update { $0.commands -= 1 } }

    /// Blocks queries between a freeze and its thaw, so that the thaw never waits.
    func setFrozen(_ isFrozen: Bool) { update { $0.isFrozen = isFrozen } }

    /// Takes the channel until ``endQueries()``, if it is idle.
    func beginQueries() -> Bool {
        update { use in
            guard use == Use() else { return false }
            use.isQuerying = true
            return true
        }
    }

    func endQueries() {
        update { $0.isQuerying = false }
        Self.queryEnds.signal()
    }

    var hasWaitingCommand: Bool { update { $0.commands > 0 } }
}

import ClusterAPI
import Executors

/// Keeps a limited number of sessions open, for a resource that is slow to open. Requests for one session run in sequence.
actor SessionPool<Resource: Sendable> {
    /// Opens the resource in a slot, calls `body`, and closes the resource when `body` returns.
    typealias Opener = @Sendable (_ slot: Int, _ body: @escaping @Sendable (Resource) async -> Void) async throws -> Void

    private struct Session {
        let key: String
        let task: Task<Void, any Error>
        let gate = SerialGate()
        var resource: Resource?
        var requestCount = 0
        var lastUse = ContinuousClock.now
        var isClosing = false
    }

    private let capacity: Int
    private let idleTimeout: Duration
    private let changes = Broadcast()
    /// By slot. A slot is free only when its resource is closed.
    private var sessions: [Int: Session] = [:]

    init(capacity: Int, idleTimeout: Duration) {
        (self.capacity, self.idleTimeout) = (capacity, idleTimeout)
    }

    /// Runs a request in the session for a key. If all slots are taken, it closes the least recently used idle session.
    ///
    /// - Parameter keepsSession: Whether the resource is still usable after an error.
    func use<Value: Sendable>(
        _ key: String, opener: @escaping Opener, keepsSession: (any Error) -> Bool,
        _ request: @escaping @Sendable (Resource) async throws -> Value
    ) async throws -> Value {
        let slot = try await reserve(key, opener: opener)
        guard let session = sessions[slot] else { preconditionFailure("The reserved slot \(slot) is empty") }
        defer {
            sessions[slot]?.requestCount -= 1
            sessions[slot]?.lastUse = .now
            changes.signal()
        }
        // The opener has its own timeouts.
        await changes.wait(within: nil) { sessions[slot]?.resource != nil || sessions[slot]?.isClosing == true }
        try Task.checkCancellation()
        guard let resource = sessions[slot]?.resource else {
            try await session.task.value
            throw APIError(.failed, "The backup was closed. Try again.")
        }
        // A canceled request must not leave its response behind for the next one.
        let gate = session.gate
        do { return try await Task { try await gate.run { () async throws in try await request(resource) } }.value } catch {
            if !keepsSession(error) { close(slot) }
            throw error
        }
    }

    /// Closes idle sessions until it is canceled, and then closes all sessions.
    func run() async {
        for await _ in ticks(every: idleTimeout / 10) {
            for (slot, session) in sessions where session.requestCount == 0 && .now - session.lastUse >= idleTimeout { close(slot) }
        }
        sessions.keys.forEach(close)
        // The requests of a session report its error.
        for session in sessions.values { _ = await session.task.result }
    }

    private func reserve(_ key: String, opener: @escaping Opener) async throws -> Int {
        var reserved: Int?
        await changes.wait(within: .seconds(60)) {
            reserved = sessions.first { $0.value.key == key && !$0.value.isClosing }?.key
            if reserved == nil, let free = (0..<capacity).first(where: { sessions[$0] == nil }) {
                sessions[free] = Session(key: key, task: Task { try await self.hold(free, opener) })
                reserved = free
            }
            if let reserved {
                sessions[reserved]?.requestCount += 1
            } else if !sessions.values.contains(where: \.isClosing) {
                let idle = sessions.filter { $0.value.requestCount == 0 }.min { $0.value.lastUse < $1.value.lastUse }
                if let idle { close(idle.key) }
            }
            return reserved != nil
        }
        if let reserved { return reserved }
        try Task.checkCancellation()
        throw APIError(.busy, "This node is already reading \(capacity) other backups. Try again later, or connect to another node.")
    }

    private func hold(_ slot: Int, _ opener: Opener) async throws {
        let outcome = await Result { () async throws in try await opener(slot) { await self.offer($0, in: slot) } }
        sessions[slot]?.resource = nil
        sessions[slot]?.isClosing = true
        changes.signal()
        Task { await self.free(slot) }
        try outcome.get()
    }

    private func offer(_ resource: Resource, in slot: Int) async {
        sessions[slot]?.resource = resource
        changes.signal()
        await changes.wait(within: nil) { sessions[slot]?.isClosing == true }
    }

    private func free(_ slot: Int) async {
        await changes.wait(within: nil) { sessions[slot]?.requestCount == 0 }
        sessions[slot] = nil
        changes.signal()
    }

    private func close(_ slot: Int) {
        sessions[slot]?.isClosing = true
        sessions[slot]?.task.cancel()
    }
}

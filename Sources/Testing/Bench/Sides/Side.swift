import Executors
import Lab

/// The two nodes of a migration.
struct Route: Hashable, Sendable {
    var source = "n1"
    var destination = "n2"

    var reversed: Route { Route(source: destination, destination: source) }
}

/// What one move cost.
struct Move: Hashable, Sendable {
    /// The whole command, from its start to its end.
    var seconds: Double
    /// The time from the guest's stop on the source until it resumes on the destination.
    var blackoutMilliseconds: Double?
    var transferredBytes: UInt64?
    var uncompressedBytes: UInt64?

    /// The pause in milliseconds.
    func pause() throws(BenchError) -> Double {
        guard let blackoutMilliseconds else { throw BenchError("The migration reported no downtime.") }
        return blackoutMilliseconds
    }
}

/// A move, and what the client saw of it.
struct Trial: Hashable, Sendable {
    var move: Move
    var traffic: Traffic.Summary
}

/// A tool that migrates VMs, with its own lab.
protocol Side: Sendable {
    /// Name and version, as in the table.
    var name: String { get }
    var lab: Lab { get }
    /// The guest that the methods refer to.
    var identity: GuestIdentity { get set }
    /// Whether a datagram that is lost in a migration fails the benchmark.
    var isLossless: Bool { get }
    /// Starts the guest on the first node and waits until it is ready.
    func boot(_ guest: GuestShape) async throws
    /// Starts a slow migration, and cancels it after QEMU has scanned the guest's memory.
    func scanMemory(_ route: Route) async throws
    /// Migrates the guest.
    func move(_ guest: GuestShape, _ route: Route) async throws -> Move
    /// Pauses or resumes the guest, which runs on `node`.
    func setPaused(_ isPaused: Bool, on node: String) async throws
    /// Ends the guest wherever it is.
    func remove() async throws
}

extension Side {
    /// Returns a copy of this side for each of several guests.
    func guests(_ count: Int) -> [Self] {
        (0..<count).map { number in
            var side = self
            side.identity.number = number
            return side
        }
    }

    /// Migrates the running guest under client traffic.
    func trial(of guest: GuestShape, _ route: Route) async throws -> Trial {
        // Under TCG, the first scan of each QEMU process stalls the guest for longer than a switchover (decision 0016).
        try await scanMemory(route)
        let traffic = try Traffic(from: lab, to: guest, isLossless: isLossless)
        try await Task.sleep(for: .milliseconds(400))
        let move = try await self.move(guest, route)
        // A late retransmission belongs to the migration that caused it.
        try await Task.sleep(for: .milliseconds(guest.echoKernel == nil ? 700 : 300))
        return Trial(move: move, traffic: try await traffic.end())
    }

    /// Runs a trial with the paused guest, and reverses the route.
    func migrate(_ guest: GuestShape, _ route: inout Route) async throws -> Trial {
        defer { route = route.reversed }
        return try await whileRunning(on: route.source, endingOn: route.destination) { try await trial(of: guest, route) }
    }

    /// Resumes the paused guest for the duration of `body`, so that it takes no CPU time from the other side.
    func whileRunning<Value>(on node: String = "n1", endingOn last: String? = nil, _ body: () async throws -> Value) async throws -> Value {
        try await setPaused(false, on: node)
        let value = try await body()
        try await setPaused(true, on: last ?? node)
        return value
    }

    /// Boots a guest, runs `body`, and removes the guest.
    func withGuest<Value>(_ guest: GuestShape, _ body: () async throws -> Value) async throws -> Value {
        try await withCleanup {
            try await boot(guest)
            return try await body()
        } cleanup: {
            try await remove()
        }
    }
}

/// Boots the same guest on both sides, and runs `body` while both guests are paused.
func withPausedGuests(_ guest: GuestShape, _ ours: some Side, _ peer: some Side, _ body: () async throws -> Void) async throws {
    try await ours.withGuest(guest) {
        try await ours.setPaused(true, on: "n1")
        try await peer.withGuest(guest) {
            try await peer.setPaused(true, on: "n1")
            try await body()
        }
    }
}

/// Waits until a condition holds, and otherwise fails with its description.
func waitUntil(_ description: String, seconds: Int = 30, _ condition: () async throws -> Bool) async throws {
    let timeout = BenchError("Timed out waiting until \(description).")
    try await poll(within: .seconds(seconds), every: .milliseconds(50), else: timeout) { try await condition() }
}

/// Returns the duration of `work` in seconds.
func timed(_ work: () async throws -> Void) async throws -> Double {
    let start = ContinuousClock.now
    try await work()
    return (ContinuousClock.now - start) / .seconds(1)
}

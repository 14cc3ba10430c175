import ClusterModel
import Lab

/// A guest to be moved. Both sides run the same kernel, initramfs and processor model with the same devices.
struct GuestShape: Sendable {
    var memoryMiB: Int
    /// Rewrites this many megabytes, so many a second; nil leaves the guest idle.
    var dirty: (megabytes: Int, perSecond: Int)?
    /// Queue pairs of the network adapter. The guest has one vCPU for each.
    var queues = 1
    /// The model of the network adapter. Only ``ApusSide`` supports other models than virtio.
    var adapterModel = AdapterModel.virtio
    /// Whether the guest serves `apus-lab-client load`.
    var servesLoad = false
    /// The downtime that both tools may cause. The default is QEMU's and Apus's.
    var maxDowntimeMilliseconds = 300
    /// Kernel options that make the guest write to its disks.
    var diskWorkloads: [String] = []
    /// The kernel of ``EchoGuest``; nil boots Linux.
    var echoKernel: String?

    /// The time between two requests of the client. At 2 ms, an emulated Linux guest falls behind.
    var probeMilliseconds: Int { echoKernel == nil ? 10 : 2 }

    /// Words for the guest on its kernel's command line (Docs/testing.md).
    var options: [String] {
        (dirty.map { ["apus.dirty=\($0.megabytes):\($0.perSecond)"] } ?? []) + (servesLoad ? ["apus.load=/dev/vda"] : []) + diskWorkloads
    }
    /// UDP echo ports, one for each queue.
    var echoPorts: [Int] { queues == 1 ? [7] : (0..<queues).map { 7_000 + $0 } }
    /// What its console says when it is ready to be moved.
    var readySign: String { dirty != nil ? "FILLED" : servesLoad ? "LOAD ready" : "BOOTED" }

    static let name = "bench"
    static let mac = "52:54:00:77:01:0a"
    static let address = "10.77.1.10"
    static let cpuModel = "Nehalem"
    static let machineType = "pc-q35-7.2"
    static let diskMiB = 64
}

/// What one move cost.
struct Move: Hashable, Sendable {
    /// The whole command, from its start to its end.
    var seconds: Double
    /// The time from the guest's stop on the source until it resumes on the destination.
    var blackoutMilliseconds: Double?
    var transferredBytes: UInt64?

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

/// A tool that moves machines, with a lab of its own to do it in.
protocol Side: Sendable {
    /// Name and version, as in the table.
    var name: String { get }
    var lab: Lab { get }
    /// Starts the guest on the first node and waits until it is ready.
    func boot(_ guest: GuestShape) async throws
    /// Starts a slow migration, and cancels it after QEMU has scanned the guest's memory.
    func scanMemory() async throws
    /// Moves it to the second node.
    func move(_ guest: GuestShape) async throws -> Move
    /// Pauses or resumes the guest on the first node.
    func setPaused(_ isPaused: Bool) async throws
    /// Ends the guest wherever it is.
    func remove() async throws
}

extension Side {
    /// Boots, moves and removes a guest. Bounded: every step has a deadline.
    func trial(of guest: GuestShape) async throws -> Trial {
        try await withGuest(guest) {
            // Under TCG the first scan stalls the guest for longer than a switchover (decision 0016). KVM has no such stall.
            try await scanMemory()
            // The guest's start has side effects of its own, on the machine and on its clock.
            try await Task.sleep(for: .seconds(1))
            let traffic = try Traffic(from: lab, to: guest)
            try await Task.sleep(for: .seconds(1))
            let move = try await self.move(guest)
            // A late retransmission belongs to the move that caused it.
            try await Task.sleep(for: .seconds(1.5))
            return Trial(move: move, traffic: try await traffic.end())
        }
    }

    /// Boots a guest, runs `body`, and removes the guest.
    func withGuest<Value>(_ guest: GuestShape, _ body: () async throws -> Value) async throws -> Value {
        do {
            try await boot(guest)
            let value = try await body()
            try await remove()
            return value
        } catch {
            // What went wrong first is what matters; a guest that stays behind ends with its lab.
            try? await remove()
            throw error
        }
    }
}

/// Waits until a condition holds.
func poll(_ description: String, seconds: Int = 30, until condition: () async throws -> Bool) async throws {
    let deadline = ContinuousClock.now + .seconds(seconds)
    while try await !condition() {
        guard ContinuousClock.now < deadline else { throw BenchError("Timed out waiting until \(description).") }
        try await Task.sleep(for: .milliseconds(100))
    }
}

/// Returns the duration of `work` in seconds.
func timed(_ work: () async throws -> Void) async throws -> Double {
    let start = ContinuousClock.now
    try await work()
    return (ContinuousClock.now - start) / .seconds(1)
}

public import DiskImages
public import Foundation
public import SourceHosts

/// Copies the disks of a running or stopped VM from its source host, and keeps the copies up to date (decision 0084).
///
/// The source host stores which ranges are pending, so each call continues where the last one ended. If that state is lost, the disks are
/// compared by checksums. Make one call at a time, and let nothing else write to the targets.
public struct SourceTransfer: Sendable {
    /// The progress of one pass over the disks.
    public struct Progress: Hashable, Sendable {
        /// The current step. During `finishing`, the source VM is off.
        public enum Phase: String, Sendable, Decodable { case copying, comparing, shuttingDown, finishing }

        public var phase: Phase
        public var doneBytes: UInt64
        public var totalBytes: UInt64
    }

    /// The result of a call. All of its writes are durable.
    public struct Outcome: Hashable, Sendable {
        /// The data that was sent, without zeros.
        public var transferredBytes: UInt64 = 0
        /// The data that was compared by checksums.
        public var comparedBytes: UInt64 = 0
        /// Whether the source VM is off and the targets are exact copies. Otherwise, they are not consistent.
        public var isFinal = false
        /// When the source's QEMU exited, if this call shut it down.
        public var poweredOffAt: ContinuousClock.Instant?
        /// Messages for the administrator, such as the reason for a comparison.
        public var notes: [String] = []
    }

    private static let concurrentWrites = 8

    private let vm: SourceVM
    private let id: UUID

    /// - Parameter id: Identifies the import on the source host. Use a new ID for new targets.
    public init(vm: SourceVM, id: UUID) {
        self.vm = vm
        self.id = id
    }

    /// Sends what has changed since the last pass. It does not change the configuration or the power state of the source VM.
    ///
    /// - Parameters:
    ///   - targets: The disk for each source path.
    ///   - isBlank: Whether the targets contain only zeros. That is true only in the first call, even if that call fails.
    public func sync(
        to targets: [String: any ImageBytes], isBlank: Bool, progress: @escaping @Sendable (Progress) -> Void
    ) async throws -> Outcome {
        try await transfer(AgentRequest(command: .sync, vm: vm.name, id: id, isBlank: isBlank), to: targets, progress: progress)
    }

    /// Locks the source VM against starts, shuts it down and completes the copies.
    ///
    /// The VM stays locked after an error. Repeat the call, or use ``abortCutover()``.
    ///
    /// - Parameter force: Whether to power off the VM after the timeout, instead of throwing an error.
    public func cutOver(
        to targets: [String: any ImageBytes], isBlank: Bool = false, shutdownTimeout: Duration, force: Bool,
        progress: @escaping @Sendable (Progress) -> Void
    ) async throws -> Outcome {
        let request = AgentRequest(
            command: .cutOver, vm: vm.name, id: id, isBlank: isBlank, shutdownSeconds: shutdownTimeout.components.seconds, force: force)
        return try await transfer(request, to: targets, progress: progress)
    }

    /// Stops a cutover that still runs on the source host, and then unlocks the source VM. It is safe to repeat.
    public func abortCutover() async throws {
        try await vm.runAgent(AgentRequest(command: .unlock, vm: vm.name, id: id)) { _, _ in }
    }

    /// Removes the change tracking and the state from the source host, but not the lock. It is safe to repeat.
    public func cleanUp() async throws {
        try await vm.runAgent(AgentRequest(command: .cleanUp, vm: vm.name, id: id)) { _, _ in }
    }

    private func transfer(
        _ command: AgentRequest, to targets: [String: any ImageBytes], progress: @Sendable (Progress) -> Void
    ) async throws -> Outcome {
        let sorted = targets.sorted { $0.key < $1.key }
        var request = command
        request.targets = sorted.map { AgentRequest.Target(path: $0.key, byteCount: $0.value.byteCount) }
        var disks = sorted.map { TargetDisk($0.value, isBlank: command.isBlank) }
        var outcome = Outcome()
        func checked(_ disk: Int) throws -> Int {
            guard sorted.indices.contains(disk) else { throw SourceError(.failed, "\(vm.host.address) sent data for an unknown disk.") }
            return disk
        }
        // The ranges between two flushes do not overlap, so their writes can run concurrently.
        try await withThrowingTaskGroup(of: Void.self) { writes in
            var writeCount = 0
            try await vm.runAgent(request) { message, channel in
                switch message {
                case .data(let disk, let offset, let count):
                    let range = try disks[checked(disk)].blocks(at: offset, count: count)
                    let data = try await channel.read(count: Int(count))
                    let write = disks[disk].prepareWrite(data, to: range)
                    if writeCount >= Self.concurrentWrites { try await writes.next() }
                    writes.addTask { try await write() }
                    writeCount += 1
                    outcome.transferredBytes += count
                case .zero(let disk, let offset, let count): try await disks[checked(disk)].zero(at: offset, count: count)
                case .checksums(let disk, let offset, let count):
                    try await channel.write(json: disks[checked(disk)].checksums(at: offset, count: count))
                    outcome.comparedBytes += count
                case .flush(let disk):
                    try await writes.waitForAll()
                    writeCount = 0
                    try await disks[checked(disk)].bytes.synchronize()
                    try await channel.write(json: true)
                case .confirm: try await channel.write(json: true)
                case .progress(let phase, let done, let total):
                    progress(Progress(phase: phase, doneBytes: min(done, total), totalBytes: total))
                case .poweredOff: outcome.poweredOffAt = .now
                case .note(let text): outcome.notes.append(text)
                case .done(let isFinal): outcome.isFinal = isFinal
                case .size, .error: break
                }
            }
            try await writes.waitForAll()
        }
        return outcome
    }
}

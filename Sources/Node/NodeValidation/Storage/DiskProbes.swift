import ClusterModel
import Executors
import Foundation
import NodeStorage
import SharedDisks
import Validation

/// What all have in common that a node tries on a disk. Everything it writes stays within the scratch area and carries the run's pattern.
enum DiskProbes {
    /// One structure of ours: the metadata of volumes is written in blocks of this size at most.
    static let blockByteCount = 4_096
    /// No probe works longer, whatever it is asked.
    static let longest = 5_000
    /// So many are tried however long they take: without any there is nothing to judge.
    static let fewest = 5

    static func end(_ milliseconds: Int) -> ContinuousClock.Instant {
        .now + .milliseconds(min(max(milliseconds, 0), longest))
    }

    /// Milliseconds that the work took.
    static func timed(_ work: () async throws -> Void) async throws -> Double {
        let began = ContinuousClock.now
        try await work()
        return (ContinuousClock.now - began) / .milliseconds(1)
    }

    /// Work that writes: the end of the run stops it, so that nothing is written after the scratch area was put back.
    static func writing<Value: Sendable>(
        _ context: ProbeContext, _ disk: DiskID, _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        let task = Task { try await work() }
        let stop = SharedTimer(at: .now + longestWriting) { task.cancel() }
        defer { stop.cancel() }
        // Without the value, for those who only wait for its end.
        let whole = Task {
            await withTaskCancellationHandler {
                _ = await task.result
            } onCancel: {
                task.cancel()
            }
        }
        let writer = UUID()
        await ScratchWriters.shared.enter(writer, context.run, disk, whole)
        do {
            let id = try await context.held.hold(for: context.run, lifetime: ProbePatience.answer, "stopped writing to disk \(disk)") {
                whole.cancel()
                await whole.value
            }
            let result = await withTaskCancellationHandler {
                await task.result
            } onCancel: {
                task.cancel()
            }
            await ScratchWriters.shared.exit(writer)
            try await context.held.giveBack(id)
            return try result.get()
        } catch {
            whole.cancel()
            await whole.value
            await ScratchWriters.shared.exit(writer)
            throw error
        }
    }

    /// Less than anybody waits for an answer: what nobody waits for any more must not disturb the next step.
    private static let longestWriting = ProbePatience.answer - ProbePatience.command

    /// A scratch area that somebody on the network describes is believed only as far as the disk itself goes.
    static func disk(_ area: ScratchArea, _ context: ProbeContext) async throws -> SharedDisk {
        var disk = try await context.storage.knownDisk(area.disk)
        guard disk.byteCount >= ScratchArea.smallestDisk else { throw ProbeProblem("\(area.disk) has no scratch area.") }
        disk.commandLimit = ProbePatience.command
        return disk
    }
}

/// Who writes to scratch areas on this node.
actor ScratchWriters {
    static let shared = ScratchWriters()
    private var writers: [UUID: (run: UUID, disk: DiskID, task: Task<Void, Never>)] = [:]

    func enter(_ id: UUID, _ run: UUID, _ disk: DiskID, _ task: Task<Void, Never>) { writers[id] = (run, disk, task) }
    func exit(_ id: UUID) { writers[id] = nil }

    /// Ends every writer of a run on a disk and waits for it: what is put back afterwards stays.
    func stop(_ run: UUID, on disk: DiskID) async {
        let tasks = writers.values.filter { $0.run == run && $0.disk == disk }.map(\.task)
        for task in tasks { task.cancel() }
        for task in tasks { await task.value }
    }
}

import ClusterAPI
import ClusterModel
import Executors
import Foundation

/// Lists the recovery points of local replicas with a deadline.
///
/// A read from a hung volume cannot be canceled. Callers share one read for each VM, so that polling does not accumulate reads.
actor RecoveryPointReader {
    private let replicas: ReplicaStorage
    private var reads: [UUID: Task<Result<[RecoveryPoint], APIError>, Never>] = [:]

    init(replicas: ReplicaStorage) { self.replicas = replicas }

    /// Returns the points, oldest first.
    func points(of vm: ClusterMachine, until deadline: ContinuousClock.Instant) async throws(APIError) -> [RecoveryPoint] {
        guard !vm.machine.isIncomplete else { return [] }
        let id = vm.machine.definition.id
        let task = reads[id] ?? Task { await read(id) }
        reads[id] = task
        guard let result = await task.value(until: deadline) else {
            throw APIError(.timeout, "Reading the recovery points of \(vm.name) timed out. Check its volume with: apus volume list")
        }
        return try result.get()
    }

    private func read(_ id: UUID) async -> Result<[RecoveryPoint], APIError> {
        defer { reads[id] = nil }
        do { return .success(try await replicas.points(id)) } catch { return .failure(error) }
    }

    /// Cancels the reads that are in progress.
    func close() { for task in reads.values { task.cancel() } }
}

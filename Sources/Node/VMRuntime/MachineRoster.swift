import ClusterModel
import Executors
import Foundation
import Synchronization

/// The keepers of this node's machines, by name.
final class MachineRoster: Sendable {
    private let keepers = Mutex<[VMName: MachineKeeper]>([:])
    /// Of machines that migrations bring here, or brought: by the number of the migration.
    private let arrivals = Mutex<[UUID: MachineKeeper]>([:])

    subscript(name: VMName) -> MachineKeeper? { keepers.withLock { $0[name] } }
    var all: [VMName: MachineKeeper] { keepers.withLock { $0 } }

    /// - Returns: False when there is a machine of that name already.
    func add(_ keeper: MachineKeeper, as name: VMName) -> Bool {
        keepers.withLock { keepers in
            if keepers[name] != nil { return false }
            keepers[name] = keeper
            return true
        }
    }

    /// Only if it is still the one of that name.
    func remove(_ keeper: MachineKeeper, named name: VMName) {
        let wasThere = keepers.withLock { keepers in
            guard keepers[name] === keeper else { return false }
            keepers[name] = nil
            return true
        }
        // One that has another name now still is who arrived.
        if wasThere, !all.values.contains(where: { $0 === keeper }) { arrivals.withLock { $0 = $0.filter { $0.value !== keeper } } }
    }

    func arrival(_ migration: UUID) -> MachineKeeper? { arrivals.withLock { $0[migration] } }
    func note(_ migration: UUID, brings keeper: MachineKeeper) { arrivals.withLock { $0[migration] = keeper } }

    /// Asks every keeper, all at the same time: no machine waits for another one.
    func askAll<Answer: Sendable>(_ question: @escaping @Sendable (MachineKeeper) async -> Answer) async -> [VMName: Answer] {
        await all.mapAtOnce(question)
    }
}

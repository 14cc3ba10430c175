import ClusterModel
import Executors
import Foundation
import Synchronization

/// The controllers of this node's machines, by name.
final class MachineRoster: Sendable {
    private let controllers = Mutex<[VMName: any ManagedVM]>([:])
    /// Of machines that migrations bring here, or brought: by the number of the migration.
    private let arrivals = Mutex<[UUID: any ManagedVM]>([:])

    subscript(name: VMName) -> (any ManagedVM)? { controllers.withLock { $0[name] } }
    var all: [VMName: any ManagedVM] { controllers.withLock { $0 } }

    /// - Returns: False when there is a machine of that name already.
    func add(_ controller: any ManagedVM, as name: VMName) -> Bool {
        controllers.withLock { controllers in
            if controllers[name] != nil { return false }
            controllers[name] = controller
            return true
        }
    }

    /// Only if it is still the one of that name.
    func remove(_ controller: any ManagedVM, named name: VMName) {
        let wasThere = controllers.withLock { controllers in
            guard controllers[name] === controller else { return false }
            controllers[name] = nil
            return true
        }
        // One that has another name now still is who arrived.
        if wasThere, !all.values.contains(where: { $0 === controller }) { arrivals.withLock { $0 = $0.filter { $0.value !== controller } } }
    }

    func arrival(_ migration: UUID) -> (any ManagedVM)? { arrivals.withLock { $0[migration] } }
    func note(_ migration: UUID, brings controller: any ManagedVM) { arrivals.withLock { $0[migration] = controller } }

    /// Asks every controller, all at the same time: no machine waits for another one.
    func askAll<Answer: Sendable>(_ question: @escaping @Sendable (any ManagedVM) async -> Answer) async -> [VMName: Answer] {
        await all.mapAtOnce(question)
    }
}

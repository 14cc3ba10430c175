import ClusterModel
import Executors
import Logging
import QEMU

/// Adds the connections that a ``FlowForwarder`` sends to the firewall of the destination.
///
/// Remote hosts can fill a connection table, so a full table must not cancel a migration.
actor FlowImporter {
    private let tables: [FlowTable]
    private let vm: VMName
    private let logger: Logger
    private var hasWarned = false

    init(_ tables: [FlowTable], vm: VMName, logger: Logger) { (self.tables, self.vm, self.logger) = (tables, vm, logger) }

    /// - Parameter isLate: Whether the tables can have newer state than the batches. No timeout is shortened then.
    func add(_ batches: [FlowBatch], isLate: Bool) async throws {
        guard !batches.isEmpty else { return }
        let skipped = try await onOwnThread("import flows") { [tables] () throws -> Int in
            var skipped = 0
            for table in tables { skipped += try table.addUntilFull(batches, onlyExtends: isLate) }
            return skipped
        }
        guard skipped > 0, !hasWarned else { return }
        hasWarned = true
        logger.warning("the firewall's connection table is full, some connections are not transferred", metadata: ["vm": "\(vm)"])
    }
}

import ClusterModel
import Foundation
import Lab
import SeededRandom

@testable import ClusterTesting

/// One execution of a ``StormOperation``, with its randomly selected objects.
@MainActor
final class StormCall {
    let storm: OperationStorm
    let vm: VMModel
    let image: String
    let volume: String
    /// The node that receives the commands.
    let node: LabNode
    /// A unique suffix for the names of new objects.
    let id: String
    let startedAt = Date()
    /// The result of the first command that ``apus(_:)`` ran.
    private(set) var succeeded = false
    private(set) var interval: Range<ContinuousClock.Instant>?
    private(set) var hasEnded = false
    private var generator: SeededGenerator

    init(_ storm: OperationStorm, id: String, vm: VMModel, image: String, node: LabNode, seed: UInt64) {
        (self.storm, self.id, self.vm, self.image, self.node) = (storm, id, vm, image, node)
        var generator = SeededGenerator(seed: seed)
        volume = OperationStorm.volumes[generator.below(OperationStorm.volumes.count)]
        self.generator = generator
    }

    func run(_ operation: StormOperation) async throws {
        defer { hasEnded = true }
        try await operation.run(self)
    }

    func pick<Value>(_ values: [Value]) -> Value { values[generator.below(values.count)] }

    /// The volume that does not have the VM's root disk.
    var otherVolume: String { storm.volumeIDs["csv1"] == vm.status?.machine.extents["root"]?.disk ? "csv2" : "csv1" }

    /// The snapshots of the VM that an earlier round has verified.
    var snapshots: [String] { vm.snapshots.keys.filter { storm.snapshotSteps[$0] != nil }.sorted() }

    /// Runs a command, and returns whether it succeeded. The cluster may reject it, but it must not hang or crash.
    @discardableResult
    func apus(_ arguments: String) async throws -> Bool {
        let start = ContinuousClock.now
        let result = try await storm.attempt(arguments, on: node)
        if interval == nil { (succeeded, interval) = (result, start..<ContinuousClock.now) }
        return result
    }

    /// Runs a command. If it succeeds, the VM's status after the round must satisfy `isApplied`.
    func apus(_ arguments: String, expecting isApplied: @escaping (VMStatus) -> Bool) async throws {
        guard try await apus(arguments) else { return }
        afterRound { [self] in
            guard !storm.isRestoringInPlace(vm), let status = storm.statuses[vm.name], !isApplied(status) else { return }
            throw Unexpected("`apus \(arguments)` succeeded, but had no effect: \(status)")
        }
    }

    /// Runs a power command. If it succeeds and the round has no other one for the VM, the VM must end in `state`.
    func power(_ arguments: String, _ effects: Set<VMModel.Effect>, to state: VMRunState) async throws {
        vm.allow(effects)
        try await apus(arguments) { [vm] in vm.powerChanges > 1 || $0.state == state }
    }

    /// Adds a check that runs when the cluster is idle and the disks of all VMs are verified.
    func afterRound(_ check: @escaping @MainActor () async throws -> Void) { storm.checks.append(check) }

    /// Runs a command that creates the VM `vmID`. If the VM exists afterward, it must have the specified content.
    func create(
        _ arguments: String, disks: DiskModel, effects: Set<VMModel.Effect> = [], steps: @escaping () -> ClosedRange<Int> = { 0...0 }
    ) async throws {
        let new = storm.addVM("vm\(id)", disks: disks, steps: steps)
        new.allow(effects)
        new.presence.wasCreated = try await apus(arguments)
    }

    /// Creates an empty VM on each volume. It receives the space that was just freed, and must contain only zeros.
    func reuseSpace() async throws {
        async let first: Void = createProbe(on: "csv1")
        try await createProbe(on: "csv2")
        try await first
    }

    private func createProbe(on volume: String) async throws {
        let probe = storm.addVM("probe\(id)-\(volume)", disks: DiskModel())
        let file = try storm.definition(of: "\(probe)", isThin: false)
        let node = storm.lab.nodes.first { $0.name != storm.slowNode } ?? node
        probe.presence.wasCreated = try await storm.attempt("vm create \(file) --volume \(volume)", on: node)
    }
}

import ClusterModel
import Foundation
import Lab

@testable import ClusterTesting

/// An operation of the storm. To add one, add an entry to one of the lists below.
///
/// Update the model before you run the command, because a command that fails can still take effect.
@MainActor
struct StormOperation {
    let name: String
    /// Whether it lasts for seconds on throttled storage. Most rounds start with such an operation.
    let isLong: Bool
    let isApplicable: @MainActor (StormCall) -> Bool
    let run: @MainActor (StormCall) async throws -> Void

    init(
        _ name: String, isLong: Bool = false, when condition: KeyPath<StormCall, Bool>? = nil,
        run: @escaping @MainActor (StormCall) async throws -> Void
    ) {
        let isApplicable: @MainActor (StormCall) -> Bool = { call in condition.map { call[keyPath: $0] } ?? true }
        (self.name, self.isLong, self.isApplicable, self.run) = (name, isLong, isApplicable, run)
    }

    static let onVMs =
        power + disks + encryption + firewall + memory + devices + faultTolerance + snapshots + copies + maintenance + onBackends
        + onCeph
    static let all = onVMs + onImages

    static let onImages: [Self] = [
        importVM,
        Self("warm-import", isLong: true) { try await $0.importRunningVM() },
        Self("add-image", isLong: true) { call in
            let name = "image\(call.id)"
            let file = try call.storm.addImage(name)
            if try await call.apus("image add \(file) --volume \(call.volume)") { call.storm.images[name]?.wasCreated = true }
        },
        Self("remove-image") { call in
            call.storm.images[call.image]?.mayBeRemoved = true
            guard try await call.apus("image remove \(call.image) --yes") else { return }
            call.storm.images[call.image]?.wasRemoved = true
            try await call.reuseSpace()
        },
        Self("create", isLong: true) { call in
            let file = try call.storm.definition(of: "vm\(call.id)", isThin: call.pick([true, false]))
            // The cluster rejects an image that is still being added.
            let image = call.storm.images[call.image]?.wasCreated == true ? call.image : call.pick(call.storm.images.keys.sorted())
            try await call.create("vm create \(file) --image \(image) --volume \(call.volume)", disks: DiskModel(image: image))
        },
    ]

    private static let power: [Self] = [
        Self("start", when: \.vm.mayBeStopped) { try await $0.power("vm start \($0.vm)", [.starts], to: .running) },
        whileRunning("stop") { try await $0.power("vm stop \($0.vm)", [.stops, .reboots], to: .stopped) },
        whileRunning("power-off") { call in
            try await call.power("vm stop \(call.vm) --force", [.stops, .reboots], to: .stopped)
            call.afterRound {
                guard !call.succeeded, !call.storm.hasFault, call.vm.powerChanges == 1, !call.storm.hasMigration else { return }
                throw Unexpected("Another operation blocked the power-off of \(call.vm).")
            }
        },
        whileRunning("restart") { try await $0.power("vm restart \($0.vm)", [.stops, .reboots], to: .running) },
        whileRunning("reset") { try await $0.power("vm reset \($0.vm)", [.reboots], to: .running) },
        whileRunning("pause") { try await $0.power("vm pause \($0.vm)", [.stops], to: .paused) },
        whileRunning("save") { try await $0.power("vm save \($0.vm)", [.stops], to: .stopped) },
        // The smaller sizes take effect at the next start, after which the VM can grow again.
        whileRunning("hot-add") { call in
            let (memory, vcpus) = (call.pick([32, 160]), call.pick([1, 2]))
            let minimum: Int? = memory == 160 ? call.pick([nil, 128, 144]) : nil
            let settings = "memory=\(memory)MiB vcpus=\(vcpus) minMemory=\(minimum.map { "\($0)MiB" } ?? "none")"
            try await call.apus("vm set \(call.vm) \(settings)") {
                let definition = $0.planned ?? $0.machine.definition
                // These operations change the same settings.
                let isOverwritten = ["limit-memory", "fault-tolerance"].contains { call.storm.calls[$0]?.vm === call.vm }
                return definition.vcpus == vcpus && (isOverwritten || definition.memoryMiB == memory && definition.minMemoryMiB == minimum)
            }
        },
        whileRunning("replace-qemu") { call in
            guard try await call.storm.attempt("vm set \(call.vm) sharedMemory=\(call.pick(["yes", "yes", "no"]))", on: call.node) else {
                return
            }
            try await call.apus("vm replace-qemu \(call.vm)")
        },
        whileRunning("record-connections") { call in
            let isEnabled = call.pick([true, false])
            try await call.apus("vm set \(call.vm) resetConnections=\(isEnabled)") {
                (($0.planned ?? $0.machine.definition).resetsConnections ?? true) == isEnabled
            }
        },
        whileRunning("migrate") { try await $0.apus("vm migrate \($0.vm) \($0.pick(["", "--quick"]))") },
        Self("move", when: \.vm.mayBeStopped) { call in
            let node = call.pick(call.storm.lab.nodes).name
            try await call.apus("vm move \(call.vm) --to \(node)") { $0.owner == node || call.storm.hasFault || call.vm.powerChanges > 0 }
        },
    ]

    private static let disks: [Self] = [
        Self("move-disks", isLong: true) { call in
            try await call.apus("vm move-disks \(call.vm) \(call.otherVolume) \(call.vm.isStopped ? call.pick(["", "--compact"]) : "")")
            try await call.reuseSpace()
        },
        Self("convert-disks", isLong: true, when: \.vm.isStopped) { call in
            let isThin = !call.vm.isThin
            try await call.apus("vm convert-disks \(call.vm) \(isThin ? "thin" : "thick")") {
                $0.machine.definition.disks[name: "root"].map { $0.isThin == true } == isThin
            }
        },
        Self("grow-disk") { call in
            guard let disk = call.vm.definedDisks[name: "data"] else { throw Unexpected("\(call.vm) has no data disk.") }
            let size = disk.byteCount + (1 << 20)
            try await call.apus("vm set \(call.vm) disk.data=\(size >> 20)MiB") {
                ($0.planned ?? $0.machine.definition).disks[name: "data"]?.byteCount == size
            }
        },
        Self("add-disk", when: \.vm.canAddDisk) { call in
            try await call.apus("vm set \(call.vm) disk.extra=8MiB\(call.vm.isThin ? ",thin" : "")") {
                ($0.planned ?? $0.machine.definition).disks.count == 3
            }
        },
        Self("delete-disk", when: \.vm.hasExtraDisk) { call in
            guard try await call.apus("vm set \(call.vm) disk.extra=none") else { return }
            try await call.apus("vm delete-disk \(call.vm) extra --yes") { $0.machine.extents["extra"] == nil }
            try await call.reuseSpace()
        },
        Self("cancel-removal") { call in try await call.apus("vm cancel-removal \(call.vm)") },
        Self("set-limit") { call in
            let limit = call.pick(Array(1_000..<2_000))
            try await call.apus("vm set \(call.vm) iops.root=\(limit)") {
                ($0.planned ?? $0.machine.definition).disks[name: "root"]?.iopsLimit == limit
            }
        },
        Self("delete", when: \.vm.canBeDeleted) { call in
            call.vm.presence.mayBeRemoved = true
            guard try await call.apus("vm delete \(call.vm) --yes --purge") else { return }
            call.vm.presence.wasRemoved = true
            try await call.reuseSpace()
        },
        Self("undelete", when: \.vm.canBeDeleted) { call in
            call.vm.presence.mayBeRemoved = true
            if try await call.apus("vm delete \(call.vm) --yes") { try await call.apus("vm restore \(call.vm)") }
        },
        Self("delete-incomplete", when: \.storm.isCreatingVM) { call in
            guard let new = call.storm.vms.first(where: { $0.status == nil }) else { return }
            new.presence.mayBeRemoved = true
            if try await call.apus("vm delete \(new) --yes --purge") { try await call.reuseSpace() }
        },
    ]

    private static let snapshots: [Self] = [
        Self("snapshot", when: \.vm.canTakeSnapshot) { call in
            let name = "snap\(call.id)"
            call.vm.snapshots[name] = Presence()
            let option = call.vm.isRunning ? call.pick(["", "--memory"]) : ""
            if try await call.apus("vm snapshot create \(call.vm) \(name) \(option)") { call.vm.snapshots[name]?.wasCreated = true }
        },
        Self("revert", when: \.hasSnapshots) { call in
            let (vm, name) = (call.vm, call.pick(call.snapshots))
            guard let step = call.storm.snapshotSteps[name] else { return }
            vm.allow([.stops, .starts, .reboots])
            vm.allowRevert(to: step...step + 2)
            try await call.apus("vm snapshot revert \(vm) \(name) --yes") { _ in
                (step...step + 2).contains { $0 == vm.steps.lowerBound || vm.stepsSinceRevert?.contains($0) == true }
            }
        },
        Self("delete-snapshot", when: \.hasSnapshots) { call in
            let name = call.pick(call.snapshots)
            call.vm.snapshots[name]?.mayBeRemoved = true
            if try await call.apus("vm snapshot delete \(call.vm) \(name) --yes") { call.vm.snapshots[name]?.wasRemoved = true }
        },
        Self("list-snapshots", when: \.vm.isThin) { call in
            if try await call.apus("vm snapshot list \(call.vm)") || call.storm.hasFault || call.vm.presence.mayBeRemoved { return }
            throw Unexpected("Another operation blocked the list of snapshots of \(call.vm).")
        },
    ]

    private static let copies: [Self] = [
        Self("clone", isLong: true) { call in
            try await call.create("vm clone \(call.vm) vm\(call.id) --volume \(call.volume)", disks: call.vm.disks) {
                call.vm.steps(since: call.startedAt)
            }
        },
        Self("deploy", isLong: true, when: \.vm.mayBeStopped) { call in
            guard try await call.storm.attempt("vm set \(call.vm) template=yes", on: call.node) else { return }
            if try await call.storm.attempt("vm start \(call.vm)", on: call.node) { throw Unexpected("The template \(call.vm) started.") }
            try await call.create("vm deploy \(call.vm) vm\(call.id) --volume \(call.volume)", disks: call.vm.disks) {
                call.vm.steps(since: call.startedAt)
            }
        },
        Self("file-backup", isLong: true) { call in
            let directory = "\(call.storm.directory)/backup\(call.id)"
            try await call.apus("vm backup \(call.vm) \(directory) --plaintext")
            call.afterRound { try call.verifyFileBackup(in: directory) }
        },
        Self("backup", isLong: true) { call in
            guard try await call.storm.attempt("backup add plan \(call.vm) --yes --accept-loss backup", on: call.node) else { return }
            try await call.apus("backup run plan")
            call.afterRound { try await call.verifyRepositoryBackups() }
        },
        Self("restore", isLong: true, when: \.storm.hasBackups) { call in
            let (backup, option) = (call.pick(call.storm.backups), call.pick(["", "--stopped"]))
            let arguments = "backup restore \(backup.vm) --id \(backup.id) --as vm\(call.id) \(option)"
            try await call.create(arguments, disks: backup.disks, effects: option.isEmpty ? [.starts] : []) { backup.step...backup.step }
        },
        Self("restore-in-place", isLong: true, when: \.hasOwnBackups) { try await $0.restoreInPlace() },
        Self("replicate", when: \.vm.isReplicated) { call in
            guard try await call.apus("replica sync \(call.vm)") else { return }
            call.afterRound { try await call.storm.verifyRecoveryPoint(of: call.vm, capturedAfter: call.startedAt) }
        },
    ]

    private static let maintenance: [Self] = [
        Self("drain-node") { call in
            let node = call.vm.status?.owner ?? call.node.name
            call.storm.repairs.append("node resume \(node)")
            // Even without the flag, the drain restarts a VM that starts with a device after the request was accepted.
            for vm in call.storm.vms where vm.hasHostDevices { vm.allow([.reboots]) }
            try await call.apus("node pause \(node) --drain \(call.pick(["", "--restart-vms"]))")
        },
        Self("drain-volume", isLong: true) { call in
            call.storm.repairs.append("disk resume \(call.volume)")
            try await call.apus("disk drain \(call.volume)")
        },
        Self("set-heartbeat-timeout") { call in
            try await call.apus("cluster quorum set --heartbeat-timeout \(call.pick(["2.2s", "4s"])) --yes")
        },
        Self("forecast") { call in
            try await call.apus("cluster what-if \(call.node.name)")
            call.afterRound { try await call.storm.verifyProtection() }
        },
        Self("shut-down-cluster") { call in
            for vm in call.storm.vms { vm.allow(vm.isStopped ? [.reboots] : [.starts, .reboots]) }
            call.storm.repairs += call.storm.lab.nodes.map { "node resume \($0.name)" }
            try await call.apus("cluster shutdown --yes \(call.pick(["", "--save"]))")
        },
    ]

    private static func whileRunning(
        _ name: String, run: @escaping @MainActor (StormCall) async throws -> Void
    ) -> Self {
        Self(name, when: \.vm.isRunning, run: run)
    }
}

extension VMModel {
    var isReplicated: Bool { status?.replication != nil }
    fileprivate var canBeDeleted: Bool { !isReplicated && (isStopped || powerChanges > 0) }
    fileprivate var mayBeStopped: Bool { !isRunning || powerChanges > 0 }
    fileprivate var canAddDisk: Bool { definedDisks.count == 2 }
    fileprivate var hasExtraDisk: Bool { definedDisks.count == 3 }
    fileprivate var canTakeSnapshot: Bool { isThin && snapshots.count < 3 }
}

extension StormCall {
    fileprivate var hasSnapshots: Bool { !snapshots.isEmpty }
}

extension OperationStorm {
    fileprivate var hasBackups: Bool { !backups.isEmpty }
    fileprivate var isCreatingVM: Bool { vms.contains { $0.status == nil } }
    fileprivate var hasMigration: Bool { calls["migrate"] != nil || calls["drain-node"] != nil }
}

extension [VMDisk] {
    /// An import sorts the disks, so their positions differ between VMs.
    fileprivate subscript(name name: String) -> VMDisk? { first { $0.name == name } }
}

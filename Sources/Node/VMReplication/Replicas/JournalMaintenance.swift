import ClusterModel
import ClusterRules
import Foundation
import Logging
import MachineRules
import NodeContext
import NodeStorage
import RecoveryPoints
import VMRuntime

/// Frees the space that no recovery point of a VM needs, and copies pinned points before a failover needs the copy (decision 0055).
///
/// It works in short steps between replication cycles, so a cycle or a failover waits for one step at most.
struct JournalMaintenance: SitePart {
    /// When the next steps are due. It starts again when the role of the VM changes.
    struct Schedule {
        var role: ReplicationRole?
        var demotions: UInt64?
        var nextCheck = ContinuousClock.now
        /// A journal that shrank after every large cycle would cause log entries in each of them.
        var nextTruncation = ContinuousClock.now
        var compactionPosition = 0
    }

    private enum Work {
        case dropOutdatedPoints, freeJournal, copyPinnedPoints
        case freeDisks(Set<String>, forgetting: Set<String>)
        case truncate(to: UInt64)
    }

    private static let stepDuration = Duration.seconds(3)
    private static let checkInterval = Duration.seconds(30)
    private static let truncationInterval = Duration.seconds(3_600)

    let runtime: SiteRuntime
    let id: UUID

    /// Runs a step if there is work and nothing else uses the VM.
    func stepIfDue(_ entry: ClusterMachine, _ access: isolated ReplicaAccess) async {
        if access.maintenance.role != entry.replication?.role || access.maintenance.demotions != entry.demotions {
            access.maintenance = Schedule(role: entry.replication?.role, demotions: entry.demotions)
        }
        guard access.maintenance.nextCheck <= .now, access.isIdle, Self.isAllowed(entry), let vm = tools.handle(of: entry.name) else {
            return
        }
        do {
            guard try await nextWork(for: entry, access.maintenance) != nil else {
                access.maintenance.nextCheck = .now + Self.checkInterval
                return
            }
            try await stepIfFree(vm, access)
        } catch { postpone(access, after: error) }
    }

    /// Runs a step. The caller holds the operation lock of the VM and the lock of `access`. Failed work is logged and repeated later.
    func step(_ access: isolated ReplicaAccess) async {
        do {
            let disks = try await access.disks(enforcingQuota: replicas.entry(id).replication?.role == .replica)
            guard await disks.vm.obstacle(to: .moveDisks) == nil, Self.isAllowed(disks.verified) else { return }
            if disks.verified.isStandby {
                guard await disks.vm.process == nil else { return }
                try await access.requireNoHold()
            }
            let end = ContinuousClock.now + Self.stepDuration
            while ContinuousClock.now < end, let work = try await nextWork(for: disks.entry(), access.maintenance) {
                try await perform(work, on: disks, access) { ContinuousClock.now >= end }
            }
        } catch { postpone(access, after: error) }
    }

    private func stepIfFree(_ vm: isolated some SiteHandle, _ access: ReplicaAccess) async throws {
        try await vm.ifFree(for: .step) { try await access.ifIdle { await step($0) } }
    }

    private func postpone(_ access: isolated ReplicaAccess, after error: any Error) {
        access.maintenance.nextCheck = .now + Self.checkInterval
        logger.info("journal maintenance failed, will retry later", metadata: ["vm": "\(id)", "reason": "\(error)"])
    }

    private static func isAllowed(_ entry: ClusterMachine) -> Bool {
        !entry.machine.isIncomplete && entry.machine.moves == nil && entry.replication?.move == nil
            && entry.uncommittedFailover == nil
    }

    private func nextWork(for entry: ClusterMachine, _ schedule: Schedule) async throws -> Work? {
        let (machine, isReplica) = (entry.machine, entry.replication?.role == .replica)
        // Most replicas need no read of their journal.
        if isReplica, entry.demotions == nil, machine.detached == nil, machine.extents(of: VirtualMachine.journalName).count == 1 {
            return nil
        }
        guard let journal = try await replicas.journal(of: entry) else { return nil }
        if try journal.basePoint?.isCurrent(for: entry) == false { return .dropOutdatedPoints }
        let obsolete = JournalSpace.obsoleteDisks(of: entry, retired: journal.retiredDisks, needed: journal.neededDisks)
        let forgotten = isReplica ? obsolete : journal.retiredDisks
        if !forgotten.isEmpty { return .freeDisks(obsolete, forgetting: forgotten) }
        if !entry.isStandby, !journal.points.contains(where: \.isPinned) { return .freeJournal }
        // The first cycle after a failback has priority.
        if isReplica, let point = journal.uncopiedPinnedPoints.first, point != journal.basePoint,
            try await hasSpace(toCopy: point, of: entry)
        {
            return .copyPinnedPoints
        }
        guard schedule.nextTruncation <= .now, let truncated = JournalSpace.truncating(machine, to: journal.compactedByteCount / 8 * 9)
        else { return nil }
        return .truncate(to: truncated.room(of: VirtualMachine.journalName))
    }

    private func hasSpace(toCopy point: StoredPoint, of entry: ClusterMachine) async throws -> Bool {
        let volume = entry.machine.extents[VirtualMachine.journalName]?.disk
        let free = try await allocator.disks().first { $0.id == volume }?.freeByteCount ?? 0
        return try await JournalSpace.allowsCopy(of: Array(point.diskByteCounts.keys), in: entry, freeBytes: free, state: currentState())
    }

    private func perform(
        _ work: Work, on disks: ReplicaDisks, _ access: isolated ReplicaAccess, pausingIf shouldPause: @escaping @Sendable () -> Bool
    ) async throws {
        switch work {
        case .dropOutdatedPoints: _ = try await disks.withJournal { try await $0.detach() }
        case .copyPinnedPoints: _ = try await disks.withStore { try await $0.copyPinnedPoints(pausingIf: shouldPause) }
        case .freeJournal: try await free(on: disks) { $0.hasJournal = false }
        case .freeDisks(let names, let forgotten):
            try await disks.withJournal { try await $0.forgetRetiredDisks(forgotten) }
            try await free(on: disks) { machine in
                machine.detached?.removeAll { names.contains($0.name) }
                if machine.detached?.isEmpty == true { machine.detached = nil }
            }
        case .truncate(let size):
            let position = access.maintenance.compactionPosition
            let next = try await disks.withJournal { try await $0.compact(into: size, from: position, pausingIf: shouldPause) }
            access.maintenance.compactionPosition = next ?? 0
            guard next == nil else { return }
            // Opening the journal flushes both headers, so neither refers to the freed extents.
            let occupied = try await disks.withJournal { $0.summary.occupiedByteCount }
            try await free(on: disks) { $0 = JournalSpace.truncating($0, to: max(size, occupied)) ?? $0 }
            access.maintenance.nextTruncation = .now + (occupied > size ? Self.checkInterval : Self.truncationInterval)
        }
    }

    private func free(on disks: ReplicaDisks, _ change: @Sendable (inout VirtualMachine) -> Void) async throws {
        let current = try await disks.entry().machine
        var machine = current
        change(&machine)
        guard machine != current else { return }
        try await disks.commit(machine)
        try await disks.freeUnusedExtents()
    }
}

import ClusterAPI
import ClusterModel
import Executors
import Logging
import MachineRules
import NodeContext
import NodeStorage
import VMMigration
import VMProcess

/// Thin disks get more room before they are full, and those that found none as soon as there is some.
extension VMController {
    /// How often a volume is asked again that had no room.
    private static let pauseWhenFull = Duration.seconds(5)

    /// Grows disks as usual while a migration waits in the queue, which can take an hour.
    func growDisksWhileQueued() async {
        guard let departure, departure.local.machine.definition.hasThinDisks else { return }
        await ifFree(for: .reconcile) {
            guard await departure.status.progress.phase == .queued, let local, await local.state == .running else { return }
            _ = await giveRoom(local)
        }
    }

    /// - Returns: Whether a disk has more room now.
    func giveRoom(_ local: LocalMachine) async -> Bool {
        guard await local.mayNeed(.room), since.full == nil || since.nextRoom <= clock.now else { return false }
        do {
            let filling = try await local.fillingDisks()
            guard !filling.isEmpty else { return false }
            let isMoving = stored.machine.moves != nil && queue.lock.copy != nil
            cancelCopy(for: .growDisk)
            try await DiskMove.makeWayForGrowth(self)
            if isMoving {
                recordEvent(
                    name,
                    "The disk move of \(name) was canceled because its thin disks had to grow on the source volume. Move the disks again.",
                    .warning)
            }
            let needed = filling.mapValues { ThinRoom.next(after: $0.room, for: $0.disk.byteCount) }
            guard let machine = try await extendDisks(by: needed) else { return false }
            try update { $0.machine = machine }
            try await followDefinition()
            if since.full != nil { recordEvent(name, "The disks of \(name) have free space again.") }
            since.full = nil
            return true
        } catch {
            since.nextRoom = clock.now + Self.pauseWhenFull
            guard since.full == nil else { return false }
            since.full = clock.now
            log("failed to grow a thin disk", error, .error)
            recordEvent(
                name,
                "A thin disk of \(name) cannot grow: \(error) When the disk is full, \(name) pauses, and resumes automatically "
                    + "when space is available. Free up space on the volume, or grow the volume.", .warning)
            return false
        }
    }

    /// The full thin disks that cannot grow; empty unless the guest is paused for that reason.
    func disksWithoutSpace() async throws -> [String] {
        guard since.full != nil, let local, await local.state == .ioError else { return [] }
        return try await local.fullThinDisks()
    }

    /// A VM with an uncommitted failover also accepts smaller steps, because it can lose its recovery points when a disk cannot grow.
    private func extendDisks(by sizes: [String: UInt64]) async throws -> VirtualMachine? {
        do { return try await allocator.change(.extend(machine: name, disks: sizes)).machine } catch {
            let smaller = sizes.mapValues { ThinRoom.reduced($0) ?? $0 }
            guard error.code == .failed, smaller != sizes, await logEntry?.uncommittedFailover != nil else { throw error }
            return try await extendDisks(by: smaller)
        }
    }
}

import ClusterModel

/// The checks and estimates for a move to another site.
public enum SiteMoveRules {
    /// Why the source cannot move a VM; empty if it can.
    public static func refusals(
        of entry: ClusterMachine, state: VMRunState, hasSnapshots: Bool, to site: PeerSite, isLive: Bool
    ) -> [String] {
        let (vm, definition) = (entry.name, entry.machine.definition)
        if let replication = entry.replication {
            guard replication.role == .primary else {
                return ["\(vm) has the role \(replication.role.rawValue) at this site. Only a primary can move. See: apus replica list"]
            }
            guard replication.site == site.id else {
                return ["\(vm) is replicated to a site other than \(site.name). First run: apus replica remove \(vm)"]
            }
        }
        var reasons: [String] = []
        if entry.savedState != nil {
            reasons.append("\(vm) has a saved state, which cannot move to another site. First run: apus vm start \(vm)")
        } else if entry.isPaused == true, state != .stopped {
            reasons.append("\(vm) is paused. First run: apus vm resume \(vm)")
        } else if state != .running, state != .stopped {
            reasons.append("\(vm) must be running or stopped, but its state is \(state.rawValue). See: apus vm show \(vm)")
        }
        if hasSnapshots { reasons.append("\(vm) has snapshots, which cannot move to another site. Delete them first.") }
        if entry.planned != nil { reasons.append("\(vm) has pending changes, which would be lost. Restart it first to apply them.") }
        for device in entry.machine.pendingRemovals ?? [] {
            reasons.append("The removal of \(device) from \(vm) is pending. Restart the VM, or run: apus vm cancel-removal \(vm)")
        }
        if let obstacle = entry.obstacleToBecomingReplica {
            // The commit also deletes the detached disks that only the recovery points need.
            reasons.append(obstacle)
        } else {
            for disk in entry.machine.detached ?? [] {
                reasons.append(
                    "The detached disk \(disk.name) cannot move to another site. Attach it with `apus vm set \(vm) "
                        + "disk.\(disk.name)=\(disk.byteCount >> 20)MiB`, or delete it with: apus vm delete-disk \(vm) \(disk.name)")
            }
        }
        if isLive, state != .stopped, !definition.canMigrate {
            reasons.append(VMDefinition.passthroughRefusal(of: vm, "move while it runs") + " Repeat the command with --restart.")
        }
        if isLive, definition.cdroms?.contains(where: { $0.image != nil }) == true {
            reasons.append("CD-ROM images do not move to another site. Empty the drive first: apus vm set \(vm) cdrom=empty")
        }
        return reasons
    }

    /// What follows a catch-up cycle.
    public enum CatchUp: Hashable, Sendable { case again, done, diverges }

    /// Repeats cycles while they get shorter, because the guest is paused for about as long as the last one took.
    public static func catchUp(after durations: [Duration]) -> CatchUp {
        guard let last = durations.last else { return .again }
        if last <= .seconds(1) { return .done }
        guard durations.count >= 3, last > durations[durations.count - 2] * 0.9 else { return .again }
        return last <= finalCycleTimeout / 3 ? .done : durations.count < 6 ? .again : .diverges
    }

    /// How long a paused guest waits for its last disk changes before the move is abandoned.
    public static let finalCycleTimeout = Duration.seconds(30)

    /// An allowance for the final cycle and for one log entry at each site.
    static let handoverTime = Duration.milliseconds(500)

    /// Adds the disks and the handover to the prediction for the memory. An offline move has no memory to send.
    public static func predict(
        _ order: MigrationOrder, diskBytes: UInt64, diskLimit: UInt64?, memoryBytes: UInt64, compressedBytes: UInt64? = nil,
        dirtyBytesPerSecond: UInt64, linkBytesPerSecond link: UInt64
    ) -> MigrationPrediction {
        let diskTime = Duration.seconds(min(Double(diskBytes) / Double(max(min(link, diskLimit ?? .max), 1)), 1e8))
        let disks = "Up to \(mebibytes(diskBytes)) MiB of disk data are sent first."
        guard order.isOffline != true else {
            return MigrationPrediction(
                willConverge: true, passes: 0, total: diskTime + handoverTime, blackout: handoverTime,
                explanation: "\(disks) The estimate excludes the time that a running guest needs to shut down and to boot.")
        }
        var prediction = predictMigration(
            memoryBytes: memoryBytes, compressedBytes: compressedBytes, dirtyBytesPerSecond: dirtyBytesPerSecond,
            linkBytesPerSecond: min(link, (order.bandwidthBitsPerSecond ?? .max) / 8), order: order)
        prediction.total += diskTime + handoverTime
        prediction.blackout += handoverTime
        prediction.explanation = "\(disks) \(prediction.explanation)"
        return prediction
    }
}

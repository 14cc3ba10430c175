import ClusterModel
import MachineRules

/// What the source learns while it moves a machine.
public enum SourceFact: Hashable, Sendable {
    /// The queue lets it begin.
    case admitted
    case destinationReady
    /// Nothing of its thin disks is in QEMU's memory alone.
    case mapsWritten
    /// This node's way to the disks does not take them.
    case mapsRefused
    /// It receives as many machines as it may at a time.
    case destinationBusy
    case destinationFailed(String)
    case statistics(TransferStatistics)
    /// QEMU paused the guest and waits before it sends the rest (`pre-switchover`).
    case reachedPreSwitchover
    /// QEMU cannot send the device state, and still waits in `pre-switchover`.
    case switchoverRejected(String)
    /// QEMU sends the last memory and the state of the devices (`device`).
    case deviceStateBegun
    /// The source QEMU is done and the destination acknowledged everything (return path).
    case transferCompleted
    case transferFailed(String)
    case transferCancelled
    case postCopyActive
    /// The link broke during post-copy; both ends wait.
    case postCopyPaused
    case sourceDied(String)
    /// It powered itself off, and its QEMU is still there.
    case guestShutDown
    /// It stands still for good.
    case guestCrashed(Breakdown)
    case ownershipWritten
    /// The write certainly did not happen.
    case ownershipNotWritten(String)
    /// The write may have happened or may yet happen.
    case ownershipUnknown
    case destinationRuns
    /// The configuration gives the machine to this node, because the destination was lost.
    case failedOver(to: NodeName)
    /// The destination owns the machine but its copy is gone. It handed ownership back under the epoch given, or restarts it from disk.
    case destinationGone(returnedEpoch: UInt64?, String)
    /// The disks were written by way of the destination, or why not; it gave the machine back under this epoch.
    case disksReturned(epoch: UInt64, problem: String?)
    /// During post-copy the destination lost the machine.
    case destinationLost(String)
    case cancelAsked
    /// The destination or QEMU is busy with the current step, although no memory is moving.
    case working
    /// Time passed.
    case tick
}

/// What the source does about it. Each is safe to repeat.
public enum SourceEffect: Hashable, Sendable {
    /// The destination builds the machine, and QEMU here is told how to send it. Nothing moves yet.
    case prepareBothEnds(allowedBlackout: Duration)
    /// Ask the destination again in a moment.
    case waitForDestination
    case stopGuest
    /// QEMU is to write what it has of its thin disks' maps only in memory. Without that it sends nothing.
    case writeMaps
    /// The same by way of the destination, which owns the machine under this epoch and gives it back.
    case borrowDisks(epoch: UInt64)
    case startTransfer
    case allowBlackout(Duration)
    /// Set ``ConvergenceLadder/qemuDowntimeLimit`` in QEMU.
    case updateDowntimeLimit
    case throttleEarlier
    case startPostCopy
    case continueSwitchover
    /// Post-copy: wait until the destination says that it has the state of the devices.
    case confirmReceived
    case commitOwnership(epoch: UInt64)
    case resumeDestination(epoch: UInt64)
    case recoverPostCopy
    case cancelTransfer
    case discardDestination
    /// See to it that the guest runs here, if it ran before.
    case keepMachine(epoch: UInt64)
    /// The machine runs elsewhere: end the QEMU that is left here.
    case endSource
    case finish(SourceEnding)
}

/// How it ended.
public enum SourceEnding: Hashable, Sendable {
    case moved
    /// The machine runs on the source as before.
    case kept(SourceFailure)
    /// The source QEMU ended by itself; its node restarts the machine as its crash policy says.
    case sourceDied(String)
    /// The destination owns it, lost its memory, and restarts it as the crash policy says.
    case destinationRestarts(String)
    /// The destination was lost, and fenced, before it said that the machine runs there: this node starts it anew from its disk.
    case failedOver(to: NodeName)
    /// Post-copy lost an end: the memory is gone, the disk is intact.
    case lost(String)
}

/// Why a migration ended early. In every case the machine stays on its source node, and runs there unless it shut itself down.
public enum SourceFailure: Error, Hashable, Sendable, CustomStringConvertible {
    case cancelled
    case destination(NodeName, String)
    case transfer(String)
    case linkStalled(VMName, NodeName)
    case cannotConverge(VMName, dirtyBytesPerSecond: UInt64, linkBytesPerSecond: UInt64, allowedMilliseconds: Int)
    case ownership(String)
    case deadline(String)
    case guestShutDown(VMName)
    case guestCrashed(VMName, Breakdown)

    public var description: String {
        switch self {
        case .cancelled:
            "The migration was canceled."
        case .destination(let node, let reason):
            "\(node) could not receive the VM: \(reason)"
        case .transfer(let reason):
            "The transfer failed: \(reason)" + (reason.hasSuffix(".") ? "" : ".")
        case .linkStalled(let vm, let node):
            "The migration of \(vm) timed out: no more memory reached \(node). Check the migration network and the load of both nodes."
        case .cannotConverge(let vm, let dirty, let link, let allowed):
            "\(vm) changes its memory at \(mebibytes(dirty)) MiB/s and the link transfers \(mebibytes(link)) MiB/s, so it "
                + "cannot switch over within \(allowed) ms. Raise --bandwidth or --max-downtime, allow --post-copy, or use --quick."
        case .ownership(let reason):
            "The ownership record could not be written to the shared disk: \(reason)"
        case .deadline(let reason):
            reason
        case .guestShutDown(let vm):
            "\(vm) shut down during the migration."
        case .guestCrashed(let vm, let why):
            "\(vm) crashed during the migration. \(why.sentence)"
        }
    }
}

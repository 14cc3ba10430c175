import ClusterModel
import MachineRules

/// A node of a ``FailoverWorld``: its service, its data path and its guests.
struct FailoverNode: Sendable {
    /// Its data path at one volume.
    struct Link: Sendable {
        enum Gate: Sendable { case held, served, refused }
        var nexus: ReservedVolume.Nexus
        var gate = Gate.held
        /// The host's kernel has machines wait at their devices.
        var isSuspended = false
        /// With which it is registered, as its service knows.
        var key: UInt64?
    }
    /// What a service is in the middle of. It goes on with that after it stood still, whatever happened meanwhile.
    enum Job: Sendable {
        case register(volume: Int, key: UInt64, step: Int)
        case admit(step: Int)
        case fence(node: NodeID, loss: UInt64?, volume: Int, step: Int)
        case awaitLease(node: NodeID, loss: UInt64?, until: Duration)
        case handOver([OwnerChange])
    }
    struct Request: Sendable {
        var machine: VMName
        var epoch: UInt64
        /// The host's kernel has it: it goes out as soon as there is a path, whatever has become of its guest.
        var isInKernel = false
    }

    let id: NodeID
    /// Whether its guests have block devices of the host, which nothing of Apus stands in front of while the node is registered. Else their writes go through
    /// its data path.
    let hasKernelDisks: Bool
    var isOn = true
    var isFrozen = false
    var isCut = false
    /// It does not reach the volumes. What guests write is kept meanwhile.
    var isOffSAN = false
    /// Not part of an open cluster yet since it booted.
    var isNewcomer = false
    /// The partition that it takes for the present one; empty when it knows that it is alone.
    var ring: [NodeID] = []
    var epoch: UInt64 = 0
    /// It was in no partition since it followed last: it heard nobody, or stood still. It notices that before it begins anything.
    var isDoubtful = false
    /// The configuration as far as it knows it.
    var view = ClusterState()
    /// What runs here was compared with the log in this epoch.
    var isCompared = false
    var links: [Link]
    /// Guests with the epoch under which each runs.
    var guests: [VMName: UInt64] = [:]
    /// Machines to which somebody does something that takes long, as a copy of its disks or a QEMU that does not end: they are looked at later.
    var busy: Set<VMName> = []
    /// What guests wrote and the data path has not sent.
    var requests: [Request] = []
    var job: Job?
    /// Whether every start of a VM fails on this node.
    var failsToStart = false
    /// The epoch in which the node last proposed to release each VM. It survives a loss of power.
    var releasedEpochs: [VMName: UInt64] = [:]
    /// Its service does nothing, while its Corosync, its heartbeat and its guests go on.
    var isServiceHung = false
    var heartbeat = SimulatedHeartbeat()
    var standing = NodeStanding(now: .zero)
    /// Guests that its service has paused, or has killed without effect so far.
    var paused: Set<VMName> = []
    /// Guests that its heartbeat process has stopped with a signal.
    var suspended: Set<VMName> = []

    /// Whether the guest executes, and so can send on the network.
    func runs(_ machine: VMName) -> Bool { isAwake && guests[machine] != nil && !paused.contains(machine) && !suspended.contains(machine) }

    var isAwake: Bool { isOn && !isFrozen }
    /// Whether the others hear it.
    var isHeard: Bool { isAwake && !isCut }

    mutating func losePower() {
        loseService()
        (isOn, isFrozen, isNewcomer) = (false, false, true)
        (guests, requests, busy) = ([:], [], [])
        (paused, suspended, heartbeat) = ([], [], SimulatedHeartbeat())
        for volume in links.indices {
            reconnect(volume)
            links[volume].isSuspended = false
        }
    }
    /// Its guests and its data path go on.
    mutating func loseService() {
        (job, ring, epoch, isCompared) = (nil, [], 0, false)
        isServiceHung = false
        heartbeat.loseService()
        // The data path tells the next service what it serves with.
        for volume in links.indices where links[volume].gate != .served || hasKernelDisks {
            (links[volume].gate, links[volume].key) = (.held, nil)
        }
    }
    /// A data path has a new session then, and a kernel goes on with the old one.
    mutating func reachSAN() {
        guard isOffSAN else { return }
        isOffSAN = false
        if !hasKernelDisks { for volume in links.indices { reconnect(volume) } }
    }
    mutating func reconnect(_ volume: Int) {
        links[volume].nexus.number += 1
        (links[volume].gate, links[volume].key) = (.held, nil)
    }
    mutating func end(_ machine: VMName) {
        // A process that waits for a disk in the kernel cannot be killed.
        guard !isOffSAN || !requests.contains(where: { $0.machine == machine && $0.isInKernel }) else {
            paused.insert(machine)
            return
        }
        guests[machine] = nil
        paused.remove(machine)
        suspended.remove(machine)
        requests.removeAll { $0.machine == machine && !$0.isInKernel }
    }
    /// Whether its guests write without being asked anything.
    func hasOpenDevices(at volume: Int) -> Bool { hasKernelDisks && !links[volume].isSuspended }
    /// Whether its kernel still has something that guests had asked for which are gone.
    var isSilent: Bool { requests.allSatisfy { guests[$0.machine] != nil } }
}

import ClusterModel
import QEMU

/// The memory stream of a ``StormSite``, which has one VM. It behaves like QEMU 7.2 with `pause-before-switchover`.
struct MigrationLink: Sendable {
    /// The indexes in ``StormSite/guests`` of the QEMU processes that send and receive.
    fileprivate var source: Int?, destination: Int?
    fileprivate var wasRunning = false
    /// Rises whenever a guest resumes.
    fileprivate(set) var memoryVersion = 0
    /// How often the VM has started from its disks.
    fileprivate(set) var bootCount = 0
    /// Whether the first pass is prevented from ending.
    var isSlow = false
    /// Whether the network silently drops all packets.
    var isCut = false
    /// Whether the connection was reset. This lasts until a transfer has failed.
    var isBroken = false
}

extension StormSite {
    /// Executes the monitor commands that a migration uses or affects, and returns the reply; nil for other commands.
    mutating func execute(_ command: String, in qemu: MemoryQEMU) -> String? {
        guard let index = guests.lastIndex(where: { $0.qemu === qemu }) else { return nil }
        defer { advanceTransfer() }
        switch command {
        case "cont":
            guard qemu.runState != "finish-migrate" else { return MemoryQEMU.failure("Migration is not finalized yet") }
            if qemu.runState != "running" { resume(index) }
        case "stop": if qemu.runState == "running" { pause(index, as: "paused") }
        case "migrate-incoming": link.destination = index
        case "migrate":
            guard link.source == nil, qemu.runState != "postmigrate" else { return MemoryQEMU.failure("A migration is in the way") }
            link.source = index
            setStatus("active", of: index)
        case "migrate-continue":
            guard guests[index].transferStatus == "pre-switchover" else { return MemoryQEMU.failure("Migration not in expected state") }
            setStatus("device", of: index)
        case "migrate_cancel": if link.source == index { abortTransfer(as: "cancelled") }
        case "yank":
            guard link.source == index else { return MemoryQEMU.failure("Instance not found") }
            link.isBroken = true
        case "query-migrate": return #""return": {"status": "\#(guests[index].transferStatus)"}"#
        case "migrate-set-capabilities", "migrate-set-parameters", "announce-self": break
        default: return nil
        }
        return MemoryQEMU.success
    }

    /// Advances the transfer as far as the faults allow.
    mutating func advanceTransfer() {
        guard let source = link.source, !guests[source].qemu.isStopped else { return }
        let status = guests[source].transferStatus
        if guests[source].qemu.process.hasEnded { return abortTransfer(as: "failed") }
        // QEMU does not use the connection while it waits for `migrate-continue`.
        guard status != "pre-switchover", !link.isCut || link.isBroken else { return }
        guard let destination = link.destination, !link.isBroken, !guests[destination].qemu.process.hasEnded else {
            return abortTransfer(as: "failed")
        }
        guard !link.isSlow, !guests[destination].qemu.isStopped else { return }
        if status == "active" {
            link.wasRunning = guests[source].qemu.isRunning
            pause(source, as: "finish-migrate")
            return setStatus("pre-switchover", of: source)
        }
        guests[destination].memoryVersion = guests[source].memoryVersion
        (guests[source].qemu.runState, guests[destination].qemu.runState) = ("postmigrate", "paused")
        (link.source, link.destination) = (nil, nil)
        for index in [destination, source] { setStatus("completed", of: index) }
    }

    /// The destination exits when its stream ends, and the source resumes a guest that it has paused itself.
    private mutating func abortTransfer(as status: String) {
        guard let source = link.source else { return }
        let qemu = guests[source].qemu
        if let destination = link.destination, !link.isCut, !guests[destination].qemu.isStopped { guests[destination].qemu.exit() }
        (link.source, link.destination, link.isBroken) = (nil, nil, false)
        guard !qemu.process.hasEnded else { return }
        if qemu.runState == "finish-migrate" { if link.wasRunning { resume(source) } else { qemu.runState = "postmigrate" } }
        setStatus(status, of: source)
    }

    private mutating func setStatus(_ status: String, of index: Int) {
        record("the transfer on n\(guests[index].node) is \(status)")
        guests[index].transferStatus = status
        guests[index].qemu.emit("MIGRATION", data: #"{"status": "\#(status)"}"#)
    }

    private func pause(_ index: Int, as runState: String) {
        let qemu = guests[index].qemu
        let wasRunning = qemu.isRunning
        qemu.runState = runState
        if wasRunning { qemu.emit("STOP") }
    }

    /// Checks the invariants here, because a migration can violate them between two steps of the storm.
    private mutating func resume(_ index: Int) {
        let (guest, isBoot) = (guests[index], guests[index].qemu.runState == "prelaunch")
        record("n\(guest.node) \(isBoot ? "boots" : "resumes") \(guest.vm)")
        if let other = executing(guest.vm).first { fail(.singleGuest, "\(guest.vm) also runs on n\(other)") }
        if state.machines[guest.vm]?.owner != guest.node { fail(.currentMemory, "n\(guest.node) does not own \(guest.vm)") }
        if !isBoot, guest.memoryVersion != link.memoryVersion { fail(.currentMemory, "the memory is incomplete or older than the disks") }
        if isBoot { link.bootCount += 1 }
        link.memoryVersion += 1
        guests[index].memoryVersion = link.memoryVersion
        guest.qemu.resume()
        guest.qemu.emit("RESUME")
    }
}

import ClusterModel
import ClusterRules
import DataPath
import DurableFiles
import Executors
import Foundation
import Heartbeat
import Logging
import MachineRules
import Membership
import NodeContext
import NodeHost
import SCSI
import SharedDisks

/// This node's right to write to the cluster's volumes: its registration there, and, for the leader, taking that right from others.
///
/// A volume is reserved for registered nodes (Write Exclusive, Registrants Only).
package actor VolumeAccess {
    let context: ClusterContext
    let storage: StorageAccess
    let logger: Logger
    private let watchdog: WatchdogProcess
    private var pathRegistrations: [DataPathID: Registration] = [:]
    private let rounds = PathRounds()
    /// Lets one path at a time end the VMs that belong to other nodes.
    private let clearingGate = SerialGate()
    /// Why this node does not register at some volumes yet.
    private var held: [DiskID: String] = [:]
    private var barriers: PassedBarriers
    var fences: [Victim: FenceProof] = [:]
    /// When this node next compares its iSCSI sessions with the configuration.
    var nextPortCheck = ContinuousClock.now

    private struct Registration: Hashable {
        /// ``DataPathSession/number``.
        var session: UInt64 = 0
        /// The membership that the keys belong to. A session outlives an eviction.
        var cluster: UUID?
        var node: NodeID?
        var keys: [DiskID: NodeReservationKey] = [:]
        /// Registered, and no entry of the log has shown yet that this node was not fenced before.
        var unconfirmed: [DiskID: NodeReservationKey] = [:]
        /// Their array has no reservations: other fences keep a lost node from writing there.
        var unreservable: Set<DiskID> = []
        /// Machines are served from these, with these keys.
        var served: [DiskID: NodeReservationKey?] = [:]
        /// The ``ClusterNode/lossIndex`` of this node when its key was last read at each disk.
        var verifiedLoss: [DiskID: UInt64] = [:]
        /// The keys that the last periodic check did not find.
        var missing: [DiskID: NodeReservationKey] = [:]
        /// The volumes that another system has reserved. No node can be fenced from them.
        var foreign: Set<DiskID> = []
    }
    struct Victim: Hashable {
        var node: NodeID
        var disk: DiskID
        /// ``ClusterNode/lossIndex``: what was found for one loss proves nothing for the next.
        var loss: UInt64?
    }

    enum Errand: Hashable {
        case register(DiskID)
        case reserve(DiskID)
        case fence(Victim)
        case closeSessions(NodeID)
    }
    /// Each command at a disk has ``DiskPatience``. Nobody here waits for that long.
    let errands = DiskErrands<Errand>()
    /// Who looks after all volumes, and after the machines on them, waits so long for one that is slow. What a QEMU that has ended leaves behind is gone
    /// sooner, too, unless it waits for a disk.
    static let waiting = Duration.seconds(2)

    package init(context: ClusterContext, storage: StorageAccess, watchdog: WatchdogProcess, logger: Logger) {
        self.context = context
        self.storage = storage
        self.watchdog = watchdog
        self.logger = logger
        barriers = PassedBarriers(file: context.folder.path + "/volume-barriers")
    }

    private subscript(path: DataPathID) -> Registration {
        get { pathRegistrations[path] ?? Registration() }
        set { pathRegistrations[path] = newValue }
    }

    /// The session of one data path, with the cluster's volumes on it.
    struct Place {
        var path: DataPathID
        var session: any ServingSession
        var disks: [SharedDisk]
        var cluster: UUID
        var node: NodeID
        var state: ClusterState
        /// The volumes that another cluster has taken over. They are not among ``disks``, so no node registers, reserves or fences there.
        var lost: Set<DiskID> = []

        func reservations(_ disk: SharedDisk, through transport: (any SCSITransport)? = nil) -> PersistentReservations {
            PersistentReservations(
                disk.lun, of: transport ?? session, disk: disk.id.description, survivePowerLoss: session.keepsRegistrations)
        }
        /// Whether it is one under which a node of this cluster registers.
        func isKey(_ key: ReservationKey, of node: NodeID) -> Bool {
            let key = NodeReservationKey(rawValue: key.rawValue)
            return key.belongs(to: cluster) && key.node == node
        }
        func name(_ disk: DiskID) -> String { state.volumes[disk] ?? disk.description }
    }

    /// - Returns: Nil while this node must not write: it is no member that is up in an open epoch.
    func place(on path: DataPathID) async throws -> Place? {
        guard let member = context.member, let view = await context.engine.view, view.standing.isCurrent,
            view.state.nodes[member.nodeID]?.presence == .up, let link = try await storage.servedLink(on: path)
        else { return nil }
        let volumes = view.state.volumes
        var place = Place(path: path, session: link.session, disks: [], cluster: member.clusterID, node: member.nodeID, state: view.state)
        for disk in link.inventory.items.map(\.disk) where volumes[disk.id] != nil {
            if await isLost(disk) { place.lost.insert(disk.id) } else { place.disks.append(disk) }
        }
        return place
    }

    /// Whether a volume belongs to another cluster. It reads the disk only if that was so at the last read.
    private func isLost(_ disk: SharedDisk) async -> Bool {
        guard await storage.foreignOwner(of: disk.id) != nil else { return false }
        var disk = disk
        disk.commandLimit = Self.waiting
        // A disk that does not respond keeps the owner that was read last.
        do { return try await disk.foreignOwner() != nil } catch { return true }
    }

    /// The data paths that have volumes of the cluster; the SAN's if there are none.
    ///
    /// - Parameter disks: Limits the volumes; nil for all.
    func volumePaths(of disks: [DiskID]? = nil) async -> Set<DataPathID> {
        let volumes = await context.engine.view?.state.volumes ?? [:]
        let paths = await storage.pathIDs(of: volumes.keys.filter { disks?.contains($0) ?? true })
        return paths.isEmpty ? [.san] : paths
    }

    /// The paths that need registration and admission. The SAN's needs one more admission after its last volume was removed.
    private func activePaths() async -> Set<DataPathID> { await volumePaths().union(self[.san].served.isEmpty ? [] : [.san]) }

    // MARK: This node

    /// Whether the known registrations belong to this session and this membership.
    func isRegistered(through place: Place) -> Bool {
        let known = self[place.path]
        return known.session == place.session.number && known.cluster == place.cluster && known.node == place.node
    }
    func key(at disk: DiskID) -> NodeReservationKey? { self[storage.pathID(of: disk)].keys[disk] }

    /// What lets this node's VMs write to a volume; nil unless this service has admitted them.
    package func access(to disk: DiskID) -> HeartbeatAssignment.Access? {
        let registration = self[storage.pathID(of: disk)]
        guard let served = registration.served[disk] else { return nil }
        return served.map { .registered(key: $0.rawValue) } ?? (registration.unreservable.contains(disk) ? .unreserved : nil)
    }

    /// The volumes that the data paths serve through their current sessions.
    func registrations() -> [DiskID: VolumeCondition.Access] {
        var result: [DiskID: VolumeCondition.Access] = [:]
        for (id, path) in storage.paths {
            guard let status = path.status, status.session == self[id].session else { continue }
            for disk in status.disks where disk.state == .served {
                guard let access = access(to: disk.disk) else { continue }
                if let missing = self[id].missing[disk.disk], access == .registered(key: missing.rawValue) { continue }
                result[disk.disk] = access == .unreserved || self[id].foreign.contains(disk.disk) ? .unreserved : .registered
            }
        }
        return result
    }

    /// Holds the I/O of all VMs on a volume that another cluster has taken over, and forgets this node's registration there.
    ///
    /// It needs no quorum. The next admission resumes the I/O if the cluster has taken the volume back.
    func stopWritingIfLost(_ disk: SharedDisk) async throws {
        guard let state = await context.engine.view?.state, state.destroyedAt == nil, state.volumes[disk.id] != nil,
            let owner = try await disk.foreignOwner(),
            let session = disk.transport as? any ServingSession
        else { return }
        let path = storage.pathID(of: disk.id)
        if session.status.disks.contains(where: { $0.disk == disk.id && $0.state == .served }) {
            logger.error("stopped writing to a volume of another cluster", metadata: ["disk": "\(disk.id)", "owner": "\(owner)"])
            try await session.hold([disk.id])
            try await (session as? KernelDiskSession)?.suspend(disk.id, at: disk.lun)
        }
        self[path].served.removeValue(forKey: disk.id)
        self[path].keys[disk.id] = nil
    }

    /// Checks that the array still has this node's key, and that no other system holds the reservation.
    func checkReservation(on disk: SharedDisk) async throws {
        let path = storage.pathID(of: disk.id)
        guard let key = self[path].keys[disk.id], let cluster = context.member?.clusterID else { return }
        let reservations = PersistentReservations(disk.lun, of: disk.transport, disk: disk.id.description)
        let isForeign = try await reservations.isHeld(outside: cluster)
        let found = try await reservations.keys(until: .now + DiskPatience.question)
        if isForeign { self[path].foreign.insert(disk.id) } else { self[path].foreign.remove(disk.id) }
        self[path].missing[disk.id] = found.isTruncated || found.keys.contains(ReservationKey(key)) ? nil : key
    }

    /// Ends this host's pending writes to extents that it has closed.
    ///
    /// - Returns: Whether none of them can still reach the disk. If not, call it again later.
    package func quiesce(_ extents: [Extent]) async -> Bool {
        for (id, extents) in Dictionary(grouping: extents, by: \.disk) {
            // The cluster allocates nothing on a volume that was taken over, so that space needs no protection.
            guard await storage.foreignOwner(of: id) == nil else { continue }
            // The registration ends the writes from before a reboot.
            guard let disk = await storage.connectedDisk(id), let session = disk.transport as? any ServingSession,
                session.number == self[storage.pathID(of: id)].session, access(to: id) != nil
            else { return false }
            do { try await session.quiesce(extents, at: disk.lun) } catch {
                logger.debug("waiting for pending writes before releasing space", metadata: ["disk": "\(id)", "reason": "\(error)"])
                return false
            }
        }
        return true
    }

    /// Those where this node is not registered, as far as it knows.
    private func missingRegistrations(_ place: Place) -> [SharedDisk] {
        if !isRegistered(through: place) {
            self[place.path] = Registration(session: place.session.number, cluster: place.cluster, node: place.node)
            // What the process before this one registered stands as long as the data path does.
            for disk in place.session.status.disks {
                if let key = disk.key, place.isKey(ReservationKey(rawValue: key), of: place.node) {
                    self[place.path].keys[disk.disk] = NodeReservationKey(rawValue: key)
                }
            }
        }
        for disk in place.session.status.disks where disk.state == .refused { self[place.path].keys[disk.disk] = nil }
        return place.disks.filter { self[place.path].keys[$0.id] == nil && !self[place.path].unreservable.contains($0.id) }
    }

    /// Verifies this node's keys at idle disks after each failure of the node, and when the periodic check misses one.
    ///
    /// The data path detects a removed key only at disks that a running VM uses. Without its key, a node that was fenced and has
    /// returned could neither write to replicas nor fence another node.
    private func dropRemovedKeys(_ place: Place) async {
        guard isRegistered(through: place) else { return }
        let loss = place.state.nodes[place.node]?.lossIndex
        let idle = Set(place.session.status.disks.filter { $0.state == .served && $0.openCount == 0 }.map(\.disk))
        let end = ContinuousClock.now + Self.waiting
        for disk in place.disks where idle.contains(disk.id) && ContinuousClock.now < end {
            guard let key = self[place.path].keys[disk.id],
                self[place.path].verifiedLoss[disk.id] != loss || self[place.path].missing[disk.id] == key
            else { continue }
            // A disk that does not respond is read again in the next round.
            guard let found = try? await place.reservations(disk).keys(until: end), self[place.path].keys[disk.id] == key else { continue }
            self[place.path].verifiedLoss[disk.id] = loss
            if !found.isTruncated, !found.keys.contains(ReservationKey(key)) { self[place.path].keys[disk.id] = nil }
        }
    }

    /// Registers at every volume where that is missing. Cheap when nothing is.
    ///
    /// - Parameter clearing: Stops the VMs that this node no longer owns, and closes their disks. It runs before a registration, under
    ///   which they could write. It returns the VMs whose disks may be open here.
    package func register(after clearing: @escaping @Sendable () async throws -> Set<UUID>) async throws {
        try await rounds.run(.register, on: activePaths()) { try await self.register(on: $0, after: clearing) }
    }

    private func register(on path: DataPathID, after clearing: @Sendable () async throws -> Set<UUID>) async throws {
        guard let place = try await place(on: path) else { return }
        await dropRemovedKeys(place)
        var missing = missingRegistrations(place)
        guard !missing.isEmpty else { return }
        for disk in missing {
            // One that does not answer now may have them.
            let isReservable = try? await Self.areSupported(place.reservations(disk), until: .now + Self.waiting)
            if isReservable == false { self[place.path].unreservable.insert(disk.id) }
        }
        missing.removeAll { self[place.path].unreservable.contains($0.id) }
        guard !missing.isEmpty else { return }
        // Where machines may have sent something through this session.
        let used = Set(place.session.status.disks.filter { $0.state != .held }.map(\.disk))
        var mayBeOpen: Set<UUID> = []
        var problems: [String: String] = [:]
        for step in RegistrationStep.allCases {
            switch step {
            case .endForeign: mayBeOpen = try await clearingGate.run(clearing)
            case .awaitSilence:
                let busy = await awaitSilence(besides: mayBeOpen, at: missing, place)
                missing.removeAll { busy.contains($0.id) }
            case .holdWrites:
                try await place.session.hold(missing.map(\.id))
                self[place.path].served = [:]
            case .register:
                problems = await atEach(missing.filter { self[place.path].unconfirmed[$0.id] == nil }, place) { [errands] disk in
                    try await errands.run(.register(disk.id), waiting: Self.waiting, sinceBegin: true) {
                        try await self.register(at: disk, isUsed: used.contains(disk.id), place)
                    }
                }
            case .confirm: try await confirm(self[place.path].unconfirmed.filter { disk, _ in missing.contains { $0.id == disk } }, place)
            }
        }
        if let problem = problems.values.min() { throw FenceFailure(problem) }
    }

    /// Waits until nothing can reach the volumes any more that was asked for by machines which do not belong here. Where the host's kernel has the disks,
    /// a registration lets everything through that the kernel still holds back.
    ///
    /// - Returns: Volumes to which something is still under way. This node must not register there yet.
    private func awaitSilence(besides machines: Set<UUID>, at disks: [SharedDisk], _ place: Place) async -> Set<DiskID> {
        guard let dataPath = storage.paths[place.path] else { return [] }
        let revoked = await storage.leases.revokeUnprotected()
        var busy = await dataPath.awaitSilence(besides: machines, at: disks.map(\.lun), within: Self.waiting)
        for disk in disks where revoked.contains(disk.id) { busy[disk.lun] = "an interrupted operation still has I/O in progress" }
        let reasons = Dictionary(uniqueKeysWithValues: disks.compactMap { disk in busy[disk.lun].map { (disk.id, $0) } })
        for (disk, reason) in reasons.sorted(by: { $0.key < $1.key }) where held[disk] == nil {
            logger.notice(
                "waiting for pending requests to complete before registering with a volume",
                metadata: ["volume": "\(place.name(disk))", "reason": "\(reason)"])
        }
        held = held.filter { storage.pathID(of: $0.key) != place.path }.merging(reasons) { $1 }
        return Set(reasons.keys)
    }

    /// Side by side: one that is slow holds nobody up.
    ///
    /// - Returns: What did not succeed, by the volumes' labels.
    func atEach(
        _ disks: [SharedDisk], _ place: Place, _ work: @escaping @Sendable (SharedDisk) async throws -> Void
    ) async -> [String: String] {
        // Not by their labels: two volumes may have the same, and a fence must leave out none.
        let outcomes = await Dictionary(disks.map { ($0.id, $0) }) { first, _ in first }.mapAtOnce { disk in
            await Result { () async throws in try await work(disk) }
        }
        var problems: [String: String] = [:]
        for case (let disk, .failure(let error)) in outcomes { problems[place.name(disk)] = "The volume \(place.name(disk)): \(error)" }
        return problems
    }

    private func confirm(_ keys: [DiskID: NodeReservationKey], _ place: Place) async throws {
        guard !keys.isEmpty else { return }
        let order = ClusterCommand.recordReconciliation(node: place.node, findings: [])
        let isConfirmed = if case .applied = await context.engine.submit(order, requestedBy: nil).outcome { true } else { false }
        let now = try await self.place(on: place.path)
        for disk in keys.keys { self[place.path].unconfirmed[disk] = nil }
        guard isConfirmed, now?.session.number == place.session.number else {
            for disk in place.disks {
                guard let key = keys[disk.id] else { continue }
                try? await place.reservations(disk).withdraw(ReservationKey(key), until: .now + DiskPatience.question)
            }
            return
        }
        self[place.path].keys.merge(keys) { _, new in new }
        logger.notice(
            "registered with the volumes",
            metadata: [
                "keys": "\(Set(keys.values.map(\.description)).sorted().joined(separator: ", "))",
                "volumes": "\(keys.keys.map { place.name($0) }.sorted().joined(separator: ", "))",
            ])
    }

    private func register(at disk: SharedDisk, isUsed: Bool, _ place: Place) async throws {
        let (reservations, end) = (place.reservations(disk), ContinuousClock.now + DiskPatience.change)
        let key = NodeReservationKey(cluster: place.cluster, node: place.node, epoch: try nextEpoch())
        let isOld: @Sendable (ReservationKey) -> Bool = { $0 != ReservationKey(key) && place.isKey($0, of: place.node) }
        let standing = try await reservations.keys(until: .now + DiskPatience.question).keys.first(where: isOld)
        // Another cluster may have removed the key when it took over the volume.
        if standing == nil { try await disk.requireWritable(rereads: true) }
        // Once registered, machines that are still here would write at once, and they may be another node's: ``confirm(_:_:)`` tells.
        if standing == nil, let kernel = place.session as? KernelDiskSession { try await kernel.suspend(disk.id, at: disk.lun) }
        // Fenced while the session lived: what machines had asked for is refused, unless it arrives after the new key.
        let isFenced = isUsed && standing == nil
        if isFenced {
            try barriers.note(disk.id, isPassed: false)
            try await reservations.barrier(until: end)
        }
        if let standing {
            try await renew(standing, to: ReservationKey(key), reservations, place, until: end)
        } else {
            try await reservations.registerIgnoringExisting(ReservationKey(key), until: end)
        }
        // What an earlier session of this node left has its own key still, and may be writing: it loses that right.
        let isLeft = try await reservations.keys(until: end).keys.contains(where: isOld)
        if isLeft || !isFenced && barriers.isDue(at: disk.id, keyStood: standing != nil) {
            try barriers.note(disk.id, isPassed: false)
            _ = try await reservations.fence(where: isOld, key: ReservationKey(key), until: end)
        }
        if isLeft {
            if let kernel = place.session as? KernelDiskSession { try await kernel.suspend(disk.id, at: disk.lun) }
            try await reservations.registerAnew(ReservationKey(key), until: end)
        }
        try barriers.note(disk.id, isPassed: true)
        // A takeover writes the owner and then reads the keys, so either it finds this key or this node finds the new owner.
        try await disk.readOwner()
        if let owner = await storage.foreignOwner(of: disk.id) {
            try await reservations.withdraw(ReservationKey(key), until: end)
            throw SharedDiskError.foreignVolume(disk.id, owner)
        }
        if isRegistered(through: place) { self[place.path].unconfirmed[disk.id] = key }
    }

    /// Machines may be running under the old key. If this node stands still here and is fenced meanwhile, the disk refuses the new one.
    private func renew(
        _ old: ReservationKey, to new: ReservationKey, _ reservations: PersistentReservations, _ place: Place,
        until end: ContinuousClock.Instant
    ) async throws {
        do throws(ReservationError) { try await reservations.register(new, replacing: old, until: end) } catch {
            guard case .conflict = error else { throw error }
            // Or the old key is of another session, or of some of the paths.
            guard try await reservations.keys(until: .now + DiskPatience.question).keys.contains(where: { place.isKey($0, of: place.node) })
            else { throw FenceFailure("This node was fenced from the volume during registration.") }
            try await reservations.registerIgnoringExisting(new, until: end)
        }
    }

    /// Has the machines served that are here.
    ///
    /// - Parameter clearing: As for ``register(after:)``.
    package func serve(after clearing: @escaping @Sendable () async throws -> Set<UUID>) async throws {
        try await rounds.run(.admit, on: activePaths()) { path in
            try await self.serve(on: path, after: clearing)
            try await self.publishInitiatorPorts(on: path)
        }
    }

    private func serve(on path: DataPathID, after clearing: @Sendable () async throws -> Set<UUID>) async throws {
        guard let place = try await place(on: path), isRegistered(through: place) else { return }
        // A host that was reset and is back before it was missed: the others count on a watchdog that is not armed yet.
        guard place.state.nodes[place.node]?.watchdogSeconds == nil || watchdog.armedSeconds != nil else { return }
        // VMs wait at a backend disk until the registration has fenced the previous session, whose writes they repeat.
        guard path == .san || place.disks.allSatisfy({ key(at: $0.id) != nil || self[path].unreservable.contains($0.id) }) else { return }
        let served = Dictionary(uniqueKeysWithValues: place.disks.map { ($0.id, self[place.path].keys[$0.id]) })
        let refused = place.session.status.disks.contains { $0.state == .refused && self[place.path].keys[$0.disk] != nil }
        guard served != self[place.path].served || refused else { return }
        // Without reservations, nothing else keeps the VMs of a node that returns from a volume that was taken over.
        for disk in place.disks where self[path].unreservable.contains(disk.id) && self[path].served[disk.id] == nil {
            try await disk.requireWritable(rereads: true)
        }
        for step in AdmissionStep.allCases {
            switch step {
            case .endForeign: _ = try await clearingGate.run(clearing)
            case .serve: try await place.session.admit(place.disks.map { DataPathUnit($0, key: self[place.path].keys[$0.id]?.rawValue) })
            }
        }
        self[place.path].served = served
    }

    /// Stops serving a disk that has left the cluster, and removes this node's registration there.
    package func release(_ disk: SharedDisk) async throws {
        guard let place = try await place(on: storage.pathID(of: disk.id)) else { throw FenceFailure("This node has no quorum.") }
        guard place.state.disks[disk.id] == nil else { throw FenceFailure("The cluster still uses \(place.name(disk.id)).") }
        try await place.session.hold([disk.id])
        try await (storage.path(of: disk.id) as? KernelDiskPath)?.release(disk.id, at: disk.lun)
        self[place.path].unreservable.remove(disk.id)
        guard let key = self[place.path].keys.removeValue(forKey: disk.id) else { return }
        // The new owner of a volume has removed the key already.
        guard try await Self.keys(place.reservations(disk), until: .now + DiskPatience.question).contains(key) else { return }
        try await place.reservations(disk).unregister(ReservationKey(key), until: .now + DiskPatience.change)
    }

    /// Removes the registrations that absent nodes and earlier sessions have left at a disk that has left the cluster.
    package func clearRegistrations(at disk: SharedDisk) async throws {
        guard let place = try await place(on: storage.pathID(of: disk.id)) else { throw FenceFailure("This node has no quorum.") }
        guard place.state.disks[disk.id] == nil else { throw FenceFailure("The cluster still uses \(place.name(disk.id)).") }
        let (reservations, end) = (place.reservations(disk), ContinuousClock.now + DiskPatience.change)
        guard try await Self.areSupported(reservations, until: end) else { return }
        // The registrations at a volume that was taken over are those of its new owner.
        if let owner = try await disk.readOwner(), owner.id ?? place.cluster != place.cluster { return }
        let keys = try await reservations.keys(until: end).keys
        if let foreign = keys.first(where: { !NodeReservationKey(rawValue: $0.rawValue).belongs(to: place.cluster) }) {
            throw FenceFailure("Another system is registered with \(disk.id) using key \(foreign). Do not unmap the LUN from that system.")
        }
        try await storage.endReservations(on: disk, cluster: place.cluster)
    }

    /// Rises with every registration, so that a key that was taken away is never in use again.
    func nextEpoch() throws -> UInt16 {
        let file = context.folder.path + "/volume-epoch"
        let last = (try? String(contentsOfFile: file, encoding: .utf8)).flatMap { UInt16($0) } ?? 0
        let next = last &+ 1 == 0 ? 1 : last &+ 1
        try DurableFile.replace(file, with: Array("\(next)".utf8))
        return next
    }
}

extension ReservationKey {
    init(_ key: NodeReservationKey) { self.init(rawValue: key.rawValue) }
}

extension DataPathUnit {
    fileprivate init(_ disk: SharedDisk, key: UInt64?) {
        let block = disk.blockByteCount
        // A mebibyte where the disk does not say: every array takes that.
        let largest = min(disk.limits.maximumTransferBlocks.map { Int($0) * block } ?? 1 << 20, 4 << 20)
        self.init(
            disk: disk.id, lun: disk.lun.rawValue, blockByteCount: block, largestTransfer: max(largest, block),
            writeSameBlockCount: Int(clamping: min(disk.limits.maximumWriteSameBlocks ?? 0, UInt64(256 << 20) / UInt64(block))),
            canUnmap: disk.limits.maximumUnmapBlocks != nil,
            unmapBlockCount: disk.limits.maximumUnmapBlocks.map { Int($0) }, key: key)
    }
}

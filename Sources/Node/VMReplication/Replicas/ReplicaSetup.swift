import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import NodeContext
import NodeStorage
import RecoveryPoints
import VMDefinitions
import VMRuntime

/// Creates or updates a replica so that it matches the offer of its primary.
struct ReplicaSetup: SitePart {
    let runtime: SiteRuntime
    let site: UUID
    let offer: ReplicaOffer

    /// The VM's lock is always taken before that of its replica, so the update must begin again.
    struct NeedsOperationLock: Error { let vm: any SiteHandle }

    private var id: UUID { offer.definition.id }

    /// Finds, creates or reassigns the replica.
    ///
    /// - Returns: The node that the sender must connect to; nil for this node.
    func locate(creatingWith maker: MachineMaker) async throws -> NodeName? {
        // An earlier upload may have started the creation.
        if let creation = await maker.creations.values.first(where: { $0.id == id }) { await creation.wait() }
        let state = try await currentState()
        guard let entry = state.machine(withID: id) else {
            let target = try target(in: state)
            guard target == node else { return target }
            try await create(with: maker, in: state)
            return nil
        }
        guard !entry.machine.isIncomplete else {
            throw error(.busy, "The replica of \(offer.definition.name) is being created or deleted. Try again in a moment.")
        }
        try ReplicaAdmission.check(entry, from: site, generation: offer.generation)
        guard entry.owner == registry.nodeID else { return NodeName(unchecked: state.name(of: entry.owner)) }
        guard let wanted = offer.node, wanted != node else { return nil }
        try await replicas.reassign(id, to: target(in: state))
        return wanted
    }

    /// Applies the primary's definition, policy and settings.
    ///
    /// - Throws: ``NeedsOperationLock`` if the disks or the definition must change and the caller does not hold the VM's lock.
    func update(_ access: isolated ReplicaAccess, holdsOperationLock: Bool) async throws {
        let disks = try await access.disks()
        let (entry, state) = (try await disks.entry(), try await currentState())
        try ReplicaAdmission.check(entry, from: site, generation: offer.generation)
        try ReplicaAdmission.check(offer.settings, for: entry)
        if offer.isFirstCopy {
            let points = try await replicas.storedPoints(of: entry)
            guard points.isEmpty, entry.demotions == nil else { throw ReplicaRejection.earlierReplica(entry.name) }
        }
        let definition = try await definition(in: state, current: entry.machine.definition)
        let change = try await ReplicaReconfiguration(disks, following: definition)
        if change.isNeeded {
            try await access.requireNoReaders()
            guard holdsOperationLock else { throw NeedsOperationLock(vm: disks.vm) }
            try await change.apply()
        }
        let requester = "site \(state.siteName(site))"
        if entry.replication?.settings != offer.settings {
            let command = ClusterCommand.changeReplication(vm: id, change: .configure(site: site, settings: offer.settings))
            try await registry.settle(command, requestedBy: requester) { $0.machine(withID: id)?.replication?.settings == offer.settings }
        }
        // The next poll would remove the mark too, but the primary site can fail before it.
        if entry.replication?.isStale == true {
            try await registry.settle(.changeReplicas(batch: .setStale(vms: [id], isStale: false)), requestedBy: requester) {
                $0.machine(withID: id)?.replication?.isStale == nil
            }
        }
        let isStopped = offer.isStopped == true
        // A move can shut the guest down, and passes the power state in its handover.
        if !offer.isMoving, isStopped != (entry.replication?.isStopped == true), state.hasLevel(ClusterState.safeDefaultsLevel) {
            try await registry.settle(.changeReplication(vm: id, change: .setStopped(isStopped: isStopped)), requestedBy: requester) {
                ($0.machine(withID: id)?.replication?.isStopped == true) == isStopped
            }
        }
        var policy = try mapping(in: state).policy(for: offer.policy, current: entry.policy)
        // The dependencies of several replicas change one at a time, and can form a cycle in between.
        if let names = policy.startAfter, StartDependencies(in: state).problem(of: entry.name, startingAfter: names) != nil {
            policy.startAfter = entry.policy?.startAfter
        }
        guard policy != entry.policy ?? MachinePolicy() else { return }
        try await registry.settle(.setPolicy(machine: definition.name, policy: policy), requestedBy: requester) { [policy] in
            $0.machine(withID: id)?.policy ?? MachinePolicy() == policy
        }
    }

    /// Checks that this site can encrypt a new replica if necessary, and that the replica fits into the peer's quota.
    ///
    /// A thin disk counts with its initial allocation.
    static func checkCreation(of definition: VMDefinition, for site: UUID, in state: ClusterState) throws {
        var size = definition.disks.reduce(0) { $0 + ($1.isThin == true ? ThinRoom.first(for: $1.byteCount) : $1.byteCount) }
        if definition.isEncrypted == true {
            guard state.currentEncryptionKey != nil else {
                throw APIError(
                    .refused,
                    "\(definition.name) is encrypted, but the other site has no encryption key. "
                        + "Run there: apus encryption key create --output FILE")
            }
            // The journal and the UEFI variables have a header too.
            size += UInt64(definition.disks.count + 2) * VMEncryption.headerByteCount
        }
        _ = try ReplicaAdmission.allowance(minimum: size + ReplicaDisks.initialJournalByteCount + (1 << 20), for: site, in: state)
    }

    private func target(in state: ClusterState) throws(APIError) -> NodeName {
        let target = offer.node.map(state.node(named:)) ?? ReplicaAdmission.node(for: id, in: state).flatMap { state.nodes[$0] }
        guard let target, state.acceptsVMs(target.id) else {
            throw error(
                .refused, "The other site has no node \(offer.node.map { "\($0) " } ?? "")that accepts VMs. Run there: apus node list")
        }
        return target.name
    }

    private func mapping(in state: ClusterState) throws(APIError) -> ReplicaMapping {
        guard let peer = state.site(site) else { throw error(.forbidden, "The other site has revoked the pairing. Pair the sites again.") }
        return ReplicaMapping(from: peer, in: state, directories: configuration.directories)
    }

    private func definition(in state: ClusterState, current: VMDefinition?) async throws -> VMDefinition {
        let definition = try mapping(in: state).definition(for: offer.definition, images: offer.images, ruleSets: offer.ruleSets)
        guard definition != current else { return definition }
        try DefinitionRules.check(definition)
        try await checkTrunks(of: definition, current: current)
        let others = state.machines.values.filter { $0.replication?.role != .test }.map(\.machine)
        if let conflict = macConflict(of: definition, among: others) {
            if let rejection = try mapping(in: state).rejection(forConflictWith: conflict.other) { throw rejection }
            throw error(
                .refused, "A VM at the other site already has the MAC address \(conflict.address). Change one of the two addresses.")
        }
        return definition
    }

    /// The VM gets its role while it is incomplete, so it cannot be started at any time.
    private func create(with maker: MachineMaker, in state: ClusterState) async throws {
        let definition = try await definition(in: state, current: nil)
        let request = AllocationRequest(definition: definition, volume: try mapping(in: state).volume(for: offer.volume), owner: node)
        try Self.checkCreation(of: definition, for: site, in: state)
        try await purgeDeletedCopy(in: state)
        _ = try await maker.begin(definition.name, id) { (progress) async throws(APIError) in
            let machine = try await allocator.allocate(request)
            return try await maker.complete(machine, progress) {
                let change = ReplicationChange.createReplica(site: site, generation: offer.generation, settings: offer.settings)
                try await registry.settle(.changeReplication(vm: id, change: change), requestedBy: "site \(state.siteName(site))") {
                    $0.machine(withID: id)?.isStandby == true
                }
                // Concurrent creations may have passed the first check together.
                _ = try ReplicaAdmission.allowance(minimum: 0, for: site, in: await currentState())
                try await maker.fill(machine, from: .replica, progress)
            }
        }
    }

    /// A deleted VM still holds the UUID.
    private func purgeDeletedCopy(in state: ClusterState) async throws {
        guard let deleted = try ReplicaAdmission.replaceableCopy(of: id, from: site, in: state) else { return }
        if !deleted.isDiscarded, !deleted.isReplaceable, deleted.machine.hasJournal {
            let journal = deleted.machine.location(of: VirtualMachine.journalName)
            let points = try await RecoveryPointStore.summary(of: storage.content(of: journal)).points
            if points.contains(where: \.isPinned) { throw ReplicaAdmission.rejection(keeping: deleted, for: site) }
        }
        if deleted.isExpired { try await allocator.purge(expired: deleted) } else { try await allocator.change(.discard(machine: id)) }
    }
}

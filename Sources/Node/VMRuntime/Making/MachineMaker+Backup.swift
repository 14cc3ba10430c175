import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Foundation
import Logging
import NodeContext
import NodeStorage
import Restic
import VMDefinitions

/// A machine that is made of a backup.
extension MachineMaker {
    /// The machine has the UUID and MAC addresses that it had, unless another one has them now.
    ///
    /// - Parameters:
    ///   - isLazy: Its disks are thin, and get what the backup has while it runs. A fault-tolerant VM is copied first instead,
    ///     because a thin disk cannot grow behind the checkpoint relay.
    ///   - target: The VM of an in-place restore. The new VM only holds the disks: it gets a new UUID, no tags, and the target's format.
    func create(
        _ spelled: SpelledName<VMName>, from found: FoundBackup, volume: String?, isLazy: Bool, isEncrypted: Bool,
        stagingFor target: VirtualMachine?
    ) async throws(APIError) -> VMStatus {
        let (name, isStaging) = (spelled.name, target != nil)
        let state = await registry.state
        let others = state?.machines.values.map(\.machine) ?? []
        let stored = state?.knownMachines ?? []
        let id = isStaging ? UUID() : await restoredID(of: found, as: name, among: stored)
        return try await begin(name, id) { (progress) async throws(APIError) in
            do {
                return try await found.repository.reading(found.backup, at: self.configuration.restoringPlace(of: id)) { open in
                    let known = try await self.withFirewall(open.machine(), of: found, starts: isLazy && !isStaging)
                    var definition = known
                    (definition.name, definition.id) = (name, id)
                    if macConflict(of: definition, among: others) != nil { definition = known.copy(named: name, id: id) }
                    definition.displayName = spelled.displayName ?? definition.displayName
                    if !isStaging { try await self.checkOtherSites(for: &definition, original: known, starts: isLazy) }
                    // Only a copy needs new MAC addresses, also beside a VM at another site.
                    let hasNewAddresses = definition.interfaces.map(\.mac) != known.interfaces.map(\.mac)
                    if !isStaging, hasNewAddresses || RestoredCopy.hasOriginal(known, among: others) {
                        definition = try await self.isolate(definition)
                        let knowsGuard = await self.registry.state?.hasLevel(ClusterState.safeDefaultsLevel) == true
                        definition.resolveRouters(existing: [], guardsNewAdapters: knowsGuard)
                    }
                    if isStaging { definition.tags = nil }
                    // A backup can be older than the encryption of its VM. An earlier restore can have given that VM another UUID.
                    if isEncrypted || stored.contains(where: { ($0.id == known.id || $0.name == known.name) && $0.isEncrypted == true }) {
                        definition.isEncrypted = true
                    }
                    if let target { definition = definition.matching(target.encryption) }
                    // A live restore needs a running guest.
                    definition.isTemplate = isLazy ? nil : known.isTemplate
                    let variables = try await open.variables()
                    var origin: BackupOrigin?
                    if isLazy, !definition.disks.isEmpty, definition.isFaultTolerant != true {
                        for index in definition.disks.indices { definition.disks[index].isThin = true }
                        origin = BackupOrigin(repository: found.repository.location, id: found.backup.id)
                    }
                    try await self.checkIsNew(definition)
                    self.recordEvent(name, "\(name) is being restored from backup \(found.kept.summary).", .information)
                    let disks = try await open.disks(of: definition).mapValues { DiskSource.backup($0, thinByteCount: $0.thinByteCount) }
                    let request = CreateMachineRequest(definition: definition, volume: volume)
                    return try await self.execute(
                        .backup(disks, variables: variables, origin: origin), request, progress, encryption: target?.encryption)
                }
            } catch { throw self.translate(error, while: "Restoring \(name)") }
        }
    }

    /// Moves the adapters of a copy to the isolated network, and creates that network if necessary.
    private func isolate(_ copy: VMDefinition) async throws -> VMDefinition {
        guard let notice = RestoredCopy.notice(about: copy.name, original: copy), let state = await registry.state else { return copy }
        let creation: ClusterCommand?
        do { creation = try state.commandCreatingCopyNetwork() } catch { throw self.error(.refused, "\(error)") }
        if let creation {
            try await registry.settle(creation, requestedBy: requester) { $0.machineNetworks?[RestoredCopy.network.name] != nil }
        }
        recordEvent(copy.name, notice, .information)
        return RestoredCopy.isolating(copy)
    }

    /// Decides which firewall settings the VM in a backup gets in this cluster.
    ///
    /// - Throws: If the VM is to start and a rule set is missing.
    private func withFirewall(_ stored: VMDefinition, of found: FoundBackup, starts: Bool) async throws -> VMDefinition {
        guard let state = await registry.state else { return stored }
        var selecting: [RuleSetName] = []
        if stored.interfaces.contains(where: { $0.ruleSets != nil }) {
            // Without this record, the adapters keep naming all rule sets.
            do { selecting = try await found.repository.protectionSettings(in: found.backup).ruleSets ?? [] } catch {
                logger.info("cannot read the rule sets of a backup", metadata: ["backup": "\(found.kept.summary)", "reason": "\(error)"])
            }
        }
        let definition = state.definition(restoredFrom: stored, selecting: selecting)
        if starts, let problem = state.missingRuleSetProblem(of: definition) {
            throw error(.refused, "\(problem) To restore the VM without a start, use --stopped.")
        }
        return definition
    }

    /// A copy under another name must not take the UUID of a VM that another site runs.
    private func restoredID(of found: FoundBackup, as name: VMName, among known: [VMDefinition]) async -> UUID {
        let id = found.restoredID(among: known)
        guard name != found.backup.machine else { return id }
        return await tools.secondSite.conflict(with: VMIdentity(id: id, name: name), tools) == nil ? id : UUID()
    }

    /// Rejects a restore whose start would be rejected. A copy under another name gets new MAC addresses instead.
    private func checkOtherSites(for definition: inout VMDefinition, original: VMDefinition, starts: Bool) async throws(APIError) {
        guard let conflict = await tools.secondSite.conflict(with: VMIdentity(definition), tools) else { return }
        guard definition.name == original.name else {
            definition = original.copy(named: definition.name, id: definition.id)
            return
        }
        guard starts else { return }
        throw error(.refused, "\(conflict) Restore the backup as a copy with --as NEW-NAME, or without a start with --stopped.")
    }
}

import ClusterModel
import Foundation

/// Encryption at rest: the keys, the policy of volumes, and the conditions for new and changed VMs.
extension ClusterState {
    /// The error for a cluster that has no key.
    static let noKeyRefusal = "The cluster has no encryption key. Create one with: apus encryption key create --output FILE"

    mutating func changeEncryption(_ change: EncryptionChange, at place: CommandPlace) throws(CommandRejection) {
        switch change {
        case .addKey(let key, let isCurrent): try addKey(key, isCurrent: isCurrent, at: place)
        case .removeKey(let id): try removeKey(id, at: place)
        case .setRequired(let disk, let isRequired): try setEncryptionPolicy(of: disk, isRequired: isRequired, at: place)
        }
    }

    // MARK: Keys

    private mutating func addKey(_ key: EncryptionKey, isCurrent: Bool, at place: CommandPlace) throws(CommandRejection) {
        if let problem = EncryptionKey.problem(of: key.secret) { throw .invalidSetting(problem) }
        var keys = encryptionKeys ?? []
        if let index = keys.firstIndex(where: { $0.id == key.id }) {
            guard keys[index].secret == key.secret else { throw .invalidSetting("Another key has the ID \(key.id). Create a new key.") }
            guard isCurrent, index != keys.count - 1 else { return }
            keys.append(keys.remove(at: index))
        } else {
            guard keys.count < EncryptionKey.limit else {
                throw .invalidSetting("A cluster can have at most \(EncryptionKey.limit) encryption keys. Remove an unused key first.")
            }
            keys.insert(key, at: isCurrent ? keys.count : 0)
        }
        encryptionKeys = keys
        recordEvent(.encryptionKeyAdded, with: ["key": key.id.rawValue, "current": "\(keys.last?.id == key.id)"], at: place)
    }

    private mutating func removeKey(_ id: EncryptionKeyID, at place: CommandPlace) throws(CommandRejection) {
        guard let keys = encryptionKeys, encryptionKey(id) != nil else {
            throw .invalidSetting("The encryption key does not exist. See: apus encryption status")
        }
        let users = users(ofKey: id)
        guard users.isEmpty else {
            throw .invalidSetting(
                "Cannot remove the key \(id), because it is used by \(VMSelection(names: users)). "
                    + "Create a new key, and then run `apus vm encrypt NAME` for each VM.")
        }
        if let deleted = deletedMachines?.first(where: { $0.machine.encryptionKeyIDs.contains(id) }) {
            throw .invalidSetting(
                "Cannot remove the key \(id), because the deleted VM \(deleted.machine.name) uses it. Purge that VM first.")
        }
        // An older key may have been replaced because it is compromised, so it must not become current unnoticed.
        guard keys.count == 1 || keys.last?.id != id else {
            throw .invalidSetting("Cannot remove the key \(id), because it is the current key. Create a new key first.")
        }
        if keys.count == 1, let volume = volumesRequiringEncryption.first {
            throw .invalidSetting(
                "Cannot remove the last key, because volume \(volume) requires encryption. Run: apus disk encryption \(volume) optional")
        }
        encryptionKeys = keys.count == 1 ? nil : keys.filter { $0.id != id }
        recordEvent(.encryptionKeyRemoved, with: ["key": id.rawValue], at: place)
    }

    /// The VMs that need a key, sorted by name.
    public func users(ofKey id: EncryptionKeyID) -> [VMName] {
        machines.values.filter { $0.machine.encryptionKeyIDs.contains(id) }.map(\.name).sorted()
    }

    /// Why a VM cannot open its disks; nil if it is not encrypted or the cluster has its key.
    public func missingKeyProblem(of machine: VirtualMachine) -> String? {
        guard let id = machine.encryption?.key, encryptionKey(id) == nil else { return nil }
        return "\(machine.name) is encrypted with the key \(id), which this cluster does not have. Run: apus encryption key import FILE"
    }

    // MARK: Volumes

    /// The sorted labels of the volumes that accept only encrypted VMs.
    public var volumesRequiringEncryption: [String] { volumes.filter { disks[$0.key]?.requiresEncryption == true }.values.sorted() }

    private mutating func setEncryptionPolicy(of disk: DiskID, isRequired: Bool, at place: CommandPlace) throws(CommandRejection) {
        guard let label = volumes[disk] else { throw .unknownDisk(disk) }
        guard isRequired != (disks[disk]?.requiresEncryption == true) else { return }
        if isRequired {
            guard currentEncryptionKey != nil else { throw .invalidSetting(Self.noKeyRefusal) }
            let names = unencryptedVMs(on: disk)
            guard names.isEmpty else {
                throw .invalidSetting(
                    "Volume \(label) has unencrypted VMs: \(abbreviatedList(names.map(\.rawValue), showing: 20)). "
                        + "Run `apus vm encrypt NAME` for each VM, or move its disks to another volume.")
            }
        }
        disks[disk]?.requiresEncryption = isRequired
        recordEvent(.volumeEncryptionSet, with: ["volume": label, "required": "\(isRequired)"], at: place)
    }

    func unencryptedVMs(on disk: DiskID) -> [VMName] {
        machines.values.filter { $0.machine.plaintextVolumes.contains(disk) }.map(\.name).sorted()
    }

    // MARK: VMs

    /// The format of a new VM; nil if neither its definition nor its volume requires encryption.
    ///
    /// - Parameter nonce: A random value.
    /// - Throws: If the VM must be encrypted and the cluster has no key.
    public func encryption(forNew definition: VMDefinition, on disk: DiskID, nonce: UUID) throws(CommandRejection) -> VMEncryption? {
        guard definition.isEncrypted == true || disks[disk]?.requiresEncryption == true else { return nil }
        guard let key = currentEncryptionKey else { throw .invalidSetting(Self.noKeyRefusal) }
        return VMEncryption(key: key.id, nonce: nonce)
    }

    /// The format to which a request converts a VM; nil for a decryption.
    ///
    /// - Parameter nonce: A random value.
    /// - Throws: If the VM cannot be converted now, or has that format already.
    public func conversionTarget(of name: VMName, isEncrypted: Bool, nonce: UUID) throws(CommandRejection) -> VMEncryption? {
        let vm = try machine(name)
        guard !vm.machine.isIncomplete else { throw .machineIncomplete(name) }
        if let problem = missingKeyProblem(of: vm.machine) ?? vm.conversionObstacle { throw .invalidSetting(problem) }
        guard isEncrypted else {
            guard vm.machine.encryption != nil else { throw .invalidSetting("\(name) is not encrypted.") }
            try checkPlaintext(
                of: name, on: Set(vm.machine.extents.values.map(\.disk) + [vm.machine.firmwareVariables?.disk].compactMap(\.self)))
            return nil
        }
        guard let key = currentEncryptionKey else { throw .invalidSetting(Self.noKeyRefusal) }
        if vm.machine.encryption == nil, let problem = plaintextCopyObstacle(toEncrypting: vm) { throw .invalidSetting(problem) }
        guard vm.machine.encryption?.key != key.id else {
            throw .invalidSetting("\(name) is already encrypted with the current key. To rotate the key, create a new key first.")
        }
        return VMEncryption(key: key.id, nonce: nonce)
    }

    /// Checks a new or changed VM against the keys, the volume policy and its previous format.
    func checkEncryption(of new: VirtualMachine, replacing old: VirtualMachine?) throws(CommandRejection) {
        guard new.definition.isEncrypted != true || new.encryption != nil else {
            throw .invalidSetting("The disks of \(new.name) are not encrypted. Run: apus vm encrypt \(new.name)")
        }
        // A configuration restore adds complete VMs, possibly before their keys.
        guard old != nil || new.isIncomplete else { return }
        if let id = new.encryptionKeyIDs.subtracting(old?.encryptionKeyIDs ?? []).filter({ encryptionKey($0) == nil }).min() {
            throw .invalidSetting("The encryption key \(id) does not exist. See: apus encryption status")
        }
        if disks.values.contains(where: { $0.requiresEncryption }) {
            // An undeleted VM can be unencrypted on such a volume. Its thin disks must still grow.
            try checkPlaintext(of: new.name, on: new.plaintextVolumes.subtracting(old?.plaintextVolumes ?? []))
        }
        guard let old else { return }
        if new.encryption != old.encryption {
            let isConverted = new.allocationNames.allSatisfy {
                old.moves?[$0]?.isDone == false && old.moveLocation(of: $0) == new.location(of: $0)
            }
            guard isConverted else { throw .invalidSetting("The disks of \(new.name) changed during their conversion. Try again.") }
        }
        let unerased = old.unerasedExtents.map(\.extent)
        guard unerased.isEmpty || Set(new.allExtents).isSuperset(of: unerased) else {
            throw .invalidSetting("The previous disks of \(new.name) have not been erased yet. Try again later.")
        }
    }

    private func checkPlaintext(of name: VMName, on ids: Set<DiskID>) throws(CommandRejection) {
        guard let id = ids.filter({ disks[$0]?.requiresEncryption == true }).min() else { return }
        let label = volumes[id] ?? id.rawValue
        throw .invalidSetting(
            "Volume \(label) requires encryption, so \(name) cannot be stored there unencrypted. "
                + "Use another volume, keep the VM encrypted, or run: apus disk encryption \(label) optional")
    }
}

extension ClusterMachine {
    /// Why the VM cannot be encrypted or decrypted now; nil if it can.
    fileprivate var conversionObstacle: String? {
        // A replica can have these from its time as a primary. It never completes them.
        if replication?.role != .replica {
            if machine.origin != nil { return "\(name) is being restored from a backup. Try again after the restore." }
            if planned != nil { return "\(name) has pending changes. Restart it to apply them, and then try again." }
            if machine.reverting != nil { return "\(name) is being reverted to a snapshot. Try again after the revert." }
        }
        if machine.erasure != nil { return "The previous disks of \(name) are being erased. Try again later." }
        if uncommittedFailover != nil {
            return "The failover of \(name) is not committed. Commit it first with: apus replica commit \(name)"
        }
        return nil
    }
}

extension VirtualMachine {
    /// The volumes on which the VM stores unencrypted data, or is about to.
    var plaintextVolumes: Set<DiskID> {
        let stored = encryption == nil ? allocationNames.flatMap(extents(of:)) : []
        let arriving = (moves ?? [:]).values.filter { !$0.isDone && $0.encryption == nil }.flatMap(\.extents)
        return Set((stored + arriving).map(\.disk))
    }

    /// The extents that must be overwritten before they are freed.
    ///
    /// They are the source of an encryption or a key rotation, or the destination of an incomplete decryption.
    public var unerasedExtents: [NamedExtent] {
        let pending = erasure.flatMap { $0.isDone ? nil : $0.extents } ?? []
        guard let encryption, let moves else { return pending }
        let exposed = moves.filter { $0.value.encryption == nil || $0.value.isDone && $0.value.encryption != encryption }
        return pending
            + exposed.sorted { $0.key < $1.key }.flatMap { disk, move in
                move.extents.map { NamedExtent(name: Self.extentName(name, disk), extent: $0) }
            }
    }
}

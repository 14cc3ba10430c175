import ClusterModel
import Foundation

/// The copies of a VM in this cluster that its encryption does not convert.
extension ClusterState {
    /// The unencrypted disks that in-place restores of a VM have replaced.
    func unencryptedReplacedDisks(of vm: ClusterMachine) -> [DeletedMachine] {
        (deletedMachines ?? []).filter { deleted in
            guard deleted.isReplacedByRestore, !deleted.isDiscarded, deleted.machine.encryption == nil else { return false }
            // Before level 26, only the name identifies the VM.
            return deleted.originalID.map { $0 == vm.machine.definition.id } ?? (deleted.machine.name == vm.name)
        }
    }

    /// Why the encryption of a VM would leave an unencrypted copy behind; nil if it would not.
    func plaintextCopyObstacle(toEncrypting vm: ClusterMachine) -> String? {
        if let copy = TestCopy.copy(of: vm, in: self), copy.machine.encryption == nil {
            return "The test copy \(copy.name) has the data of \(vm.name) unencrypted. Run: apus vm encrypt \(copy.name)"
        }
        guard let id = unencryptedReplacedDisks(of: vm).first?.machine.definition.id.uuidString.lowercased() else { return nil }
        return "The deleted VM \(id) has the unencrypted disks that a restore of \(vm.name) replaced. "
            + "To overwrite them, run `apus vm restore \(id) --as NAME`, and encrypt that VM. "
            + "To free them without overwriting, run: apus vm purge \(id)"
    }
}

import ClusterModel

extension ClusterState {
    /// Missing keys, and data that is not encrypted although it should be.
    var encryptionProblems: [ProtectionProblem] {
        var problems: [ProtectionProblem] = []
        func add(_ severity: ProtectionVerdict, _ names: [VMName], remedy: String, _ message: (VMSelection) -> String) {
            guard !names.isEmpty else { return }
            let names = names.sorted()
            problems.append(ProtectionProblem(.storage, severity, message(VMSelection(names: names)), remedy: remedy, machines: names))
        }
        let encrypted = machines.values.filter { $0.machine.encryption != nil }
        for (id, vms) in Dictionary(grouping: encrypted, by: \.machine.encryption?.key) {
            guard let id, encryptionKey(id) == nil else { continue }
            add(.critical, vms.map(\.name), remedy: "Import the key with: apus encryption key import FILE") {
                "The encryption key \(id) is missing, so \($0) cannot start."
            }
        }
        add(
            .warning, encrypted.filter { $0.machine.erasure?.isDone == false }.map(\.name),
            remedy: "The owner of a VM erases them automatically. Check that it is up and can access the volume."
        ) { "The previous disks of \($0) have not been erased yet." }
        add(
            .warning, encrypted.filter { !unencryptedReplacedDisks(of: $0).isEmpty }.map(\.name),
            remedy: "Undelete and encrypt them, or purge them. See: apus vm list --deleted"
        ) { "The disks that a restore of \($0) replaced are not encrypted." }
        for disk in disks.values where disk.requiresEncryption {
            add(.warning, unencryptedVMs(on: disk.id), remedy: "Run: apus vm encrypt NAME") {
                "Volume \(volumes[disk.id] ?? disk.id.rawValue) requires encryption, but stores \($0) unencrypted."
            }
        }
        return problems
    }
}

import ClusterModel

/// Keeps concurrent requests from giving two VMs the same address (decision 0096).
extension ClusterState {
    /// The commands that end a transaction whose request has checked the addresses of a VM.
    public func addressChecks(of name: VMName, includingIPAddresses: Bool = false) -> [ClusterCommand] {
        [.checkAddresses(machine: name, includesIPAddresses: includingIPAddresses)]
    }

    /// It never rejects more than the check of the request, which also considers test copies and the addresses that guests report.
    func checkAddresses(of name: VMName, includingIPAddresses: Bool) throws(CommandRejection) {
        let vm = try machine(name)
        let definition = vm.planned ?? vm.machine.definition
        guard !definition.interfaces.isEmpty else { return }
        let (macs, addresses) = (definition.interfaces.map(\.mac), includingIPAddresses ? definition.deployedAddresses : [])
        let candidates = machines.values.filter {
            !addresses.isEmpty || $0.machine.definition.interfaces.contains { macs.contains($0.mac) }
        }
        // Sorted, so that all nodes name the same VM.
        let others = candidates.filter { $0.name != name && $0.replication?.role != .test }.map(\.machine).sorted { $0.name < $1.name }
        if let conflict = macConflict(of: definition, among: others) { throw .invalidSetting("\(conflict)") }
        guard !addresses.isEmpty else { return }
        let link = definition.interfaces[0].link
        for other in others.map(\.definition) where other.isTemplate != true && other.interfaces.contains(where: { $0.link == link }) {
            guard let shared = other.deployedAddresses.first(where: { theirs in addresses.contains { $0.bytes == theirs.bytes } }) else {
                continue
            }
            throw .invalidSetting("\(other.name) already has the address \(shared.addressText). Give \(name) another one.")
        }
    }
}

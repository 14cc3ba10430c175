import ClusterModel
import ClusterRules
import SeededRandom

/// A VM with a storage adapter, which writes without a reservation for as long as its host has power.
extension FailoverWorld {
    private static let adapterVM = VMName(unchecked: "vm0")
    private static let adapters = DeviceMappingName(unchecked: "hba")

    var hasStorageAdapter: Bool { variant == .storageAdapter || variant == .storageAdapterIgnored }

    /// Gives each node an adapter, and assigns the mapping to one VM.
    mutating func addStorageAdapter() {
        let identity = DeviceIdentity(vendor: 0x1077, product: 0x2261, classCode: 0x0c_0400)
        let entries = state.nodes.values.map { DeviceEntry(node: $0.name, address: "0000:01:00", identity: identity) }
        state.deviceMappings = [Self.adapters: DeviceMapping(name: Self.adapters, kind: .pci, entries: entries).normalized]
        state.machines[Self.adapterVM]?.machine.definition.pciDevices = [Self.adapters]
    }

    func freeDevices(of node: FailoverNode) -> [DeviceMappingName: Int]? {
        hasStorageAdapter ? [Self.adapters: node.guests[Self.adapterVM] == nil ? 1 : 0] : nil
    }

    /// Continues a fence after its reservations. The BMC works only sometimes.
    ///
    /// - Returns: Whether the fence is complete.
    mutating func completeFence(of victim: NodeID, _ loss: UInt64?, by node: Int) -> Bool {
        let view = nodes[node].view
        let ownsAdapter = variant == .storageAdapter && !view.vmsWithStorageAdapters(on: victim).isEmpty
        var attempt = FencingAttempt(levels: [.reservations, .agent], hasStorageAdapter: ownsAdapter)
        attempt.note(.proven("Its registration was removed."), of: .reservations)
        guard attempt.next != nil else { return true }
        if view.needsPartialFence(victim) { propose(.recordPartialFence(node: victim, reason: "", loss: loss), by: node) }
        guard random.chance(300), let host = nodes.firstIndex(where: { $0.id == victim }), host != node else { return false }
        let wasOn = nodes[host].isOn
        nodes[host].losePower()
        nodes[host].isOn = wasOn
        tell("n\(nodes[node].id) resets n\(victim)")
        return true
    }

    mutating func checkStorageAdapter(ofStarted vm: VMName, on node: Int) {
        guard hasStorageAdapter, vm == Self.adapterVM else { return }
        for other in nodes where other.id != nodes[node].id && other.guests[vm] != nil {
            fail("\(vm) starts on n\(nodes[node].id) while it holds a storage adapter on n\(other.id)")
        }
    }
}

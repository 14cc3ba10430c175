import ClusterAPI
import ClusterModel

extension Samples {
    /// The requests and replies of PCI and USB passthrough.
    static var passthrough: [any Described] {
        let identity = DeviceIdentity(vendor: 0x10de, product: 0x2236, classCode: 0x03_0200)
        let entry = DeviceEntry(node: NodeName(unchecked: "n1"), address: "0000:01:00", identity: identity)
        let mapping = DeviceMapping(
            name: DeviceMappingName(unchecked: "gpu"), kind: .pci, description: "Training", entries: [entry], needsPowerFencing: true,
            allowsReplicatedVMs: true)
        let fault = NodeFault(.blocking, "cannot bind the device", remedy: "Reboot the host.")
        let state = DeviceEntryStatus(entry: entry, vm: definition.name, fault: fault, warnings: ["The kernel cannot reset the device."])
        let status = DeviceMappingStatus(mapping: mapping, entries: [state], vms: [definition.name])
        let statuses: [DeviceMappingStatus] = [status]
        let device = HostDevice(kind: .pci, address: "0000:01:00.0", identity: identity, name: "A10", driver: "vfio-pci", iommuGroup: 7)
        return [identity, entry, mapping, state, status, statuses, device, AssignedDevice(mapping: mapping.name, address: entry.address)]
    }
}

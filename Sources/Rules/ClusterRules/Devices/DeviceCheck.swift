import ClusterModel

/// Decides whether a node can pass the device of a mapping's entry to a VM (decision 0126).
public struct DeviceCheck: Hashable, Sendable {
    /// The PCI functions or the USB device that the entry selects, sorted by address.
    public var functions: [HostDevice]
    /// Why the device cannot be used; nil if it can.
    public var fault: NodeFault?
    /// Problems that do not prevent passthrough, as sentences.
    public var warnings: [String] = []

    /// - Parameter devices: All devices of the entry's node.
    public init(of entry: DeviceEntry, kind: DeviceKind, among devices: [HostDevice]) {
        functions = devices.filter { $0.kind == kind && entry.selects($0) }.sorted { $0.address < $1.address }
        fault = obstacle(to: entry, among: devices).map {
            NodeFault(.blocking, "cannot pass through \(kind.title) device \(entry.address), because \($0.cause)", remedy: $0.remedy)
        }
        guard kind == .pci, !functions.isEmpty else { return }
        if lacksReset {
            warnings.append("The kernel cannot reset \(entry.address). The device can keep data and state from one VM to the next.")
        }
        if functions.contains(where: \.isBootDisplay) {
            warnings.append("\(entry.address) is the boot display of \(entry.node). The host has no local console while it is mapped.")
        }
    }

    private var lacksReset: Bool { functions.first?.kind == .pci && !functions.contains(where: \.canReset) }

    /// The protections that VMs lose if the device is added to a mapping (decision 0143).
    public func losses(mapping entry: DeviceEntry) -> [ProtectionLoss] {
        let message = "The kernel cannot reset \(entry), so a VM could read the data that the previous VM left in the device."
        return lacksReset ? [ProtectionLoss(nil, .deviceReset, message)] : []
    }

    /// The identity that the entry records: that of a storage function, because it decides the fencing, or else that of the first one.
    public var identity: DeviceIdentity? { (functions.first(where: \.identity.isStorageAdapter) ?? functions.first)?.identity }

    /// Adds the ``HostDevice/entryAddress`` and the ``HostDevice/refusal`` to all devices of a node.
    public static func annotating(_ devices: [HostDevice], on node: NodeName) -> [HostDevice] {
        devices.map { device in
            let slot = DeviceEntry(node: node, address: String(device.address.prefix { $0 != "." }))
            let sharesGroup = device.iommuGroup != nil && devices.count { $0.iommuGroup == device.iommuGroup && slot.selects($0) } > 1
            let entry = sharesGroup ? slot : DeviceEntry(node: node, address: device.address)
            var device = device
            device.entryAddress = entry.address
            device.refusal = DeviceCheck(of: entry, kind: device.kind, among: devices).obstacle(to: entry, among: devices).map {
                "\($0.cause.prefix(1).uppercased())\($0.cause.dropFirst()). \($0.remedy)"
            }
            return device
        }
    }

    private func obstacle(to entry: DeviceEntry, among devices: [HostDevice]) -> (cause: String, remedy: String)? {
        let scan = "See: apus device scan \(entry.node)"
        guard let first = functions.first, let identity else {
            return ("it is not present", "Connect the device, or correct the mapping. \(scan)")
        }
        if let expected = entry.identity, expected != identity {
            let remedy = "If the hardware has changed, remove the device from its mapping and add it again. \(scan)"
            return ("the address now belongs to device \(identity) instead of \(expected)", remedy)
        }
        let uses = functions.flatMap(\.hostUses)
        if !uses.isEmpty { return ("the host uses it (\(abbreviatedList(uses)))", "End that use, or select another device.") }
        guard first.kind == .pci else {
            if functions.count > 1 { return ("\(functions.count) devices have this serial number", "Map the USB port instead. \(scan)") }
            return first.identity.classCode >> 16 == 0x09 ? ("it is a hub", "Map the devices that are connected to it.") : nil
        }
        if let bridge = functions.first(where: { $0.identity.classCode >> 16 == 0x06 }) {
            return (functions.count == 1 ? "it is a bridge" : "the function \(bridge.address) is a bridge", "Select another device.")
        }
        let groups = functions.compactMap(\.iommuGroup)
        guard groups.count == functions.count else {
            return ("it has no IOMMU group", "Enable VT-d or AMD-Vi in the firmware. On an Intel host, also boot with intel_iommu=on.")
        }
        // VFIO accepts PCI-to-PCI bridges in a group, because they do no DMA of their own.
        let others = devices.filter {
            $0.kind == .pci && $0.iommuGroup.map(groups.contains) == true && !entry.selects($0) && $0.identity.deviceClass != 0x0604
        }
        guard !others.isEmpty else { return nil }
        let slot = String(entry.address.prefix { $0 != "." })
        let remedy =
            others.allSatisfy { $0.address.hasPrefix(slot + ".") }
            ? "Map all functions with the address \(slot)." : "Move the device to another slot, or enable ACS in the firmware."
        return ("its IOMMU group also contains \(abbreviatedList(others.map(\.address).sorted()))", remedy)
    }
}

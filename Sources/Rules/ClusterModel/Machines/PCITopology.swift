/// How the devices of a Q35 VM are attached. It determines their PCI addresses, and thus the guest's interface names.
public enum PCITopology: String, Hashable, Sendable, Codable, CaseIterable {
    /// Disks and adapters share one PCI bridge. A migration loads this much faster than root ports.
    case bridge
    /// Each device has its own PCI Express root port. Only requests contain this value: a stored definition has nil instead.
    case rootPorts = "root-ports"
}

extension VMDefinition {
    /// Whether the VM has the ``PCITopology/bridge`` layout. i440FX has a single bus, and ignores ``pciLayout``.
    public var hasPCIBridge: Bool { pciLayout == .bridge && machineType.hasPrefix("pc-q35-") }

    /// Converts the requested ``pciLayout`` to its stored form.
    ///
    /// - Parameter fallback: The layout to use if the request has none.
    public mutating func resolvePCILayout(default fallback: PCITopology?) {
        pciLayout = pciLayout ?? fallback
        if !hasPCIBridge { pciLayout = nil }
    }

    /// Converts the ``pciLayout`` of a change request to its stored form. A request without one does not change the layout.
    ///
    /// While a layout change is pending, a request without a layout is based on the definition that has root ports.
    public mutating func resolvePCILayout(current: VMDefinition, pending: VMDefinition?) {
        resolvePCILayout(default: pending?.hasPCIBridge == false ? nil : current.pciLayout)
    }
}

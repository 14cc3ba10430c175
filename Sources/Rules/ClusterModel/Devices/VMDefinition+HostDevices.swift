extension VMDefinition {
    /// Whether the VM uses PCI or USB passthrough. Its memory cannot be migrated or saved.
    public var hasHostDevices: Bool { pciDevices?.isEmpty == false || usbDevices?.isEmpty == false }

    /// Whether the VM has an xHCI controller.
    public var hasUSBController: Bool { guest == .windows || usb == true || usbDevices?.isEmpty == false }

    /// The mapping of each host device, PCI first. A name is repeated for each device.
    public var hostDevices: [DeviceMappingName] { (pciDevices ?? []) + (usbDevices ?? []) }

    /// The mapping of each host device of one kind.
    public func hostDevices(_ kind: DeviceKind) -> [DeviceMappingName] { (kind == .pci ? pciDevices : usbDevices) ?? [] }

    /// The definition with the host devices of another one. A copy of a VM passes nil, because only administrators assign devices.
    public func withHostDevices(of other: VMDefinition?) -> VMDefinition {
        var definition = self
        (definition.pciDevices, definition.usbDevices) = (other?.pciDevices, other?.usbDevices)
        return definition
    }

    /// The first mapping of which the VM needs more devices than are available; nil if all suffice.
    public func missingDevice(among available: [DeviceMappingName: Int]) -> DeviceMappingName? {
        let names = hostDevices
        return names.first { name in names.count { $0 == name } > available[name] ?? 0 }
    }

    /// The error for an operation that needs the memory of a VM with host devices.
    ///
    /// - Parameter consequence: Completes "it cannot …".
    public static func passthroughRefusal(of name: VMName, _ consequence: String) -> String {
        "\(name) uses PCI or USB passthrough, so it cannot \(consequence)."
    }

    /// The error for a live or quick migration of a VM with host devices.
    public static func migrationRefusal(ofPassthroughVM name: VMName) -> String {
        passthroughRefusal(of: name, "be migrated or saved while it runs")
            + " To restart it on another node, run `apus vm stop \(name)`, `apus vm move \(name)` and `apus vm start \(name)`."
    }
}

extension NodeFacts {
    /// Why the free devices of this node do not suffice for a VM, as a predicate whose subject is the node; nil if they do.
    public func deviceShortage(for definition: VMDefinition) -> String? {
        definition.missingDevice(among: freeDevices ?? [:]).map {
            "has \(freeDevices?[$0] ?? 0 > 0 ? "too few free devices" : "no free device") of mapping \($0)"
        }
    }
}

extension ClusterState {
    /// Why the mappings do not let a VM start on any node; nil if they do.
    ///
    /// - Parameter isReplicated: Whether another site owns or has owned the VM, so that its administrators can have changed it.
    public func deviceMappingProblem(of definition: VMDefinition, isReplicated: Bool) -> String? {
        guard definition.hasHostDevices else { return nil }
        for kind in DeviceKind.allCases {
            for name in definition.hostDevices(kind) {
                guard let mapping = deviceMappings?[name] else { return Self.unknownDeviceMapping(name) }
                guard mapping.kind == kind else {
                    return "Device mapping \(name) has \(mapping.kind.title) devices. List it in \(mapping.kind.rawValue)Devices."
                }
                if isReplicated, mapping.allowsReplicatedVMs != true {
                    return "\(definition.name) is replicated, and device mapping \(name) does not allow replicated VMs. "
                        + "See passthrough.md: Second site."
                }
            }
        }
        return nil
    }

    /// The error message for a device mapping that does not exist.
    public static func unknownDeviceMapping(_ name: DeviceMappingName) -> String {
        "Device mapping \(name) does not exist. See: apus device list"
    }
}

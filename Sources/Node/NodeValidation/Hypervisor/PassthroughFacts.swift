import ClusterModel
import ClusterRules
import NodeHost
import Validation

/// The mapped devices of a node, and what their passthrough depends on.
struct PassthroughFacts: Hashable, Sendable, Codable {
    /// The result of the check of one entry.
    struct Device: Hashable, Sendable, Codable {
        var address: String
        var fault: NodeFault?
        var warnings: [String] = []
    }

    var devices: [Device]
    /// Whether the node has a mapped PCI device, and VFIO would reject it for lack of interrupt remapping.
    var lacksInterruptRemapping = false
    /// The mappings that need power fencing, if the node has neither a BMC nor a watchdog.
    var unfencedMappings: [DeviceMappingName] = []
}

extension PassthroughFacts {
    /// Checks the devices. It blocks, and returns nil for a node without mapped devices.
    init?(_ reader: FactReader, of name: NodeName, in state: ClusterState?) {
        let configuration = DeviceConfiguration(state, on: name)
        guard let state, let node = state.node(named: name), !configuration.devices.isEmpty else { return nil }
        let root = DeviceScanner.hostRoot
        let scan = Result { try DeviceScanner(root: root, configuration: configuration).scan().map(\.device) }
        devices = configuration.devices.map { device in
            do {
                let check = DeviceCheck(of: device.entry, kind: device.kind, among: try scan.get())
                let isUnbound = device.kind == .pci && check.functions.contains { $0.driver != "vfio-pci" }
                let unbound = NodeFault(
                    .blocking, "has not bound \(device.address) to vfio-pci", remedy: "See: apus device show \(device.mapping)")
                return Device(address: device.address, fault: check.fault ?? (isUnbound ? unbound : nil), warnings: check.warnings)
            } catch {
                return Device(
                    address: device.address, fault: NodeFault(.blocking, "cannot list its devices (\(error))", remedy: "See: dmesg"))
            }
        }
        // The kernel puts IR- before the name of each remapped interrupt controller.
        lacksInterruptRemapping =
            configuration.devices.contains { $0.kind == .pci } && reader.optional(root + "/proc/interrupts")?.contains(" IR-") != true
            && reader.optionalLine(root + "/sys/module/vfio_iommu_type1/parameters/allow_unsafe_interrupts") != "Y"
        guard state.nodes.count > 1, state.fencingLevels(of: node.id).allSatisfy({ $0 == .reservations }) else { return }
        unfencedMappings = Set(configuration.devices.map(\.mapping)).filter { state.deviceMappings?[$0]?.needsPowerFencing == true }
            .sorted()
    }

    /// A problem is only a warning, because it affects only the VMs that use the devices.
    func findings(on node: NodeName) -> [ValidationFinding] {
        var findings: [ValidationFinding] = devices.flatMap { device -> [ValidationFinding] in
            if let fault = device.fault { return [.warning(.node(node), "\(node) \(fault.problem).", cure: fault.remedy)] }
            return [.pass(.node(node), (["\(node) can pass through \(device.address)."] + device.warnings).joined(separator: " "))]
        }
        if lacksInterruptRemapping {
            findings.append(
                .warning(
                    .node(node), "\(node) has no interrupt remapping, so VMs with PCI devices cannot start there.",
                    cure: "Enable interrupt remapping in the firmware, and remove intremap=off from the kernel command line."))
        }
        return findings
            + unfencedMappings.map {
                .warning(
                    .node(node), "\(node) has no BMC and no watchdog. If it fails, VMs with devices of mapping \($0) do not fail over.",
                    cure: "Configure a BMC or a watchdog. See passthrough.md: Storage adapters.")
            }
    }
}

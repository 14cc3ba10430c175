import ClusterAPI
import ClusterModel
import Lab
import NodeClient

@testable import ClusterTesting

extension StormOperation {
    /// The mapping `gpu` has two devices on each node. At most two VMs use it, so that both can fail over to any node.
    static let devices: [Self] = [
        Self("assign-device", when: \.canChangeDevices) { try await $0.toggleDevice() },
        Self("change-mapping") { try await $0.removeMappedDevice() },
    ]
}

extension VMModel {
    /// Whether the VM has a host device now or after its next start.
    var hasHostDevices: Bool { status?.machine.definition.hasHostDevices == true || status?.planned?.hasHostDevices == true }
}

extension StormCall {
    fileprivate var canChangeDevices: Bool { !vm.isReplicated && (vm.hasHostDevices || storm.vms.count(where: \.hasHostDevices) < 2) }

    fileprivate func toggleDevice() async throws {
        let isAdded = (vm.status?.planned ?? vm.status?.machine.definition)?.hasHostDevices != true
        // The change waits for the next start.
        if vm.isRunning { vm.allow([.stops, .reboots]) }
        try await apus("vm set \(vm) pciDevices=\(isAdded ? "gpu" : "none")") {
            ($0.planned ?? $0.machine.definition).hasHostDevices == isAdded
        }
        if vm.isRunning { try await apus("vm restart \(vm)") }
    }

    /// Removes a device that a VM may hold. The repair adds it again.
    fileprivate func removeMappedDevice() async throws {
        let device = pick(storm.mappedDevices)
        storm.repairs.append("device set gpu --add \(device)")
        try await apus("device set gpu --remove \(device)")
    }
}

extension OperationStorm {
    fileprivate var mappedDevices: [String] { lab.nodes.flatMap { ["\($0.name):0000:01:00.0", "\($0.name):0000:02:00.0"] } }

    func mapDevices() async throws {
        for node in lab.nodes { try await node.installDevices() }
        try await require("device add gpu \(mappedDevices.joined(separator: " "))")
    }

    /// Lists the devices that have two VMs or stay claimed without one, and the running VMs that lack their device.
    func deviceDifferences() async throws -> [String] {
        var found: [String] = []
        var holders: [String: VMName] = [:]
        for (name, status) in statuses {
            let (held, expected) = (status.devices ?? [], status.state == .stopped ? [] : status.machine.definition.hostDevices)
            if held.map(\.mapping) != expected { found.append("\(name) is \(status.state), and holds \(held)") }
            for device in held.map({ "\(status.owner?.rawValue ?? "-"):\($0.address)" }) {
                if let other = holders.updateValue(name, forKey: device) { throw Unexpected("\(name) and \(other) both hold \(device).") }
            }
        }
        let client = try sites.hq.client()
        let entries = try await client.call(Endpoints.deviceMappings).flatMap(\.entries)
        if entries.count != mappedDevices.count { found.append("the mapping has \(entries.map(\.entry))") }
        found += entries.filter { $0.vm != holders[$0.entry.description] || $0.fault != nil }.map { "the mapping reports \($0)" }
        for node in try await client.nodes() {
            let free = node.facts?.freeDevices?.values.first ?? 0
            let held = holders.keys.count { $0.hasPrefix("\(node.name):") }
            if free + held != 2 { found.append("\(node.name) has \(free) free devices, and its VMs hold \(held)") }
        }
        statistics.verified["devices", default: 0] += holders.count
        return found
    }
}

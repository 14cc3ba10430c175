import ClusterAPI
import ClusterModel
import ClusterRules
import Membership
import NodeContext
import NodeHost
import VMRuntime

/// Manages the device mappings for PCI and USB passthrough. Each node binds and assigns its own devices.
package struct DeviceMappingService: ClusterComponent {
    package let environment: NodeEnvironment
    package let context: ClusterContext
    private let machines: MachineService

    package init(environment: NodeEnvironment, context: ClusterContext, machines: MachineService) {
        (self.environment, self.context, self.machines) = (environment, context, machines)
    }

    /// The endpoints that this component handles.
    package static let routes: [Route<DeviceMappingService>] = [
        Route(Endpoints.deviceMappings) { service, _ in try await service.mappings() },
        Route(Endpoints.setDeviceMapping) { try await $0.setMapping($1.body, expecting: $1.revision) },
        Route(Endpoints.removeDeviceMapping) { try await $0.removeMapping($1.name()) },
    ]

    private func mappings() async throws(APIError) -> [DeviceMappingStatus] {
        let state = try await memberView().state
        guard let mappings = state.deviceMappings else { return [] }
        let (hosts, users) = (await hosts(), state.deviceMappingUsers)
        let nodes = try await machines.nodes()
        var holders: [DeviceEntry: VMName] = [:]
        for vm in users.isEmpty ? [] : try await machines.machines() {
            guard let owner = vm.owner else { continue }
            for device in vm.devices ?? [] { holders[DeviceEntry(node: owner, address: device.address)] = vm.machine.name }
        }
        return mappings.values.sorted { $0.name < $1.name }.map { mapping in
            let entries = mapping.entries.map { entry in
                var status = DeviceEntryStatus(entry: entry, vm: holders[DeviceEntry(node: entry.node, address: entry.address)])
                if let devices = hosts[entry.node]?.passthrough {
                    let check = DeviceCheck(of: entry, kind: mapping.kind, among: devices)
                    // Only the node knows whether the binding has failed.
                    status.fault = check.fault ?? nodes.first { $0.name == entry.node }?.facts?.condition?.deviceFaults?[entry.address]
                    status.warnings = check.warnings
                } else {
                    status.fault = NodeFault(.unknown, "does not report its devices", remedy: "See: apus device scan \(entry.node)")
                }
                if let first = mapping.entries.first, let expected = first.identity, let model = entry.identity, model != expected {
                    status.warnings.append("The device is model \(model), but \(first) is \(expected). Guests need drivers for both.")
                }
                return status
            }
            return DeviceMappingStatus(mapping: mapping, entries: entries, vms: users[mapping.name] ?? [])
        }
    }

    private func setMapping(_ request: DeviceMapping, expecting revision: Revision?) async throws(APIError) -> [DeviceMappingStatus] {
        if let problem = request.problem { throw error(.invalid, problem) }
        let state = try await openState()
        // A stored entry needs no check, so a mapping can be changed while one of its nodes is down.
        let stored = state.deviceMappings?[request.name]?.entries ?? []
        let added = request.entries.indices.filter { !stored.contains(request.entries[$0]) }
        let hosts = added.isEmpty ? [:] : await hosts()
        var mapping = request
        for index in added {
            mapping.entries[index].identity = try identity(of: request.entries[index], in: request, on: hosts, state)
        }
        if let problem = state.problem(setting: mapping) { throw error(.refused, problem) }
        try await change([.setDeviceMapping(mapping: mapping)], if: mapping.settingsKey.expecting(revision))
        return try await mappings()
    }

    /// Checks a new entry against the devices of its node.
    private func identity(
        of entry: DeviceEntry, in mapping: DeviceMapping, on hosts: [NodeName: NodeDevices], _ state: ClusterState
    ) throws(APIError) -> DeviceIdentity? {
        guard state.node(named: entry.node) != nil else { throw error(.notFound, "There is no node \(entry.node). See: apus node list") }
        guard let devices = hosts[entry.node]?.passthrough else {
            let cause = hosts[entry.node]?.problem ?? "See: apus node list"
            throw error(.refused, "Device \(entry) cannot be checked, because \(entry.node) does not report its devices. \(cause)")
        }
        let check = DeviceCheck(of: entry, kind: mapping.kind, among: devices)
        if let fault = check.fault { throw error(.refused, "\(entry.node) \(fault.problem). \(fault.remedy)") }
        let isMapped = state.deviceMappings?[mapping.name]?.entries(on: entry.node).contains { $0.address == entry.address } == true
        if !isMapped { try Requester.consent.require(check.losses(mapping: entry), on: node) }
        // A port and a serial number can select the same USB device.
        for other in (state.deviceMappings ?? [:]).values.filter({ $0.name != mapping.name }) + [mapping] {
            let rivals = other.entries(on: entry.node).filter { $0.address != entry.address }
            if rivals.contains(where: { check.functions.contains(where: $0.selects) }) {
                throw error(.refused, ClusterState.duplicateDevice(entry, in: other.name))
            }
        }
        return check.identity
    }

    private func removeMapping(_ name: DeviceMappingName) async throws(APIError) -> [DeviceMappingStatus] {
        guard try await openState().deviceMappings?[name] != nil else { throw error(.notFound, DeviceMapping.unknown(name)) }
        try await change(.removeDeviceMapping(name: name))
        return try await mappings()
    }

    private func hosts() async -> [NodeName: NodeDevices] {
        Dictionary(await DeviceService(environment: environment).devices().map { ($0.node, $0) }) { $1 }
    }
}

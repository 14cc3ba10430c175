import ClusterModel
import Foundation

/// The mapped devices of a node, their last check, and the VMs that hold them.
package struct DeviceAssignments: Sendable {
    /// The result of the check of one entry.
    package struct Check: Hashable, Sendable {
        package var functions: [DeviceScanner.Finding] = []
        package var fault: NodeFault?

        /// The files through which QEMU opens the device.
        package var files: [String] { functions.compactMap(\.file) }
    }

    /// The entries of the mappings.
    var mapped: [MappedDevice] = []
    /// By address. It also covers the entries that VMs still hold after their removal.
    var checks: [String: Check] = [:]
    var claims: [UUID: [MappedDevice]] = [:]

    /// The mapped entries, and the removed ones that a VM still holds.
    var entries: [MappedDevice] { mapped + claims.values.joined().filter { held in !mapped.contains { $0.address == held.address } } }

    /// The value of ``NodeFacts/freeDevices``.
    package var freeCounts: [DeviceMappingName: Int]? {
        let held = heldFunctions
        return mapped.isEmpty ? nil : Dictionary(mapped.map { ($0.mapping, isFree($0, besides: held) ? 1 : 0) }, uniquingKeysWith: +)
    }

    /// The value of ``NodeCondition/deviceFaults``.
    package var faults: [String: NodeFault]? {
        let faults = checks.compactMapValues(\.fault)
        return faults.isEmpty ? nil : faults
    }

    /// The entries that a VM holds, in the order of its definition.
    package func devices(of vm: UUID) -> [MappedDevice] { claims[vm] ?? [] }

    /// The last check of an entry; nil before the first one.
    package func check(of device: MappedDevice) -> Check? { checks[device.address] }

    /// The value of ``VMStatus/devices``.
    package func status(of vm: UUID) -> [AssignedDevice]? {
        claims[vm]?.map {
            AssignedDevice(mapping: $0.mapping, address: $0.address, isPresent: check(of: $0).map { $0.fault == nil } ?? true)
        }
    }

    /// The addresses of the held entries and of their functions. Two entries can select one device, such as by port and serial number.
    var heldFunctions: Set<String> { Set(claims.values.joined().flatMap(functions)) }

    func isFree(_ device: MappedDevice, besides held: Set<String>) -> Bool {
        check(of: device).map { $0.fault == nil } == true && held.isDisjoint(with: functions(of: device))
    }

    private func functions(of device: MappedDevice) -> [String] {
        [device.address] + (check(of: device)?.functions.map(\.device.address) ?? [])
    }

    /// Selects a device for each mapping name of a definition. The VM keeps the devices that it holds.
    ///
    /// - Parameter previous: The devices of the VM's last run on this node, which it gets again if they are free.
    /// - Throws: ``MissingDevice``.
    func select(for definition: VMDefinition, preferring previous: [MappedDevice]) throws(MissingDevice) -> [MappedDevice] {
        var (own, held, selected) = (devices(of: definition.id), heldFunctions, [MappedDevice]())
        let preferred = previous.compactMap { old in mapped.first { $0.address == old.address } }
        for kind in DeviceKind.allCases {
            for name in definition.hostDevices(kind) {
                if let index = own.firstIndex(where: { $0.mapping == name }) {
                    selected.append(own.remove(at: index))
                    continue
                }
                let candidates = (preferred + mapped).filter { $0.mapping == name && $0.kind == kind }
                guard let device = candidates.first(where: { isFree($0, besides: held) }) else {
                    throw MissingDevice(
                        mapping: name, isMapped: !candidates.isEmpty, fault: candidates.compactMap { check(of: $0)?.fault }.first)
                }
                selected.append(device)
                held.formUnion(functions(of: device))
            }
        }
        return selected
    }
}

/// A mapping of which a node has no free device.
package struct MissingDevice: Error {
    var mapping: DeviceMappingName
    var isMapped: Bool
    var fault: NodeFault?

    /// The cause and the remedy.
    package func message(for vm: VMName, on node: NodeName) -> String {
        let cause = "\(node) has no \(isMapped ? "free " : "")device of mapping \(mapping) for \(vm)."
        return fault.map { "\(cause) \(node) \($0.problem). \($0.remedy)" } ?? "\(cause) See: apus device show \(mapping)"
    }
}

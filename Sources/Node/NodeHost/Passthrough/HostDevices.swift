import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import NodeContext
import Synchronization

/// Checks the mapped devices of this node, binds them to `vfio-pci`, and assigns them to VMs (decision 0126).
package final class HostDevices: Sendable {
    private let binder: VFIOBinder
    private let logger: Logger
    private let gate = SerialGate()
    private let state = Mutex(DeviceAssignments())
    /// The blocking calls that have not returned. A hung driver then costs one thread, and not one for each check.
    private let pendingCalls = Mutex<Set<String>>([])

    package init(binder: VFIOBinder, logger: Logger) { (self.binder, self.logger) = (binder, logger) }

    /// The current assignments, and the result of the last check.
    package var assignments: DeviceAssignments { state.withLock { $0 } }

    // MARK: Checking and binding

    /// Checks the devices every 10 s, after a change of the mappings, and when a USB device is plugged or unplugged.
    package func run(on node: some NodeComponent) async {
        var (mappings, usbFiles, due) = ([DeviceMappingName: DeviceMapping]?.none, Set<String>(), ContinuousClock.now)
        for await _ in ticks(every: .seconds(1), startsNow: true) {
            guard let cluster = await node.registry.state else { continue }
            let files = Set(assignments.entries.contains { $0.kind == .usb } ? self.usbFiles : [])
            guard cluster.deviceMappings != mappings || files != usbFiles || .now >= due else { continue }
            (mappings, usbFiles, due) = (cluster.deviceMappings, files, .now + .seconds(10))
            await refresh(on: node)
        }
    }

    /// Applies the current cluster configuration. Without one, all bindings remain.
    package func refresh(on node: some NodeComponent) async {
        // A canceled request must not look like a driver that does not respond.
        await toItsEnd { [self] in
            await gate.run {
                if let cluster = await node.registry.state { await self.follow(DeviceConfiguration(cluster, on: node.node)) }
            }
        }
    }

    /// Checks each entry, binds the PCI functions that pass, and returns the functions that are neither mapped nor held.
    package func follow(_ configuration: DeviceConfiguration) async {
        // From here on, no VM can claim a removed entry.
        let entries = state.withLock {
            $0.mapped = configuration.devices
            return $0.entries
        }
        var checks: [String: DeviceAssignments.Check] = [:]
        do {
            let scanner = DeviceScanner(root: binder.root, configuration: configuration)
            let findings =
                entries.isEmpty
                ? [] : try await perform("the device scan") { try scanner.scan { device in entries.contains { $0.entry.selects(device) } } }
            for entry in entries { checks[entry.address] = await prepare(entry, among: findings) }
        } catch {
            // The functions remain, so that a running VM keeps its USB devices.
            let fault = NodeFault(.blocking, "cannot check its devices (\(error))", remedy: "See: dmesg")
            for entry in entries { checks[entry.address] = .init(functions: assignments.check(of: entry)?.functions ?? [], fault: fault) }
        }
        state.withLock { state in
            state.checks = checks
            // An earlier node service can have left a file to a user ID that another VM will get.
            let held = state.heldFunctions
            for device in state.mapped where state.isFree(device, besides: held) { returnFiles(of: device, in: state) }
        }
        for address in binder.bound where !entries.contains(where: { $0.address == address || address.hasPrefix($0.address + ".") }) {
            do { try await perform("the driver of \(address)") { [binder] in try binder.unbind(address) } } catch {
                logger.warning("failed to return a PCI device to the host", metadata: ["address": "\(address)", "error": "\(error)"])
            }
        }
    }

    private func prepare(_ device: MappedDevice, among findings: [DeviceScanner.Finding]) async -> DeviceAssignments.Check {
        let verdict = DeviceCheck(of: device.entry, kind: device.kind, among: findings.map(\.device))
        var check = DeviceAssignments.Check(functions: findings.filter { verdict.functions.contains($0.device) }, fault: verdict.fault)
        guard device.kind == .pci, check.fault == nil else { return check }
        do {
            for function in verdict.functions where function.driver != VFIOBinder.driver {
                try await binder.loadModules()
                try await perform("the driver of \(function.address)") { [binder] in try binder.bind(function.address) }
                logger.notice("bound a PCI device to vfio-pci", metadata: ["address": "\(function.address)"])
            }
        } catch { check.fault = NodeFault(.blocking, "cannot bind \(device.address) to vfio-pci (\(error))", remedy: "See: dmesg") }
        return check
    }

    private func perform<Value: Sendable>(_ subject: String, _ call: @escaping @Sendable () throws -> Value) async throws -> Value {
        let timeout = APIError(.timeout, "\(subject) does not respond")
        guard pendingCalls.withLock({ $0.insert(subject).inserted }) else { throw timeout }
        let result = try await runBlocking(within: .seconds(20)) { [self] () throws -> Value in
            defer { _ = pendingCalls.withLock { $0.remove(subject) } }
            return try call()
        }
        guard let result else { throw timeout }
        return result
    }

    /// The kernel gives a USB device a new number, and therefore a new file, whenever it is plugged in.
    private var usbFiles: [String] {
        let directory = binder.root + "/dev/bus/usb"
        return HostFacts.entries(of: directory).flatMap { bus in HostFacts.entries(of: "\(directory)/\(bus)").map { "\(bus)/\($0)" } }
    }

    // MARK: Assigning

    /// Why the VM cannot get its devices, according to the last check; nil if it can.
    package func obstacle(to definition: VMDefinition) -> MissingDevice? {
        do { _ = try assignments.select(for: definition, preferring: []) } catch { return error }
        return nil
    }

    /// Makes the VM hold exactly the devices that its definition needs, or changes nothing.
    ///
    /// - Parameter previous: The devices of the VM's last run on this node.
    @discardableResult
    package func claim(for definition: VMDefinition, preferring previous: [MappedDevice]) throws(MissingDevice) -> [MappedDevice] {
        try state.withLock { state throws(MissingDevice) in
            let devices = try state.select(for: definition, preferring: previous)
            assign(devices, to: definition.id, in: &state)
            return devices
        }
    }

    /// Records the devices of a QEMU process that an earlier node service started.
    package func adopt(_ devices: [MappedDevice], of vm: UUID) { state.withLock { assign(devices, to: vm, in: &$0) } }

    /// Frees the devices of a VM that has no QEMU process.
    package func release(_ vm: UUID) { adopt([], of: vm) }

    /// Lets the user of a VM open the files of a device that the VM holds.
    package func grant(_ files: [String], to user: UInt32) throws(APIError) {
        for file in files where chown(file, user, .max) != 0 {
            throw APIError(.failed, "Cannot change the owner of \(file): \(String(cString: strerror(errno))).")
        }
    }

    private func assign(_ devices: [MappedDevice], to vm: UUID, in state: inout DeviceAssignments) {
        for device in state.devices(of: vm) where !devices.contains(device) { returnFiles(of: device, in: state) }
        state.claims[vm] = devices.isEmpty ? nil : devices
    }

    private func returnFiles(of device: MappedDevice, in state: DeviceAssignments) {
        for file in state.check(of: device)?.files ?? [] where chown(file, geteuid(), .max) != 0 && errno != ENOENT {
            logger.error("failed to reset the owner of a device file", metadata: ["file": "\(file)", "errno": "\(errno)"])
        }
    }
}

import ClusterModel
import Foundation
import QEMU

/// What QEMU on this host can do: all of ``QEMUFacts``, and what the host itself adds.
@dynamicMemberLookup
package struct HostCapabilities: Sendable {
    /// The user of QEMU processes that run no VM of the cluster.
    package var machineUser: MachineUser
    /// Who gives each machine its own user.
    package let users: MachineUsers
    package let hypervisor: Hypervisor
    package let cpu: HostCPU

    package subscript<Value>(dynamicMember fact: KeyPath<QEMUFacts, Value>) -> Value { hypervisor.status.facts[keyPath: fact] }
    package var qemuVersion: String { self.version }

    /// The CPU that guests get on this host; nil while KVM is required and does not work.
    package var processor: NodeProcessor? {
        let status = hypervisor.status
        guard status.problem == nil else { return nil }
        return NodeProcessor(
            acceleration: status.facts.acceleration, vendor: cpu.vendor, models: status.facts.cpuModels, features: status.facts.cpuFeatures)
    }

    /// Whether QEMU may handle the page faults of the kernel, which a post-copy migration needs. See userfaultfd(2).
    ///
    /// The package gives only QEMU's group access to the device. QEMU before 8.0 needs the sysctl, which applies to all users.
    package var acceptsPostCopy: Bool {
        QEMURelease.version(qemuVersion, isAtLeast: [8, 0]) && machineUser.canReadAndWrite("/dev/userfaultfd")
            || HostFacts.line(of: "/proc/sys/vm/unprivileged_userfaultfd") == "1"
    }

    /// - Throws: When there is no machine user, or QEMU cannot be asked.
    package static func find(configuration: NodeSettings) async throws -> HostCapabilities {
        let user = try MachineUser(named: configuration.machineUser)
        let cpu = HostCPU(cpuinfo: try String(contentsOfFile: "/proc/cpuinfo", encoding: .utf8))
        let hypervisor = try await Hypervisor(
            Hypervisor.Host(
                acceleration: configuration.acceleration, allowsVhostNet: configuration.vhostNet, cpu: cpu, user: user,
                cache: configuration.directories.state + "/qemu-facts.json"))
        let users = MachineUsers(like: user, in: configuration.machineIDs)
        return HostCapabilities(machineUser: user, users: users, hypervisor: hypervisor, cpu: cpu)
    }

    /// Why this host's CPU cannot start a VM, as a message; nil if it can.
    ///
    /// Only features with a known spelling are checked. QEMU also accepts aliases and other CPU properties, and checks those itself.
    package func obstacle(toStarting definition: VMDefinition, on node: NodeName) -> String? {
        let status = hypervisor.status
        if let problem = status.problem { return "\(node) cannot use KVM: \(problem)." }
        let known = CPUFeatureCatalog.all.union(ProcessorLevel.v4.features).subtracting(status.facts.cpuFeatures)
        let missing = definition.requiredCPUFeatures.filter(known.contains)
        if !missing.isEmpty {
            return "\(node) lacks CPU features that \(definition.name) uses: \(abbreviatedList(missing)). To use only features that all "
                + "nodes share, run `apus vm set \(definition.name) cpu=best`."
        }
        if CPUGeneration.named(definition.cpuModel) != nil, !status.facts.cpuModels.contains(definition.cpuModel) {
            return "\(node) does not support the CPU model \(definition.cpuModel) of \(definition.name). To use a model that all nodes "
                + "support, run `apus vm set \(definition.name) cpu=best`."
        }
        if let needed = definition.addressBits, let bits = cpu.addressBits, bits < needed {
            return "\(node) has \(bits) physical address bits, and the memory of \(definition.name) needs \(needed)."
        }
        return nil
    }

    /// The settings of a network adapter that is hot-plugged into a running VM.
    package func adapterSettings(for process: MachineProcess) -> AdapterSettings {
        AdapterSettings(
            layout: process.layout, acceleration: process.acceleration, vhostNet: hypervisor.vhostNet,
            disabledFeatures: self.kernelNetworkFeatures)
    }
}

extension VMDefinition {
    /// That of an adapter, by its position.
    package func tap(_ index: Int) -> TapDevice { TapDevice(machine: id, adapter: interfacePorts[index]).inUse }
    /// By ``VMInterface/name``.
    package var taps: [String: String] { Dictionary(interfaces.enumerated().map { ($1.name, tap($0).name) }) { $1 } }
}

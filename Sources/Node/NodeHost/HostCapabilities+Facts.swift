import ClusterModel
import ClusterRules
import QEMU

extension HostCapabilities {
    /// The facts of a node that describe its host: QEMU, the CPU, memory, packages and networks.
    package func facts(
        of node: NodeName, memory: HostMemory, disks: [DiskID], machinesRunning: Int, networks: HostNetworks
    ) async -> NodeFacts {
        let allBridges = HostFacts.bridges()
        let bridges = allBridges.filter { !NetworkPlan.isOwn($0) }
        let delays = Dictionary(uniqueKeysWithValues: bridges.map { ($0, HostFacts.portDelaySeconds(of: $0)) }).compactMapValues(\.self)
        let unlinked = bridges.filter(HostFacts.hasLostUplink)
        let hypervisor = self.hypervisor.status
        let qemu = hypervisor.facts
        var facts = NodeFacts(
            node: node, apusVersion: ApusVersion.current, qemuVersion: qemu.version, acceleration: qemu.acceleration,
            accelerationEvidence: qemu.evidence, machineTypes: qemu.machineTypes, cpuModels: qemu.cpuModels,
            memoryTotalMiB: memory.total, memoryAvailableMiB: memory.available, bridges: bridges, disks: disks,
            machinesRunning: machinesRunning,
            acceptsPostCopy: acceptsPostCopy, bridgeDelays: delays.isEmpty ? nil : delays,
            unlinkedBridges: unlinked.isEmpty ? nil : unlinked, cpuFeatures: qemu.cpuFeatures, cpuVendor: cpu.vendor,
            memoryPromisedMiB: memory.promised)
        facts.missingPackages = HostFacts.missingPackages()
        facts.accelerationProblem = hypervisor.problem
        facts.memoryReclaimableMiB = memory.reclaimable
        facts.accelerations = hypervisor.isKVMWorking ? [.kvm, .tcg] : hypervisor.problem == nil ? [.tcg] : []
        facts.cpuAddressBits = cpu.addressBits
        facts.vhostNetProblem = hypervisor.isKVMWorking ? hypervisor.vhostNet.problem : nil
        facts.networks = await networks.reach()
        facts.bridgeFaults = networks.bridges.faults(of: allBridges)
        facts.bridgeMTUs = Dictionary(uniqueKeysWithValues: allBridges.map { ($0, HostFacts.mtu(ofBridge: $0)) }).compactMapValues(\.self)
        facts.reservedAddresses = networks.addresses.current
        for (name, reach) in facts.networks ?? [:] where reach.bridge.flatMap({ facts.bridgeFaults?[$0] })?.isOutage == true {
            facts.networks?[name]?.isUnlinked = true
        }
        return facts
    }
}

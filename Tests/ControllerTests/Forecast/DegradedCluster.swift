import ClusterModel
import Foundation
import SeededRandom
import TestSupport

/// A seeded cluster with faults. It holds the truth about its hosts, which the rules see only through ``facts(of:)``.
struct DegradedCluster {
    struct Host {
        var freeMiB: Int
        var reclaimableMiB = 0
        var freeDevices: [DeviceMappingName: Int] = [:]
        var disconnected: Set<DiskID> = []
        /// Volumes that are connected, but do not respond.
        var hanging: Set<DiskID> = []
        var faults: Set<Fault> = []

        func reaches(_ disk: DiskID) -> Bool { !disconnected.contains(disk) && !hanging.contains(disk) }
    }
    enum Fault: CaseIterable {
        case witness, bridge, uplink, kvm, cpuFeature, kernel, firmware, fullDisk, database, fenceNetwork
        case readOnly, missedOSD, bridgeDown, tap
        /// These hide facts.
        case untestedFence, olderVersion, slowAPI
    }

    static let volumes = [DiskID("naa.0002"), DiskID("naa.0003")]
    private static let kernel = "/srv/vmlinuz"
    static let adapters = DeviceMappingName(unchecked: "hba")

    var state = ClusterState()
    private(set) var hosts: [NodeID: Host] = [:]
    let hasReservations: Bool
    var random: SeededGenerator

    /// - Parameter hasNFS: Whether the first volume is on NFS.
    init(seed: UInt64, hasNFS: Bool = false) {
        random = SeededGenerator(seed: seed)
        hasReservations = !random.chance(200)
        let time = WallTime(milliseconds: 0)
        let nodes = (1...UInt16(2 + random.below(4))).map(TestNode.init)
        state.identity = ClusterIdentity(id: UUID(), name: ClusterName(unchecked: "office"), createdAt: time)
        state.level = ClusterCoding.version
        for disk in Self.volumes {
            state.disks[disk] = ClusterDisk(id: disk, use: .clusterSharedVolume(id: UUID(), label: disk.description), addedAt: time)
        }
        if hasNFS { state.backends = [Self.volumes[0]: .nfs(NFSFile(share: ShareName(unchecked: "nas"), name: "a.img"))] }
        if nodes.count.isMultiple(of: 2), !random.chance(100) {
            state.witness.witness = .disk(id: DiskID("naa.0001"))
            state.votes.witness = 1
        }
        for node in nodes {
            var member = ClusterNode(
                id: node.id, name: node.name, addresses: NodeAddresses(rings: [], migration: ""), presence: .up, joinedAt: time,
                certificate: CertificateFacts(serial: "", fingerprint: "", notAfter: time))
            if random.chance(400) { member.fenceDevice = FenceDevice(agent: "fence_ipmilan", options: [:]) }
            if random.chance(200) { member.watchdogSeconds = 10 }
            state.nodes[node.id] = member
            state.votes.nodes[node.id] = 1
            hosts[node.id] = Host(freeMiB: 1_024 << random.below(5))
            for _ in 0...random.below(5) { addVM(to: node, among: nodes) }
        }
        for _ in 0..<random.below(2 * nodes.count) { degrade(nodes[random.below(nodes.count)].id) }
        if random.chance(100) {
            state.nodes[n2.id]?.presence = .lost
            state.nodes[n2.id]?.isIsolated = true
        }
    }

    private mutating func addVM(to owner: TestNode, among nodes: [TestNode]) {
        let number = state.machines.count
        var definition = VMDefinition.sample(
            "vm\(number)", memoryMiB: 256 << random.below(4),
            firmware: random.pick([.uefi, .bios, .kernel(path: Self.kernel, initrd: nil, commandLine: "")]) ?? .bios)
        if random.chance(700), let mac = MACAddress("52:54:00:00:00:01") {
            definition.interfaces = [VMInterface(name: "lan", mac: mac, bridge: "br0")]
        }
        if random.chance(300) { definition.cpuFeatures = ["avx2"] }
        var (policy, planned) = (MachinePolicy(), VMDefinition?.none)
        switch random.below(16) {
        case 0: definition.onCrash = .stop
        case 1: policy.startsByItself = false
        case 2: policy.possibleOwners = [owner.name, nodes[random.below(nodes.count)].name]
        case 3: policy.preferredOwners = [nodes[random.below(nodes.count)].name]
        case 4, 5: policy.apart = "apart"
        case 6: policy.priority = .high
        case 7:
            planned = definition
            planned?.cpuFeatures = ["avx2"]
            planned?.memoryMiB *= 2
        default: break
        }
        let slot = OwnershipSlot(disk: Self.volumes[random.below(2)], index: number)
        var vm = ClusterMachine(
            machine: VirtualMachine(definition: definition, extents: [:], firmwareVariables: nil, ownershipSlot: slot), owner: owner.id,
            epoch: 1, desired: random.chance(100) ? .stopped : .running, policy: policy)
        vm.planned = planned
        state.machines[vm.name] = vm
    }

    /// Gives most VMs dynamic memory, and makes most of the free memory of each host reclaimable instead.
    mutating func addDynamicMemory() {
        for name in state.machines.keys.sorted() where random.chance(800) {
            guard var vm = state.machines[name] else { continue }
            vm.machine.definition.minMemoryMiB = 128
            vm.planned?.minMemoryMiB = 128
            let sizeMiB = vm.machine.definition.memoryMiB
            if random.chance(800) { vm.balloon = BalloonRecord(memoryMiB: sizeMiB, startupMiB: 128 + random.below(sizeMiB / 2)) }
            state.machines[name] = vm
        }
        for (id, host) in hosts {
            hosts[id]?.freeMiB = host.freeMiB / 8
            hosts[id]?.reclaimableMiB = host.freeMiB / 2
        }
    }

    /// Gives each host up to two free GPUs and storage adapters, and half of the VMs one or two of them.
    mutating func addHostDevices() {
        let names = [DeviceMappingName(unchecked: "gpu"), Self.adapters]
        for name in names {
            let mapping = DeviceMapping(name: name, kind: .pci, needsPowerFencing: name == Self.adapters)
            state.deviceMappings = (state.deviceMappings ?? [:]).merging([name: mapping]) { $1 }
            for id in hosts.keys.sorted() { hosts[id]?.freeDevices[name] = random.below(3) }
        }
        for name in state.machines.keys.sorted() where random.chance(500) {
            let devices = (0...random.below(2)).map { _ in names[random.below(2)] }
            state.machines[name]?.machine.definition.pciDevices = devices
            state.machines[name]?.planned?.pciDevices = devices
        }
    }

    private mutating func degrade(_ node: NodeID) {
        let (disk, fault) = (Self.volumes[random.below(2)], Fault.allCases[random.below(Fault.allCases.count)])
        switch random.below(20) {
        case 0:
            hosts[node]?.disconnected = Set(Self.volumes)
            hosts[node]?.faults.insert(.witness)
        case 1: hosts[node]?.disconnected.insert(disk)
        case 2: hosts[node]?.hanging.insert(disk)
        case 3: state.nodes[node]?.service = .paused
        case 4: state.nodes[node]?.quarantinedAt = WallTime(milliseconds: 0)
        default: hosts[node]?.faults.insert(fault)
        }
    }

    func has(_ fault: Fault, _ node: NodeID) -> Bool { hosts[node]?.faults.contains(fault) == true }

    /// What a node reports.
    func facts(of id: NodeID) -> NodeFacts? {
        guard let host = hosts[id], let node = state.nodes[id], node.presence == .up else { return nil }
        var facts = NodeFacts(
            node: node.name, apusVersion: "1", qemuVersion: "7", acceleration: .kvm, accelerationEvidence: "", machineTypes: ["pc-q35-7.2"],
            cpuModels: ["Nehalem"], memoryTotalMiB: 32_768, memoryAvailableMiB: host.freeMiB, bridges: has(.bridge, id) ? [] : ["br0"],
            disks: Self.volumes.filter { !host.disconnected.contains($0) }, machinesRunning: 0, acceptsPostCopy: true,
            unlinkedBridges: has(.uplink, id) ? ["br0"] : nil, cpuFeatures: has(.cpuFeature, id) ? [] : ["avx2"])
        if host.reclaimableMiB > 0 { facts.memoryReclaimableMiB = host.reclaimableMiB }
        if !host.freeDevices.isEmpty { facts.freeDevices = host.freeDevices }
        if has(.kvm, id) { facts.accelerationProblem = "no device" }
        guard !has(.olderVersion, id) else { return facts }
        if has(.bridgeDown, id) { facts.bridgeFaults = ["br0": BridgeFault(.down)] }
        var condition = NodeCondition()
        condition.volumes = Self.volumes.map { disk in
            let access: VolumeCondition.Access = hasReservations && state.backends?[disk] == nil ? .registered : .unreserved
            return VolumeCondition(disk: disk, label: disk.description, access: host.reaches(disk) ? access : .failed)
        }
        if has(.readOnly, id) { condition.volumes[0].writeFault = NodeFault(.blocking, "cannot write", remedy: "") }
        if has(.missedOSD, id) { condition.volumes[1].osdFault = NodeFault(.degraded, "cannot reach osd.1", remedy: "") }
        if has(.tap, id) { condition.facilityFaults = [HostFacility.tap.rawValue: NodeFault(.blocking, "cannot open tun", remedy: "")] }
        condition.hasWitnessAccess = !has(.witness, id)
        condition.systemDiskProblem = has(.fullDisk, id) ? "has a full system disk" : nil
        condition.storesConfiguration = !has(.database, id)
        condition.missingFiles = (has(.kernel, id) ? [Self.kernel] : []) + (has(.firmware, id) ? [FirmwarePath.uefi] : [])
        for other in state.nodes.values where other.fenceDevice != nil && !has(.untestedFence, id) {
            condition.fenceDevices[other.name.rawValue] = !has(.fenceNetwork, id)
        }
        facts.condition = condition
        return facts
    }

    /// Whether the log of a partition opens. A database on a full disk sometimes still works.
    mutating func hasQuorum(_ partition: [NodeID]) -> Bool {
        let fullDiskVotes = random.chance(500)
        let votes = partition.count { !has(.database, $0) && (fullDiskVotes || !has(.fullDisk, $0)) }
        let witness = partition.contains { !has(.witness, $0) } ? state.votes.witness : 0
        return 2 * (votes + witness) > hosts.count + state.votes.witness
    }

    /// Why a VM that runs does not work on its owner.
    func impairment(of vm: ClusterMachine) -> VMForecast.Cause? {
        if has(.missedOSD, vm.owner), vm.machine.ownershipSlot.disk == Self.volumes[1] { return .storage }
        return (has(.uplink, vm.owner) || has(.bridgeDown, vm.owner)) && !vm.machine.definition.interfaces.isEmpty ? .network : nil
    }

    /// Starts a VM on its owner after a failover, without asking the placement rules.
    ///
    /// - Returns: Whether it runs.
    mutating func start(_ vm: ClusterMachine) -> Bool {
        let definition = vm.planned ?? vm.machine.definition
        var fatal: Set<Fault> = [.kvm, .fullDisk]
        if !definition.interfaces.isEmpty { fatal.formUnion([.bridge, .tap]) }
        if vm.machine.ownershipSlot.disk == Self.volumes[0] { fatal.insert(.readOnly) }
        if definition.cpuFeatures != nil { fatal.insert(.cpuFeature) }
        if definition.firmware != .bios { fatal.insert(definition.firmware == .uefi ? .firmware : .kernel) }
        var neededMiB = definition.memoryMiB
        if let record = vm.balloon, record.memoryMiB == neededMiB {
            neededMiB = min(definition.committedMiB(assignedMiB: record.startupMiB), neededMiB)
        }
        guard let host = hosts[vm.owner], state.nodes[vm.owner]?.presence == .up, vm.desired == .running, definition.onCrash != .stop,
            host.faults.isDisjoint(with: fatal), host.reaches(vm.machine.ownershipSlot.disk),
            host.freeMiB + host.reclaimableMiB >= neededMiB
        else { return false }
        var free = host.freeDevices
        for name in definition.hostDevices { free[name, default: 0] -= 1 }
        guard free.values.allSatisfy({ $0 >= 0 }) else { return false }
        hosts[vm.owner]?.freeDevices = free
        hosts[vm.owner]?.freeMiB -= neededMiB
        return true
    }
}

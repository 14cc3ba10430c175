import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import Testing

/// Three nodes run `vm1` to `vm3` on node1. `vm1` and `vm2` have a device of `gpu`, which has two devices on node1 and one on node2.
@Suite("PCI and USB passthrough")
struct PassthroughRulesTests {
    private static let gpu = DeviceMappingName(unchecked: "gpu")
    private let one = StateFixture.id(1)
    private let two = StateFixture.id(2)
    private let three = StateFixture.id(3)
    private let first = VMName(unchecked: "vm1")
    private let second = VMName(unchecked: "vm2")
    private let plain = VMName(unchecked: "vm3")
    private let now = WallTime(milliseconds: 0)
    private var cluster: ProtectedCluster
    private var state: ClusterState { cluster.state }

    init() throws {
        cluster = try ProtectedCluster(nodes: 3, vms: 3)
        cluster.state.level = ClusterCoding.oldestSupportedLevel
        try cluster.commit(.setDeviceMapping(mapping: Self.mapping()))
        for name in [first, second] { cluster.state.machines[name]?.machine.definition.pciDevices = [Self.gpu] }
        cluster.facts[one]?.freeDevices = [Self.gpu: 0]
        cluster.facts[two]?.freeDevices = [Self.gpu: 1]
    }

    private static func mapping(
        _ entries: [String] = ["node1:0000:01:00", "node1:0000:02:00", "node2:0000:01:00"], named name: DeviceMappingName = gpu,
        classCode: UInt32 = 0x03_0200
    ) throws -> DeviceMapping {
        let entries = try entries.map { text in
            var entry = try #require(DeviceEntry(text))
            entry.identity = DeviceIdentity(vendor: 1, product: 2, classCode: classCode)
            return entry
        }
        return DeviceMapping(name: name, kind: entries.first.flatMap { DeviceKind(address: $0.address) } ?? .pci, entries: entries)
    }

    /// An event for each code of this subject.
    static func events() throws -> [ClusterEvent] {
        var tests = try Self()
        let other = try mapping([], named: DeviceMappingName(unchecked: "other"))
        try run([.setDeviceMapping(mapping: other), .removeDeviceMapping(name: other.name)], &tests.cluster.state)
        try tests.fencePartly()
        return tests.state.history
    }

    private mutating func fencePartly() throws {
        try cluster.commit(.setDeviceMapping(mapping: Self.mapping(classCode: 0x01_0802)))
        try cluster.commit(.nodeDown(node: one, presence: .lost, reason: "It left."))
        #expect(state.needsPartialFence(one))
        try cluster.commit(.recordPartialFence(node: one, reason: "Its key was removed.", loss: state.nodes[one]?.lossIndex))
    }

    private func rejection(of mapping: DeviceMapping) -> String { state.rejection(of: .setDeviceMapping(mapping: mapping)) }

    private func vm(_ name: VMName) throws -> ClusterMachine { try #require(state.machines[name]) }

    // MARK: The log

    @Test("A cluster that does not use passthrough stores nothing new")
    func level() throws {
        let mapping = try Self.mapping()
        let stored = String(decoding: try ClusterCoding.bytes(of: ProtectedCluster().state), as: UTF8.self)
        #expect(!stored.contains("Devices") && !stored.contains("deviceMappings") && !stored.contains("usb"))
        #expect(try ClusterCoding.state(from: ClusterCoding.bytes(of: state)) == state)
        #expect(ClusterBackup(of: state)?.deviceMappings == [mapping])
    }

    @Test("Invalid mappings are rejected with their cause")
    func invalidMappings() throws {
        let other = DeviceMappingName(unchecked: "other")
        #expect(try rejection(of: Self.mapping(["node3:0000:01:00"], named: other)) == "accepted")
        #expect(try rejection(of: Self.mapping(["node2:0000:01:00.1"], named: other)).contains("already belongs to device mapping gpu"))
        #expect(try rejection(of: Self.mapping(["node2:1-2", "node2:1-2.3"], named: other)) == "accepted")
        #expect(try rejection(of: Self.mapping(["node2:1-2", "node2:1-2"], named: other)).contains("twice"))
        #expect(try rejection(of: Self.mapping(["node3:0000:01:00", "node3:1-2"])).contains("not a valid PCI address"))
        #expect(try rejection(of: Self.mapping(["node9:0000:01:00"])).contains("no node node9"))
        #expect(try rejection(of: Self.mapping(["node1:1-2"])).contains("must keep PCI devices"))
        var mixed = try Self.mapping()
        mixed.entries[1].identity?.classCode = 0x02_0000
        #expect(rejection(of: mixed).contains("different device classes"))
        mixed.entries[1].identity = nil
        #expect(rejection(of: mixed).contains("has not been checked"))
    }

    @Test("A mapping cannot be removed while a VM names it, now or at its next start")
    mutating func removal() throws {
        #expect(state.rejection(of: .removeDeviceMapping(name: Self.gpu)).contains("because vm1, vm2 use it"))
        let planned = try vm(second).machine.definition
        cluster.state.machines[second]?.planned = planned
        for name in [first, second] { cluster.state.machines[name]?.machine.definition.pciDevices = nil }
        #expect(state.rejection(of: .removeDeviceMapping(name: Self.gpu)).contains("because vm2 uses it"))
        cluster.state.machines[second]?.planned = nil
        try cluster.commit(.removeDeviceMapping(name: Self.gpu))
        #expect(state.deviceMappings == nil)
    }

    @Test("A start needs mappings that exist, have the right kind, and allow a VM from another site")
    mutating func starts() throws {
        #expect(state.rejection(of: .startMachine(machine: first)) == "accepted")
        var definition = try vm(plain).machine.definition
        definition.usbDevices = [Self.gpu]
        #expect(state.assignmentProblem(in: definition, replacing: nil)?.contains("List it in pciDevices") == true)
        definition.usbDevices = [DeviceMappingName(unchecked: "key")]
        #expect(state.assignmentProblem(in: definition, replacing: nil)?.contains("key does not exist") == true)
        #expect(state.assignmentProblem(in: definition, replacing: definition) == nil)
        cluster.state.machines[plain]?.planned = definition
        #expect(state.rejection(of: .startMachine(machine: plain)).contains("key does not exist"))

        cluster.state.machines[first]?.replication = ReplicationState(
            site: StateFixture.uuid(70), role: .primary, generation: 1, settings: ReplicationSettings())
        #expect(try state.deviceMappingProblem(of: vm(first)) == nil)
        cluster.state.machines[first]?.replication?.generation = 2
        #expect(try state.deviceMappingProblem(of: vm(first))?.contains("does not allow replicated VMs") == true)
        cluster.state.deviceMappings?[Self.gpu]?.allowsReplicatedVMs = true
        #expect(try state.deviceMappingProblem(of: vm(first)) == nil)
        #expect(try !TestCopy.definition(of: vm(first).machine.definition, named: plain, id: StateFixture.uuid(71)).hasHostDevices)
    }

    @Test("An eviction removes the devices of the node")
    mutating func eviction() throws {
        try cluster.commit(.nodeDown(node: two, presence: .stopped, reason: "It was stopped."))
        cluster.state.votes.nodes[two] = 0
        try cluster.commit(.evictNode(node: two, reason: "Retired."))
        #expect(state.deviceMappings?[Self.gpu]?.entries.map(\.node.rawValue) == ["node1", "node1"])
    }

    @Test("USB devices change at once if the controller stays, and PCI devices at the next start")
    func changes() throws {
        func change(_ current: VMDefinition, isSaved: Bool = false, _ edit: (inout VMDefinition) -> Void) -> DefinitionChange {
            var wanted = current
            edit(&wanted)
            return DefinitionChange(from: current, to: wanted, plugs: PluggablePlaces(disks: 0..<8, interfaces: 0..<4), isSaved: isSaved)
        }
        let bare = try vm(plain).machine.definition
        let withController = try #require(change(bare) { $0.usb = true }.later)
        #expect(withController.hardware != bare.hardware)
        #expect(change(bare) { $0.usbDevices = [Self.gpu] }.now == bare)
        #expect(change(withController) { $0.pciDevices = [Self.gpu] }.now == withController)
        #expect(change(withController, isSaved: true) { $0.usbDevices = [Self.gpu] }.now == withController)
        let plugged = change(withController) { $0.usbDevices = [Self.gpu, Self.gpu] }
        #expect(plugged.now.usbDevices == [Self.gpu, Self.gpu] && plugged.later == nil)
        #expect(change(plugged.now) { $0.usbDevices = nil }.now == withController)
        #expect(change(plugged.now) { ($0.usb, $0.usbDevices) = (nil, nil) }.now == plugged.now)
    }

    // MARK: Failover

    @Test("Two VMs never count the same free device")
    mutating func forecast() {
        let vms = state.failoverForecast(facts: cluster.facts, at: now).machines
        #expect(vms[first]?.destination?.rawValue == "node2" && vms[plain]?.outcome == .restarts)
        #expect(vms[second]?.outcome == .down && vms[second]?.cause == .device)
        #expect(vms[second]?.reason?.contains("node2 has no free device of mapping gpu") == true)
        #expect(cluster.assess().report.problems.contains { $0.machines == [second] && $0.remedy.contains("apus device list") })
    }

    @Test("A larger VM without devices does not take the memory of the only node that has a device")
    mutating func order() throws {
        cluster.state.machines[plain]?.machine.definition.memoryMiB = 1_024
        cluster.facts[two]?.memoryAvailableMiB = 1_300
        cluster.facts[three]?.memoryAvailableMiB = 1_200
        let placement = try place([vm(first), vm(plain)], on: cluster.facts.filter { $0.key != one })
        #expect(placement.nodes == [first: two, plain: three])
    }

    @Test("Placement uses each device once, and leaves a VM only if no node has its devices", arguments: [(40, 5, 50), (8_000, 64, 1)])
    func placements(vmCount: Int, nodeCount: Int, seeds: Int) throws {
        let names = (0..<3).map { DeviceMappingName(unchecked: "m\($0)") }
        let template = try #require(cluster.facts[two])
        var leftCount = 0
        for seed in 0..<seeds {
            var random = SeededGenerator(seed: UInt64(seed))
            var nodes: [NodeID: NodeFacts] = [:]
            for number in 1...nodeCount {
                var facts = template
                facts.freeDevices = Dictionary(uniqueKeysWithValues: names.map { ($0, random.below(3)) })
                nodes[StateFixture.id(UInt16(number))] = facts
            }
            let vms = (0..<vmCount).map { number in
                var machine = StateFixture.machine("vm\(number)")
                if random.chance(500) { machine.definition.pciDevices = (0...random.below(2)).map { _ in names[random.below(3)] } }
                return ClusterMachine(machine: machine, owner: one, epoch: 1, desired: random.chance(100) ? .stopped : .running)
            }
            let placement = place(vms, on: nodes)
            var free = nodes.mapValues { $0.freeDevices ?? [:] }
            for vm in vms where vm.desired == .running {
                guard let node = placement.nodes[vm.name] else { continue }
                for name in vm.machine.definition.hostDevices { free[node]?[name, default: 0] -= 1 }
            }
            #expect(free.values.allSatisfy { $0.values.allSatisfy { $0 >= 0 } }, "seed \(seed)")
            let left = vms.filter { placement.nodes[$0.name] == nil }
            let fitting = left.filter { vm in
                vm.desired == .stopped || free.values.contains { vm.machine.definition.missingDevice(among: $0) == nil }
            }
            #expect(fitting.isEmpty, "seed \(seed)")
            leftCount += left.count
        }
        #expect(leftCount > seeds)
    }

    @Test("Reservations release every VM except those with a storage adapter")
    mutating func partialFence() throws {
        #expect(!state.needsPowerFence(one))
        let planned = try vm(second).machine.definition
        cluster.state.machines[second]?.planned = planned
        cluster.state.machines[second]?.machine.definition.pciDevices = nil
        try fencePartly()
        #expect(state.needsPowerFence(one) && !state.needsPowerFence(two))
        #expect(state.history.last?.sentence.hasSuffix("powered off or reset: vm1, vm2.") == true)
        let duties = FailoverDuties(in: state, at: now)
        #expect(duties.orphans.map(\.name) == [plain] && duties.waiting.map(\.name) == [first, second])
        let failover = ClusterCommand.changeOwner(change: OwnerChange(machine: first, from: one, to: two, epoch: 2, cause: .failover))
        #expect(state.rejection(of: failover) == "\(CommandRejection.nodeMayStillWrite(StateFixture.newNode(1).name))")
        #expect(try rejection(of: Self.mapping([])).contains("Power fencing cannot be disabled"))
        try cluster.commit(.confirmNodeOff(node: one, reason: ""))
        #expect(state.rejection(of: failover) == "accepted")
    }

    @Test("A VM with a storage adapter is protected only with a BMC or a watchdog")
    mutating func fencingForecast() throws {
        try cluster.commit(.setDeviceMapping(mapping: Self.mapping(classCode: 0x0c_0400)))
        var vms = state.failoverForecast(facts: cluster.facts, at: now).machines
        #expect(vms[first]?.cause == .fencing && vms[first]?.reason?.contains("storage adapter") == true && vms[plain]?.cause == nil)
        let notes = try state.passthroughNotes(for: vm(first).machine.definition, policy: nil, facts: cluster.facts)
        #expect(notes.contains { $0.contains("cannot fail over from node1, node2 without a BMC or a watchdog") })
        cluster.state.nodes[one]?.watchdogSeconds = 10
        vms = state.failoverForecast(facts: cluster.facts, at: now).machines
        #expect(vms[first]?.outcome == .restarts)
    }

    // MARK: Drains

    @Test("A drain lists the VMs that it must shut down, and needs consent")
    mutating func drain() throws {
        func obstacle(_ cluster: ProtectedCluster, restartsVMs: Bool = false) -> String? {
            cluster.state.obstacle(
                toDraining: StateFixture.id(1), running: Set(cluster.state.machines.keys), facts: cluster.facts, restartsVMs: restartsVMs)
        }
        #expect(state.drainActions(on: one, facts: cluster.facts) == [first: .restart(on: NodeName(unchecked: "node2")), second: .stop])
        #expect(obstacle(cluster)?.contains("vm1 restarts on node2, vm2 stays off.") == true)
        #expect(obstacle(cluster, restartsVMs: true) == nil)

        // node2 still reports the device of the VM that it has just received as free.
        cluster.state.machines[first]?.owner = two
        #expect(state.drainActions(on: one, facts: cluster.facts) == [second: .stop])

        var policy = MachinePolicy(departure: .stop)
        policy.savesOnDrain = true
        cluster.state.machines[second]?.policy = policy
        #expect(obstacle(cluster) == nil)
        let node = try #require(state.nodes[one])
        #expect(try !vm(second).isSavedByDrain(of: node))
        cluster.state.machines[second]?.isPaused = true
        #expect(obstacle(cluster, restartsVMs: true)?.contains("vm2 is paused") == true)
    }

    @Test("A VM with devices neither returns after a drain nor fails back")
    mutating func noReturn() throws {
        cluster.state.nodes[one]?.service = .draining
        for name in [first, plain] {
            try cluster.commit(.changeOwner(change: OwnerChange(machine: name, from: one, to: two, epoch: 2, cause: .migration)))
            cluster.state.machines[name]?.policy = MachinePolicy(preferredOwners: [NodeName(unchecked: "node3")], failback: .always)
        }
        #expect(try vm(first).drainedFrom == nil && vm(plain).drainedFrom == one)
        #expect(try [first, plain].map { try failback(of: vm($0), in: state, well: [three], hour: 1)?.rawValue } == [nil, "node3"])
    }

    @Test("A drain that restarts a VM with devices records no migration")
    mutating func restartEvent() throws {
        cluster.state.level = ClusterState.safeDefaultsLevel
        cluster.state.nodes[one]?.service = .draining
        for name in [first, plain] {
            cluster.state.machines[name]?.desired = .running
            try cluster.commit(.changeOwner(change: OwnerChange(machine: name, from: one, to: two, epoch: 2, cause: .migration)))
        }
        let events = state.history.suffix(2)
        #expect(events.map(\.code) == [EventCode.vmReassigned.rawValue, EventCode.vmMigrated.rawValue])
        #expect(events.first?.sentence.hasSuffix("which starts it again.") == true)
    }

    // MARK: Reports

    @Test("The notes state the limits of a VM before it is saved")
    func notes() throws {
        var definition = try vm(first).machine.definition
        func notes() -> String { state.passthroughNotes(for: definition, policy: nil, facts: cluster.facts).joined(separator: " ") }
        #expect(notes().contains("cannot be migrated") && notes().contains("restarts it on a node") && notes().contains("node1, node2"))
        definition.pciDevices = [Self.gpu, Self.gpu]
        #expect(notes().contains("only node1 has its devices") && !notes().contains("restarts it"))
        definition.pciDevices?.append(Self.gpu)
        #expect(notes().contains("No node can start vm1"))
        definition.pciDevices = nil
        #expect(notes().isEmpty)
    }

    @Test("A faulty device is a warning, and critical if a running VM lacks it")
    mutating func problems() {
        let faults = ["0000:01:00": NodeFault(.blocking, "cannot pass through the device", remedy: "Connect it.")]
        for node in [one, two] { cluster.facts[node]?.condition?.deviceFaults = faults }
        let problems = cluster.assess().report.problems.filter { $0.kind == .device }
        #expect(problems.map(\.severity) == [.critical, .warning] && problems.map(\.machines) == [[first, second], []])
    }
}

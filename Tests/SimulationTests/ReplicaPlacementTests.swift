import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import Simulation
import Testing

@Suite("Placement of a site failover")
struct ReplicaPlacementTests {
    /// A cluster whose VMs are replicas, with the host-only networks `net0` to `net2`.
    private struct Site {
        var state: ClusterState
        var facts: [NodeID: NodeFacts]

        init(nodes: Int, replicas: Int, seed: UInt64) {
            var cluster = GeneratedCluster(nodes: nodes, machines: replicas, seed: seed)
            let replication = ReplicationState(site: UUID(), role: .replica, generation: 1, settings: .init())
            for name in cluster.state.machines.keys {
                cluster.state.machines[name]?.desired = .stopped
                cluster.state.machines[name]?.replication = replication
            }
            (state, facts) = (cluster.state, cluster.facts)
            let networks = (0..<3).map { ClusterNetwork(name: NetworkName(unchecked: "net\($0)"), uplink: nil) }
            state.machineNetworks = Dictionary(uniqueKeysWithValues: networks.map { ($0.name, $0) })
            for id in facts.keys {
                facts[id]?.networks = Dictionary(uniqueKeysWithValues: networks.map { ($0.name.rawValue, NetworkReach(bridge: "b")) })
                facts[id]?.condition?.volumes = [VolumeCondition(disk: DiskID("naa.1"), label: "csv1", access: .registered)]
            }
        }

        /// All replicas are on the first node, and have no policy.
        init(freeMiB: [Int], replicaMiB: [Int]) {
            self.init(nodes: freeMiB.count, replicas: replicaMiB.count, seed: 0)
            let ids = ids
            for (id, free) in zip(ids, freeMiB) { facts[id]?.memoryAvailableMiB = free }
            for (number, memory) in replicaMiB.enumerated() {
                change(number) { ($0.owner, $0.policy, $0.machine.definition.memoryMiB) = (ids[0], nil, memory) }
            }
        }

        mutating func change(_ number: Int, _ body: (inout ClusterMachine) -> Void) {
            guard var entry = state.machines[vmName(number)] else { return }
            body(&entry)
            state.machines[entry.name] = entry
        }

        mutating func connect(_ number: Int, to network: Int) {
            change(number) {
                var adapter = $0.machine.definition.interfaces[0]
                adapter.network = NetworkName(unchecked: "net\(network)")
                $0.machine.definition.interfaces.append(adapter)
            }
        }

        var ids: [NodeID] { state.nodes.keys.sorted() }
        var replicas: [ClusterMachine] { state.machines.values.filter(\.isStandby).sorted { $0.name < $1.name } }
        var placement: ReplicaPlacement { state.replicaPlacement(of: replicas, facts: facts) }
        var nodes: [String?] { replicas.map { placement.nodes[$0.name]?.rawValue } }
        var forecast: [ProtectionStatus.State?] {
            replicas.map { state.siteFailoverForecast(facts: facts, freeBytes: [:])[$0.machine.definition.id]?.state }
        }
    }

    @Test("Replicas stay on their owner while they fit there with QEMU's own memory")
    func memory() {
        #expect(Site(freeMiB: [2_200, 9_000], replicaMiB: [1_024, 1_024]).nodes == ["n1", "n1"])
        #expect(Site(freeMiB: [2_048, 9_000], replicaMiB: [1_024, 1_024]).nodes == ["n1", "n2"])
        var site = Site(freeMiB: [2_200], replicaMiB: [1_024, 1_024])
        site.change(0) { $0.machine.definition.disks = [VMDisk(name: "root", byteCount: 4 << 40, isThin: true)] }
        #expect(site.forecast == [.protected, .unprotected])
    }

    @Test("The dependency of an important VM gets memory before a larger VM")
    func startOrder() {
        var site = Site(freeMiB: [3_300], replicaMiB: [2_048, 1_024, 1_024])
        site.change(1) {
            $0.policy = MachinePolicy(priority: .high)
            $0.policy?.startAfter = [vmName(2)]
        }
        #expect(site.nodes == [nil, "n1", "n1"])
        let alone = site.state.replicaPlacement(of: [site.replicas[1]], facts: site.facts)
        #expect(site.state.startWarnings(about: site.replicas[1], in: alone) == ["vm1 starts without its dependency vm2."])
    }

    @Test("A failover powers off a test copy only if that helps, and a test never does", arguments: [0, 1_000, 3_000])
    func testCopies(freeMiB: Int) {
        var site = Site(freeMiB: [freeMiB], replicaMiB: [2_048, 1_536])
        site.change(1) {
            $0.replication?.role = .test
            $0.desired = .running
        }
        #expect(site.placement.displacedCopies == (freeMiB == 1_000 ? [vmName(1)] : []))
        #expect(site.placement.problems.isEmpty == (freeMiB > 0))
        #expect(site.state.testPlacement(of: site.replicas, facts: site.facts, checksFailover: true).problems.isEmpty == (freeMiB == 3_000))
    }

    @Test("VMs that host-only networks connect share a node, also after an interruption")
    func hostOnlyNetworks() {
        var site = Site(freeMiB: [2_500, 4_000], replicaMiB: [1_024, 1_024, 1_024])
        for (number, network) in [(0, 0), (1, 1), (2, 0), (2, 1)] { site.connect(number, to: network) }
        #expect(site.nodes == ["n2", "n2", "n2"])
        let second = site.ids[1]
        site.change(0) {
            ($0.owner, $0.desired, $0.policy) = (second, .running, MachinePolicy(possibleOwners: [NodeName(unchecked: "n2")]))
            $0.replication?.role = .primary
        }
        #expect(site.nodes == ["n2", "n2"])
    }

    @Test(
        "A known obstacle fails the plan, the test and the forecast",
        arguments: ["bridge", "trunk", "CPU", "/vmlinuz", "csv1", "paused", "down"])
    func obstacles(cause: String) {
        var site = Site(freeMiB: [4_000], replicaMiB: [1_024])
        site.connect(0, to: 0)
        site.change(0) {
            $0.machine.definition.firmware = .kernel(path: "/vmlinuz", initrd: nil, commandLine: "")
            $0.machine.definition.interfaces[1].vlans = VLANRange.covering([20])
        }
        #expect(site.forecast == [.protected])
        let node = site.ids[0]
        switch cause {
        case "bridge": site.facts[node]?.bridges = []
        case "trunk": site.facts[node]?.networks?["net0"]?.lacksTrunks = true
        case "CPU": site.facts[node]?.cpuModels = []
        case "/vmlinuz": site.facts[node]?.condition?.missingFiles = [cause]
        case "csv1": site.facts[node]?.condition?.volumes[0].access = .failed
        case "paused": site.state.nodes[node]?.service = .paused
        default: site.state.nodes[node]?.presence = .stopped
        }
        let test = site.state.testPlacement(of: site.replicas, facts: site.facts, checksFailover: true)
        #expect(site.placement.problems[vmName(0)]?.contains(cause) == true)
        #expect(test.nodes.isEmpty && test.problems[vmName(0)]?.contains(cause) == true)
        #expect(site.forecast == [.unprotected])
        let forced = site.state.testPlacement(of: site.replicas, facts: site.facts, checksFailover: false)
        #expect(forced.problems.isEmpty == ["bridge", "trunk"].contains(cause))
    }

    @Test("The write test of the owner decides the forecast, and only a read-only volume blocks the failover")
    func writeFaults() {
        var site = Site(freeMiB: [4_000], replicaMiB: [1_024])
        let (node, vm) = (site.ids[0], site.replicas[0])
        func report(_ severity: NodeFault.Severity) {
            site.facts[node]?.condition?.volumes[0].writeFault = NodeFault(severity, "cannot write", remedy: "Repair it.")
        }
        #expect(site.forecast == [.protected])
        report(.unknown)
        #expect(site.nodes == ["n1"] && site.forecast == [.unknown])
        #expect(site.state.startWarnings(about: vm, in: site.placement) == ["vm0 might not start. n1 cannot write. Repair it."])
        report(.degraded)
        #expect(site.nodes == ["n1"] && site.forecast == [.unprotected])
        #expect(site.state.startWarnings(about: vm, in: site.placement) == ["vm0 might not work. n1 cannot write. Repair it."])
        report(.blocking)
        #expect(site.nodes == [nil] && site.forecast == [.unprotected])
        #expect(site.placement.problems[vm.name]?.contains("n1 owns the VM and cannot write to the volume csv1.") == true)
    }

    @Test("An unknown fact neither blocks a failover nor counts as protection")
    func unknownFacts() {
        var site = Site(freeMiB: [4_000], replicaMiB: [1_024])
        let node = site.ids[0]
        site.facts[node]?.condition = nil
        #expect(site.nodes == ["n1"] && site.forecast == [.unknown])
        site.facts = [:]
        #expect(site.nodes == ["n1"] && site.forecast == [.unknown])
    }

    @Test("The VMs share the free space of a volume, and one that lacks it does not fail over")
    func volumeSpace() {
        var site = Site(freeMiB: [4_000], replicaMiB: [1_024, 1_024, 1_024])
        var space = FailoverSpace()
        let sizes: [UInt64] = [4 << 40, 4 << 40, 1 << 40]
        for (number, size) in sizes.enumerated() { space.needed[vmName(number)] = [DiskID("naa.1"): size] }
        let vms = site.replicas
        #expect(site.state.replicaPlacement(of: vms, facts: site.facts, space: space).lackingSpace.isEmpty)
        space.free[DiskID("naa.1")] = 6 << 40
        let placement = site.state.replicaPlacement(of: vms, facts: site.facts, space: space)
        #expect(placement.nodes.count == 2 && placement.lackingSpace == [vmName(1)])
        #expect(placement.problems[vmName(1)]?.contains("--commit") == true)

        // A switch to another point needs the space too.
        site.change(1) {
            $0.replication?.role = .primary
            $0.uncommittedFailover = UncommittedFailover(restoring: UUID())
        }
        let switched = site.state.replicaPlacement(of: vms, facts: site.facts, space: space)
        #expect(switched.lackingSpace == [vmName(1)] && switched.nodes.count == 2)
    }

    @Test("A volume without its failover reserve endangers thick disks, and a full one thin disks", arguments: [false, true])
    func fullVolume(isThin: Bool) {
        var site = Site(freeMiB: [4_000], replicaMiB: [1_024])
        let extent = Extent(disk: DiskID("naa.1"), byteOffset: 0, byteCount: 16 << 20)
        site.state.level = ClusterState.recoveryLevel
        site.change(0) {
            $0.machine.definition.disks = [VMDisk(name: "root", byteCount: 4 << 40, isThin: isThin)]
            $0.machine.extents = ["root": extent, VirtualMachine.journalName: extent]
        }
        func forecast(free: UInt64) -> ProtectionStatus.State? {
            site.state.siteFailoverForecast(facts: site.facts, freeBytes: [extent.disk: free]).values.first?.state
        }
        #expect(forecast(free: 5 << 40) == .protected)
        #expect(forecast(free: 1 << 40) == .protected)
        #expect(forecast(free: 0) == (isThin ? .unknown : .unprotected))
    }

    @Test("A VM that stays stopped takes no memory from the others")
    func stoppedVM() {
        let site = Site(freeMiB: [1_500], replicaMiB: [1_024, 1_024])
        #expect(site.state.replicaPlacement(of: site.replicas, facts: site.facts).problems.count == 1)
        #expect(site.state.replicaPlacement(of: site.replicas, facts: site.facts, leavingStopped: [vmName(0)]).problems.isEmpty)
    }

    @Test("A repeated failover selects promoted VMs, but no other primaries")
    func repetition() {
        let site = Site(freeMiB: [0], replicaMiB: [1_024])
        var entry = site.replicas[0]
        func isSelected(peer: ReplicationRole? = nil) -> Bool { site.state.repeatsFailover(of: entry, peer: peer) }
        entry.replication?.role = .primary
        entry.replication?.generation = 2
        #expect(!isSelected())
        entry.replication?.isFailoverRepeatable = true
        #expect(isSelected())
        entry.replication?.isFailoverRepeatable = false
        entry.uncommittedFailover = UncommittedFailover(restoring: UUID())
        #expect(isSelected(peer: .superseded))
        #expect(!isSelected(peer: .replica))
    }

    @Test("The name of a test copy is unused, and fits into the partition table")
    func copyNames() {
        var site = Site(freeMiB: [0], replicaMiB: [1_024])
        let (template, long) = (site.replicas[0], String(repeating: "a", count: 30))
        site.state.machines[VMName(unchecked: "erp-test")] = template
        let definitions = ["erp", "erp-test", long + "1", long + "2"].map { name in
            var definition = template.machine.definition
            (definition.name, definition.disks) = (VMName(unchecked: name), [VMDisk(name: "root", byteCount: 1 << 20)])
            return definition
        }
        let expected = ["erp-test2", "erp-test-test", "\(long.prefix(26))-test", "\(long.prefix(25))-test2"]
        #expect(TestCopy.names(for: definitions, in: site.state).map(\.rawValue) == expected)
    }

    @Test("Each placed VM passes the checks of its node, in any start order", arguments: UInt64(0)..<40)
    func startsSucceed(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let count = seed == 0 ? 1_000 : 30
        var site = Site(nodes: seed == 0 ? 32 : 1 + random.below(5), replicas: count, seed: seed)
        for id in site.ids { site.facts[id]?.memoryAvailableMiB /= 1 + random.below(4) }
        for _ in 0..<8 { site.connect(random.below(count), to: random.below(3)) }
        let (placement, replicas) = (site.placement, site.replicas.shuffled(using: &random))
        #expect(placement == site.state.replicaPlacement(of: replicas, facts: site.facts))
        #expect(!placement.nodes.isEmpty && placement.nodes.count + placement.problems.count == count)
        var segments: [NetworkName: Set<NodeName>] = [:]
        for vm in replicas where placement.problems[vm.name] == nil {
            let id = try #require(placement.nodes[vm.name].flatMap { site.state.node(named: $0)?.id })
            let node = try #require(site.facts[id])
            let (definition, owners) = (vm.machine.definition, vm.policy?.possibleOwners ?? [])
            #expect(node.memoryAvailableMiB >= definition.memoryMiB)
            #expect(definition.interfaces.allSatisfy { node.lack(for: $0) == nil })
            #expect(owners.isEmpty || owners.contains(node.node))
            site.facts[id]?.memoryAvailableMiB -= definition.hostMemoryMiB
            for network in definition.interfaces.compactMap(\.network) { segments[network, default: []].insert(node.node) }
        }
        #expect(segments.values.allSatisfy { $0.count == 1 })
    }
}

private func vmName(_ number: Int) -> VMName { VMName(unchecked: "vm\(number)") }

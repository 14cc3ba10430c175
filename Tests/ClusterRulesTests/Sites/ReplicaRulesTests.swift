import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import Testing

@Suite("Admission and mapping of replicas")
struct ReplicaRulesTests {
    private var state: ClusterState
    private var site = PeerSite(
        id: StateFixture.uuid(99), name: SiteName(unchecked: "hq"),
        grant: SiteGrant(quotaBytes: 4 << 30, networks: ["br0": "lan", "br1": "br7"], volumes: ["fast": "csv2"]))
    private var remote = StateFixture.machine("web").definition
    private var mapping: ReplicaMapping { ReplicaMapping(from: site, in: state, directories: NodeDirectories()) }

    init() throws {
        state = try StateFixture.cluster(nodes: 3)
        state.sites = SiteSettings()
        state.sites?.peers[site.name] = site
        let lan = NetworkName(unchecked: "lan")
        state.machineNetworks = [lan: ClusterNetwork(name: lan, uplink: "eth0", vlan: 20)]
    }

    @discardableResult
    private mutating func add(
        _ name: String, _ number: Int, _ role: ReplicationRole?, on owner: NodeID = StateFixture.id(1)
    ) -> ClusterMachine {
        var vm = ClusterMachine(machine: StateFixture.machine(name, number: number), owner: owner, epoch: 1, desired: .stopped)
        vm.replication = role.map { ReplicationState(site: site.id, role: $0, generation: 2, settings: ReplicationSettings()) }
        state.machines[vm.name] = vm
        return vm
    }

    @Test("A peer can write only to its own replica, with a current generation")
    mutating func admission() {
        for role in [nil] + ReplicationRole.allCases {
            let vm = add("web", 7, role)
            #expect(vm.isBackedUpByPlans == (role == nil || role == .primary))
            for peer in [site.id, StateFixture.uuid(98)] {
                for generation: UInt64 in 1...3 {
                    let isAccepted = (try? ReplicaAdmission.check(vm, from: peer, generation: generation)) != nil
                    #expect(isAccepted == (role == .replica && peer == site.id && generation >= 2))
                }
            }
        }
    }

    @Test("A peer cannot make a permanent replica temporary")
    mutating func temporary() throws {
        var vm = add("web", 7, .replica)
        let temporary = ReplicationSettings(isTemporary: true)
        #expect(throws: ReplicaRejection.self) { try ReplicaAdmission.check(temporary, for: vm) }
        vm.replication?.settings = temporary
        for settings in [temporary, ReplicationSettings()] { try ReplicaAdmission.check(settings, for: vm) }
    }

    @Test("Only replicas are reassigned from a node that was shut down")
    mutating func stoppedOwner() {
        let replica = add("web", 7, .replica)
        add("own", 8, .primary)
        state.nodes[replica.owner]?.presence = .stopped
        #expect(FailoverDuties(in: state, at: StateFixture.place().time).orphans == [replica])
    }

    @Test("Journal growth never exceeds the quota, and is rejected only if it does not fit", arguments: UInt64(0)..<20)
    mutating func quota(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        var vm = add("web", 7, .replica)
        add("own", 8, .primary)
        var used: UInt64 = 1 << 30
        for _ in 0..<60 {
            let (minimum, preferred) = (UInt64(1 + random.below(200 << 20)), UInt64(random.below(1 << 30)))
            guard let size = try? ReplicaAdmission.allowance(minimum: minimum, preferred: preferred, for: site.id, in: state) else {
                #expect(used + minimum > site.grant.quotaBytes)
                continue
            }
            vm.machine = vm.machine.adding([
                VirtualMachine.journalName: Extent(disk: StateFixture.dataDisk, byteOffset: used, byteCount: size)
            ])
            state.machines[vm.name] = vm
            used += size
            #expect(size >= minimum && size.isMultiple(of: 1 << 20) && used <= site.grant.quotaBytes)
        }
        #expect(vm.withoutLooseRoom == vm.machine)
    }

    @Test("A truncated journal keeps the fewest extents that hold its content", arguments: UInt64(0)..<20)
    mutating func truncation(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var vm = add("web", 7, .replica)
        let journal = VirtualMachine.journalName
        for number: UInt64 in 10..<15 {
            let extent = Extent(disk: StateFixture.dataDisk, byteOffset: number << 30, byteCount: UInt64(1 + random.below(99)) << 20)
            vm.machine = vm.machine.adding([journal: extent])
        }
        let (before, extents) = (vm.machine, vm.machine.extents(of: journal))
        let limit = before.room(of: journal) - extents[4].byteCount
        #expect(JournalSpace.truncating(before, to: limit + 1) == nil)
        let size = UInt64(1 + random.below(Int(limit)))
        vm.machine = try #require(JournalSpace.truncating(before, to: size))
        #expect(Set(vm.machine.namedExtents) == Set(before.namedExtents))
        let freed = vm.withoutLooseRoom
        #expect(freed.moves == nil && freed.room(of: journal) >= size && extents.starts(with: freed.extents(of: journal)))
        #expect(JournalSpace.truncating(freed, to: size) == nil)
    }

    @Test("Only disks that replication detached, and that no point needs, are freed")
    mutating func obsoleteDisks() {
        for role in [nil] + ReplicationRole.allCases {
            var vm = add("web", 7, role)
            vm.machine.detached = ["own", "needed", "expired"].map { VMDisk(name: $0, byteCount: 1 << 20) }
            for demotions: UInt64? in [nil, 1] {
                vm.demotions = demotions
                let expected: Set<String> = role == .replica && demotions == nil ? ["own", "expired"] : ["expired"]
                #expect(JournalSpace.obsoleteDisks(of: vm, retired: ["root", "needed", "expired"], needed: ["needed"]) == expected)
            }
        }
    }

    @Test("A pinned point is copied in advance only if the quota and the volume have twice its size")
    mutating func pinnedCopy() {
        let vm = add("web", 7, .replica)
        #expect(JournalSpace.allowsCopy(of: ["root"], in: vm, freeBytes: 2 << 30, state: state))
        #expect(!JournalSpace.allowsCopy(of: ["root"], in: vm, freeBytes: 1 << 30, state: state))
        state.sites?.peers[site.name]?.grant.quotaBytes = 2 << 30
        #expect(!JournalSpace.allowsCopy(of: ["root"], in: vm, freeBytes: 2 << 30, state: state))
    }

    @Test("Replicas are spread evenly, and leave only a node that accepts no VMs")
    mutating func placement() throws {
        for number in 1...9 {
            add("vm\(number)", number, .replica, on: try #require(ReplicaAdmission.node(for: StateFixture.uuid(number), in: state)))
        }
        #expect(state.nodes.keys.map { state.machines(ownedBy: $0).count } == [3, 3, 3])
        state.nodes[StateFixture.id(2)]?.service = .draining
        for vm in state.machines.values {
            #expect((ReplicaAdmission.node(for: vm.machine.definition.id, in: state) == vm.owner) == (vm.owner != StateFixture.id(2)))
        }
    }

    @Test("A replica uses only granted networks, VLANs and volumes")
    mutating func resources() throws {
        remote.interfaces = [VMInterface(name: "net0", mac: try #require(MACAddress("52:54:00:00:00:01")), bridge: "br0")]
        let links: [String: String?] = ["br0": "network:lan", "br1": "br7", "br7": nil, "network:lan": nil]
        for (link, expected) in links {
            remote.interfaces[0].link = link
            #expect((try? mapping.definition(for: remote, images: [:]))?.interfaces[0].link == expected)
        }
        remote.interfaces[0].link = "network:br0"
        for vlan in [20, 21] {
            remote.interfaces[0].vlans = VLANRange.covering([vlan])
            #expect(((try? mapping.definition(for: remote, images: [:])) != nil) == (vlan == 20))
        }
        #expect(try mapping.volume(for: "fast") == "csv2")
        #expect(throws: ReplicaRejection.self) { try mapping.volume(for: "csv2") }
    }

    @Test("A replica boots host files only from the kernel directory", arguments: ["kernels/a", "kernels/../a", "kernels2/a", "a"])
    mutating func kernel(path: String) {
        remote.firmware = .kernel(path: "/var/lib/apus/kernels/linux", initrd: "/var/lib/apus/" + path, commandLine: "")
        #expect(((try? mapping.definition(for: remote, images: [:])) != nil) == (path == "kernels/a"))
    }

    @Test("A name conflict rejects a new replica, and an existing replica keeps its name")
    mutating func names() throws {
        add("web", 8, nil)
        #expect(throws: ReplicaRejection.self) { try mapping.definition(for: remote, images: [:]) }
        add("before", 7, .replica)
        #expect(try mapping.definition(for: remote, images: [:]).name.rawValue == "before")
    }

    @Test("The start order refers only to VMs of the same peer")
    mutating func startOrder() {
        var policy = MachinePolicy(priority: .high, possibleOwners: [NodeName(unchecked: "far")])
        policy.startAfter = [add("db", 8, .replica).name, add("own", 9, nil).name, VMName(unchecked: "missing")]
        let mapped = mapping.policy(for: policy, current: nil)
        #expect(mapped.startAfter?.map(\.rawValue) == ["db"] && mapped.priority == .high && mapped.possibleOwners.isEmpty)
    }

    @Test("Each period as a primary changes the demotion count once")
    func demotions() throws {
        var site = try TwoSiteWorld.site(isReplica: true)
        let move = StateFixture.uuid(1)
        let changes: [ReplicationChange] = [
            .failOver(generation: 1), .supersede(generation: 3), .failBack, .acquire(generation: 4, starts: true), .beginMove(id: move),
            .release(handover: SiteHandover(move: move, point: move, starts: true)),
        ]
        let counts = try changes.map { change in
            try site.commit(change)
            return site.state.machine(withID: TwoSiteWorld.vm)?.demotions
        }
        #expect(counts == [nil, 1, 1, 1, 1, 2])
    }
}

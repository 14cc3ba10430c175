import ClusterModel
import ClusterRules
import TestSupport
import Testing

extension NodeFacts {
    /// These facts with access to the volume and the witness of ``StateFixture``.
    var healthy: NodeFacts {
        var facts = self
        facts.disks = [StateFixture.dataDisk]
        facts.condition = NodeCondition()
        facts.condition?.volumes = [VolumeCondition(disk: StateFixture.dataDisk, label: "data", access: .registered)]
        facts.condition?.hasWitnessAccess = true
        return facts
    }
}

/// The VM `web` runs on node1 of two nodes with a witness.
@Suite("Failover forecast")
struct ForecastTests {
    private let owner = StateFixture.id(1)
    private let standby = StateFixture.id(2)
    private let web = VMName(unchecked: "web")
    private let now = WallTime(milliseconds: 0)
    private let state: ClusterState
    private let facts = NodeFacts.sample("node2", totalMiB: 4_096, freeMiB: 520, bridges: ["br0"], acceptsPostCopy: false).healthy

    init() throws {
        var (state, machine) = (try StateFixture.cluster(nodes: 2), StateFixture.machine("web"))
        machine.definition.firmware = .kernel(path: "/srv/vmlinuz", initrd: nil, commandLine: "")
        machine.definition.interfaces = [VMInterface(name: "lan", mac: try #require(MACAddress("52:54:00:00:00:01")), bridge: "br0")]
        state.machines[machine.name] = ClusterMachine(machine: machine, owner: StateFixture.id(1), epoch: 1, desired: .running)
        state.level = ClusterCoding.version
        self.state = state
    }

    private func expect(
        _ outcome: VMForecast.Outcome, _ cause: VMForecast.Cause?, _ text: String? = nil, sourceLocation: SourceLocation = #_sourceLocation,
        after change: (inout ClusterState, inout NodeFacts?) -> Void
    ) {
        var (state, other) = (state, Optional(facts))
        change(&state, &other)
        let facts = other.map { [standby: $0] } ?? [:]
        let vm = state.failoverForecast(facts: facts, at: now).machines[web]
        #expect(vm?.outcome == outcome && vm?.cause == cause, "\(String(describing: vm))", sourceLocation: sourceLocation)
        #expect(vm == state.forecast(failureOf: [owner], facts: facts, at: now).machines.first, sourceLocation: sourceLocation)
        if let text { #expect(vm?.reason?.contains(text) == true, "\(vm?.reason ?? "")", sourceLocation: sourceLocation) }
    }

    @Test("A VM on Ceph is protected only if the standby node is known to be able to fence")
    func cephFencing() {
        func report(_ reading: BackendReading?) -> (inout ClusterState, inout NodeFacts?) -> Void {
            { state, facts in
                state.backends = [StateFixture.dataDisk: CephFixture.backend]
                facts?.condition?.volumes[0].backend = reading?.condition(of: CephFixture.backend)
            }
        }
        expect(.restarts, nil, after: report(CephFixture.reading()))
        expect(.down, .fencing, "blocklist permission", after: report(CephFixture.reading(mayBlocklist: false)))
        expect(.unknown, .unknown, "inactive", after: report(CephFixture.reading { $0.statistics?.inactiveGroups = 1 }))
        expect(.unknown, .unknown, "unreachable", after: report(.failed("Timeout.")))
        expect(.unknown, .unknown, "has not checked", after: report(nil))
    }

    @Test("Each fault of the standby node has its own cause")
    func faults() {
        expect(.restarts, nil) { _, _ in }
        expect(.down, .storage, "node2 cannot access the volume data") { $1?.condition?.volumes[0].access = .failed }
        expect(.down, .quorum, "access the witness") { $1?.condition?.hasWitnessAccess = false }
        expect(.down, .quorum, "node2 cannot store") { $1?.condition?.storesConfiguration = false }
        expect(.down, .systemDisk, "node2 has a full") { $1?.condition?.systemDiskProblem = "has a full system disk" }
        expect(.down, .incompatible, "node2 lacks the file /srv/vmlinuz") { $1?.condition?.missingFiles = ["/srv/vmlinuz"] }
        expect(.down, .incompatible, "KVM") { $1?.accelerationProblem = "no device" }
        expect(.restarts, .network, "uplink of br0 on node2") { $1?.unlinkedBridges = ["br0"] }
    }

    @Test("A drained node is not reported as a memory shortage")
    func drained() {
        var state = state
        state.nodes[standby]?.service = .paused
        let forecast = state.failoverForecast(facts: [standby: facts], at: now)
        #expect(forecast.machines[web]?.cause == .noNode)
        #expect(forecast.shortages.map(\.reason) == ["No node is available to run VMs. node2 is paused."])
    }

    @Test("The forecast uses the crash policy and the pending changes of the VM")
    func settings() {
        expect(.down, .policy, "onCrash=stop") { state, _ in state.machines[web]?.machine.definition.onCrash = .stop }
        var larger = state.machines[web]?.machine.definition
        larger?.memoryMiB = 1_024
        expect(.down, .capacity, "needs 1024 MiB") { state, _ in state.machines[web]?.planned = larger }
    }

    @Test("Without reservations, a failover needs a tested fence device or a watchdog")
    func fencing() {
        expect(.down, .fencing, "no fence device") { $1?.condition?.volumes[0].access = .unreserved }
        expect(.restarts, nil) {
            $0.nodes[owner]?.watchdogSeconds = 30
            $1?.condition?.volumes[0].access = .unreserved
        }
        let cases: [(Bool?, VMForecast.Outcome, VMForecast.Cause?)] = [
            (true, .restarts, nil), (false, .down, .fencing), (nil, .unknown, .unknown),
        ]
        for (test, outcome, cause) in cases {
            expect(outcome, cause) {
                $0.nodes[owner]?.fenceDevice = FenceDevice(agent: "fence_ipmilan", options: [:])
                $1?.condition?.volumes[0].access = .unreserved
                $1?.condition?.fenceDevices["node1"] = test
            }
        }
    }

    @Test("A volume that does not respond on one of two remaining nodes does not prevent fencing")
    func hangingVolume() throws {
        var (three, hanging) = (try StateFixture.cluster(nodes: 3), facts)
        (three.machines, three.level) = (state.machines, state.level)
        hanging.node = NodeName(unchecked: "node3")
        hanging.condition?.volumes[0].access = .failed
        let forecast = three.failoverForecast(facts: [standby: facts, StateFixture.id(3): hanging], at: now)
        #expect(forecast.machines[web]?.destination == facts.node)
    }

    @Test("An unknown fact makes the forecast unknown, but does not block the failover")
    func unknownFacts() {
        let gaps: [(inout NodeCondition?) -> Void] = [
            { $0 = nil }, { $0?.volumes = [] }, { $0?.volumes[0].access = .pending }, { $0?.missingFiles = nil },
            { $0?.hasWitnessAccess = nil },
        ]
        for gap in gaps {
            var facts = facts
            gap(&facts.condition)
            expect(.unknown, .unknown) { $1 = facts }
            #expect(NewOwners(of: Array(state.machines.values), in: state, on: [standby: facts]).changes.joined().map(\.to) == [standby])
        }
        expect(.unknown, .unknown) { $1 = nil }
    }

    @Test("An isolated node can take over with the witness, so the VM is not said to stay down")
    func isolated() {
        expect(.unknown, .unknown, "isolated partition (node2)") {
            $0.nodes[standby]?.presence = .lost
            $0.nodes[standby]?.isIsolated = true
            $1 = nil
        }
    }

    @Test("Without quorum, a VM keeps running only if its node can write the storage heartbeat")
    func withoutLease() {
        var facts = facts
        facts.condition?.hasWitnessAccess = false
        #expect(state.forecast(failureOf: [standby], facts: [owner: facts], at: now).machines.map(\.outcome) == [.stays])
        facts.condition?.volumes[0].access = .failed
        #expect(state.forecast(failureOf: [standby], facts: [owner: facts], at: now).machines.map(\.outcome) == [.pauses])
    }

    @Test("The cache follows each change at once, and a small change of free memory after a minute")
    func cache() {
        var (cache, state, facts) = (ForecastCache(), state, facts)
        func cause(atSecond second: Int64) -> VMForecast.Cause? {
            cache.forecast(of: state, facts: [standby: facts], at: WallTime(milliseconds: second * 1_000)).machines[web]?.cause
        }
        #expect(cause(atSecond: 0) == nil)
        facts.memoryAvailableMiB = 500
        #expect(cause(atSecond: 59) == nil)
        #expect(cause(atSecond: 60) == .capacity)
        facts.condition?.volumes[0].access = .failed
        #expect(cause(atSecond: 61) == .storage)
        state.nodes[standby]?.service = .paused
        #expect(cause(atSecond: 62) == .noNode)
    }
}

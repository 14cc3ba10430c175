import ClusterModel
import ClusterRules
import Foundation
import TestSupport
import Testing

/// Goal: an administrator can say beforehand where machines go, and none goes where it cannot run.
@Suite("Placement")
struct PlacementTests {
    private static let ids = (1...3).compactMap { NodeID(rawValue: $0) }

    private func machine(_ name: String, _ memory: Int, _ desired: DesiredState = .running, bridge: String = "br0") throws -> ClusterMachine
    {
        let mac = try #require(MACAddress("52:54:00:00:00:01"))
        let definition = VMDefinition.sample(name, memoryMiB: memory, interfaces: [VMInterface(name: "lan", mac: mac, bridge: bridge)])
        let machine = VirtualMachine.sample(definition)
        return ClusterMachine(machine: machine, owner: Self.ids[0], epoch: 1, desired: desired)
    }

    private func nodes(_ free: [Int], bridges: [String] = ["br0"]) -> [NodeID: NodeFacts] {
        Dictionary(
            uniqueKeysWithValues: zip(Self.ids, free).map { id, free in
                let facts = NodeFacts.sample("n\(id)", totalMiB: free, freeMiB: free, bridges: bridges)
                return (id, facts)
            })
    }

    private func places(_ placement: Placement) -> [String: Int] {
        Dictionary(uniqueKeysWithValues: placement.nodes.map { ($0.key.rawValue, Int($0.value.rawValue)) })
    }

    @Test("The largest first, each to the node that has the most memory free then")
    func spread() throws {
        let machines = try [machine("small", 1_000), machine("large", 6_000), machine("middle", 3_000)]
        #expect(places(place(machines, on: nodes([8_000, 7_000]))) == ["large": 1, "middle": 2, "small": 2])
        #expect(
            places(place(machines.reversed(), on: nodes([8_000, 7_000]))) == ["large": 1, "middle": 2, "small": 2], "whatever their order")
    }

    @Test("One that fits nowhere is left, with the reason, and takes nothing from the others")
    func full() throws {
        let placement = try place([machine("huge", 9_000), machine("small", 1_000)], on: nodes([2_000, 1_500]))
        #expect(places(placement) == ["small": 1])
        #expect(
            placement.left.map { "\($0): \($1)" } == [
                "huge: n1 has 2000 MiB of free memory, but the VM needs 9000 MiB; n2 has 1500 MiB of free memory, but the VM needs 9000 MiB."
            ])
    }

    @Test("Only where its bridge is; one that is not to run gets an owner in any case")
    func lacks() throws {
        let placement = try place(
            [machine("web", 100, bridge: "dmz"), machine("idle", 9_000, .stopped, bridge: "dmz")], on: nodes([1_000]))
        #expect(places(placement) == ["idle": 1])
        #expect(placement.left.values.first == "n1 has no bridge dmz.")
        #expect(place([], on: [:]) == Placement())
    }

    @Test("Policies: priority before size, apart before preference, and only the possible owners")
    func policies() throws {
        var (db, web1, web2, small) = try (machine("db", 1_000), machine("web1", 500), machine("web2", 500), machine("small", 2_000))
        db.policy = MachinePolicy(priority: .high, preferredOwners: [NodeName(unchecked: "n2")])
        web1.policy = MachinePolicy(preferredOwners: [NodeName(unchecked: "n1")], apart: "web")
        web2.policy = web1.policy
        small.policy = MachinePolicy(priority: .low, possibleOwners: [NodeName(unchecked: "n3")])
        let placement = place([small, web2, web1, db], on: nodes([4_000, 2_000]))
        #expect(places(placement) == ["db": 2, "web1": 1, "web2": 2])
        #expect(placement.left[small.name] == "n1 is not a possible owner; n2 is not a possible owner.")
    }

    @Test("One that has failed over too often, or is not to start by itself, stays off")
    func staysOff() throws {
        let now = WallTime(milliseconds: 100 * 3_600_000)
        var web = try machine("web", 100)
        #expect(web.reasonToStayOff(at: now) == nil)
        web.failovers = [1, 95, 99].map { WallTime(milliseconds: $0 * 3_600_000) }
        web.policy = MachinePolicy(failureLimit: .init(count: 3, hours: 6))
        #expect(web.reasonToStayOff(at: now) == nil)
        web.policy = MachinePolicy(failureLimit: .init(count: 2, hours: 6))
        #expect(web.reasonToStayOff(at: now) == "The VM reached its failure limit: 2 failovers within 6 h.")
        web.policy = MachinePolicy(startsByItself: false)
        #expect(web.reasonToStayOff(at: now) != nil)
    }

    @Test("Failovers that are dated far in the future do not count towards the failure limit")
    func futureFailovers() throws {
        let hour: Int64 = 3_600_000
        let now = WallTime(milliseconds: 100 * hour)
        var web = try machine("web", 100)
        web.policy = MachinePolicy(failureLimit: .init(count: 2, hours: 6))
        web.failovers = [WallTime(milliseconds: 9_000 * hour), WallTime(milliseconds: 99 * hour)]
        #expect(web.reasonToStayOff(at: now) == nil)
        // The clock of another node may be slightly ahead.
        web.failovers = [WallTime(milliseconds: 99 * hour), WallTime(milliseconds: 100 * hour + 60_000)]
        #expect(web.reasonToStayOff(at: now) == "The VM reached its failure limit: 2 failovers within 6 h.")
    }

    @Test("Few moves balance the nodes, and each says why; even ones are left alone")
    func balanced() throws {
        let machines = try [machine("a", 3_000), machine("b", 2_000), machine("c", 1_000)]
        var facts = nodes([1_000, 9_000])
        for id in facts.keys { facts[id]?.memoryTotalMiB = 10_000 }
        let moves = balance(machines, on: facts)
        #expect(
            moves.map { "\($0.machine) \($0.from) \($0.to) \($0.reason)" } == ["a n1 n2 n1 uses 90% of its memory, and n2 uses 10%."])
        for id in facts.keys { facts[id]?.memoryAvailableMiB = 5_000 }
        #expect(balance(machines, on: facts).isEmpty)
    }

    @Test("A move that balances tears no pair apart, leaves no preferred node, and goes where the machine can run")
    func balancedWithinPolicies() throws {
        var machines = try [machine("a", 3_000), machine("b", 2_000), machine("c", 1_000)]
        machines[0].policy = MachinePolicy(preferredOwners: [NodeName(unchecked: "n1")])
        for index in [1, 2] { machines[index].policy = MachinePolicy(together: "pair") }
        var facts = nodes([1_000, 9_000])
        for id in facts.keys { facts[id]?.memoryTotalMiB = 10_000 }
        #expect(balance(machines, on: facts).isEmpty)
        machines[1].policy = nil
        #expect(balance(machines, on: facts).map(\.machine.rawValue) == ["b", "c"])
        facts[Self.ids[1]]?.cpuModels = ["Haswell"]
        #expect(balance(machines, on: facts).isEmpty)
    }

    @Test("Windows with UEFI goes only where its firmware and its TPM are")
    func packages() throws {
        var windows = try machine("windows", 100)
        windows.machine.definition.firmware = .uefi
        windows.machine.definition.guest = .windows
        var facts = nodes([1_000])
        facts[Self.ids[0]]?.missingPackages = [.swtpm]
        #expect(place([windows], on: facts).left.values.first == "n1 lacks the Debian package swtpm.")
        windows.machine.definition.guest = nil
        #expect(places(place([windows], on: facts)) == ["windows": 1])
    }

    @Test(
        "A machine goes back only to a better node that has been well, and in its hours", arguments: [(23, true), (3, true), (12, false)])
    func goesBack(hour: Int, expected: Bool) throws {
        var state = ClusterState()
        for id in Self.ids.prefix(2) {
            state.nodes[id] = ClusterNode(
                id: id, name: NodeName(unchecked: "n\(id)"), addresses: NodeAddresses(rings: [], migration: ""), presence: .up,
                joinedAt: WallTime(milliseconds: 0),
                certificate: CertificateFacts(serial: "", fingerprint: "", notAfter: WallTime(milliseconds: 0)))
        }
        var web = try machine("web", 100)
        web.policy = MachinePolicy(preferredOwners: [NodeName(unchecked: "n2")], failback: .init(from: 22, to: 6))
        #expect(failback(of: web, in: state, well: Set(Self.ids), hour: hour) == (expected ? NodeName(unchecked: "n2") : nil))
        #expect(failback(of: web, in: state, well: [Self.ids[0]], hour: 23) == nil, "not yet well for long enough")
        web.owner = Self.ids[1]
        #expect(failback(of: web, in: state, well: Set(Self.ids), hour: 23) == nil, "it is there")
    }
}

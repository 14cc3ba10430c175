import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import Testing

@Suite("Records of VMs that change sites")
struct RelocationTests {
    private let vm = StateFixture.machine("web", number: 7)
    private let site = PeerSite(id: UUID(), name: SiteName(unchecked: "dr"), grant: SiteGrant(quotaBytes: 0))
    private var state: ClusterState

    init() throws {
        state = try StateFixture.cluster(nodes: 1)
        state.level = ClusterState.recoveryLevel
        try run(.changeSites(change: .pair(site: site)))
    }

    private var generation: UInt64 { state.machines[vm.name]?.replication?.generation ?? 1 }

    private mutating func run(_ commands: ClusterCommand...) throws {
        for command in commands { try apply(command, at: StateFixture.place(), to: &state) }
    }

    private mutating func change(_ changes: ReplicationChange...) throws {
        for change in changes { try run(.changeReplication(vm: vm.definition.id, change: change)) }
    }

    private mutating func create(_ machine: VirtualMachine) throws {
        try run(.addMachine(machine: machine, owner: StateFixture.id(1), epoch: 1))
    }

    private mutating func purge() throws {
        try run(.shelveMachine(machine: vm.name, epoch: 1), .forgetMachine(id: vm.definition.id))
        try run(.changeLeases(change: .release(leases: state.leases ?? [])))
    }

    private mutating func createReplica() throws {
        var incomplete = vm
        incomplete.isIncomplete = true
        try create(incomplete)
        try change(.createReplica(site: site.id, generation: 1, settings: ReplicationSettings()))
        try run(.changeMachine(machine: vm))
    }

    private mutating func arrive() throws {
        if state.machines[vm.name] == nil { try createReplica() }
        try change(.acquire(generation: generation + 1, starts: false))
    }

    private mutating func leave() throws {
        try change(.configure(site: site.id, settings: ReplicationSettings()))
        try change(.supersede(generation: generation + 1), .failBack)
    }

    @Test("A VM keeps its origin through round trips with and without a replica", arguments: UInt64(0)..<20)
    mutating func roundTrips(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let isRemote = seed.isMultiple(of: 2)
        if isRemote { try arrive() } else { try create(vm) }
        for _ in 0..<10 {
            try leave()
            if Bool.random(using: &random) {
                try purge()
                #expect(state.knownRelocations == [RelocatedVM(vm.definition, site: "dr", hasRemoteOrigin: isRemote, hasLeft: true)])
            }
            try arrive()
            if Bool.random(using: &random) { try change(.disable) }
            #expect(state.knownRelocations == [RelocatedVM(vm.definition, site: "dr", hasRemoteOrigin: isRemote, hasLeft: false)])
        }
    }

    @Test("A replica that never ran here leaves no record, and the deletion of a namesake ends one")
    mutating func noRecord() throws {
        try createReplica()
        try purge()
        #expect(state.knownRelocations.isEmpty)
        try create(vm)
        try leave()
        try purge()
        try create(StateFixture.machine("web", number: 8))
        try run(.shelveMachine(machine: vm.name, epoch: 1))
        #expect(state.knownRelocations.isEmpty)
    }

    @Test("Below level 19, records are derived and not stored", arguments: [false, true])
    mutating func olderLevel(hasLeft: Bool) throws {
        state.level = ClusterState.recoveryLevel - 1
        if hasLeft {
            try create(vm)
            try leave()
            try run(.shelveMachine(machine: vm.name, epoch: 1))
        } else {
            try arrive()
        }
        let expected = [RelocatedVM(vm.definition, site: "dr", hasRemoteOrigin: !hasLeft, hasLeft: hasLeft)]
        #expect(state.relocatedVMs == nil && state.knownRelocations == expected)
        try run(.raiseLevel(level: ClusterState.recoveryLevel))
        #expect(state.relocatedVMs == expected)
    }
}

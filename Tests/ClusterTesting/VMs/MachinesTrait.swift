import ClusterModel
import Lab
import LabTesting
import NodeClient
import Testing

/// Builds one lab with a running cluster, a volume and a running machine for a whole suite, and takes it down whatever happened.
struct MachinesTrait: SuiteTrait, TestScoping {
    @TaskLocal static var machine: GuestMachine?

    /// The guest of the suite's VM. For a single test that needs Linux, use ``GuestMachine/withLinuxVM(number:_:)``.
    var guest = LabGuestType.minimal
    /// Whether the suite's VM is started.
    var bootsMachine = true
    /// See ``GuestMachine/create(on:bootsFromDisk:)``.
    var bootsFromDisk = true
    /// See ``ClusterStage/run(nodes:hasWitness:storage:ceph:links:usesMigrationNetwork:tools:prepare:test:)``.
    var usesMigrationNetwork = false

    static func get() throws -> GuestMachine { try #require(machine, "This test runs without its lab.") }

    /// Returns the suite's VM when it runs on a node of a healthy cluster.
    static func machine(on node: NodeName) async throws -> GuestMachine {
        let machine = try get()
        try await machine.bring(to: node)
        return machine
    }

    func provideScope(for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void) async throws {
        try await ClusterStage.run(nodes: 2, hasWitness: true, usesMigrationNetwork: usesMigrationNetwork) { stage in
            try await stage.settle()
            try await GuestMachine.prepare(stage)
            let machine = GuestMachine(stage, number: 1, guest: guest)
            try await machine.create(bootsFromDisk: bootsFromDisk)
            if bootsMachine {
                _ = try await machine.client(ClusterStage.n1).startMachine(machine.name)
                try await machine.waitForGuest()
            }
            try await Self.$machine.withValue(machine) { try await function() }
        }
    }
}

extension Trait where Self == MachinesTrait {
    static var machines: MachinesTrait { MachinesTrait() }
    /// For suites that check only the journal on the VM's disk.
    static var machinesWithDirectBoot: MachinesTrait { MachinesTrait(bootsFromDisk: false) }
    /// For suites whose tests create their own VMs.
    static var machinesWithoutBoot: MachinesTrait { MachinesTrait(bootsMachine: false) }
}

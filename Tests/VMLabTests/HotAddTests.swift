import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

extension MachineTests {
    @Test("Added vCPUs and memory migrate, and a restart merges them", .timeLimit(.minutes(4)))
    func hotAdd() async throws {
        let vm = GuestMachine(try MachinesTrait.get().stage, number: 9)
        try await vm.makeWhole()
        let client = try vm.client(ClusterStage.n1)
        var definition = VMDefinition.sample(vm.name, id: vm.id, memoryMiB: 32, disks: [VMDisk(name: "root", byteCount: 4 << 20)])
        (definition.maxMemoryMiB, definition.maxVCPUs) = (1_024, 4)
        _ = try await client.createMachine(CreateMachineRequest(definition: definition))
        _ = try await client.startMachine(vm.name)
        // The second source was started with a module, and gets another one.
        for count in 1...2 {
            let source = try await vm.settle().node
            try await vm.edit { ($0.memoryMiB, $0.vcpus) = ($0.memoryMiB + 128, $0.vcpus + 1) }
            let status = try await client.machine(vm.name)
            #expect(status.planned == nil && status.machine.definition.memoryModulesMiB.count == count)
            try await vm.bring(to: other(source))
        }
        _ = try await client.stopMachine(vm.name, force: true)
        let merged = try await client.startMachine(vm.name).machine.definition
        let totals: [Int] = [merged.bootMemoryMiB, merged.vcpus]
        #expect(totals == [288, 3])
        try await vm.delete()
    }
}

/// Checks hot-add from inside a Linux guest, which leaves new vCPUs and memory offline by default.
@Suite(.serialized, .machinesWithoutBoot, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct HotAddTests {
    @Test("Ignored additions are reported, and used ones survive a migration, a save, a failover and a revert", .timeLimit(.minutes(15)))
    func lifecycle() async throws {
        let vm = GuestMachine(try MachinesTrait.get().stage, number: 2, guest: .linux, isThin: true)
        let client = try vm.client(ClusterStage.n1).waiting(.seconds(120))
        func run(_ command: String) async throws -> String { try await vm.run(command, on: vm.settle(within: 120).node) }
        try await vm.create(bootsFromDisk: false)
        try await vm.edit { ($0.maxMemoryMiB, $0.maxVCPUs) = (512 << 10, 4) }
        try await vm.bring(to: ClusterStage.n1)
        try await vm.waitForStatus(within: 180) { $0.guest?.memory != nil }

        let refusal = await #expect(throws: APIError.self) { try await vm.edit { $0.memoryMiB = 524_288 } }
        #expect(refusal?.message.contains("of memory free") == true)
        try await vm.edit { ($0.memoryMiB, $0.vcpus) = (512, 2) }
        try await vm.waitForStatus(within: 180) { $0.guest?.unusedResources == UnusedResources(vcpus: 1, memoryMiB: 256) }
        _ = try await run("for f in /sys/devices/system/*/*/online; do echo 1 >$f; done")
        try await vm.waitForStatus(within: 180) { $0.guest?.memory != nil && $0.guest?.unusedResources == nil }

        // New pages come from the module, which is the guest's highest zone.
        _ = try await run("cp /bin/busybox /data")
        let probe = "md5sum /data; grep MemTotal /proc/meminfo; cat /sys/devices/system/cpu/online"
        let expected = try await run(probe)
        try await vm.bring(to: ClusterStage.n2)
        #expect(try await run(probe) == expected)
        _ = try await client.call(Endpoints.saveMachine, vm.name)
        try await vm.bring(to: ClusterStage.n2)
        #expect(try await run(probe) == expected)
        let request = SnapshotRequest(name: SnapshotName(unchecked: "grown"), description: nil, includesMemory: true)
        _ = try await client.call(Endpoints.takeSnapshot, vm.name, body: request)

        try await vm.stage.node(ClusterStage.n2).powerOff()
        try await vm.waitForStatus(within: 180) { $0.owner == ClusterStage.n1 && ($0.guest?.memory?.totalMiB ?? 0) > 300 }
        try await vm.stage.node(ClusterStage.n2).powerOn()
        try await vm.stage.settle()
        #expect(try await run("nproc") == "2")

        _ = try await client.call(Endpoints.revertMachine, vm.name, "grown")
        #expect(try await run(probe) == expected)
        try await vm.checkImage()
    }
}

extension GuestMachine {
    /// Changes the definition through n1.
    func edit(_ change: (inout VMDefinition) -> Void) async throws {
        var definition = try await client(ClusterStage.n1).machine(name).machine.definition
        change(&definition)
        _ = try await client(ClusterStage.n1).changeMachine(name, ChangeMachineRequest(definition: definition, basis: nil))
    }
}

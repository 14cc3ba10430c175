import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Each node can commit 2,300 MiB, and a VM with 1 GiB takes 1,092 MiB. The lab has no cgroup limits, which `Lab/hosts/memory.sh` tests.
@Suite(.serialized, .machinesWithoutBoot, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct DynamicMemoryLabTests {
    @Test("A node reclaims by priority, returns memory, and pauses only a guest that ignores its balloon", .timeLimit(.minutes(20)))
    func reclaim() async throws {
        let stage = try await limitedStage()
        let low = try await startDynamicVM(2, .low, in: stage)
        // The guest migrates to a node that lacks its maximum.
        let large = try await createFixedVM(12, memoryMiB: 1_500, in: stage)
        try await large.bring(to: ClusterStage.n2)
        try await low.migrate(to: ClusterStage.n2)
        try await wait(for: low, on: ClusterStage.n2) { $0.owner == ClusterStage.n2 && ($0.dynamicMemory?.assignedMiB ?? .max) < 600 }
        try await large.delete()
        try await low.migrate(to: ClusterStage.n1)
        try await wait(for: low) { $0.owner == ClusterStage.n1 && $0.dynamicMemory?.assignedMiB == 1_024 }

        let high = try await startDynamicVM(3, .high, in: stage)
        let fixed = try await createFixedVM(4, memoryMiB: 512, in: stage)
        let client = try low.client(ClusterStage.n1).waiting(.seconds(120))

        try await fixed.bring(to: ClusterStage.n1)
        try await wait(for: low) { ($0.dynamicMemory?.assignedMiB ?? .max) < 512 }
        #expect(try await client.machine(high.name).dynamicMemory?.assignedMiB == 1_024)
        let committedMiB = try await client.facts().memoryPromisedMiB ?? .max
        #expect(committedMiB <= 2_300)
        #expect(try await guestMiB(of: low, on: ClusterStage.n1) < 512)

        // The assigned size survives a restart of the service, and a saved state.
        try await stage.node(ClusterStage.n1).restartService(with: SIGKILL)
        try await wait(for: low) { $0.dynamicMemory?.balloon == .working && ($0.dynamicMemory?.assignedMiB ?? .max) < 512 }
        _ = try await client.call(Endpoints.saveMachine, low.name)
        let savedMiB = try await client.machine(low.name).startupMemoryMiB ?? .max
        #expect(savedMiB < 512)
        _ = try await client.startMachine(low.name)
        #expect(try await guestMiB(of: low, on: ClusterStage.n1) < 512)

        _ = try await client.stopMachine(fixed.name, force: true)
        try await wait(for: low) { $0.dynamicMemory?.assignedMiB == 1_024 && $0.dynamicMemory?.balloon == .working }
        _ = try await client.startMachine(fixed.name)
        try await wait(for: low) { ($0.dynamicMemory?.assignedMiB ?? .max) < 512 }

        try await high.edit { $0.minMemoryMiB = 1_024 }
        try await overrun(low, on: ClusterStage.n1)
        for other in [high, fixed] { #expect(try await client.machine(other.name).state == .running) }
        _ = try await client.stopMachine(fixed.name, force: true)
        try await wait(for: low) { $0.state == .running && $0.dynamicMemory?.balloon == .failed }
        for vm in [low, high, fixed] { try await vm.delete() }
    }

    @Test("Hot-added memory shrinks", .timeLimit(.minutes(20)))
    func hotAdd() async throws {
        let (n1, stage) = (ClusterStage.n1, try await limitedStage())
        let fixed = try await createFixedVM(10, memoryMiB: 1_540, in: stage)
        let vm = try await startDynamicVM(11, .normal, maxMemoryMiB: 2_048, in: stage)
        let bootMiB = try await guestMiB(of: vm, on: n1)
        try await vm.edit { $0.memoryMiB = 1_280 }
        try await wait(for: vm) { $0.dynamicMemory?.assignedMiB == 1_280 && $0.startupMemoryMiB == 1_280 }
        _ = try await vm.run("for f in /sys/devices/system/memory/*/online; do echo 1 >$f; done", on: n1)
        #expect(try await guestMiB(of: vm, on: n1) == bootMiB + 256)
        try await fixed.bring(to: n1)
        try await wait(for: vm) { ($0.dynamicMemory?.assignedMiB ?? .max) < 477 }
        for vm in [vm, fixed] { try await vm.delete() }
    }

    @Test("Post-copy keeps the guest small, and a migration resumes a paused guest", .timeLimit(.minutes(20)))
    func postCopy() async throws {
        let (n1, n2, stage) = (ClusterStage.n1, ClusterStage.n2, try await limitedStage())
        let (source, destination) = (
            try await createFixedVM(8, memoryMiB: 1_540, in: stage), try await createFixedVM(9, memoryMiB: 1_500, in: stage)
        )
        try await destination.bring(to: n2)
        let vm = try await startDynamicVM(7, .normal, in: stage)
        try await source.bring(to: n1)
        try await wait(for: vm) { ($0.dynamicMemory?.assignedMiB ?? .max) < 477 }

        // The guest writes faster than the link sends, so only post-copy can finish the migration.
        let checksum = try await vm.run("dd if=/dev/urandom of=/a bs=1M count=24 2>/dev/null; md5sum /a", on: n1)
        _ = try await vm.run("(while [ ! -e /end ]; do dd if=/a of=/b bs=1M conv=notrunc; done) >/dev/null 2>&1 &", on: n1)
        let hold = try stage.node(n1).hold("committing")
        let migration = try await vm.client(n1).startMigration(
            MigrationOrder(
                vm: vm.name, destination: n2, kind: .live, maxBlackoutMilliseconds: 1, bandwidthBitsPerSecond: 200_000_000,
                autoConverge: false, postCopy: true))
        try await vm.wait(for: .committing, of: migration, within: 240)
        try await stage.lab.limit(to: BitRate("20Mbit"))
        try hold.release()
        try await vm.wait(for: .postCopy, of: migration, within: 40)
        try await stage.lab.limit(to: nil)
        let record = try await vm.record(of: migration)
        try #require(record.outcome == .completed, "\(record.message)")
        #expect(try await vm.run("touch /end; md5sum /a", on: n2) == checksum)
        try await wait(for: vm, on: n2) { status in
            guard let memory = status.dynamicMemory, memory.demandMiB != nil, status.guest?.memory != nil else { return false }
            return memory.balloon == .working && memory.assignedMiB < 700 && memory.residentMiB < 900
                && status.guest?.unusedResources == nil
        }
        #expect(try await guestMiB(of: vm, on: n2) < 700)

        try await source.delete()
        // The guest also holds the two files, and must not run out of memory itself.
        try await overrun(vm, on: n2, fillMiB: 780)
        try await vm.migrate(to: n1)
        try await wait(for: vm) { $0.owner == n1 && $0.state == .running && $0.dynamicMemory?.isPaused == false }
        #expect(try await vm.run("md5sum /a", on: n1) == checksum)
        for vm in [vm, destination] { try await vm.delete() }
    }

    @Test("A VM fails over to a node that lacks its maximum", .timeLimit(.minutes(20)))
    func failover() async throws {
        let stage = try await limitedStage()
        let vm = try await startDynamicVM(5, .normal, in: stage)
        try await createFixedVM(6, memoryMiB: 1_500, in: stage).bring(to: ClusterStage.n2)

        try await stage.node(ClusterStage.n1).powerOff()
        try await wait(for: vm, on: ClusterStage.n2) { $0.owner == ClusterStage.n2 && $0.dynamicMemory?.balloon == .working }
        #expect(try await guestMiB(of: vm, on: ClusterStage.n2) < 600)
    }

    private func limitedStage() async throws -> ClusterStage {
        let stage = try MachinesTrait.get().stage
        for name in [ClusterStage.n1, ClusterStage.n2] {
            try await stage.node(name).reconfigure { text in
                text.contains("vmMemory") ? text : text.replacing(/\}\s*$/, with: ", \"vmMemory\": \"2300 MiB\" }")
            }
            try await stage.settle()
        }
        return stage
    }

    /// Starts a Linux guest with 256 MiB to 1 GiB on n1, and waits until the log has its startup size.
    ///
    /// - Parameter maxMemoryMiB: The limit for hot-add.
    private func startDynamicVM(
        _ number: Int, _ priority: MachinePolicy.Priority, maxMemoryMiB: Int? = nil, in stage: ClusterStage
    ) async throws -> GuestMachine {
        let vm = GuestMachine(stage, number: number, guest: .linux)
        try await vm.create(bootsFromDisk: false)
        try await vm.edit {
            ($0.memoryMiB, $0.minMemoryMiB, $0.maxMemoryMiB) = (1_024, 256, maxMemoryMiB)
            $0.memoryPriority = priority == .normal ? nil : priority
        }
        try await vm.bring(to: ClusterStage.n1)
        try await wait(for: vm) { $0.dynamicMemory?.balloon == .working && ($0.startupMemoryMiB ?? .max) < 1_024 }
        // The node counts the guest's memory as reclaimable only from a later measurement on.
        try await requireEventually(within: 60, every: 500, "n1 reports no reclaimable memory.") {
            try await vm.client(ClusterStage.n1).facts().memoryReclaimableMiB ?? 0 > 0
        }
        return vm
    }

    private func createFixedVM(_ number: Int, memoryMiB: Int, in stage: ClusterStage) async throws -> GuestMachine {
        let vm = GuestMachine(stage, number: number)
        try await vm.create(bootsFromDisk: false)
        try await vm.edit { $0.memoryMiB = memoryMiB }
        return vm
    }

    /// Unloads the balloon driver and fills the memory, until the node pauses the guest and the log has no startup size.
    private func overrun(_ vm: GuestMachine, on node: NodeName, fillMiB: Int = 850) async throws {
        let fill = "rmmod virtio_balloon; mkdir /t; mount -t tmpfs -o size=1g t /t; dd if=/dev/zero of=/t/x bs=1M count=\(fillMiB)"
        _ = try await vm.run("(sleep 2; \(fill)) >/dev/null 2>&1 &", on: node)
        try await wait(for: vm, on: node) {
            $0.state == .paused && $0.dynamicMemory?.isPaused == true && $0.startupMemoryMiB == $0.machine.definition.memoryMiB
        }
    }

    private func guestMiB(of vm: GuestMachine, on node: NodeName) async throws -> Int {
        let text = try await vm.run("awk '/MemTotal/ { print $2 }' /proc/meminfo", on: node)
        let kibibytes = try #require(Int(text), "\(text)")
        return kibibytes >> 10
    }

    private func wait(for vm: GuestMachine, on node: NodeName = ClusterStage.n1, until condition: (VMStatus) -> Bool) async throws {
        try await vm.waitForStatus(from: node, within: 240, condition)
    }
}

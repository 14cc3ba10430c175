import ClusterModel
import MigrationRules
import TestSupport
import Testing

@Suite("Dynamic memory in the preflight check")
struct DynamicMemoryPreflightTests {
    private func check(_ balloon: BalloonState, reclaimableMiB: Int) -> [String] {
        var definition = VMDefinition.sample("web", memoryMiB: 4_096)
        definition.minMemoryMiB = 512
        let source = NodeFacts.sample("n1", totalMiB: 8_000, freeMiB: 0, disks: [DiskID("d")])
        var destination = NodeFacts.sample("n2", totalMiB: 8_000, freeMiB: 186, disks: [DiskID("d")])
        destination.memoryReclaimableMiB = reclaimableMiB
        var facts = PreflightFacts(
            machine: VirtualMachine.sample(definition), state: .running, owner: source.node, source: source, destination: destination,
            isOnDestination: false, isMigrating: false)
        facts.dynamicMemory = DynamicMemoryStatus(assignedMiB: 4_096, residentMiB: 3_000, demandMiB: 800, balloon: balloon)
        return refusals(of: MigrationOrder(vm: definition.name, destination: destination.node, kind: .live), given: facts)
    }

    @Test("The destination needs only the demand of a guest whose balloon works")
    func demand() {
        #expect(check(.working, reclaimableMiB: 1_000) == [])
        #expect(
            check(.working, reclaimableMiB: 999).joined().hasPrefix("n2 has 1185 MiB of memory free or reclaimable, but web needs 1058"))
        #expect(check(.failed, reclaimableMiB: 1_000).joined().contains("needs 4096 MiB"))
    }
}

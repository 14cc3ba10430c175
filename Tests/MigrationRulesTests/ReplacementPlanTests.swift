import ClusterModel
import MigrationRules
import TestSupport
import Testing

@Suite("The memory of a QEMU replacement")
struct ReplacementPlanTests {
    private func plan(wantsShared: Bool, isShared: Bool, memoryMiB: Int = 4_096) -> ReplacementPlan {
        var definition = VMDefinition.sample(VMName(unchecked: "web"), memoryMiB: memoryMiB)
        definition.hasSharedMemory = wantsShared ? true : nil
        return ReplacementPlan(for: definition, isMemoryShared: isShared, residentMiB: 1_000)
    }

    @Test("A handover needs the same for every size", arguments: [256, 8_192, 4 << 20])
    func handover(memoryMiB: Int) {
        let plan = plan(wantsShared: true, isShared: true, memoryMiB: memoryMiB)
        #expect(plan.handsOverMemory && plan.requiredMiB == 128)
    }

    @Test("A copy needs the used memory, or all of it if either side is shared")
    func copy() {
        let plans = [
            plan(wantsShared: false, isShared: false), plan(wantsShared: true, isShared: false), plan(wantsShared: false, isShared: true),
        ]
        #expect(plans.map(\.requiredMiB) == [1_128, 4_224, 4_224] && !plans.contains(where: \.handsOverMemory))
    }

    @Test("A node without the memory gives the numbers and the remedies")
    func shortage() throws {
        let (plan, node) = (plan(wantsShared: false, isShared: false), NodeName(unchecked: "n1"))
        #expect(plan.obstacle(on: node, availableMiB: 1_128) == nil)
        let message = try #require(plan.obstacle(on: node, availableMiB: 1_127))
        for text in ["needs 1128 MiB", "n1 has 1127 MiB", "apus vm restart web", "sharedMemory=yes"] { #expect(message.contains(text)) }
    }
}

import ClusterModel
import ClusterRules
import SeededRandom
import TestSupport
import Testing

@Suite("The warning about a VM that no node can start")
struct StartWarningTests {
    private let nodes: [NodeFacts] = [
        .sample("n1", totalMiB: 24_576, freeMiB: 4_096), .sample("n2", totalMiB: 8_192, freeMiB: 6_144),
    ]

    private func text(_ definition: VMDefinition, needsFreeMemory: Bool = true) -> String? {
        StartWarning(nodes: nodes).text(for: definition, needsFreeMemory: needsFreeMemory)
    }

    @Test("A VM that is larger than every node gets a warning with both sizes")
    func tooLarge() throws {
        let warning = try #require(text(.sample("web", memoryMiB: 4_096 << 10), needsFreeMemory: false))
        #expect(warning.hasPrefix("No node can start this VM. It needs 4 TiB of memory") && warning.contains("at most 24 GiB"))
        #expect(StartWarning(nodes: nodes).text(memoryMiB: .max) != nil)
        #expect(StartWarning(nodes: nodes, overcommitPercent: 200).text(memoryMiB: 32_768) == nil)
        #expect(StartWarning(nodes: nodes + [nil]).text(memoryMiB: 32_768)?.hasPrefix("No reachable node") == true)
    }

    @Test("Free memory counts only for a VM that needs it")
    func freeMemory() {
        #expect(text(.sample("web", memoryMiB: 8_192))?.contains("at most 6144 MiB is free") == true)
        #expect(text(.sample("web", memoryMiB: 8_192), needsFreeMemory: false) == nil)
    }

    @Test("The warning names what the nodes lack, and accepts the CPU model best")
    func hardware() {
        var definition = VMDefinition.sample("web", cpuModel: "best")
        #expect(text(definition) == nil)
        definition.machineType = "pc-q35-99.0"
        #expect(text(definition)?.contains("n2 does not support the machine type pc-q35-99.0") == true)
    }

    @Test("There is a warning exactly if no node meets all requirements", arguments: UInt64(0)..<50)
    func randomNodes(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        let nodes = (1...3).map { number in
            NodeFacts.sample(
                "n\(number)", machineTypes: Bool.random(using: &random) ? ["pc-q35-7.2"] : [], totalMiB: 4_096,
                freeMiB: .random(in: 0...4_096, using: &random))
        }
        let definition = VMDefinition.sample("web", memoryMiB: .random(in: 64...5_000, using: &random))
        let fits = nodes.contains { !$0.machineTypes.isEmpty && $0.memoryAvailableMiB >= definition.memoryMiB }
        #expect((StartWarning(nodes: nodes).text(for: definition, needsFreeMemory: true) == nil) == fits, "seed \(seed)")
    }
}

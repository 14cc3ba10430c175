import ClusterModel
import TestSupport
import Testing

/// Goal: whatever a machine gets as the best processor, every node has all of it.
@Suite("The processor that all nodes have")
struct CommonProcessorTests {
    private static func node(_ level: ProcessorLevel?, _ more: [String] = [], _ acceleration: Acceleration = .kvm) -> NodeFacts {
        NodeFacts.sample(
            "n1", qemuVersion: "7.2.0", acceleration: acceleration, machineTypes: [], cpuModels: [], totalMiB: 0, freeMiB: 0,
            cpuFeatures: level.map { $0.features + more })
    }

    @Test("It is the least of their levels, with what all have besides")
    func common() {
        let processor = CommonProcessor(of: [Self.node(.v4, ["aes", "pcid", "ssbd"]), Self.node(.v3, ["ssbd", "aes", "made-up"])])
        #expect(processor.level == .v3 && processor.features == ["aes", "ssbd"])
        #expect(processor.level.cpuModel == "x86-64-v3")
    }

    @Test(
        "Where a node says nothing, or plays its processor, it is what every node has had for long",
        arguments: [nil, node(nil), node(.v4, ["aes"], .tcg)] as [NodeFacts?])
    func careful(other: NodeFacts?) {
        let processor = CommonProcessor(of: [Self.node(.v4, ["aes"]), other])
        #expect(processor.level == .v2 && processor.features.isEmpty && processor.level.cpuModel == "Nehalem")
    }
}

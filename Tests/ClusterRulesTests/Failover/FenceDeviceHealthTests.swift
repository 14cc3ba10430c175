import ClusterModel
import ClusterRules
import SeededRandom
import Testing

@Suite("Fence device health")
struct FenceDeviceHealthTests {
    private static let device = FenceDevice(agent: "fence_ipmilan", options: [:])
    private let n1 = StateFixture.id(1)
    private let n2 = StateFixture.id(2)
    private let n3 = StateFixture.id(3)

    private func target() throws -> ClusterNode {
        var node = try #require(try StateFixture.cluster(nodes: 2).nodes[n1])
        node.fenceDevice = Self.device
        return node
    }

    @Test("Only a success clears a failure, whatever the time, the settings and the restarts", arguments: UInt64(0)..<50)
    func failureStays(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var (health, node, now, hasFailed) = (FenceDeviceHealth(), try target(), Duration.zero, false)
        for step in 0..<100 {
            switch random.below(5) {
            case 0:
                hasFailed = random.chance(500)
                health.record(!hasFailed, for: node, at: now)
            case 1: (health, now) = (FenceDeviceHealth(failed: health.failed), .zero)
            case 2: node.fenceDevice?.password = Secret("\(step)")
            default: now += .seconds(random.below(10_000))
            }
            #expect((health.result(for: node, isPrimary: random.chance(500), at: now) == false) == hasFailed)
        }
    }

    @Test("A device is tested regularly, and at once if a failure may have been repaired")
    func schedule() throws {
        var (health, node) = (FenceDeviceHealth(), try target())
        #expect(health.isDue(node, isPrimary: true, at: .zero) && !health.isDue(node, isPrimary: false, at: .zero))
        #expect(health.isDue(node, isPrimary: false, at: .seconds(600)))
        health.record(true, for: node, at: .zero)
        #expect(!health.isDue(node, isPrimary: true, at: .seconds(599)) && health.isDue(node, isPrimary: true, at: .seconds(600)))
        #expect(!health.isDue(node, isPrimary: false, at: .seconds(3_599)) && health.isDue(node, isPrimary: false, at: .seconds(3_600)))
        #expect(health.result(for: node, isPrimary: true, at: .seconds(1_199)) == true)
        #expect(health.result(for: node, isPrimary: true, at: .seconds(1_200)) == nil)

        health.record(false, for: node, at: .zero)
        #expect(!health.isDue(node, isPrimary: false, at: .seconds(1)))
        #expect(FenceDeviceHealth(failed: health.failed).isDue(node, isPrimary: false, at: .zero))
        node.fenceDevice?.password = Secret("new")
        #expect(health.isDue(node, isPrimary: false, at: .seconds(1)))

        // The BMC of a host without power fails the fence, and works again when the host returns.
        (node.presence, node.lossIndex) = (.lost, 7)
        health.record(false, for: node, at: .zero)
        #expect(!health.isDue(node, isPrimary: true, at: .seconds(9_000)))
        node.presence = .up
        #expect(health.isDue(node, isPrimary: false, at: .seconds(1)))
    }

    @Test("The warning stays when the node that found the failure is gone, and ends with a success or with the device")
    func warning() throws {
        var cluster = try ProtectedCluster(nodes: 3)
        func isReported() -> Bool { cluster.assess().report.problems.contains { $0.kind == .fencing } }
        func isRecorded() -> Bool { cluster.state.protectionAlerts?.contains { $0.kind == .fencing } == true }
        cluster.state.nodes[n1]?.fenceDevice = Self.device
        cluster.facts[n2]?.condition?.fenceDevices["node1"] = false
        try cluster.advance()
        #expect(isReported() && isRecorded())

        let tester = cluster.facts.removeValue(forKey: n2)
        try cluster.advance()
        #expect(isReported() && isRecorded())
        cluster.facts[n3]?.condition?.fenceDevices["node1"] = true
        try cluster.advance()
        #expect(isRecorded())

        cluster.facts[n2] = tester
        #expect(isReported())
        cluster.facts[n2]?.condition?.fenceDevices["node1"] = true
        try cluster.advance()
        #expect(!isReported() && !isRecorded())

        var health = FenceDeviceHealth(failed: [n1, n2])
        health.retainDevices(in: cluster.state)
        #expect(health.failed == [n1])
    }
}

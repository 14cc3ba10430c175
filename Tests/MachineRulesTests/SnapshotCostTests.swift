import MachineRules
import Testing

@Suite struct SnapshotCostTests {
    @Test("The pause follows the allocation, not the nominal size")
    func pause() {
        let sparse = SnapshotCost(diskBytes: 16 << 40, allocatedBytes: 2 << 30).pause(tables: 64, latency: .milliseconds(1))
        let full = SnapshotCost(diskBytes: 1 << 40, allocatedBytes: 1 << 40).pause(tables: 2_048, latency: .milliseconds(1))
        #expect(sparse < .seconds(1))
        #expect(full.components.seconds == 10)
    }

    @Test("The timeout exceeds the pause on slow storage at every size", arguments: 20...46)
    func timeout(exponent: Int) {
        for allocation in 20...exponent + 1 {
            let cost = SnapshotCost(diskBytes: 1 << exponent, allocatedBytes: 1 << allocation)
            #expect(cost.timeout > cost.pause(tables: nil, latency: .milliseconds(20)) * 4)
        }
    }
}

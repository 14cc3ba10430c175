import ClusterModel
import ClusterRules
import Testing

@Suite("OSD reachability")
struct OSDReachabilityTests {
    @Test("A silent OSD is unknown until Ceph would have marked it down, and a fault of the node afterward")
    func grace() {
        var reachability = OSDReachability()
        func round(_ silent: Set<Int>, at second: Int) -> NodeFault? {
            reachability.record(silent: silent, askedAt: .seconds(second), completedAt: .seconds(second + 8))
            return reachability.fault(ofVolume: "data")
        }
        #expect(reachability.fault(ofVolume: "data")?.severity == .unknown)
        #expect(round([], at: 0) == nil)
        #expect(round([2], at: 10)?.severity == .unknown)
        #expect(round([2, 5], at: 24)?.severity == .unknown)
        let lasting = round([2, 5], at: 32)
        #expect(lasting?.severity == .degraded && lasting?.problem == "cannot reach osd.2, which the volume data needs")
        reachability.recordFailure()
        #expect(reachability.fault(ofVolume: "data") == lasting)
        #expect(round([], at: 40) == nil)
        #expect(round([2], at: 50)?.severity == .unknown)
        #expect(round([], at: 60) == nil)
        reachability.recordFailure()
        #expect(reachability.fault(ofVolume: "data")?.severity == .unknown)
    }
}

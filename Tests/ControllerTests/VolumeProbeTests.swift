import Testing

@testable import NodeStorage

@Suite("Volume probe")
struct VolumeProbeTests {
    @Test("A path that the kernel removes counts as failed until another path replaces it")
    func removedPath() {
        let degraded = VolumeProbe.merge(["sdb": true], into: ["sdb": true, "sdc": true])
        #expect(degraded == ["sdb": true, "sdc": false])
        #expect(VolumeProbe.merge(["sdb": true], into: degraded) == degraded)
        #expect(VolumeProbe.merge(["sdb": true, "sdf": true], into: degraded) == ["sdb": true, "sdf": true])
    }
}

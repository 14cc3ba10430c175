import ClusterModel
import DataPath
import Foundation
import Testing

@testable import NodeStorage

@Suite("Volumes that do not answer")
struct SilentVolumesTests {
    @Test("A silence that machines wait for is told once, and its end, too; a short one and an idle disk are not")
    func told() throws {
        var state = ClusterState()
        let (disk, start) = (DiskID("t10.1"), ContinuousClock.now)
        let node = try #require(NodeID(rawValue: 1))
        state.disks[disk] = ClusterDisk(id: disk, use: .clusterSharedVolume(id: UUID(), label: "csv1"), addedAt: WallTime(milliseconds: 0))
        var volumes = SilentVolumes()
        func news(_ silence: Int?, open: Int = 1, after seconds: Int = 0, problem: String? = nil) -> String? {
            let status = DataPathStatus.Disk(disk: disk, state: .served, openCount: open, oldestMilliseconds: silence)
            return volumes.news(status, problem: problem, of: node, in: state, at: start + .seconds(seconds))?.sentence
        }
        #expect(news(4_000) == nil && news(9_000, open: 0) == nil)
        #expect(news(5_000, after: 5)?.contains("cannot access the volume csv1") == true)
        #expect(news(9_000, after: 9) == nil)
        #expect(news(nil, open: 0, after: 10, problem: "No route.") == nil)
        #expect(news(nil, after: 12)?.hasSuffix("again after 12 s.") == true)
        #expect(news(nil, after: 13) == nil)
    }
}

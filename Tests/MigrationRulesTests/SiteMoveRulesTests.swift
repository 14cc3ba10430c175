import ClusterModel
import MigrationRules
import Testing

@Suite("Moves to another site")
struct SiteMoveRulesTests {
    @Test("Catch-up cycles repeat while they get shorter")
    func catchUp() {
        func next(_ seconds: Double...) -> SiteMoveRules.CatchUp { SiteMoveRules.catchUp(after: seconds.map { .seconds($0) }) }
        #expect(next(0.2) == .done)
        #expect(next(600, 60, 6) == .again)
        #expect(next(600, 3, 3) == .done)
        #expect(next(60, 60, 60) == .again)
        #expect(next(60, 60, 60, 60, 60, 60) == .diverges)
    }

    @Test("The prediction sends the disks at the bandwidth limit of the replica")
    func prediction() {
        let order = SiteMoveRequest(site: SiteName(unchecked: "dr")).order(
            for: VMName(unchecked: "web"), to: NodeName(unchecked: "n2"), isLive: true)
        func predict(diskBytes: UInt64 = 0, dirty: UInt64 = 0) -> MigrationPrediction {
            SiteMoveRules.predict(
                order, diskBytes: diskBytes, diskLimit: 1 << 20, memoryBytes: 1 << 30, dirtyBytesPerSecond: dirty,
                linkBytesPerSecond: 8 << 20)
        }
        #expect(predict(diskBytes: 100 << 20).total - predict().total == .seconds(100))
        let busy = predict(dirty: 16 << 20)
        #expect(!busy.willConverge && busy.explanation.contains("--restart") && !busy.explanation.contains("--post-copy"))
    }
}

import ClusterAPI
import ClusterModel
import Testing

@testable import NodeServer

@Suite("A slow source delays only its own data")
struct SourceReadingsTests {
    private typealias Source = ClusterChanges.Source
    private let start = ContinuousClock.now
    private let node = FakeNode()

    /// Begins a query of each source, and completes all except one.
    private func poll(_ readings: inout SourceReadings, at second: Int, except hung: Source? = nil) async throws {
        for source in Source.allCases {
            readings.begin(source, at: start + .seconds(second))
            guard source != hung else { continue }
            let update = try await SourceReadings.query(source, on: node.routes, eventsAfter: readings.lastEventID)
            readings.end(source, with: update, at: start + .seconds(second))
        }
    }

    @Test("A source that hangs keeps its data, and is listed with its age until it replies", arguments: ClusterChanges.Source.allCases)
    func hang(source: ClusterChanges.Source) async throws {
        var readings = SourceReadings(at: start)
        try await poll(&readings, at: 0)
        try await poll(&readings, at: 10, except: source)
        let before = try #require(readings.picture(at: start + .seconds(14)))
        let during = try #require(readings.picture(at: start + .seconds(70)))
        #expect(before.delayed.isEmpty && during.changes(since: before)?.delayed == [.init(source: source, ageSeconds: 70)])
        #expect(during.machines == before.machines && during.disks.keys == before.disks.keys)
        #expect(during.disks.values.allSatisfy { $0.ageSeconds == (source == .disks ? 70 : nil) })
        try await poll(&readings, at: 71)
        #expect(readings.picture(at: start + .seconds(71))?.changes(since: during)?.delayed == [])
    }

    @Test("The first line waits for a source only until it is delayed or has failed")
    func firstLine() async throws {
        var readings = SourceReadings(at: start)
        try await poll(&readings, at: 0, except: .disks)
        #expect(readings.picture(at: start + .seconds(1)) == nil)
        #expect(readings.picture(at: start + SourceReadings.timeout)?.whole.delayed == [.init(source: .disks, ageSeconds: 5)])
        readings.end(.disks, with: nil, at: start + .seconds(1))
        #expect(readings.picture(at: start + .seconds(1))?.whole.machines?.isEmpty == false)
    }
}

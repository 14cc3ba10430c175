import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Lab
import NodeClient

/// Records consecutive recovery points of a guest with `apus.churn`. The link and the guest count the bytes, independently of Apus.
struct ReplicationTrace {
    private let lab: TwoSiteLab
    private let console: GuestConsole
    /// Each point with the link's byte counter after its arrival.
    private var points: [(point: RecoveryPoint, linkBytes: UInt64)] = []
    /// The guest's count of written 64 KiB blocks over time.
    private var writes: [(time: Date, blocks: Double)] = []

    init(lab: TwoSiteLab, console: GuestConsole) { (self.lab, self.console) = (lab, console) }

    /// Waits for the point that starts the measurement. Call this before you read a result.
    mutating func start() async throws { try await recordPoint(after: Date()) }

    /// Waits up to five minutes for the next recovery point.
    mutating func recordNextPoint() async throws { try await recordPoint(after: last.point.capturedAt) }

    /// The time between the first and the last point.
    var seconds: Double { last.point.capturedAt.timeIntervalSince(points[0].point.capturedAt) }
    var sentMegabytes: Double { Double(last.linkBytes - points[0].linkBytes) / 1e6 }
    var changedMegabytes: Double { (blocks(at: last.point.capturedAt) - blocks(at: points[0].point.capturedAt)) * 65_536 / 1e6 }

    /// The 99th percentile of the newest point's age, in seconds. A point ages until the next one is complete.
    var ageP99: Double {
        let ages = zip(points, points.dropFirst()).flatMap { current, next in
            let captured = current.point.capturedAt
            return stride(
                from: current.point.receivedAt.timeIntervalSince(captured), through: next.point.receivedAt.timeIntervalSince(captured),
                by: 0.1)
        }
        return ages.sorted()[ages.count * 99 / 100]
    }

    private var last: (point: RecoveryPoint, linkBytes: UInt64) { points[points.count - 1] }

    private func blocks(at time: Date) -> Double { (writes.last { $0.time <= time } ?? writes[0]).blocks }

    private mutating func recordPoint(after time: Date) async throws {
        let client = try lab.dr.node("n1").client
        let point = try await poll(within: .seconds(300), every: .seconds(1)) { () async throws -> RecoveryPoint? in
            guard let blocks = console.text.suffix(3_000).matches(of: /CHURN (\d+)\s/).last.flatMap({ Double($0.1) }) else {
                throw BenchError("The guest has stopped writing: \(console.text.suffix(300))")
            }
            writes.append((Date(), blocks))
            return try await client.call(Endpoints.recoveryPoints, VMName(GuestShape.name)).first { $0.capturedAt > time }
        }
        guard let point else {
            throw BenchError("dr received no recovery point for five minutes: \(try await lab.hq.apus(["replica", "list"]))")
        }
        let bytes = try await lab.link.sentBytes(from: .hq)
        points.append((point, bytes))
        await client.close()
    }
}

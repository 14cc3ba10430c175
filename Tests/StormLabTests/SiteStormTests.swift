import ClusterModel
import Foundation
import Lab
import SeededRandom
import Testing

@testable import ClusterTesting

/// Goal: every recovery point that is shown as complete is intact and consistent, and replication resumes after any sequence of faults.
///
/// Method: each round cuts the link and kills nodes and services at both sites, in a sequence drawn from the seed. The round ends with the link
/// cut, so that no later cycle can repair a recovery point before the test has verified it.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct SiteStormTests {
    private static let seed = ProcessInfo.processInfo.environment["APUS_SEED"].flatMap(UInt64.init) ?? 1
    private static let minutes = ProcessInfo.processInfo.environment["APUS_MINUTES"].flatMap(Double.init) ?? 2

    private enum Action: CaseIterable {
        case toggleLink, togglePower, killService, killDataPath
    }

    @Test("Recovery points stay intact when the link and nodes at both sites fail", .timeLimit(.minutes(300)))
    func storm() async throws {
        print("    To replay: make site-storm SEED=\(Self.seed) MINUTES=\(Self.minutes)")
        try await TwoSites.run(hq: 2, dr: 2) { sites in
            let guest = try await sites.guest(1, type: .linux, churnKBPerSecond: 400)
            try await guest.replicate(every: "2s")
            // Each new owner and each restarted service freezes the guest in its first cycle.
            try await sites.hq.apus("replica add web1 --app-consistent")
            var generator = SeededGenerator(seed: Self.seed)
            var verified: Set<UUID> = []
            var round = 0
            var replicated = try await waitForReplication(of: guest)
            let end = ContinuousClock.now + .seconds(Self.minutes * 60)
            repeat {
                round += 1
                // On a slow link, many faults interrupt a transfer.
                try await sites.link.limit(to: BitRate("10Mbit"))
                for _ in 0..<Int.random(in: 3...6, using: &generator) { try await injectFault(sites, round: round, using: &generator) }
                try await sites.link.cut()
                try await sites.dr.powerOn()
                let points = try await stablePoints(of: guest)
                // Older points are verified again, because later cycles change how they are stored.
                for point in points {
                    let journal = try await guest.verifyPoint(point.id, at: sites.dr)
                    if point == points.last { try #require(journal.last >= replicated, "The newest point lost replicated writes.") }
                    verified.insert(point.id)
                }
                try await sites.link.limit(to: nil)
                try await sites.heal()
                replicated = try await waitForReplication(of: guest)
                try await guest.verifyDisks(at: sites.hq)
                try #require(guest.processes(at: sites.dr).isEmpty, "The replica is running.")
                print("    Round \(round): \(verified.count) recovery points verified so far, record \(replicated) replicated")
            } while ContinuousClock.now < end
            try #require(try await guest.verifyPoint(at: sites.dr).last >= replicated)
            try await failOver(guest, round: round + 1, using: &generator)
        }
    }

    /// Injects faults during an uncommitted failover, and then uses its recovery points.
    private func failOver(_ guest: SiteGuest, round: Int, using generator: inout SeededGenerator) async throws {
        let dr = guest.sites.dr
        try await guest.waitForPoint(at: dr)
        try await dr.apus("replica failover web1 --force --yes")
        let points = try await guest.points(at: dr)
        try await guest.waitForWrites(at: dr)
        for _ in 0..<4 { try await injectFault(guest.sites, round: round, using: &generator) }
        try await guest.sites.heal()
        try await guest.waitForWrites(at: dr)
        for point in points { try await guest.verifyPoint(point.id, at: dr) }
        let oldest = try #require(points.first)
        try await dr.apus("replica failover web1 --point \(oldest.id) --yes")
        try await dr.apus("replica commit web1 --yes")
        try await guest.waitForWrites(at: dr)
        try await guest.verifyDisks(at: dr)
    }

    /// Injects or ends one fault, and then waits for a random time.
    private func injectFault(_ sites: TwoSites, round: Int, using generator: inout SeededGenerator) async throws {
        let action = Action.allCases[Int.random(in: Action.allCases.indices, using: &generator)]
        let site = Bool.random(using: &generator) ? sites.hq : sites.dr
        let node = site.lab.nodes[Int.random(in: site.lab.nodes.indices, using: &generator)]
        func log(_ text: String) { print("    Round \(round), \(Date().ISO8601Format()): \(text)") }
        switch action {
        case .toggleLink:
            if try sites.link.state().isCut { try await sites.link.restore() } else { try await sites.link.cut() }
            log("the link is \(try sites.link.state())")
        case .togglePower:
            if node.isRunning { try await node.powerOff() } else { try await node.powerOn() }
            log("\(site.name)/\(node.name) is \(node.isRunning ? "on" : "off")")
        case .killService, .killDataPath:
            let program = action == .killService ? "apusd" : "apus-diskd"
            if node.signal(SIGKILL, processesNamed: program) > 0 { log("killed \(program) on \(site.name)/\(node.name)") }
        }
        try await Task.sleep(for: .milliseconds(Int.random(in: 200...10_000, using: &generator)))
    }

    /// Waits for a new recovery point, and returns a journal record that it must contain.
    private func waitForReplication(of guest: SiteGuest) async throws -> UInt64 {
        let record = try await guest.waitForWrites(at: guest.sites.hq)
        try await guest.waitForPoint(at: guest.sites.dr, within: 300)
        return record
    }

    /// Lists the recovery points after the replica's owner has recovered and has finished the last cycle.
    private func stablePoints(of guest: SiteGuest) async throws -> [RecoveryPoint] {
        var points: [RecoveryPoint] = []
        var problem = "none"
        try await requireEventually(within: 180, every: 3_000, "dr shows no usable recovery point. Last error: \(problem)") {
            let previous = points
            do { points = try await guest.points(at: guest.sites.dr) } catch { (points, problem) = ([], "\(error)") }
            return !points.isEmpty && points == previous
        }
        return points
    }
}

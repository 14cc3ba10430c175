import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

@Suite("Scheduled rehearsals at the second site", .serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct SiteRehearsalTests {
    @Test("A guest that does not boot raises a warning, and a scheduled success clears it", .timeLimit(.minutes(12)))
    func failureAndSchedule() async throws {
        try await TwoSites.run { sites in
            let dr = sites.dr
            let linux = try await sites.guest(1, type: .linux, starts: false)
            let blank = try await sites.guest(2, starts: false) { $0.firmware = .bios }
            try await sites.hq.apus("vm set web2 readyTimeout=3s")
            for guest in [linux, blank] { try await guest.replicate(every: "1h") }
            for invalid in ["--tag typo", "web9", "--day never", "--time-zone Mars/Base"] {
                #expect(try await !dr.attempt("replica rehearsal add weekly \(invalid)").isSuccess, "\(invalid)")
            }

            try await schedule("web2", in: 86_400, at: dr)
            let failure = try await dr.attempt("replica rehearsal run weekly")
            #expect(
                !failure.isSuccess && failure.output.contains(/web2 +no .*Neither the guest agent/), "\(failure.output) \(failure.errors)")
            #expect(try await copies(at: dr).isEmpty)
            try await expectWarning(true, at: dr)

            let due = try await schedule("web1", in: 70, at: dr)
            #expect(try await status(at: dr).nextAt == due)
            _ = try await eventually(within: 400, every: 1_000) { try await status(at: dr).completedAt ?? due > due }
            let passed = try await awaitCleanup(at: dr)
            #expect(passed.verdict == .passed && passed.result?.recoverySeconds != nil, "\(passed)")
            #expect(passed.result?.vms.map(\.name) == [linux.name])
            #expect(passed.nextAt == due.addingTimeInterval(7 * 86_400))
            #expect(try await copies(at: dr).isEmpty)
            #expect(try await !dr.apus("network list").contains("failover-test"))
            try await expectWarning(false, at: dr)
            try await dr.apus("replica rehearsal remove weekly")
            #expect(try await dr.client().call(Endpoints.rehearsals).isEmpty)
        }
    }

    @Test("A cancellation, the loss of the leader and a failover remove only the rehearsal's copies", .timeLimit(.minutes(12)))
    func interruptions() async throws {
        try await TwoSites.run(dr: 2) { sites in
            let dr = sites.dr
            // These guests never respond, so each rehearsal waits until it is interrupted.
            for number in 1...2 { try await sites.guest(number, starts: false) { $0.firmware = .bios }.replicate(every: "1h") }
            try await schedule("web1", in: 86_400, at: dr)

            let task = try await startRehearsal(at: dr)
            try await dr.apus("replica test web2")
            try await dr.apus("task cancel \(task)", on: "n2")
            #expect(try await awaitCleanup(at: dr).abortReason?.contains("canceled by") == true)
            #expect(try await copies(at: dr).map(\.machine.name.rawValue) == ["web2-test"])
            #expect(try await dr.attempt("replica rehearsal run weekly").errors.contains("apus replica test web2-test --stop"))
            try await dr.apus("replica test web2-test --stop")

            try await startRehearsal(at: dr)
            let leader = try #require(try await dr.json("cluster status", as: ClusterStatusReport.self).leader)
            try await dr.stage.powerOff([leader])
            #expect(try await eventually(within: 120, every: 500) { try await status(at: dr).abortReason?.contains("leader") == true })
            try await sites.heal()
            #expect(try await awaitCleanup(at: dr).verdict == .pending)
            #expect(try await copies(at: dr).isEmpty)

            try await startRehearsal(at: dr)
            try await dr.apus("replica failover web1 --yes")
            #expect(try await awaitCleanup(at: dr).abortReason?.contains("failover") == true)
            #expect(try await copies(at: dr).isEmpty)
            #expect(try await dr.status(of: VMName(unchecked: "web1"))?.state == .running)
        }
    }

    /// Schedules the rehearsal for the last full minute within `seconds`, and returns that time.
    @discardableResult
    private func schedule(_ vm: String, in seconds: Int, at site: TestSite) async throws -> Date {
        let minutes = (Int(Date().timeIntervalSince1970) + seconds) / 60
        let (day, time) = (Weekday.allCases[(minutes / 1_440 + 3) % 7], BackupPlan.time(ofMinute: minutes % 1_440))
        try await site.apus("replica rehearsal add weekly \(vm) --day \(day.rawValue) --at \(time) --time-zone UTC")
        return Date(timeIntervalSince1970: Double(minutes * 60))
    }

    /// Waits until the copy runs, and returns the ID of the task.
    @discardableResult
    private func startRehearsal(at site: TestSite) async throws -> UUID {
        let queued: RehearsalStatus = try await site.json("replica rehearsal run weekly --detach")
        let runs = try await eventually(within: 120, every: 500) { try await copies(at: site).first?.state == .running }
        let current = try await status(at: site)
        try #require(runs, "\(current)")
        return try #require(queued.task)
    }

    private func awaitCleanup(at site: TestSite) async throws -> RehearsalStatus {
        try #require(try await eventually(within: 120, every: 500) { try await status(at: site).phase == nil })
        return try await status(at: site)
    }

    private func status(at site: TestSite) async throws -> RehearsalStatus {
        try #require(try await site.client().call(Endpoints.rehearsals).first)
    }

    private func copies(at site: TestSite) async throws -> [VMStatus] {
        try await site.client().machines().filter { $0.machine.name.rawValue.contains("-test") }
    }

    private func expectWarning(_ hasFailed: Bool, at site: TestSite) async throws {
        for command in ["cluster status", "cluster protection"] {
            let output = try await site.attempt(command).output
            #expect(!output.isEmpty && output.contains("Rehearsal weekly failed") == hasFailed, "\(output)")
        }
        #expect(try await site.apus("events").contains(hasFailed ? "Rehearsal weekly failed" : "Rehearsal weekly passed"))
        let metrics = try await site.node().exec(["curl", "-s", "--unix-socket", "/run/apus/apusd.sock", "http://node/metrics"]).output
        #expect(metrics.contains("apus_rehearsal_passed{rehearsal=\"weekly\"} \(hasFailed ? 0 : 1)"))
    }
}

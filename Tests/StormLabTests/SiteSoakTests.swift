import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: replication cycles leak no memory, file descriptors or volume space.
///
/// Method: the test samples both sites 20 times during `APUS_CYCLES` cycles. The first quarter of the samples is the warm-up. The test compares
/// the medians of the second and the last quarter, because memory grows in allocator steps of 2 MiB and single samples include temporary buffers.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct SiteSoakTests {
    private static let cycles = ProcessInfo.processInfo.environment["APUS_CYCLES"].flatMap(Int.init) ?? 100
    private static let sampleCount = 20

    /// One measured resource.
    private struct Gauge {
        var name: String
        var allowedGrowth: Int
        var read: () async throws -> Int
    }

    @Test("Cycles leak nothing with the host's QEMU", .timeLimit(.minutes(300)))
    func hostRelease() async throws { try await TwoSites.run { try await soak($0) } }

    @Test("Cycles leak nothing with QEMU 10 of Debian 13", .timeLimit(.minutes(300)))
    func debian13() async throws {
        try await TwoSites.run(system: LabTools.find().system(of: "trixie")) { sites in
            try #require(try await qemuVersion(at: sites.hq).hasPrefix("10."))
            try await soak(sites)
        }
    }

    private func qemuVersion(at site: TestSite) async throws -> String {
        try #require(try await site.client().nodes().first?.facts?.qemuVersion)
    }

    private func soak(_ sites: TwoSites) async throws {
        let guest = try await sites.guest(1, type: .linux, churnKBPerSecond: 400)
        try await guest.replicate(every: "30s")
        let gauges = try await gauges(for: guest)
        let batch = max(1, (Self.cycles + Self.sampleCount - 1) / Self.sampleCount)
        print("    QEMU \(try await qemuVersion(at: sites.hq)). Columns: \(gauges.map(\.name).joined(separator: ", "))")
        var samples: [[Int]] = []
        for number in 1...Self.sampleCount {
            for _ in 0..<batch { try await sites.hq.apus("replica sync \(guest.name)") }
            var sample: [Int] = []
            for gauge in gauges { sample.append(try await gauge.read()) }
            samples.append(sample)
            print("    \(number * batch) cycles: \(sample)")
        }
        let quarter = Self.sampleCount / 4
        for (column, gauge) in gauges.enumerated() {
            let values = samples.map { $0[column] }
            let growth = values.suffix(quarter).sorted()[quarter / 2] - values[quarter..<2 * quarter].sorted()[quarter / 2]
            print("    \(gauge.name): growth \(growth), allowed \(gauge.allowedGrowth)")
            #expect(growth <= gauge.allowedGrowth, "\(gauge.name): \(values)")
        }
        let written = try await guest.waitForWrites(at: sites.hq)
        try await sites.hq.apus("replica sync \(guest.name)")
        #expect(try await guest.verifyPoint(at: sites.dr).last >= written)
    }

    private func gauges(for guest: SiteGuest) async throws -> [Gauge] {
        var gauges = try processGauges("QEMU", guest.processes(at: guest.sites.hq))
        for site in guest.sites.all {
            for program in ["apusd", "apus-diskd"] {
                gauges += try processGauges("\(site.name) \(program)", site.node().member.processes(named: program))
            }
            // A new hourly point at dr can keep one more copy of the disks, which have 64 MiB.
            gauges.append(
                Gauge(name: "\(site.name) volume MiB", allowedGrowth: site.name == "dr" ? 64 : 0) {
                    Int(try await site.client().disks().flatMap(\.extents).reduce(0) { $0 + $1.extent.byteCount } >> 20)
                })
        }
        return gauges
    }

    /// The gauges fail if the process exits, because a restart would hide a leak.
    private func processGauges(_ name: String, _ processes: [Int32]) throws -> [Gauge] {
        let process = try #require(processes.first, "\(name) is not running.")
        return [
            Gauge(name: "\(name) KiB", allowedGrowth: 5 << 10) {
                let status = try String(contentsOfFile: "/proc/\(process)/status", encoding: .utf8)
                let kibibytes = status.firstMatch(of: /RssAnon:\s*(\d+)/).flatMap { Int($0.1) }
                return try #require(kibibytes)
            },
            Gauge(name: "\(name) descriptors", allowedGrowth: 3) {
                try FileManager.default.contentsOfDirectory(atPath: "/proc/\(process)/fd").count
            },
        ]
    }
}

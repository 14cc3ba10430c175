import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import Testing

/// A VM in ``TwoSites`` whose guest writes a ``SiteJournal`` and echoes TCP.
struct SiteGuest: Sendable {
    let sites: TwoSites
    let name: VMName
    let id: UUID
    let address: String

    /// Starts replication from `hq` to `dr`, and waits for a recovery point.
    func replicate(every interval: String = "5s") async throws {
        try await sites.hq.apus("replica add \(name) --to dr --every \(interval)")
        try await sites.hq.apus("replica sync \(name)")
    }

    /// Returns the complete recovery points that a site shows, oldest first.
    func points(at site: TestSite) async throws -> [RecoveryPoint] {
        try await site.client().call(Endpoints.recoveryPoints, name).sorted { $0.capturedAt < $1.capturedAt }
    }

    /// Waits for a recovery point that was captured after this call.
    @discardableResult
    func waitForPoint(at site: TestSite, within seconds: Double = 180) async throws -> RecoveryPoint {
        let now = Date()
        var newest: RecoveryPoint?
        var problem = ""
        let hasArrived = try await eventually(within: seconds, every: 1_000) {
            // The replica may not exist yet, or may be moving to another node.
            do { newest = try await points(at: site).last } catch { problem = "Last error: \(error)" }
            return newest.map { $0.capturedAt > now } ?? false
        }
        if hasArrived, let newest { return newest }
        for site in sites.all { problem += "\n\(site.name): \((try? await site.apus("replica list")) ?? "no response")" }
        throw MissedDeadline("\(site.name) received no new recovery point of \(name) within \(seconds) s. \(problem)")
    }

    /// The QEMU processes of the VM at a site.
    func processes(at site: TestSite) -> [Int32] { site.lab.nodes.flatMap { $0.processes(of: id) } }

    /// The node that has a QEMU process of the VM.
    func node(at site: TestSite) -> LabNode? { site.lab.nodes.first { !$0.processes(of: id).isEmpty } }

    /// The last record that the guest has reported as durable, or 0 if it has no QEMU at the site.
    func lastRecord(at site: TestSite) -> UInt64 {
        guard let node = node(at: site) else { return 0 }
        let lines = GuestConsole(node.folder(of: name) + "/serial.log").text.suffix(2_000)
            .split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        // The last line can be incomplete.
        return lines.dropLast().compactMap { $0.hasPrefix("JOURNAL ") ? UInt64($0.dropFirst(8)) : nil }.last ?? 0
    }

    /// Waits until the guest runs and writes at a site. Returns a record that is durable.
    @discardableResult
    func waitForWrites(at site: TestSite, within seconds: Double = 240) async throws -> UInt64 {
        // The first record can be from an earlier run.
        var (first, last): (UInt64, UInt64) = (0, 0)
        let writes = try await eventually(within: seconds, every: 500) {
            last = lastRecord(at: site)
            if first == 0 { first = last }
            return last != 0 && last != first
        }
        if writes { return last }
        let status = try await site.status(of: name).map { "\($0.state) \($0.note ?? "")" } ?? "missing"
        throw MissedDeadline("\(name) did not write at \(site.name) within \(seconds) s. Last record: \(last). State: \(status)")
    }

    /// Verifies that the VM's current disks at a site are intact and from one instant. For a replica, use ``verifyPoint(_:at:)``.
    @discardableResult
    func verifyDisks(at site: TestSite) async throws -> JournalReport {
        let journal = try await SiteJournal.read(name, at: site)
        guard journal.good else { throw Unexpected("The journal of \(name) at \(site.name) is corrupt: \(journal)") }
        return journal
    }

    /// Verifies that a recovery point, by default the newest, is intact and consistent across both disks.
    ///
    /// This runs a test failover and reads the copy's disks. The copy's guest can append records, which `last` does not include.
    @discardableResult
    func verifyPoint(_ point: UUID? = nil, at site: TestSite) async throws -> JournalReport {
        let copy = VMName(unchecked: "\(name)-test")
        let consoles = site.lab.nodes.map { GuestConsole($0.folder(of: copy) + "/serial.log") }
        // An earlier copy can have left its log.
        for console in consoles { try? FileManager.default.removeItem(atPath: console.path) }
        try await site.apus("replica test \(name)" + (point.map { " --point \($0)" } ?? ""))
        var journal = try await SiteJournal.read(copy, at: site)
        // The guest prints this line before its first write.
        if let line = consoles.map(\.text).joined().firstMatch(of: /JOURNAL starts at (\d+)\s/), let firstAppended = UInt64(line.1) {
            journal.last = min(journal.last, firstAppended - 1)
        }
        guard journal.good else {
            throw Unexpected("The recovery point of \(name) at \(site.name) (\(point?.uuidString ?? "newest")) is corrupt: \(journal)")
        }
        try await site.apus("replica test \(name) --stop")
        return journal
    }

    /// Runs `body`, and fails if two QEMU processes on any nodes of the two sites run the guest at the same time.
    func withSingleInstance(_ body: () async throws -> Void) async throws {
        let (_, watcher) = try await RunWatcher.during(id, named: name, on: sites.all.flatMap(\.lab.nodes)) { watcher in
            try #require(!watcher.runs.isEmpty, "\(name) is not running.")
            try await body()
        }
        if let overlap = watcher.overlap() { throw Unexpected(overlap) }
    }

    /// Runs `body`, and fails unless one TCP connection from the client at `hq` to the guest works before and after it.
    ///
    /// - Returns: The longest time without a response, in milliseconds.
    @discardableResult
    func withTCPConnection(_ body: () async throws -> Void) async throws -> Double {
        struct Summary: Decodable {
            var errors: Int
            var gapMaxMs: Double
        }
        let lab = sites.hq.lab
        let trace = TemporaryPath("probe", in: "/var/tmp")
        let probe = try lab.client.start([lab.tools.client, "echo", address, "--interval-ms", "20", "--trace", trace.path], seconds: 3_600)
        defer { probe.terminate() }
        func waitForResponses() async throws {
            let before = FileManager.default.contents(atPath: trace.path)?.count ?? 0
            let responds = try await eventually(within: 120, every: 200) {
                FileManager.default.contents(atPath: trace.path)?.count ?? 0 > before
            }
            guard responds else { throw MissedDeadline("\(name) did not respond over TCP within 120 s.") }
        }
        try await waitForResponses()
        try await body()
        try await waitForResponses()
        probe.terminate()
        let output = try await probe.result().output
        let summary = try JSONDecoder().decode(Summary.self, from: Data(output.utf8))
        guard summary.errors == 0 else { throw Unexpected("The TCP connection to \(name) broke: \(output)") }
        return summary.gapMaxMs
    }
}

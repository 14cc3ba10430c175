// The static standard library of release builds does not include Testing.
#if canImport(Testing)
import Foundation
import Lab
import Synchronization
import TestSupport
import Testing

/// The lifetime of the lab of a test or suite. It saves the lab's logs and events when a test fails, and removes the lab at the end.
public final class TestLab: Sendable {
    /// Contains one subdirectory for each failure. Its name starts with the lab's prefix.
    public static let logDirectory = "/var/tmp/apus-test-logs"

    private let prefix: String
    private let lastFailure = Mutex<(test: Test.ID?, time: ContinuousClock.Instant)?>(nil)

    private init(prefix: String) { self.prefix = prefix }

    /// Runs `body`, which builds the lab with this prefix and uses it.
    ///
    /// Clusters get ``LabTimeouts/tolerant`` timeouts, unless the suite has the tag `failureDetection`. A crash of `apusd` fails the test.
    /// The logs are saved at the moment of a failure, because later tests of a shared lab delete VMs and restart nodes.
    /// `APUS_LOGS=1` also saves the logs of a successful run. `KEEP=1` keeps a failed lab until the next test starts.
    public static func run<Value>(prefix: String, _ body: () async throws -> Value) async throws -> Value {
        for orphan in LabBuilder.orphans() { TestLab(prefix: orphan).saveLogs(of: "a test process that exited early") }
        try await LabBuilder.takeDownOrphans()
        try await LabBuilder.down(prefix: prefix)

        let (lab, environment) = (TestLab(prefix: prefix), ProcessInfo.processInfo.environment)
        let outcome: Result<Value, any Error>
        let timeouts: LabTimeouts = Test.current?.tags.contains(.failureDetection) == true ? .standard : .tolerant
        do { outcome = .success(try await LabTimeouts.$ofNewClusters.withValue(timeouts) { try await lab.observingIssues(body) }) } catch {
            // The error becomes an issue only after the lab is gone.
            lab.recordFailure()
            outcome = .failure(error)
        }
        // The lab restarts a crashed service, so a test would see at most a missed deadline.
        do { try LabLogs.requireNoCrashes(prefix: prefix) } catch {
            Issue.record(error)
            lab.recordFailure()
        }
        if environment["APUS_LOGS"]?.isEmpty == false { lab.saveLogs(of: Test.current?.name) }
        if environment["KEEP"]?.isEmpty != false || lab.lastFailure.withLock({ $0 == nil }) {
            // A separate task also cleans up after the time limit has canceled the test.
            _ = try await Task { try await LabBuilder.down(prefix: prefix) }.value
        }
        return try outcome.get()
    }

    /// Builds a lab for this process, runs `body` and removes the lab. By default, its nodes belong to no cluster.
    public static func run<Value>(
        prefix: String, nodes: Int, of kind: LabNodes = .unjoined, disks: [LabDisk] = LabDisk.standard, links: Int = 1,
        storage: LabStorage = .iscsi, ceph: CephOptions = CephOptions(), tools: LabTools? = nil, _ body: (Lab) async throws -> Value
    ) async throws -> Value {
        let description = try LabDescription(
            prefix: prefix, nodeCount: nodes, disks: disks, clusterLinks: links, owner: getpid(), storage: storage, ceph: ceph)
        return try await run(prefix: prefix) {
            try await body(LabBuilder(description, tools: tools ?? .find(), nodes: kind, serviceSeconds: 90).up())
        }
    }

    private func observingIssues<Value>(_ body: () async throws -> Value) async throws -> Value {
        guard let test = Test.current else { throw Unexpected("TestLab.run must be called from a test or a trait.") }
        let observer = IssueHandlingTrait.compactMapIssues { issue in
            if issue.isFailure { self.recordFailure() }
            return issue
        }
        return try await withoutActuallyEscaping(body) { body in
            let call = ScopedCall(body)
            try await observer.provideScope(for: test, testCase: Test.Case.current) { call.value = try await call.body() }
            guard let value = call.value else { throw Unexpected("The issue handler did not run the test.") }
            return value
        }
    }

    private func recordFailure() {
        lastFailure.withLock { last in
            // Consecutive expectations usually fail for the same reason.
            if let last, last.test == Test.current?.id, last.time.duration(to: .now) < .seconds(1) { return }
            saveLogs(of: Test.current?.name)
            last = (Test.current?.id, .now)
        }
    }

    /// The test runner repeats the line that this function prints.
    private func saveLogs(of subject: String?) {
        let directory = "\(Self.logDirectory)/\(prefix)-\(Int(Date().timeIntervalSince1970 * 1_000))"
        var result = directory
        do {
            guard try LabLogs.save(prefix: prefix, in: directory) else { return }
        } catch { result += " (incomplete: \(error))" }
        // Standard error has no buffer, so the line survives a crash.
        FileHandle.standardError.write(Data("    Lab logs of \(subject ?? prefix): \(result)\n".utf8))
    }
}

/// Passes a closure and its result through `provideScope`. This is safe because the scope runs once, in the calling task.
private final class ScopedCall<Value>: @unchecked Sendable {
    let body: () async throws -> Value
    var value: Value?

    init(_ body: @escaping () async throws -> Value) { self.body = body }
}
#endif

import ClusterModel
import Foundation
import SeededRandom
import TestSupport
import Testing

@testable import ClusterAPI

@Suite("Jobs", .timeLimit(.minutes(1)))
struct JobTests {
    private let jobs = JobRegistry(node: Samples.n1)

    private static func job(_ category: Job.Category = .request, isCancelable: Bool = true) -> Job {
        Job(category, subject: "web", title: "Copying web", operation: nil, isCancelable: isCancelable)
    }

    private static func runUntilCanceled() async throws -> Int {
        try await Task.sleep(for: .seconds(3_600))
        return 0
    }

    @Test("A canceled job names the user, and cannot be canceled again")
    func cancellation() async throws {
        let job = Self.job()
        jobs.start(job) { try await Self.runUntilCanceled() }
        try await job.requestCancellation(by: "anna")
        await job.join()
        #expect(job.summary.outcome == .cancelled && job.summary.problem == "The task \"Copying web\" was canceled by anna.")
        await #expect(throws: APIError.self) { try await job.requestCancellation(by: "anna") }
    }

    @Test("Work that completes despite a cancellation is reported as done")
    func lateCancellation() async throws {
        let job = Self.job()
        jobs.start(job) { (try? await Self.runUntilCanceled()) ?? 7 }
        job.cancel(by: "anna")
        #expect(try await job.value(as: Int.self) == 7)
        #expect(job.summary.outcome == .done)
    }

    @Test("A job that cannot be canceled still ends with the service, and blocks an exclusive job until then")
    func interruption() async {
        let job = Self.job(isCancelable: false)
        jobs.start(job) { try await Self.runUntilCanceled() }
        await #expect(throws: APIError.self) { try await job.requestCancellation(by: "anna") }
        let whileRunning = jobs.start(Self.job(), isExclusive: true) { 0 }
        await jobs.stop(.request)
        let afterward = jobs.start(Self.job(), isExclusive: true) { 0 }
        #expect(!whileRunning && afterward)
        #expect(job.summary.outcome == .failed && job.summary.problem == ClusterTask.interruption(on: Samples.n1))
    }

    @Test("A parent shows the progress of its step, and canceling either ends both", arguments: [Job.Category.request, .backup])
    func nesting(canceled: Job.Category) async throws {
        let parent = Self.job()
        jobs.start(parent) {
            try await jobs.run(Self.job(.backup)) { () async throws -> Int in
                Job.current?.report(JobProgress(completedBytes: 25, totalBytes: 100, bytesPerSecond: 5))
                return try await Self.runUntilCanceled()
            }
        }
        try await requireEventually(within: 120, every: 5) { await parent.status().fraction == 0.25 }
        #expect(await jobs.tasks().map(\.remainingSeconds) == [15])
        jobs.running(canceled).first?.cancel(by: "anna")
        await parent.join()
        #expect(jobs.all.map(\.summary.outcome) == [.cancelled, .cancelled])
    }

    @Test("Many short jobs displace neither a running job nor its result")
    func retention() async throws {
        let long = Self.job(.image)
        jobs.start(long) { try await Self.runUntilCanceled() }
        for _ in 0..<40 { _ = try await jobs.run(Self.job(.image)) { 0 } }
        await jobs.stop(.image)
        _ = try await jobs.run(Self.job(.image)) { 0 }
        #expect(jobs[long.id] != nil && jobs.all.count == 17)
    }

    @Test("The rate follows a change of speed and a restart of the counter, at any sampling interval", arguments: UInt64(0)..<20)
    func rate(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        var estimator = RateEstimator()
        var (milliseconds, bytes) = (0, 0)
        for _ in 0..<6 {
            let (perMillisecond, end) = (random.chance(200) ? 0 : random.below(1_000_000), milliseconds + 35_000)
            if random.chance(300) { bytes = 0 }
            var rate: UInt64?
            while milliseconds < end {
                let interval = 1 + random.below(5_000)
                milliseconds += interval
                bytes += interval * perMillisecond
                rate = estimator.add(UInt64(bytes), at: .milliseconds(milliseconds))
            }
            #expect(rate == UInt64(perMillisecond * 1_000))
        }
    }
}

import ClusterAPI
import ClusterModel
import Foundation
import Testing

@testable import VMReplication

@Suite("Canceling a site failover")
struct CancelableBatchesTests {
    @Test("A cancellation skips later batches, and is refused during the last one", arguments: ["a", "c"])
    func cancel(during vm: String) async throws {
        let job = Job(.request, subject: "all", title: "Failing over", operation: nil)
        let names = ["a", "b", "c"].map { VMName(unchecked: $0) }
        let results = try await JobRegistry().run(job) {
            await CancelableBatches.run(names, size: 2, name: \.self) { batch in
                do throws(APIError) { if batch[0].rawValue == vm { try await job.requestCancellation(by: "anna") } } catch {
                    job.detail = error.message
                }
                return batch.map { SiteFailoverResult(vm: $0, problem: nil) }
            }
        }
        #expect(results.map(\.vm) == names)
        #expect(results.map { $0.problem != nil } == [false, false, vm == "a"])
        #expect(job.summary.outcome == (vm == "a" ? .cancelled : .done))
        #expect(((job.detail as? String)?.contains("begun on all selected VMs") == true) == (vm == "c"))
    }
}

import ClusterAPI
import ClusterModel

/// Works on VMs in batches. A user can cancel the current job until the last batch begins.
enum CancelableBatches {
    /// Returns one result for each VM, in the same order. A skipped VM has a problem.
    static func run<VM>(
        _ vms: [VM], size: Int, name: (VM) -> VMName, step: ([VM]) async -> [SiteFailoverResult]
    ) async -> [SiteFailoverResult] {
        let job = Job.current
        var results: [SiteFailoverResult] = []
        for first in stride(from: 0, to: vms.count, by: size) {
            if first + size >= vms.count {
                _ = job?.refuseCancellation(because: "It has begun on all selected VMs, and stopping it would leave them incomplete.")
            }
            if let user = job?.canceledBy {
                job?.update { $0.problem = "The task was canceled by \(user) after \(first) of \(vms.count) VMs. See: apus replica list" }
                return results
                    + vms[first...].map { SiteFailoverResult(vm: name($0), problem: "Skipped because \(user) canceled the task.") }
            }
            job?.report(JobProgress(step: "\(first) of \(vms.count) VMs", fraction: Double(first) / Double(vms.count)))
            results += await step(Array(vms[first...].prefix(size)))
        }
        job?.report(JobProgress(step: "Finishing"))
        return results
    }
}

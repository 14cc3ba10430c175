import ClusterModel
import Testing
import Validation

@testable import NodeValidation

@Suite("Validation of the storage heartbeat")
struct HeartbeatJudgeTests {
    private func finding(_ paths: HeartbeatEvidence.Paths, timeout: Int = 2_200, watchdog: Int? = nil) -> ValidationFinding {
        HeartbeatTests.finding(NodeName(unchecked: "n1"), .init(paths: paths, timeoutMilliseconds: timeout, watchdogSeconds: watchdog))
    }

    @Test("A higher timeout is recommended where the heartbeat cannot bypass a failed path")
    func recommendation() {
        let option = "--heartbeat-timeout 20s"
        #expect(finding(.nvme).verdict == .warning && finding(.nvme).cure?.contains(option) == true)
        #expect(finding(.single).verdict == .pass && finding(.single).reason.contains(option))
        for good in [finding(.redundant), finding(.nvme, timeout: 20_000)] {
            #expect(good.verdict == .pass && !good.reason.contains(option))
        }
    }

    @Test("A watchdog must outlast the timeout")
    func watchdog() {
        #expect(finding(.redundant, timeout: 20_000, watchdog: 10).verdict == .warning)
        #expect(finding(.redundant, timeout: 20_000, watchdog: 30).verdict == .pass)
    }
}

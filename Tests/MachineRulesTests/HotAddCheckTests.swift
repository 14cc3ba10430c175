import ClusterModel
import Foundation
import MachineRules
import TestSupport
import Testing

@Suite("Detection of additions that a guest ignores")
struct HotAddCheckTests {
    @Test("Checks follow a grace period, end when everything is used, and resume after a reset")
    func schedule() {
        var check = HotAddCheck()
        var times: [Int] = []
        for second in 0..<400 {
            if second == 200 { check.postpone(until: .seconds(320)) }
            guard check.isDue(for: second < 10 ? nil : HotAddedResources(vcpus: 1), at: .seconds(second)) else { continue }
            times.append(second)
            check.checked(isAllUsed: second > 50, at: .seconds(second))
        }
        #expect(times == [25, 40, 55, 320])
    }

    @Test("A vCPU without paging is offline")
    func registers() {
        let texts = ["CPU#1\r\nCR0=60000010 CR2=00000000", "CPU#1\r\nCR0=80050033 CR2=00000000", "CPU#1 not available", "CR0=", ""]
        let verdicts = texts.map { HotAddCheck.isOffline(registers: $0) }
        #expect(verdicts == [true, false, nil, nil, nil])
    }

    @Test("The balloon overrides the ACPI response")
    func memory() {
        var definition = VMDefinition.sample("web", memoryMiB: 2_176)
        let cases: [(baseline: Int?, accepted: Int, guest: Int?, unused: Int)] = [
            (nil, 1_152, nil, 0), (nil, 1_024, nil, 128), (nil, 0, nil, 1_152), (nil, 0, 2_052, 0), (nil, 0, 900, 1_152),
            (900, 1_152, 900, 1_152), (900, 1_152, 1_924, 128), (900, 0, 2_052, 0), (900, 1_152, 2_034, 0), (900, 1_152, 1, 1_152),
        ]
        for row in cases {
            definition.hotAdded = HotAddedResources(modulesMiB: [1_024, 128], guestBaselineMiB: row.baseline)
            #expect(HotAddCheck.unusedMemoryMiB(of: definition, acceptedMiB: row.accepted, guestMiB: row.guest) == row.unused, "\(row)")
        }
    }
}

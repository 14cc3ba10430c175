import Foundation
import SCSI
import Synchronization
import Testing

@testable import KernelDisks

/// What a reset of a disk proves when its paths are not alike.
@Suite("Resetting a disk through its paths")
struct UnitResetTests {
    private static let disk = KernelDisk(device: "/dev/dm-0", paths: ["/dev/sda", "/dev/sdb"], map: "x", name: "mpath-x", lun: 1)

    /// - Parameter answers: Of each path, one after the other; the last one again and again. None for one that the kernel has given up.
    /// - Returns: The paths that were asked, in that order.
    private static func run(
        _ answers: [String: [Int32]], closing: String? = nil, timeout: Duration = .seconds(30)
    ) throws(SCSITransportError) -> [String] {
        let state = Mutex((answers: answers, asked: [String]()))
        var reset = UnitReset(disk, in: "/nothing", until: .now + timeout)
        reset.isOpen = { path in state.withLock { $0.answers[path] != nil } }
        reset.reset = { path in
            state.withLock { state in
                state.asked.append(path)
                let answer = state.answers[path]?.first ?? 0
                if path == closing {
                    state.answers[path] = nil
                } else if state.answers[path]?.count ?? 0 > 1 {
                    state.answers[path]?.removeFirst()
                }
                return answer
            }
        }
        try reset.run()
        return state.withLock { $0.asked }
    }

    @Test("Each path that works has to confirm it, and is asked again while its adapter is busy")
    func confirmed() throws {
        #expect(try Self.run(["/dev/sda": [0], "/dev/sdb": [0]]) == ["/dev/sda", "/dev/sdb"])
        #expect(try Self.run(["/dev/sda": [-EIO, -EAGAIN, 0], "/dev/sdb": [0]]) == ["/dev/sda", "/dev/sda", "/dev/sda", "/dev/sdb"])
        // One that the kernel has given up is left out, also when that happens meanwhile.
        #expect(try Self.run(["/dev/sdb": [0]]) == ["/dev/sdb"])
        #expect(try Self.run(["/dev/sda": [0], "/dev/sdb": [0]], closing: "/dev/sda") == ["/dev/sda", "/dev/sdb"])
    }

    @Test("A path that takes commands and refuses the reset, or no path at all, is no proof")
    func refused() {
        let timeout = Duration.milliseconds(300)
        let refusal = #expect(throws: SCSITransportError.self) { try Self.run(["/dev/sda": [0], "/dev/sdb": [-EIO]], timeout: timeout) }
        #expect(refusal?.description.contains("/dev/sdb accepts commands but rejects the reset") == true)
        #expect(throws: SCSITransportError.self) { try Self.run([:], timeout: timeout) }
        // Some drivers answer with success for a device that is gone.
        #expect(throws: SCSITransportError.self) { try Self.run(["/dev/sda": [0]], closing: "/dev/sda", timeout: timeout) }
    }

    @Test("Calls that hang at one disk keep nobody else waiting", .timeLimit(.minutes(1)))
    func blocking() async throws {
        let gate = DispatchSemaphore(value: 0)
        let count = 100
        try await withThrowingTaskGroup(of: Void.self) { group in
            for _ in 0..<count {
                group.addTask {
                    try await Blocking.run("A slow command", within: .seconds(50)) { () throws(SCSITransportError) in gate.wait() }
                }
            }
            try await Task.sleep(for: .milliseconds(100))
            try await Blocking.run("A quick command", within: .seconds(20)) { () throws(SCSITransportError) in }
            for _ in 0..<count { gate.signal() }
            try await group.waitForAll()
        }
    }
}

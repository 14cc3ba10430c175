import Foundation
import Processes
import QEMU
import TestSupport
import Testing

/// The step `check/spawn-on-debian-13` repeats this suite with glibc 2.41, which has locks that Debian 12 lacks.
@Suite(.enabled(if: geteuid() == 0, "A detached program runs as root."), .timeLimit(.minutes(2)))
struct DetachedProgramTests {
    @Test("A detached program starts while another thread starts child processes")
    func startsBesideChildProcesses() async throws {
        let folder = try TemporaryPath.directory("detached", in: "/tmp")
        let (log, record) = (folder.path + "/log", folder.path + "/record")
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                for _ in 1...50 {
                    let result = try await Program(["cat"], timeout: .seconds(60)).run(input: "text")
                    #expect(result.output == "text")
                }
            }
            for _ in 1...100 { try DetachedProgram.start("/bin/true", [], log: log, record: record) }
            try await group.waitForAll()
        }
        withExtendedLifetime(folder) {}
    }
}

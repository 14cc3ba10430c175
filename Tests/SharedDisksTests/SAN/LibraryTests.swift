import Foundation
import ISCSI
import Processes
import TestSupport
import Testing

@Suite("The host's libiscsi")
struct LibraryTests {
    @Test("The one that this was built for is taken") func own() throws { try ISCSILibrary.check() }

    /// All behind the sense data lies 16 bytes further. Eight, as in libiscsi 1.20 under a program that was built for 1.19, do no harm: the cluster of
    /// two releases (`MixedReleaseTests`) has both.
    @Test("With one that nobody knows, apus-diskd says so and does not start") func foreign() async throws {
        let library = TemporaryPath("libiscsi.so")
        let source = """
            #include <iscsi/iscsi.h>
            #include <iscsi/scsi-lowlevel.h>
            void scsi_set_task_private_ptr(struct scsi_task *task, void *ptr) { *(&task->ptr + 2) = ptr; }
            """
        try await checkProgram(["gcc", "-shared", "-fPIC", "-x", "c", "-o", library.path, "-"], input: source)

        let program = buildDirectory + "/apus-diskd"
        let words = "--folder /nonexistent --portal p --target t --initiator i --identity d --machine-user 1 --machine-ids 100000-200000"
            .split(separator: " ")
        let run = try await runProgram(["env", "LD_PRELOAD=\(library)", program] + words.map(String.init))
        #expect(!run.isSuccess)
        #expect(run.errors.contains("The version of libiscsi on this host is not supported"))
    }
}

import DiskImages
import Foundation
import Subprocess
import TestSupport
import Testing

@Suite("The source of a live restore")
struct StreamSourceTests {
    /// Starts QEMU on the socket `source`. When the server has stopped, it begins the copy and reads a block as the guest would.
    private static let script = #"""
        cd "$0" && qemu-img create -q -f qcow2 disk 1M || exit
        {
          echo '{"execute": "qmp_capabilities"}'
          while [ -S source ]; do sleep 0.05; done
          echo '{"execute": "block-stream", "arguments": {"job-id": "j", "device": "disk", "on-error": "stop", "filter-node-name": "top"}}'
          echo '{"execute": "human-monitor-command", "arguments": {"command-line": "qemu-io top \"read 0 4k\""}}'
          echo '{"execute": "quit"}'
          while echo; do sleep 0.05; done
        } | qemu-system-x86_64 -machine none -display none -qmp stdio >output 2>&1 \
          -blockdev nbd,node-name=source,server.type=unix,server.path=source,read-only=on \
          -blockdev qcow2,node-name=disk,file.driver=file,file.filename=disk,backing=source
        """#

    @Test("A read fails while the server is down, and does not succeed without data", .timeLimit(.minutes(3)))
    func serverDown() async throws {
        let directory = try TemporaryPath.directory("stream", in: "/tmp")
        try Data().write(to: URL(filePath: directory.path + "/output"))
        @Sendable func output() throws -> String { try String(contentsOfFile: directory.path + "/output", encoding: .utf8) }
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask {
                try await ImageSocket.serve(
                    MemoryDisk(byteCount: 1 << 20), at: directory.path + "/source", for: getuid(), offersBlockStatus: false
                ) {
                    try await requireEventually(within: 120, every: 20) { try output().contains("return") }
                }
            }
            try await requireEventually(within: 120, every: 20) { FileManager.default.fileExists(atPath: directory.path + "/source") }
            _ = try await run(.name("timeout"), arguments: ["120", "bash", "-c", Self.script, directory.path], output: .discarded)
        }
        let result = try output()
        #expect(result.contains("read failed"), "\(result)")
    }
}

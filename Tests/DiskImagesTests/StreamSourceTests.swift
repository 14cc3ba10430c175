import DiskImages
import Foundation
import Subprocess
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
        let directory = "/tmp/apus-stream-\(UUID().uuidString.prefix(8))"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try Data().write(to: URL(filePath: directory + "/output"))
        @Sendable func output() throws -> String { try String(contentsOfFile: directory + "/output", encoding: .utf8) }
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask {
                try await ImageSocket.serve(
                    MemoryDisk(byteCount: 1 << 20), at: directory + "/source", for: getuid(), offersBlockStatus: false
                ) {
                    while try !output().contains("return") { try await Task.sleep(for: .milliseconds(20)) }
                }
            }
            while !FileManager.default.fileExists(atPath: directory + "/source") { try await Task.sleep(for: .milliseconds(20)) }
            _ = try await run(.name("timeout"), arguments: ["120", "bash", "-c", Self.script, directory], output: .discarded)
        }
        let result = try output()
        #expect(result.contains("read failed"), "\(result)")
    }
}

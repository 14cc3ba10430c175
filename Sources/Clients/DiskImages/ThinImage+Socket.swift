import Executors
import Foundation
import Processes

extension ThinImage {
    /// Shows the disk that it holds at a Unix socket, by NBD with an empty name and for reading alone, for as long as `body` runs.
    ///
    /// - Parameter path: At most 107 bytes; only root may connect. Gone afterwards.
    func serve<Result: Sendable>(at path: String, _ body: @escaping @Sendable () async throws -> Result) async throws -> Result {
        let listener = try ImageSocket.listen(at: path, for: 0)
        defer { unlink(path) }
        let theirs = dup(listener.number)
        guard theirs >= 0 else { throw ImageProblem(path, "cannot be served: \(FileBytes.systemMessage()).") }
        // It may make no socket itself, so it gets one that listens, as systemd gives it (sd_listen_fds(3)): as descriptor 3.
        let script = #"exec 3<&0 </dev/null; LISTEN_FDS=1 LISTEN_PID=$$ exec qemu-nbd "$@""#
        let arguments = ["-c", script, "sh", "--read-only", "--persistent", "--shared=1", ImageTool.name(.output, "qcow2")]
        // Whoever reads it may have something else to do for hours.
        return try await ImageTool.serving(room, silence: .seconds(36_000)) { output in
            try await race(body) {
                let ended = try await Confinement.process("sh", arguments).run(input: .transferred(theirs), output: .transferred(output))
                try Task.checkCancellation()
                throw ImageProblem(path, "cannot be served: \(ImageTool.Refusal(ended.errors).words).")
            }
        }
    }
}

import Foundation
import Processes

extension ImageTool {
    /// The ID of the secret object of ``export(_:_:listener:secret:)``.
    static let secretID = "key"

    /// Creates the socket of an export. The caller removes the path, and passes the result to ``export(_:_:listener:secret:)``.
    static func listenerForExport(at path: String) throws -> Int32 {
        let listener = try withExtendedLifetime(ImageSocket.listen(at: path, for: geteuid())) { fcntl($0.number, F_DUPFD_CLOEXEC, 0) }
        guard listener >= 0 else { throw ImageProblem(path, "cannot be served: \(FileBytes.systemMessage()).") }
        return listener
    }

    /// Runs `qemu-nbd` until its client disconnects.
    ///
    /// - Parameters:
    ///   - space: The image, which `arguments` name as ``Place/output``.
    ///   - secret: A passphrase. It reaches the process through a socket and a pipe, and never through its arguments or a file.
    /// - Throws: ``Refusal`` if the process fails.
    static func export(_ space: any ImageBytes, _ arguments: [String], listener: Int32, secret: String? = nil) async throws {
        // The confined process cannot create a socket, so it inherits the listener as descriptor 3. See sd_listen_fds(3).
        var script = #"exec 3<&0 </dev/null; LISTEN_FDS=1 LISTEN_PID=$$ exec qemu-nbd "$@""#
        var (options, preamble) = (arguments, "")
        if let secret {
            // The shell reads the line that precedes the NBD greeting, and passes it on in a here-document.
            preamble = Data(secret.utf8).base64EncodedString() + "\n"
            script = "read -r secret <&1 || exit; \(script) <<END\n$secret\nEND"
            options = ["--object", "secret,id=\(secretID),format=base64,file=/dev/stdin"] + arguments
        }
        let process = Confinement.process("sh", ["-c", script, "sh"] + options)
        // The image may be idle for any length of time. The client has a timeout for each request.
        try await serving(space, silence: .seconds(Int32.max), preamble: Array(preamble.utf8)) { output in
            let result = try await process.runBufferingErrors(input: .transferred(listener), output: .transferred(output))
            guard result.isSuccess else { throw Refusal(result.errors) }
        }
    }
}

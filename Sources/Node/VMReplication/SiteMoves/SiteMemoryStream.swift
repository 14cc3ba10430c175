import ByteStreams
import ClusterAPI
import Executors
import Foundation
import QEMU
import SiteLink
import UnixSockets

/// Connects the migration socket of a QEMU to a site channel, in both directions.
enum SiteMemoryStream {
    /// The return path is silent until the end. The source detects a stalled transfer much earlier.
    private static let idleLimit = Duration.seconds(7 * 86_400)

    static func socket(of process: MachineProcess) -> String { process.folder.file("site.sock") }

    /// Listens for the source's QEMU.
    ///
    /// - Parameter connect: Makes QEMU connect to the given URI.
    static func accept(from process: MachineProcess, connect: (String) async throws -> Void) async throws -> ByteStream {
        let path = socket(of: process)
        unlink(path)
        let listener = try UnixSocket.listen(at: path, mode: 0o600, owner: process.user.userID)
        defer {
            close(listener)
            unlink(path)
        }
        try await connect("unix:" + path)
        let timeout = APIError(.timeout, "QEMU did not open the memory stream within 30 s.")
        return try await poll(within: .seconds(30), every: .milliseconds(5), else: timeout) { () -> ByteStream? in
            let connection = Glibc.accept(listener, nil, nil)
            guard connection >= 0 else { return nil }
            // A child process that inherited the socket would hide its end from QEMU.
            _ = fcntl(connection, F_SETFD, FD_CLOEXEC)
            return try await ByteStream.adopt(connection)
        }
    }

    /// Copies bytes until QEMU or the other site closes the connection.
    static func relay(_ qemu: ByteStream, _ channel: SiteChannel) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                while let bytes = await qemu.receive() { try await channel.send(bytes: bytes) }
                // Closing the channel at once could discard QEMU's final acknowledgement.
                try await Task.sleep(for: .seconds(2))
            }
            group.addTask { while await qemu.send(try await channel.receiveBytes(within: idleLimit)) {} }
            let result = await group.nextResult()
            group.cancelAll()
            await qemu.close()
            try result?.get()
        }
    }
}

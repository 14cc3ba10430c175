import ByteStreams
import ClusterAPI
import Executors
import Foundation
import QEMU
import SiteLink
import StreamCompression
import Synchronization
import UnixSockets

/// Connects the migration socket of a QEMU to a site channel, in both directions.
enum SiteMemoryStream {
    /// The return path is silent until the end. The source detects a stalled transfer much earlier.
    private static let idleLimit = Duration.seconds(7 * 86_400)

    static func socket(of process: MachineProcess) -> String { process.folder.file("site.sock") }

    /// Listens for the source's QEMU.
    ///
    /// - Parameter connect: Makes QEMU connect to the given URI.
    static func accept(from process: MachineProcess, connect: (String) async throws -> Void) async throws -> FileHandle {
        let path = socket(of: process)
        unlink(path)
        let listener = try UnixSocket.listen(at: path, mode: 0o600, owner: process.user.userID)
        defer {
            close(listener)
            unlink(path)
        }
        try await connect("unix:" + path)
        let timeout = APIError(.timeout, "QEMU did not open the memory stream within 30 s.")
        return try await poll(within: .seconds(30), every: .milliseconds(5), else: timeout) { () -> FileHandle? in
            let connection = Glibc.accept(listener, nil, nil)
            guard connection >= 0 else { return nil }
            // A child process that inherited the socket would hide its end from QEMU.
            _ = fcntl(connection, F_SETFD, FD_CLOEXEC)
            return FileHandle(fileDescriptor: connection, closeOnDealloc: true)
        }
    }

    /// Sends the memory until QEMU or the other site closes the connection.
    ///
    /// - Parameter asBlocks: Whether the other site accepts blocks with headers, which compression needs.
    static func send(from qemu: FileHandle, to channel: SiteChannel, link: StreamLink, asBlocks: Bool) async throws {
        let blocks = Blocks(BlockReader(socket: qemu.fileDescriptor, link: link, allowsCompression: asBlocks))
        try await copyBothWays {
            while let block = await blocks.next() {
                let message = Array(block.frame.dropFirst(asBlocks ? 0 : BlockHeader.byteCount))
                blocks.reader.finish(block, limitedBy: .link)
                try await channel.send(bytes: message)
            }
        } toQEMU: {
            // Without post-copy, the return path has only a few bytes, so this does not block.
            let bytes = try await channel.receiveBytes(within: idleLimit)
            return Glibc.send(qemu.fileDescriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT)) == bytes.count
        } close: {
            blocks.reader.stop()
        }
    }

    /// Delivers the memory until QEMU or the other site closes the connection.
    static func receive(from channel: SiteChannel, into qemu: ByteStream, hasBlocks: Bool) async throws {
        let decoder = Mutex(BlockDecoder())
        try await copyBothWays {
            while let bytes = await qemu.receive() { try await channel.send(bytes: bytes) }
        } toQEMU: {
            let message = try await channel.receiveBytes(within: idleLimit)
            return try await qemu.send(hasBlocks ? decoder.withLock { try $0.decode(message: message) } : message)
        } close: {
            await qemu.close()
        }
    }

    /// - Parameters:
    ///   - toQEMU: Delivers one message, and returns whether QEMU has accepted it.
    ///   - close: Closes the connection to QEMU, which ends `fromQEMU`.
    private static func copyBothWays(
        _ fromQEMU: @escaping @Sendable () async throws -> Void, toQEMU: @escaping @Sendable () async throws -> Bool,
        close: () async -> Void
    ) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                try await fromQEMU()
                // Closing the channel at once could discard QEMU's final acknowledgement.
                try await Task.sleep(for: .seconds(2))
            }
            group.addTask { while try await toQEMU() {} }
            let result = await group.nextResult()
            group.cancelAll()
            await close()
            try result?.get()
        }
    }

    /// Waits for the blocks of a reader on its own thread.
    private actor Blocks {
        nonisolated let reader: BlockReader
        private let executor = ThreadExecutor(label: "site memory")
        nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

        init(_ reader: BlockReader) { self.reader = reader }

        func next() -> OutgoingBlock? { reader.next() }
    }
}

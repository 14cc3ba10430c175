import ClusterModel
import DataPath
import Foundation
import NBD
import UnixSockets

@testable import DataPathServer

/// The whole of `apus-diskd` in front of a ``MemoryTarget``, in a folder of its own. It takes a turn only when the test lets time pass.
final class ServerStand {
    static let disk = DiskID("disk")
    let target = MemoryTarget()
    let link: SessionLink
    let folder = DataPathFolder(path: "/tmp/apus-diskd-\(UUID().uuidString.prefix(8))")
    private let server: DataPathServer
    private let control: TestClient

    init() throws {
        let target = target
        link = SessionLink(to: "memory", clock: { target.instant }, connect: target.connect)
        server = try DataPathServer(folder: folder, link: link, machineUser: getuid())
        target.keys = [Stand.key]
        control = try TestClient(folder.controlSocket)
        try pass(.seconds(1))
        try admit()
    }
    deinit { try? FileManager.default.removeItem(atPath: folder.path) }

    func pass(_ time: Duration) throws {
        let end = target.now + time
        repeat {
            target.advance(to: min(target.now + .milliseconds(10), end))
            try server.turn(waits: false)
        } while target.now < end
    }

    /// Has machines served, as the node service does.
    func admit() throws {
        let unit = DataPathUnit(
            disk: Self.disk, lun: 1, blockByteCount: MemoryTarget.blockByteCount, largestTransfer: 1 << 20, writeSameBlockCount: 0,
            canUnmap: false,
            key: Stand.key)
        control.send(try DataPathFrame.bytes(1, DataPathRequest.admit(session: link.session, units: [unit])))
        try pass(.milliseconds(50))
    }

    static func extent(at mebibyte: UInt64) -> Extent { Extent(disk: disk, byteOffset: mebibyte << 20, byteCount: 1 << 20) }

    /// Opens an export as QEMU does.
    func open(_ machine: UUID) throws -> TestClient {
        let client = try TestClient(folder.machineSocket)
        client.selectDisk(of: machine)
        try pass(.milliseconds(30))
        // Greeting and answers.
        _ = client.receive()
        return client
    }

    /// The number that a write begins with, where it landed.
    func content(at byteOffset: UInt64) -> UInt64 {
        target.medium[Int(byteOffset)..<Int(byteOffset) + 8].reduce(0) { $0 << 8 | UInt64($1) }
    }
}

/// The other end of a Unix socket, which never waits.
final class TestClient {
    private let descriptor: Int32

    init(_ path: String) throws {
        descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard UnixSocket.connect(descriptor, to: path) else { throw CocoaError(.fileReadUnknown) }
    }
    deinit { close(descriptor) }

    func send(_ bytes: [UInt8]) { _ = Foundation.send(descriptor, bytes, bytes.count, Int32(MSG_DONTWAIT | MSG_NOSIGNAL)) }

    func receive() -> [UInt8] {
        var buffer = [UInt8](repeating: 0, count: 1 << 20)
        let count = recv(descriptor, &buffer, buffer.count, Int32(MSG_DONTWAIT))
        return Array(buffer[..<max(count, 0)])
    }

    /// Sends the client's part of the NBD handshake.
    func selectDisk(of machine: UUID) {
        let name = Array(DataPathFolder.exportName(machine, disk: "root").utf8)
        // Client flags, then the option GO with the name and no questions.
        send(bytes(3 as UInt32) + Array("IHAVEOPT".utf8) + bytes(7 as UInt32) + bytes(UInt32(name.count + 6)))
        send(bytes(UInt32(name.count)) + name + bytes(0 as UInt16))
    }

    /// An NBD write of one block that begins with a number, which is also its cookie.
    func write(_ number: UInt64, at offset: UInt64) {
        let block = bytes(number) + [UInt8](repeating: 1, count: MemoryTarget.blockByteCount - 8)
        send(
            bytes(0x2560_9513 as UInt32) + bytes(0 as UInt16) + bytes(1 as UInt16) + bytes(number) + bytes(offset)
                + bytes(UInt32(block.count)) + block)
    }

    /// Sends an NBD request without data.
    func request(_ command: NBDRequest.Command, cookie: UInt64, offset: UInt64 = 0, length: UInt32 = 0) {
        let head = bytes(0x2560_9513 as UInt32) + bytes(0 as UInt16) + bytes(command.rawValue)
        send(head + bytes(cookie) + bytes(offset) + bytes(length))
    }

    /// The cookies of requests that were answered without an error since the last time.
    func done() -> [UInt64] {
        let answers = receive()
        return stride(from: 0, to: answers.count - 15, by: 16).compactMap { start in
            answers[start + 4..<start + 8].allSatisfy { $0 == 0 } ? answers[start + 8..<start + 16].reduce(0) { $0 << 8 | UInt64($1) } : nil
        }
    }
}

private func bytes(_ number: some FixedWidthInteger) -> [UInt8] { withUnsafeBytes(of: number.bigEndian) { Array($0) } }

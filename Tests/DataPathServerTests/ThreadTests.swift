import ClusterModel
import DataPath
import EmulatedDisks
import Foundation
import Synchronization
import TestSupport
import Testing

@testable import DataPathServer

/// Goal: the VMs of a backend disk use several threads, and each guarantee of the data path holds for all of them.
@Suite("Threads of a data path", .timeLimit(.minutes(2)))
final class ThreadTests {
    private static let extentBytes: UInt64 = 4_096

    /// The threads that have submitted writes, by the number of the extent.
    private final class Writes: Sendable {
        let threads = Mutex<[UInt64: [pthread_t]]>([:])
        let completeAtOnce = Atomic(true)
        var count: Int { threads.withLock { $0.values.joined().count } }
    }

    private let writes = Writes()
    private let backend: ManualBackend
    private let folder = DataPathFolder(path: "/tmp/apus-diskd-\(UUID().uuidString.prefix(8))")
    private let link: SessionLink
    private let server: DataPathServer
    private let control: TestClient
    private var received: [UInt8] = []
    private var status: DataPathStatus?
    private var disk: DiskID { backend.properties.id }

    init() async throws {
        backend = ManualBackend { [writes] operation in
            guard case .write(let offset, _, _) = operation else { return .success }
            writes.threads.withLock { $0[offset / Self.extentBytes, default: []].append(pthread_self()) }
            return writes.completeAtOnce.load(ordering: .sequentiallyConsistent) ? .success : nil
        }
        link = SessionLink(to: "manual") { [backend] in try BackendConnection { backend } }
        server = try DataPathServer(folder: folder, link: link, machineUser: getuid(), threadLimit: 4)
        control = try TestClient(folder.controlSocket)
        try await run { link.session != 0 }
        try await admit()
    }
    deinit { try? FileManager.default.removeItem(atPath: folder.path) }

    /// Runs the main loop until a condition holds.
    @discardableResult
    private func run(sourceLocation: SourceLocation = #_sourceLocation, until isDone: () -> Bool) async throws -> DataPathReply? {
        var reply: DataPathReply?
        try await requireEventually(within: 60, every: 1, sourceLocation: sourceLocation) {
            try server.turn(waits: false)
            received += control.receive()
            while let frame = try DataPathFrame.next(from: &received) {
                let message = try frame.decoded(as: DataPathReply.self)
                if case .status(let new) = message { status = new } else { reply = message }
            }
            return reply != nil || isDone()
        }
        return reply
    }

    private func ask(_ request: DataPathRequest) async throws -> DataPathReply? {
        control.send(try DataPathFrame.bytes(1, request))
        return try await run { false }
    }

    private func admit() async throws {
        let unit = DataPathUnit(
            disk: disk, lun: 0, blockByteCount: 512, largestTransfer: 1 << 20, writeSameBlockCount: 0, canUnmap: false, key: nil)
        try #require(try await ask(.admit(session: link.session, units: [unit])) == .done)
    }

    private func extent(_ number: UInt64) -> Extent {
        Extent(disk: disk, byteOffset: number * Self.extentBytes, byteCount: Self.extentBytes)
    }

    private var openCount: Int { status?.disks.first?.openCount ?? 0 }

    private func open(_ number: UInt64, as machine: UUID = UUID()) async throws -> TestClient {
        try folder.export(["root": try #require(DataPathExport([extent(number)]))], of: machine)
        let (client, before) = (try TestClient(folder.machineSocket), openCount)
        client.selectDisk(of: machine)
        try await run { openCount > before }
        // The reply to the handshake ends with NBD_REP_ACK, which has no data.
        var replies: [UInt8] = []
        try await run {
            replies += client.receive()
            return replies.suffix(8) == [0, 0, 0, 1, 0, 0, 0, 0]
        }
        return client
    }

    /// Waits for the next reply, and returns whether it reports success.
    private func succeeds(_ client: TestClient) async throws -> Bool {
        var reply: [UInt8] = []
        try await run {
            reply = client.receive()
            return !reply.isEmpty
        }
        return reply[4..<8].allSatisfy { $0 == 0 }
    }

    /// Starts a write that stays in the backend.
    private func stallWrite(of client: TestClient) async throws {
        writes.completeAtOnce.store(false, ordering: .sequentiallyConsistent)
        client.write(1, at: 0)
        try await run { backend.operations.count == 1 }
        writes.completeAtOnce.store(true, ordering: .sequentiallyConsistent)
    }

    /// Waits until a request waits in the data path.
    private func awaitQueuedRequest() async throws {
        status = nil
        link.noteChange()
        try await run {
            link.noteChange()
            return status?.disks.first?.oldestMilliseconds != nil
        }
    }

    @Test("128 VMs are spread evenly, and every write gets one reply")
    func manyVMs() async throws {
        var clients: [TestClient] = []
        for number in 0..<128 as Range<UInt64> { clients.append(try await open(number)) }
        for client in clients { for cookie in 0..<40 as Range<UInt64> { client.write(cookie, at: 0) } }
        var cookies = clients.map { _ in [UInt64]() }
        try await run {
            for (index, client) in clients.enumerated() { cookies[index] += client.done() }
            return cookies.allSatisfy { $0.count >= 40 }
        }
        #expect(cookies.allSatisfy { $0.sorted() == Array(0..<40) })
        // The test calls the main loop from any thread, so only the other three are known.
        let shares = writes.threads.withLock { Dictionary(grouping: $0.filter { $0.key % 4 != 0 }.values.joined()) { $0 } }
        #expect(shares.values.map(\.count) == [1_280, 1_280, 1_280])
        #expect(status?.exports?.count == 128)
    }

    @Test("The clients of one export or one extent share a thread")
    func affinity() async throws {
        let machine = UUID()
        let clients = try await [open(0), open(1, as: machine), open(1, as: machine), open(1), open(2)]
        for client in clients {
            client.write(1, at: 0)
            #expect(try await succeeds(client))
        }
        let threads = writes.threads.withLock { $0.mapValues(Set.init) }
        #expect(threads[1]?.count == 1 && threads[1] != threads[2])
    }

    @Test("A fence that one thread meets stops the writes of all threads, also of later ones")
    func fence() async throws {
        var clients = try await [open(0), open(1), open(2)]
        try await stallWrite(of: clients[1])
        try backend.completeFirst(.reservationConflict)
        #expect(try await !succeeds(clients[1]))
        try await run { status?.isNodeFenced == true }
        clients.append(try await open(3))
        for client in clients {
            client.write(2, at: 0)
            #expect(try await !succeeds(client))
        }
        #expect(writes.count == 1)
    }

    @Test("A hold stops all threads, and a VM that has lost its export meanwhile never writes")
    func hold() async throws {
        let moved = UUID()
        let clients = try await [open(0), open(1, as: moved), open(2)]
        try #require(try await ask(.hold(session: link.session, disks: [disk])) == .done)
        for client in clients.dropFirst() { client.write(1, at: 0) }
        try await awaitQueuedRequest()
        #expect(writes.count == 0)
        try folder.removeExports(of: moved)
        try await admit()
        #expect(try await succeeds(clients[2]))
        try await run { openCount == 2 }
        #expect(writes.threads.withLock { Array($0.keys) } == [2])
    }

    @Test("A lost session ends after the writes of all threads, which are repeated only after the next admission")
    func sessionLoss() async throws {
        let clients = try await [open(0), open(1)]
        let session = link.session
        try await stallWrite(of: clients[1])
        backend.loss = "disconnected"
        for _ in 0..<3 { try server.turn(waits: false) }
        #expect(link.session == session)
        try backend.completeFirst(.failure("disconnected"))
        try await run { link.session == 0 }
        backend.loss = nil
        try await run { link.session != 0 }
        try await awaitQueuedRequest()
        #expect(writes.count == 1)
        try await admit()
        #expect(try await succeeds(clients[1]) && writes.count == 2)
    }

    @Test("An extent is busy until the abandoned write of another thread has ended")
    func quiesce() async throws {
        var clients = try await [open(0), open(1)]
        try await stallWrite(of: clients[1])
        clients.removeLast()
        #expect(try await ask(.quiesce(session: link.session, extents: [extent(1)])) != .done)
        #expect(try await ask(.quiesce(session: link.session, extents: [extent(2)])) == .done)
        try backend.completeFirst()
        try await run { openCount == 1 }
        #expect(try await ask(.quiesce(session: link.session, extents: [extent(1)])) == .done)
        withExtendedLifetime(clients) {}
    }
}

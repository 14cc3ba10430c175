import ClusterAPI
import ClusterModel
import Executors
import Foundation
import NodeClient
import NodeIdentity
import Synchronization
import TestSupport
import Testing

@testable import NodeServer

@Suite("Strangers at the door", .timeLimit(.minutes(2)))
struct StrangerTests {
    private static let large = Data(repeating: UInt8(ascii: " "), count: 1 << 20)

    @Test("At the console nobody is taken into a cluster, and nothing that a stranger sends is read")
    func joinAtConsole() async throws {
        try await ConsoleStage.with { (browser) async throws in
            let file = browser.folder + "/large"
            try Self.large.write(to: URL(filePath: file))
            for endpoint in Endpoints.all where endpoint.callers == .joiners {
                let reply = try await browser.ask(endpoint.path, "--data-binary", "@" + file)
                #expect(reply.status == 403 && reply.body.contains("7060"), "\(endpoint): \(reply)")
            }
            #expect(await browser.node.asked.isEmpty)
        }
    }

    @Test("Before anybody is known no request is longer than 64 KiB")
    func limits() {
        for endpoint in Endpoints.all where [.joiners, .browsers].contains(endpoint.callers) {
            #expect(Routes.mostBytes(of: endpoint, isKnown: false) <= 64 << 10, "\(endpoint)")
        }
        // A reader has no use for a long one.
        for endpoint in Endpoints.all where endpoint.method == .post && endpoint.callers == .operators && endpoint.role == .reader {
            #expect(endpoint.maxRequestBytes <= 64 << 10, "\(endpoint)")
        }
    }

    @Test("A free node takes what makes it a member from where its word was known, and from nowhere else")
    func delivery() async throws {
        let folder = try TemporaryPath.directory("api", in: "/tmp")
        let free = try FreeNodeIdentity.loadOrCreate(in: folder.path + "/joining", node: "n1", now: Date())
        let identity = ListenerIdentity()
        try identity.showFree(free)
        try await RunningServer.with(shown: identity) { server in
            let port = try #require(server.port)
            let client = NodeClient(
                address: "127.0.0.1", port: port, node: Samples.n1, fingerprint: free.fingerprint, connectTimeout: .seconds(15))
            var bundle = try #require(Samples.bundle)
            bundle.image = Self.large
            let delivery = MembershipDelivery(session: Data([1]), bundle: bundle)
            let refused = await #expect(throws: APIError.self) { try await client.call(Endpoints.deliverMembership, body: delivery) }
            #expect(refused?.message.contains("64 KiB") == true, "\(String(describing: refused))")
            #expect(await server.node.asked.isEmpty)
            try await client.call(
                Endpoints.prepareJoin, body: JoinPreparation(secret: Data([7]), founder: Samples.n2, cluster: Samples.prod))
            try await client.call(Endpoints.deliverMembership, body: delivery)
            await client.close()
        }
    }

    @Test("Whoever tries passwords all the time keeps nobody else from signing in")
    func crowd() async throws {
        // No attempt of the first network ends or times out within the time limit of the test.
        let limits = SignInLimits(patience: .seconds(600))
        try await withThrowingTaskGroup(of: Void.self) { group in
            for number in 0..<20 {
                group.addTask {
                    _ = try? await limits.run(for: .init(network: "192.0.2.7", user: "name\(number)")) {
                        () async throws(APIError) -> Int? in
                        try? await Task.sleep(for: .seconds(600))
                        return nil
                    }
                }
            }
            // The first attempt to return was rejected because the queue of its network is full.
            _ = try await group.next()
            #expect(try await limits.run(for: .init(network: "192.0.2.8", user: "anna")) { () async throws(APIError) in 7 } == 7)
            group.cancelAll()
        }
    }

    @Test("Sign-ins, refusals and the download of the backup stand in the history, with name and address")
    func trail() async throws {
        try await ConsoleStage.with { (browser) async throws in
            #expect(try await browser.signIn("anna", "wrong").status == 403)
            #expect(try await browser.signIn("anna", "anna".reversed().map(String.init).joined()).status == 200)
            #expect(try await browser.ask("/v1/cluster/backup").status == 200)
            await poll(within: .seconds(30), every: .milliseconds(20)) { await browser.node.notes.count >= 3 }
            let notes = await browser.node.notes
            for part in ["sign-in as anna from 127.0.0.1 was rejected", "anna signed in", "downloaded by anna"] {
                #expect(notes.contains { $0.contains(part) && $0.contains("127.0.0.1") }, "\(part): \(notes)")
            }
            #expect(!notes.contains { $0.hasSuffix("By: root.") }, "\(notes)")
        }
    }

    @Test(
        "An address is one, however it came",
        arguments: [
            ("::ffff:192.0.2.7", "192.0.2.7", "192.0.2.7"), ("192.0.2.7", "192.0.2.7", "192.0.2.7"),
            ("2001:db8::1", "2001:db8::1", "2001:db8:0:0"), ("", "", ""),
        ])
    func addresses(text: String, address: String, network: String) {
        #expect(CallerAddress(text).description == address && CallerAddress(text).network == network)
    }

    @Test("Whoever holds many connections and says nothing keeps nobody out")
    func silentConnections() async throws {
        var limits = ServerLimits()
        limits.connections = 16
        limits.handshake = .seconds(5)
        try await ConsoleStage.with(limits: limits) { (browser) async throws in
            let silent = (0..<40).compactMap { _ in try? TCPConnection(port: browser.port) }
            #expect(silent.count == 40)
            // From an address of its own, as colleagues have one.
            let reply = try await browser.ask("/", "--interface", "127.0.0.2")
            #expect(reply.status == 200)
            // Nobody waits for ever for the first word.
            #expect(await silent[39].isClosed(within: .seconds(20)))
        }
    }

    @Test("Whoever connects and says nothing does not hold up the node's stop", .timeLimit(.minutes(1)))
    func silentAtStop() async throws {
        var limits = ServerLimits()
        limits.handshake = .seconds(90)
        let silent = Mutex<TCPConnection?>(nil)
        try await ConsoleStage.with(limits: limits) { (browser) async throws in
            let connection = try TCPConnection(port: browser.port)
            silent.withLock { $0 = connection }
            // One that came later was answered: the server has the silent one by now.
            #expect(try await browser.ask("/").status == 200)
        }
        let connection = try #require(silent.withLock { $0 })
        #expect(await connection.isClosed(within: .seconds(5)))
    }
}

/// A connection that says nothing.
private final class TCPConnection: Sendable {
    private let descriptor: Int32
    init(port: Int) throws {
        descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(UInt16(port).bigEndian)
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        let code = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        if code != 0 { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
    }
    deinit { close(descriptor) }

    func isClosed(within limit: Duration) async -> Bool {
        await poll(within: limit, every: .milliseconds(50)) {
            var byte: UInt8 = 0
            let count = recv(descriptor, &byte, 1, Int32(MSG_DONTWAIT))
            return count == 0 || (count < 0 && errno != EAGAIN)
        }
    }
}

import ClusterAPI
import ClusterModel
import Foundation
import Processes
import Synchronization
import TestSupport
import Testing

@testable import NodeServer

/// Users who are there without a cluster. Passwords are the names backwards, until they are changed.
struct FakeAuthority: SignInAuthority {
    private final class Cluster: Sendable {
        let ended = Mutex<Set<UUID>>([])
        let passwords = Mutex<[UserName: (password: Secret, since: Date)]>([:])
        /// That were used, and users who have a second factor since.
        let codes = Mutex<Set<String>>([])
        let sight = Mutex(MachineSight(tags: [], of: ClusterState()))
    }
    /// What tom sees from now on.
    func show(_ sight: MachineSight) { cluster.sight.withLock { $0 = sight } }
    /// Sets a password as a node with a wrong clock would.
    func storePassword(_ password: Secret, of name: UserName, at date: Date) { cluster.passwords.withLock { $0[name] = (password, date) } }
    private let cluster = Cluster()
    var passKey: [UInt8]? { Array(repeating: 9, count: 32) }
    func hasEnded(session: UUID) async -> Bool { cluster.ended.withLock { $0.contains(session) } }
    func endSession(_ id: UUID, until end: Date) async { _ = cluster.ended.withLock { $0.insert(id) } }
    func setPassword(_ password: Secret, of name: UserName) async throws(APIError) -> SignedInUser {
        cluster.passwords.withLock { $0[name] = (password, Date()) }
        guard let user = await user(name) else { throw APIError(.notFound, "There is no user \(name).") }
        return user
    }
    var clusterName: ClusterName? { Samples.prod }
    func user(_ name: UserName, password: Secret) async throws(APIError) -> SignedInUser? {
        let known = cluster.passwords.withLock { $0[name]?.password.exposed } ?? String(name.rawValue.reversed())
        return password.exposed == known ? await user(name) : nil
    }
    func user(_ name: UserName) async -> SignedInUser? {
        let roles: [String: UserRole] = [
            "anna": .administrator, "otto": .operator, "rita": .reader, "tom": .operator, "zoe": .reader, "lars": .reader,
        ]
        let since = cluster.passwords.withLock { $0[name]?.since } ?? Date(timeIntervalSince1970: 0)
        // Lars has to set one up first.
        let lacks = name.rawValue == "lars" && cluster.codes.withLock { !$0.contains("lars") }
        let sight = name.rawValue == "tom" ? cluster.sight.withLock(\.self) : nil
        return roles[name.rawValue].map {
            SignedInUser(name: name, role: $0, credentialSince: since, sight: sight, lacksSecondFactor: lacks)
        }
    }
    /// Only zoe has a second factor: `123456`, good once.
    func accepts(_ code: String?, of name: UserName) async throws(APIError) -> Bool {
        guard name.rawValue == "zoe" else { return true }
        guard let code else { throw APIError(.codeNeeded, "Type the code.") }
        return code == "123456" && cluster.codes.withLock { $0.insert(code).inserted }
    }
    func setSecondFactor(of name: UserName, _ request: SecondFactorRequest) async throws(APIError) -> RecoveryWords {
        cluster.codes.withLock { _ = $0.insert(name.rawValue) }
        return Samples.recoveryWords
    }
    /// The directory has the account zoe, whose logins need a domain.
    var hasDirectory: Bool { true }
    func isForDirectory(_ login: DirectoryLogin) async -> Bool { login.domain != nil || login.suffix != nil }
    func user(_ login: DirectoryLogin, password: Secret) async throws(APIError) -> SignedInUser? {
        login.shortName == "zoe" ? try await user(UserName(unchecked: "zoe"), password: password) : nil
    }
    func accessProblem(of name: UserName) async -> String? { nil }
    func accessProblem(ofToken token: String) async -> String? { nil }
    var signOnName: String? { "login.example.org" }
    func beginSignOn(returningTo place: String) async throws(APIError) -> SignOnBeginning {
        SignOnBeginning(address: "https://login.example.org/?back=\(place)", state: "s", attempt: "a")
    }
    func endSignOn(_ attempt: String, code: String, returningTo place: String) async throws(APIError) -> SignedInUser {
        guard attempt == "a", code == "c", let user = await user(UserName(unchecked: "otto")) else { throw APIError(.forbidden, "no") }
        return user
    }
    func user(bearing token: String) async -> SignedInUser? { token == "good" ? await user(UserName(unchecked: "rita")) : nil }
}

/// A console of its own for a test, and somebody in front of it.
enum ConsoleStage {
    /// curl speaks TLS and keeps cookies as a browser does.
    struct Browser {
        let node: FakeNode
        let port: Int
        let folder: String
        let authority: FakeAuthority

        func ask(_ path: String, _ options: String...) async throws -> (status: Int, head: String, body: String) {
            try await ask(path, options)
        }
        func ask(_ path: String, _ options: [String]) async throws -> (status: Int, head: String, body: String) {
            let curl = ["curl", "-sik", "--max-time", "20", "--compressed", "-b", folder + "/jar", "-c", folder + "/jar"]
            let result = try await runProgram(curl + ["https://127.0.0.1:\(port)\(path)"] + options)
            let parts = result.output.components(separatedBy: "\r\n\r\n")
            let status = parts[0].split(separator: " ").dropFirst().first.flatMap { Int($0) } ?? 0
            return (status, parts[0], parts.dropFirst().joined(separator: "\r\n\r\n"))
        }

        func signIn(_ user: String, _ password: String) async throws -> (status: Int, token: String) {
            let reply = try await ask("/v1/session", "-d", #"{"user":"\#(user)","password":"\#(password)"}"#)
            let session = try? APICoding.decoder.decode(ConsoleSession.self, from: Data(reply.body.utf8))
            return (reply.status, session?.token ?? "")
        }

        /// What changes something, with what the page of the session knows.
        func order(_ path: String, _ body: some Encodable, as user: String) async throws -> (status: Int, body: String) {
            let token = try await signIn(user, String(user.reversed())).token
            let file = folder + "/body"
            try APICoding.encoder.encode(body).write(to: URL(filePath: file))
            let reply = try await ask(path, "-H", "Apus-Session: \(token)", "--data-binary", "@" + file)
            return (reply.status, reply.body)
        }
    }

    static let key = [UInt8](repeating: 7, count: 32)

    /// - Parameter state: Where the console keeps what outlasts it.
    static func with(
        limits: ServerLimits = ServerLimits(), state: String? = nil, _ body: @Sendable (Browser) async throws -> Void
    ) async throws {
        let (node, authority) = (FakeNode(), FakeAuthority())
        try await TestCertificates.with { certificates in
            let identity = ListenerIdentity()
            try identity.showMember(folder: certificates.n1)
            let pages = certificates.folder + "/web"
            // A lab in a checkout also reaches the pages through a link.
            try FileManager.default.createDirectory(atPath: pages + "-files", withIntermediateDirectories: true)
            try FileManager.default.createSymbolicLink(atPath: pages, withDestinationPath: pages + "-files")
            try Data("<html><head></head><script src=\"/web/main.js\"></script></html>".utf8).write(
                to: URL(filePath: pages + "/index.html"))
            try Data("import '/lib/novnc/core/rfb.js'".utf8).write(to: URL(filePath: pages + "/main.js"))
            let (ports, port) = AsyncStream.makeStream(of: Int.self)
            let server = ConsoleServer(
                node: Samples.n1, routes: node.routes, authority: authority, key: key,
                endedSessions: state.map { $0 + "/ended-sessions" },
                listener: .init(address: "127.0.0.1", port: 0, files: pages, identity: identity), version: "0",
                limits: limits, logger: RunningServer.logger,
                onListening: { port.yield($0) })
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await server.run() }
                defer { group.cancelAll() }
                let opened = try #require(await ports.first { _ in true })
                try await body(Browser(node: node, port: opened, folder: certificates.folder, authority: authority))
            }
        }
    }
}

import ClusterAPI
import Executors
import Synchronization
import TestSupport
import Testing

@testable import VMBackup

@Suite("Sessions for browsing backups", .timeLimit(.minutes(2)))
final class SessionPoolTests: Sendable {
    private let log = Mutex<[String]>([])
    private var events: [String] { log.withLock { $0 } }

    private func use(_ key: String, in pool: SessionPool<String>, failing code: APIError.Code? = nil) async throws -> String {
        let opener: SessionPool<String>.Opener = { slot, body in
            if key == "damaged" { throw APIError(.failed, "The backup is damaged.") }
            self.log.withLock { $0.append("open \(key) in \(slot)") }
            await body(key)
            self.log.withLock { $0.append("close \(key)") }
        }
        func isRejection(_ error: any Error) -> Bool { (error as? APIError)?.code == .notFound }
        return try await pool.use(key, opener: opener, keepsSession: isRejection) { resource in
            if let code { throw APIError(code, "The request failed.") }
            return resource
        }
    }

    @Test("Requests share a session, and a new one replaces the least recently used")
    func sharing() async throws {
        let pool = SessionPool<String>(capacity: 2, idleTimeout: .seconds(3_600))
        async let first = use("a", in: pool)
        async let second = use("a", in: pool)
        #expect(try await [first, second] == ["a", "a"])
        for key in ["b", "a", "c"] { #expect(try await use(key, in: pool) == key) }
        #expect(events == ["open a in 0", "open b in 1", "close b", "open c in 1"])
        let service = Task { await pool.run() }
        service.cancel()
        await service.value
        #expect(events.suffix(2).sorted() == ["close a", "close c"])
    }

    @Test("A failure frees its slot, and a rejected request keeps the session")
    func failures() async throws {
        let pool = SessionPool<String>(capacity: 1, idleTimeout: .seconds(3_600))
        await #expect(throws: APIError(.failed, "The backup is damaged.")) { try await self.use("damaged", in: pool) }
        for code in [APIError.Code.notFound, .failed] {
            await #expect(throws: APIError(code, "The request failed.")) { try await self.use("a", in: pool, failing: code) }
        }
        #expect(try await use("a", in: pool) == "a")
        #expect(events == ["open a in 0", "close a", "open a in 0"])
    }

    @Test("An idle session expires")
    func expiry() async throws {
        let pool = SessionPool<String>(capacity: 1, idleTimeout: .milliseconds(100))
        let service = Task { await pool.run() }
        defer { service.cancel() }
        #expect(try await use("a", in: pool) == "a")
        try await requireEventually(within: 60, "the session closes") { self.events == ["open a in 0", "close a"] }
    }
}

import ClusterModel
import Synchronization

/// Runs requests on the first directory server that works.
public final class DirectoryClient: Sendable {
    /// The server that last worked. It is tried first, so that a failed server delays only one request.
    private let lastServer = Mutex<String?>(nil)

    /// Creates a client that begins with the first server of the settings.
    public init() {}

    /// Opens a session and runs `body`. After an error, it repeats both on the next server.
    public func withSession<Value: Sendable>(
        _ settings: DirectorySettings, _ body: @Sendable (DirectorySession) async throws(LDAPError) -> Value
    ) async throws(LDAPError) -> Value {
        let last = lastServer.withLock { $0 }
        var errors: [String: LDAPError] = [:]
        for server in settings.servers.filter({ $0 == last }) + settings.servers.filter({ $0 != last }) where !Task.isCancelled {
            do {
                let value = try await body(try await DirectorySession(settings, server: server))
                lastServer.withLock { $0 = server }
                return value
            } catch {
                switch error {
                case .ambiguousUser, .noBindPassword: throw error
                default: errors[server] = error
                }
            }
        }
        throw .allServersFailed(settings.servers.map { "\($0): \(errors[$0] ?? .timedOut)" })
    }
}

import DurableFiles
import Foundation
import Logging
import Synchronization

/// Sessions that were ended before their time. A file keeps them, because the cookies outlast a restart of the node service.
final class EndedSessions: Sendable {
    /// With when they would have ended by themselves.
    private let sessions: Mutex<[UUID: Date]>
    private let path: String?
    private let logger: Logger

    /// - Parameter path: nil forgets them with the process.
    init(path: String?, _ logger: Logger) {
        self.path = path
        self.logger = logger
        let kept = path.flatMap { FileManager.default.contents(atPath: $0) }
        let known = kept.flatMap { data -> [UUID: Date]? in
            do { return try JSONDecoder().decode([UUID: Date].self, from: data) } catch {
                logger.error("cannot read the list of ended sessions", metadata: ["file": "\(path ?? "")", "reason": "\(error)"])
                return nil
            }
        }
        sessions = Mutex(known ?? [:])
    }

    func contains(_ id: UUID) -> Bool { sessions.withLock { $0[id] != nil } }

    func add(_ claims: SessionClaims) {
        sessions.withLock { sessions in
            sessions = sessions.filter { $0.value > Date() }
            sessions[claims.id] = claims.expires
            guard let path else { return }
            // In the lock: two who sign out must not write each other's list away.
            do { try DurableFile.replace(path, with: Array(try JSONEncoder().encode(sessions))) } catch {
                logger.error(
                    "cannot save an ended session: it becomes valid again if the node service restarts within 12 hours",
                    metadata: ["reason": "\(error)"])
            }
        }
    }
}

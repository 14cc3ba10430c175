import ClusterAPI
import ClusterModel
import Executors
import Foundation

/// Tells browsers what changes in the cluster. It looks once for all of them, and not at all while nobody follows.
actor ClusterFeed {
    typealias Stream = AsyncThrowingStream<ClusterChanges, any Error>

    private struct Follower {
        var continuation: Stream.Continuation
        /// nil for who sees all machines.
        var sight: MachineSight?
        var hasPicture = false
        /// What it was told, within ``sight``.
        var picture: ClusterPicture?
    }
    private let node: RouteTable
    private var followers: [UUID: Follower] = [:]
    private var looking: Task<Void, Never>?
    private var picture: ClusterPicture?
    private var disksSeenAt = ContinuousClock.now - ageOfDisks

    private static let interval = Duration.seconds(1)
    /// Asking for disks makes commands at each of them.
    private static let ageOfDisks = Duration.seconds(10)
    /// Lines for a browser that does not read. It could not do without one of them, so it has to begin anew when there are more.
    private static let mostWaiting = 256

    init(_ node: RouteTable) { self.node = node }

    /// Everything at first, then what changes, until whoever reads goes away.
    func follow(within sight: MachineSight? = nil) -> Stream {
        let (stream, continuation) = Stream.makeStream(bufferingPolicy: .bufferingOldest(Self.mostWaiting))
        let id = UUID()
        continuation.onTermination = { [weak self] _ in Task { await self?.forget(id) } }
        followers[id] = Follower(continuation: continuation, sight: sight)
        if looking == nil { looking = Task { await lookWhileFollowed() } }
        return stream
    }

    private func forget(_ id: UUID) { followers[id] = nil }

    private func lookWhileFollowed() async {
        var cost = Duration.zero
        // A large cluster on a busy host must not be asked all the time.
        await poll(within: nil, every: max(Self.interval, cost * 4)) {
            guard !followers.isEmpty else {
                (picture, looking) = (nil, nil)
                return true
            }
            cost = await ContinuousClock().measure { await look() }
            return false
        }
    }

    private func look() async {
        let needsDisks = ContinuousClock.now - disksSeenAt >= Self.ageOfDisks
        do throws(APIError) {
            let now = try await ClusterPicture.take(of: node, after: picture, withDisks: needsDisks)
            if needsDisks { disksSeenAt = .now }
            let changes = picture.flatMap { now.changes(since: $0) }
            picture = now
            for (id, follower) in followers {
                if let sight = follower.sight {
                    tell(now, within: sight, id)
                } else if !follower.hasPicture {
                    tell(now.whole, id)
                    followers[id]?.hasPicture = true
                } else if let changes {
                    tell(changes, id)
                }
            }
        } catch {
            // Whoever follows asks another node, or this one again.
            for follower in followers.values { follower.continuation.finish(throwing: error) }
            followers = [:]
            picture = nil
        }
    }

    /// What is out of sight is taken away before anything is compared: that it changes, or goes, is not told either.
    private func tell(_ now: ClusterPicture, within sight: MachineSight, _ id: UUID) {
        guard let seen = now.narrowed(to: sight) else { return }
        let changes = followers[id]?.picture.map { seen.changes(since: $0) } ?? seen.whole
        followers[id]?.picture = seen
        if let changes { tell(changes, id) }
    }

    private func tell(_ changes: ClusterChanges, _ id: UUID) {
        guard case .dropped? = followers[id]?.continuation.yield(changes) else { return }
        followers[id]?.continuation.finish(
            throwing: APIError(.busy, "The client is reading too slowly to receive all changes. Reconnect to start again."))
        followers[id] = nil
    }
}

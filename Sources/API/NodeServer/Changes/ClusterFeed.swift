import ClusterAPI
import ClusterModel
import Executors
import Foundation

/// Streams the changes of the cluster to browsers. It polls each source on its own, so that a slow one delays no other.
///
/// All clients share the queries, and there are none without a client.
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
    private var polling: Task<Void, Never>?
    private var readings = SourceReadings(at: .now)
    private let updates = Broadcast()
    private var hasUpdates = false
    private var picture: ClusterPicture?

    private static let interval = Duration.seconds(1)
    /// A query of the disks sends commands to each of them.
    private static let diskInterval = Duration.seconds(10)
    /// How long a query waits for a node that does not respond.
    private static let peerTimeout = Duration.seconds(2)
    /// Lines for a browser that does not read. It could not do without one of them, so it has to begin anew when there are more.
    private static let mostWaiting = 256

    init(_ node: RouteTable) { self.node = node }

    /// Everything at first, then what changes, until whoever reads goes away.
    func follow(within sight: MachineSight? = nil) -> Stream {
        let (stream, continuation) = Stream.makeStream(bufferingPolicy: .bufferingOldest(Self.mostWaiting))
        let id = UUID()
        continuation.onTermination = { [weak self] _ in Task { await self?.forget(id) } }
        followers[id] = Follower(continuation: continuation, sight: sight)
        if polling == nil {
            (readings, picture) = (SourceReadings(at: .now), nil)
            polling = Task { await run() }
        }
        return stream
    }

    private func forget(_ id: UUID) {
        followers[id] = nil
        if followers.isEmpty { stop() }
    }

    private func stop() {
        polling?.cancel()
        polling = nil
    }

    private func run() async {
        await withDiscardingTaskGroup { group in
            for source in ClusterChanges.Source.allCases { group.addTask { await self.poll(source) } }
            // The interval combines the replies of one round into one line. The timeout updates the ages.
            for await _ in ticks(every: .milliseconds(50)) {
                await updates.wait(within: Self.interval) { hasUpdates }
                hasUpdates = false
                if !Task.isCancelled { publish() }
            }
        }
    }

    private func poll(_ source: ClusterChanges.Source) async {
        let interval = source == .disks ? Self.diskInterval : Self.interval
        for await _ in ticks(every: interval, startsNow: true) {
            let (start, last) = (ContinuousClock.now, readings.lastEventID)
            readings.begin(source, at: start)
            let result = await Result { [node] () async throws(APIError) in
                try await SourceReadings.query(source, on: node, eventsAfter: last)
            }
            guard !Task.isCancelled else { return }
            switch result {
            case .success(let update): readings.end(source, with: update, at: .now)
            case .failure(let error) where source == .cluster: return fail(error)
            case .failure: readings.end(source, with: nil, at: .now)
            }
            hasUpdates = true
            updates.signal()
            // A large cluster on a busy host is polled less often. Waiting for a node costs nothing.
            let elapsed = ContinuousClock.now - start
            let cost = elapsed < Self.peerTimeout ? elapsed : elapsed - Self.peerTimeout
            let backoff = min(cost * 4, SourceReadings.timeout) - interval
            if source != .disks, backoff > .zero { await pause(for: backoff) }
        }
    }

    /// Ends all streams. Their clients connect to another node, or to this one again.
    private func fail(_ error: APIError) {
        for follower in followers.values { follower.continuation.finish(throwing: error) }
        followers = [:]
        stop()
    }

    private func publish() {
        guard let now = readings.picture(at: .now) else { return }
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

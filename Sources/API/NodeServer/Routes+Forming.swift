import ClusterAPI
import ClusterModel
import Hummingbird
import Logging
import Synchronization

/// Who belongs to the cluster.
extension Routes {
    func addFormingRoutes(to router: Router<APIContext>) {
        let (operations, host) = (node.replicated.cluster, node.host)
        on(Endpoints.membership, router) { _, _ in try await operations.membership() }
        on(Endpoints.makeToken, router) { request, _ in try await operations.makeToken(request) }
        on(Endpoints.createCluster, router) { request, _ in try await operations.createCluster(request) }
        on(Endpoints.addNode, router) { request, _ in try await operations.addNode(request) }
        on(Endpoints.evictNode, router) { request, path in try await operations.evictNode(path.name(), request) }
        on(Endpoints.stopNode, router) { request, path in try await operations.stopNode(path.name(), request) }
        on(Endpoints.startNode, router) { _, path in try await operations.startNode(path.name()) }
        on(Endpoints.pauseNode, router) { request, path in try await operations.pauseNode(path.name(), request) }
        on(Endpoints.resumeNode, router) { body, path in try await operations.resumeNode(path.name(), body) }
        on(Endpoints.fenceNode, router) { _, path in try await operations.fenceNode(path.name()) }
        on(Endpoints.confirmNodeOff, router) { _, path in try await operations.confirmNodeOff(path.name()) }
        on(Endpoints.shutDownCluster, router) { _, _ in try await operations.shutDownCluster() }
        on(Endpoints.updateCluster, router) { request, _ in try await operations.updateCluster(request) }
        on(Endpoints.updateStatus, router) { _, _ in try await operations.updateStatus() }
        on(Endpoints.cancelUpdate, router) { _, _ in try await operations.cancelUpdate() }
        on(Endpoints.hostUpdate, router) { _, _ in try await host.hostUpdate() }
        on(Endpoints.workOnHost, router) { order, _ in try await host.work(order) }
        on(Endpoints.destroyCluster, router) { request, _ in try await operations.destroyCluster(request) }
        on(Endpoints.corosyncFiles, router) { _, _ in try await operations.corosyncFiles() }
        on(Endpoints.changeMembership, router) { order, _ in try await operations.changeMembership(order) }
        follow(Endpoints.followChange, router) { path in try await operations.followChange(path.uuid("id")) }
    }

    /// The cluster as a whole.
    func addClusterRoutes(to router: Router<APIContext>) {
        let operations = node.replicated.cluster
        on(Endpoints.clusterStatus, router) { _, _ in try await operations.clusterStatus() }
        on(Endpoints.setQuorum, router) { request, _ in try await operations.setQuorum(request) }
        on(Endpoints.setMemory, router) { request, _ in try await operations.setMemory(request) }
        on(Endpoints.setWitness, router) { request, _ in try await operations.setWitness(request) }
        on(Endpoints.forceQuorum, router) { request, _ in try await operations.forceQuorum(request) }
        // What succeeds stands in the history, with who asked for it.
        on(Endpoints.noteEvent, router, logged: .debug) { request, _ -> Void in
            try request.check()
            try await operations.noteEvent(request)
        }
        on(Endpoints.events, router) { _, path in try await operations.events(after: path.number("after")) }
        on(Endpoints.earlierEvents, router) { _, path in
            var (events, last): ([ClusterEvent], UInt64) = ([], try path.number("event"))
            // Those of machines that the caller does not see are left out; none at all would mean that the history begins here.
            repeat {
                events = try await operations.events(before: last)
                guard let first = events.first, first.id < last else { break }
                last = first.id
            } while path.caller.part(of: events)?.isEmpty == true
            return events
        }
        follow(Endpoints.followEvents, router) { path in try await operations.followEvents(after: path.number("after")) }
    }

    /// How lost nodes are fenced.
    func addFencingRoutes(to router: Router<APIContext>) {
        let operations = node.replicated.cluster
        on(Endpoints.fencing, router) { _, _ in try await operations.fencing() }
        on(Endpoints.setFencingOrder, router) { request, _ in try await operations.setFencingOrder(request) }
        on(Endpoints.setFenceDevice, router) { request, path in try await operations.setFenceDevice(of: path.name(), request) }
        on(Endpoints.testFenceDevice, router) { _, path in try await operations.testFenceDevice(of: path.name()) }
        on(Endpoints.fenceAgent, router) { _, path in try await operations.fenceAgent(path.fenceAgent()) }
        on(Endpoints.askFenceDevice, router) { _, path in try await operations.askFenceDevice(of: path.name()) }
    }

    /// Who is told of events outside of the cluster.
    func addNotificationRoutes(to router: Router<APIContext>) {
        let operations = node.replicated.notifications
        on(Endpoints.receivers, router) { _, _ in try await operations.receivers() }
        on(Endpoints.setReceiver, router) { request, _ in try await operations.setReceiver(request) }
        on(Endpoints.removeReceiver, router) { _, path in try await operations.removeReceiver(path.name()) }
        on(Endpoints.testReceiver, router) { _, path in try await operations.testReceiver(path.name()) }
        on(Endpoints.tryReceiver, router) { _, path in try await operations.tryReceiver(path.name()) }
    }

    func addJoinRoutes(to router: Router<APIContext>) {
        let (operations, joiners) = (node.replicated.cluster, joiners)
        on(Endpoints.prepareJoin, router) { request, path in
            let offer = try await operations.prepareJoin(request)
            joiners.add(path.address)
            return offer
        }
        on(Endpoints.deliverMembership, router) { request, _ in try await operations.deliverMembership(request) }
        on(Endpoints.activateMembership, router) { request, _ in try await operations.activateMembership(request) }
        on(Endpoints.joinState, router) { request, _ in try await operations.joinState(request) }
        on(Endpoints.abortJoin, router) { request, _ in try await operations.abortJoin(request) }
    }
}

/// From where a good word came to a free node. What makes it a member is long, and read from there alone.
final class KnownJoiners: Sendable {
    private let addresses = Mutex<[CallerAddress: ContinuousClock.Instant]>([:])
    /// Longer than forming a cluster takes.
    private static let memory = Duration.seconds(900)

    func add(_ address: CallerAddress) {
        addresses.withLock { addresses in
            addresses = addresses.filter { $0.value > .now }
            addresses[address] = .now + Self.memory
        }
    }
    func contains(_ address: CallerAddress) -> Bool { addresses.withLock { $0[address].map { $0 > .now } ?? false } }
}

import ClusterAPI
import ClusterModel
import Corosync
import Executors
import Foundation
import Logging
import Membership
import NodeClient
import NodeContext
import Processes
import VMRuntime

/// The node as it offers itself to a cluster, becomes a member, and a free node again.
extension MembershipService: JoiningHost {
    public func offer() async throws(APIError) -> JoinOffer {
        do {
            let files = CorosyncFiles()
            if try files.content() == .foreign { throw CorosyncFileError.notOurs(files.configurationPath) }
        } catch { throw self.error(.refused, "\(node) cannot join a cluster: \(error)") }
        var disks: [SharedDiskStatus] = []
        var diskProblem: String?
        do { disks = try await machines.disks() } catch { diskProblem = error.message }
        return JoinOffer(
            session: Data(), node: node, addresses: context.settings.addresses.shared, apiPort: configuration.apiPort,
            corosyncVersion: await CorosyncVersion.installed(), now: Date(), facts: try await machines.facts(), disks: disks,
            diskProblem: diskProblem)
    }

    public func checkAccess(to images: [DiskID: RBDImage]) async throws(APIError) {
        let results = await Array(images.keys).mapAtOnce { [node] id in
            await Result { () async throws(APIError) in if let image = images[id] { try await CephProbe.check(image, is: id, on: node) } }
        }
        for (_, result) in results.sorted(by: { $0.key < $1.key }) { try result.get() }
    }

    public func becomeMember(_ record: MemberRecord) async throws(APIError) {
        context.become(record)
        do {
            try context.shown.showMember(folder: context.folder.identity, isRenewal: false)
            try peers.follow(cluster: record.cluster.rawValue, nodes: record.nodes, coordinator: record.nodes.first?.name ?? node)
        } catch { throw translate(error, while: "Joining cluster \(record.cluster)") }
        try await engineGate.run { () async throws(APIError) in try await self.startEngine(record) }
        logger.notice("joined a cluster", metadata: ["cluster": "\(record.cluster)"])
    }

    /// At the gate. Once the engine runs, this looks after Corosync.
    func startEngine(_ record: MemberRecord) async throws(APIError) {
        // With an older file than the others' it ends itself as soon as it hears them. Once it has they are known to be there, and get their time.
        if (try? CorosyncProcess().state()) == .stopped {
            await fetchCorosyncFiles(
                record, within: context.engineRuns || context.startProblem != nil ? Peers.patience : .milliseconds(500))
        }
        try await context.engine.start(record)
        context.engineRuns = true
    }

    /// At the gate.
    func stopEngine() async throws(APIError) {
        context.engineRuns = false
        await disarmWatchdog()
        try await context.engine.stop()
    }

    public func memberState() async -> JoinState { await context.memberState() }

    public func becomeFree() async throws(APIError) {
        try await engineGate.run { () async throws(APIError) in try await self.endMembership() }
    }

    /// At the gate. Does nothing on a free node.
    func endMembership() async throws(APIError) {
        guard member != nil else { return }
        try await stopEngine()
        try await context.engine.uninstall()
        do {
            try peers.follow(cluster: "", nodes: [configuration.ownAddress], coordinator: node)
            try context.shown.showFree(try context.free)
        } catch { throw translate(error, while: "Reverting to a standalone node") }
        logger.notice("left the cluster", metadata: ["cluster": "\(member.map { $0.cluster.rawValue } ?? "")"])
        context.become(nil)
        destroyedSince = nil
    }

    public func isMember(_ other: NodeAddress, of cluster: UUID, identity: String) async -> Bool {
        guard let client = try? NodeClient(address: other.cluster, port: configuration.apiPort, node: other.name, identity: identity)
        else { return false }
        let membership = try? await client.waiting(Peers.patience).membership()
        await client.close()
        return membership?.state == .member && membership?.clusterID == cluster
    }

    /// Starts the engine of a member, again when that failed, and lets go of joins that nobody goes on with. Until cancelled.
    package func run() async {
        await resumeCreation()
        for await _ in ticks(every: .seconds(1), startsNow: true) {
            do throws(APIError) {
                try await engineGate.run { () async throws(APIError) in try await self.keepEngineRunning() }
                context.startProblem = nil
            } catch {
                if error.message != context.startProblem {
                    logger.error("failed to join the cluster, retrying", metadata: ["reason": "\(error)"])
                }
                context.startProblem = error.message
            }
            await (try? context.joinHandler)?.lookAfter()
            await lookAfterMembership()
        }
    }

    /// At the gate: starts the engine of a member that nobody stopped or evicted, and its Corosync again when that is gone.
    private func keepEngineRunning() async throws(APIError) {
        guard let member, !context.folder.isStopped else { return }
        // While a cluster is being created it is the creation that starts the engine, or nobody does.
        guard context.engineRuns || context.folder.eviction() == nil && context.folder.founding() == nil else { return }
        try await startEngine(member)
    }
}

/// Which Corosync is installed.
enum CorosyncVersion {
    /// - Returns: For instance `3.1.7`; nil when there is none.
    static func installed() async -> String? {
        let run = try? await Program(["corosync", "-v"], timeout: .seconds(5)).run()
        // Corosync Cluster Engine, version '3.1.7'
        return run?.output.split(separator: "'").dropFirst().first.map(String.init)
    }
}

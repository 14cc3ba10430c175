import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Lab
// The tests of other targets use what the fixtures inherit from this module.
@_exported import LabTesting
import NodeClient
import Synchronization
import Testing

/// A lab whose nodes form a cluster, and what the stories do to it.
final class ClusterStage: LabStage {
    @TaskLocal static var current: ClusterStage?

    /// For everything that a cluster does by itself: seconds on an idle machine, so a slow one has several times as long.
    static let patience = 45.0

    let lab: Lab
    let nodes: [NodeName]
    let hasWitness: Bool
    private let clients: LabClients
    private let pausedNodes = Mutex<Set<NodeName>>([])

    static func get() throws -> ClusterStage { try #require(current, "This test runs without its lab.") }

    /// Returns the stage of the suite when its cluster is healthy.
    static func settled() async throws -> ClusterStage {
        let stage = try get()
        try await stage.settle()
        return stage
    }

    /// Builds a lab whose nodes form a cluster, runs `test` with the stage as ``current``, and removes the lab.
    ///
    /// - Parameters:
    ///   - usesMigrationNetwork: Keeps the default fallback. Without it, a cut of the cluster network partitions the cluster.
    ///   - prepare: What is done to the lab before its nodes form the cluster.
    static func run(
        nodes: Int, hasWitness: Bool, storage: LabStorage = .iscsi, ceph: CephOptions = CephOptions(), links: Int = 1,
        usesMigrationNetwork: Bool = false, tools: LabTools? = nil, prepare: (Lab) async throws -> Void = { _ in },
        test: (ClusterStage) async throws -> Void
    ) async throws {
        try await TestLab.run(prefix: labPrefix.own, nodes: nodes, links: links, storage: storage, ceph: ceph, tools: tools) { lab in
            try await prepare(lab)
            let stage = ClusterStage(lab, hasWitness: hasWitness)
            try await stage.formCluster()
            if !usesMigrationNetwork { try await stage.setQuorum { $0.usesMigrationNetwork = false } }
            try await $current.withValue(stage) { try await test(stage) }
        }
    }

    /// Forms the cluster.
    func formCluster() async throws {
        try await lab.formCluster(witness: hasWitness ? .disk(try await lab.diskID(lun: 1)) : .none)
    }

    /// Runs commands in the state directory of a node.
    var shell: ShellLab { ShellLab(lab: lab, folder: "/var/lib/apus") }

    /// Changes quorum settings through the first node.
    func setQuorum(_ change: (inout SetQuorumRequest) -> Void) async throws {
        var request = SetQuorumRequest()
        change(&request)
        _ = try await client(of: nodes[0]).waiting(.seconds(30)).call(Endpoints.setQuorum, body: request)
    }

    /// Waits until one node reports another one, or itself, as isolated.
    func wait(untilIsolated node: NodeName, seenFrom observer: NodeName) async throws {
        try await wait(until: "\(observer) reports \(node) as isolated", of: [observer]) { seen in
            seen[observer]?.nodes.first { $0.name == node }?.state == .isolated
        }
    }

    init(_ lab: Lab, hasWitness: Bool) {
        self.lab = lab
        self.hasWitness = hasWitness
        nodes = lab.nodes.map(\.name)
        clients = LabClients(lab, timeout: .seconds(3))
    }

    func client(of node: NodeName) throws -> NodeClient { try clients.client(of: node) }
    func others(_ nodes: NodeName...) -> [NodeName] { self.nodes.filter { !nodes.contains($0) } }

    // MARK: Looking

    /// Nil when the node or its service is off, which is no error in these stories.
    func status(_ node: NodeName, within limit: Duration = .seconds(3)) async -> ClusterStatusReport? {
        try? await client(of: node).waiting(limit).clusterStatus()
    }

    /// What each node says that answers, all asked at the same time.
    func statuses(_ nodes: [NodeName]? = nil, within limit: Duration = .seconds(3)) async -> [NodeName: ClusterStatusReport] {
        await withTaskGroup(of: (NodeName, ClusterStatusReport?).self) { group in
            for node in nodes ?? self.nodes { group.addTask { (node, await self.status(node, within: limit)) } }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
    }

    func holder() async throws -> NodeName {
        for node in nodes { if let holder = await status(node)?.witness?.holder { return holder } }
        return try #require(nil as NodeName?, "No node knows who holds the witness.")
    }

    /// Waits for something about several nodes, and tells how long that took.
    ///
    /// - Parameter patience: Seconds.
    @discardableResult
    func wait(
        until what: String, of nodes: [NodeName]? = nil, patience: Double = ClusterStage.patience,
        _ isSo: ([NodeName: ClusterStatusReport]) -> Bool
    ) async throws -> [NodeName: ClusterStatusReport] {
        let start = ContinuousClock.now
        var seen: [NodeName: ClusterStatusReport] = [:]
        var queryTime = Duration.zero
        let isMet = try await poll(within: .seconds(patience), every: .milliseconds(100)) { () async throws -> Bool in
            // The pause is at least twice as long as the last query, because queries of many nodes take CPU time from the cluster.
            try await Task.sleep(for: max(.zero, queryTime * 2 - .milliseconds(100)))
            let asked = ContinuousClock.now
            seen = await statuses(nodes)
            queryTime = asked.duration(to: .now)
            return isSo(seen)
        }
        if isMet {
            Timetable.note(what, after: ContinuousClock.now - start)
            return seen
        }
        try Task.checkCancellation()
        let list = (nodes ?? self.nodes).map { "\($0): \(seen[$0].map(Self.line) ?? "no answer")" }.joined(separator: "; ")
        let words = (nodes ?? self.nodes).map { "\($0): \(lastWords(of: $0))" }.joined(separator: "\n")
        throw MissedDeadline("Waited \(patience) s until \(what). \(list)\n\(words)")
    }

    /// What a node logged last of its group and of the configuration. A log that cannot be read must not hide what it is asked for.
    private func lastWords(of name: NodeName) -> String {
        guard let log = try? String(contentsOfFile: node(name).serviceLog, encoding: .utf8) else { return "no log" }
        return log.split(separator: "\n").filter { $0.contains(" group members=") || $0.contains(" configuration log status changed is=") }
            .suffix(5).joined(separator: " | ")
    }

    /// Waits until the nodes of one partition are open and see each other and nobody else, and the others, as far as they answer, are not.
    func wait(open partition: [NodeName], closed: [NodeName] = [], _ what: String = "") async throws {
        let name = partition.isEmpty ? "nobody open" : "\(partition.map(\.rawValue).joined(separator: ", ")) open"
        try await wait(until: what.isEmpty ? name : "\(what): \(name)", of: partition + closed) { seen in
            partition.allSatisfy { seen[$0].map { $0.isOpen && Self.sees($0) == Set(partition) } ?? false }
                && closed.allSatisfy { !(seen[$0]?.isOpen ?? false) }
        }
    }

    /// As ``wait(open:closed:_:)``, and it stays like that: the losers do not come back with an opinion of their own.
    func decided(open partition: [NodeName], closed: [NodeName] = [], _ what: String = "", staysFor seconds: Double = 2) async throws {
        try await wait(open: partition, closed: closed, what)
        await poll(within: .seconds(seconds), every: .milliseconds(200)) {
            let seen = await statuses(closed)
            #expect(seen.values.allSatisfy { !$0.isOpen }, "\(what): \(seen.values.filter(\.isOpen).map(Self.line))")
            return false
        }
        try await wait(open: partition, closed: closed, "still")
    }

    /// All nodes are open, see each other, have their votes, hold the witness and know the same configuration.
    func settle() async throws {
        let total = nodes.count % 2 == 0 && hasWitness ? nodes.count + 1 : nodes.count
        let paused = pausedNodes.withLock { $0 }
        let operating = Task { await agreeToNodes() }
        defer { operating.cancel() }
        try await wait(until: "all settled") { seen in
            guard seen.count == nodes.count, let first = seen[nodes[0]] else { return false }
            return seen.values.allSatisfy { report in
                report.isOpen && report.configuration.hasPrefix("The cluster has quorum and accepts changes.")
                    && Self.sees(report) == Set(nodes)
                    && report.nodes.allSatisfy { $0.state == (paused.contains($0.name) ? .paused : .up) && $0.votes == 1 }
                    && report.votesPresent == total && report.votesTotal == total && report.index == first.index
                    && report.witness?.holder == first.witness?.holder && (!hasWitness || report.witness?.holder != nil)
            }
        }
    }

    /// The stories take the nodes down more often than a good node goes, so they get no machines until an operator agrees. Until cancelled.
    private func agreeToNodes() async {
        for await _ in ticks(every: .milliseconds(200), startsNow: true) {
            for name in nodes {
                guard let report = await status(name), report.isOpen else { continue }
                // What is refused now is asked for again.
                for node in report.nodes where node.state == .quarantined {
                    _ = try? await client(of: name).call(Endpoints.resumeNode, node.name, body: .init(failback: false))
                }
                break
            }
        }
    }

    static func sees(_ report: ClusterStatusReport) -> Set<NodeName> { Set(report.nodes.filter(\.isPresent).map(\.name)) }
    static func line(_ report: ClusterStatusReport) -> String {
        "\(report.node) \(report.isOpen ? "OPEN" : "closed") index \(report.index), \(report.votesPresent) of \(report.votesTotal) votes, "
            + "sees \(sees(report).sorted().map(\.rawValue)), states \(report.nodes.map { "\($0.name)=\($0.state)/\($0.votes)" }), "
            + "holder \(report.witness?.holder.map { "\($0)" } ?? "-"): \(report.configuration)"
    }

    // MARK: Acting

    /// Keeps VMs on n1 and n2, as ``GuestMachine`` requires. The other nodes still vote, and can lead and fence.
    func pauseExtraNodes() async throws {
        for node in nodes.dropFirst(2) {
            try await lab.apus(["node", "pause", node.rawValue])
            pausedNodes.withLock { _ = $0.insert(node) }
        }
    }

    func powerOff(_ names: [NodeName]) async throws { for name in names { try await node(name).powerOff() } }
    /// Cuts the power of nodes concurrently, so that none of them notices the loss of another.
    func powerOffAtOnce(_ names: [NodeName]) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for name in names { group.addTask { try await self.powerOff([name]) } }
            try await group.waitForAll()
        }
    }
    /// All at the same time, as after a power cut.
    func powerOn(_ names: [NodeName]) async throws {
        for name in names where try !node(name).isRunning { try await node(name).powerOn() }
    }
    func signal(_ name: NodeName, _ signal: Int32, _ program: String) throws {
        try #require(node(name).signal(signal, processesNamed: program) == 1, "\(program) does not run once on \(name)")
    }

    /// Takes away everything that a story may have done to the lab; what the cluster makes of it is its own affair.
    func heal() async throws {
        for node in lab.nodes where node.isRunning {
            for program in ["corosync", "apusd"] { node.signal(SIGCONT, processesNamed: program) }
        }
        if lab.description.storage.hasSAN, lab.san.processes(named: "tgtd").isEmpty { try await lab.startSAN() }
        let status = try await lab.status()
        if status.sanIsCut { try await lab.restoreSAN() }
        for network in lab.description.networks where network == .cluster || network == .cluster2 { try await lab.join(network) }
        for line in status.nodes where line.isRunning {
            for network in line.cut { try await node(line.name).restore(network) }
        }
        try await powerOn(nodes)
        guard lab.description.storage.hasCeph else { return }
        let ceph = try lab.ceph()
        ceph.thaw()
        try await ceph.releaseMaps()
        try await ceph.waitUntilActive()
    }
}

/// How long things took, printed for whoever writes the manual.
enum Timetable {
    static func note(_ what: String, after duration: Duration) {
        let seconds = (duration / .milliseconds(10)).rounded() / 100
        print("    \(Test.current?.name ?? "-"): \(what) after \(seconds) s")
    }
}

extension LabNetwork {
    /// All that a node with one link has: what is away when its switch is restarted.
    static let ofNode = [LabNetwork.cluster, .storage, .migration, .machine]
}

import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Three nodes: one that was away comes back, is evicted while it is off, and is told so; a cluster ends although a node is off.
///
/// One story from the first loss to the end of the cluster, so a lab of its own.
@Suite(.serialized, .cluster(nodes: 3, hasWitness: false), .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct EvictionTests {
    private static let (n1, n2, n3) = (NodeName(unchecked: "n1"), NodeName(unchecked: "n2"), NodeName(unchecked: "n3"))
    private static let patience = 90.0

    @Test("A node that was off while the votes changed comes back; evicted while it is off it is refused, told why, and may join anew")
    func awayAndEvicted() async throws {
        let lab = try ClusterStage.get().lab
        do { try await tellStory(lab) } catch {
            for node in lab.nodes { print("    \(node.name): \(ends(of: node).joined(separator: "\n        "))") }
            throw error
        }
    }

    /// What the lab says of services that ended, with the lines before: a crash must not pass for a connection that broke.
    private func ends(of node: LabNode) -> [Substring] {
        let lines = ((try? String(contentsOfFile: node.serviceLog, encoding: .utf8)) ?? "").split(separator: "\n")
        return lines.indices.filter { lines[$0].hasPrefix("lab: apusd ended") }.flatMap { lines[max(0, $0 - 10)...$0] }
    }

    private func tellStory(_ lab: Lab) async throws {
        let (first, third) = (try lab.node("n1"), try lab.node("n3"))
        let client = NodeClient(socketPath: first.apiSocket).waiting(.seconds(30))
        // Its Corosync has an old file when it comes back, and the others keep connections to it that it knows nothing of.
        try await expectAllReachable(client)
        try await third.powerOff()
        try await wait("the votes follow the loss", at: first) { $0.isOpen && $0.votesTotal == 1 }
        try await third.powerOn()
        try await wait("it is back", at: first) { $0.votesTotal == 3 && $0.votesPresent == 3 }
        try await expectAllReachable(client)

        // Its service hangs; its Corosync, and whatever it writes, do not.
        #expect(third.signal(SIGSTOP, processesNamed: "apusd") == 1)
        let living = await #expect(throws: APIError.self) {
            try await follow(try await client.call(Endpoints.evictNode, Self.n3, body: ForceRequest(force: true)), client)
        }
        #expect(living?.message.contains("n3 is not off: it is still a member of the Corosync ring") == true, "\(living?.message ?? "")")
        try await third.powerOff()
        try await wait("it is lost", at: first) { $0.nodes.first { $0.name == Self.n3 }?.state == .down }
        let key = try await key(of: first)
        let papers = try papers(of: first)
        let refused = await #expect(throws: APIError.self) {
            try await follow(try await client.call(Endpoints.evictNode, Self.n3, body: ForceRequest(force: false)), client)
        }
        #expect(refused?.message.contains("--force") == true)
        try await follow(try await client.call(Endpoints.evictNode, Self.n3, body: ForceRequest(force: true)), client)
        let left = try await client.clusterStatus()
        #expect(left.isOpen && left.nodes.map(\.name) == [Self.n1, Self.n2])
        let told = try await client.events(after: 0).last { $0.kind == .nodeEvicted }
        #expect(told?.cause?.contains("The node was not verified to be powered off") == true, "\(told?.cause ?? "")")
        // Whoever has the old key is not heard any more.
        try await until("both have another key") {
            let new = [try await self.key(of: first), try await self.key(of: lab.node("n2"))]
            return new[0] != key && new[0] == new[1]
        }
        // And with the authorities' keys, which it has kept, it makes papers that open nothing.
        let forged = [try await forgePapers(on: third, as: Self.n3, lab), try await forgePapers(on: third, as: Self.n2, lab)]
        try await until("both have certificates of another authority") {
            try lab.nodes.prefix(2).allSatisfy { node in try zip(self.papers(of: node), papers).allSatisfy { $0 != $1 } }
        }
        try await moveMachine(lab, between: first, and: lab.node("n2"))

        try await third.powerOn()
        try await third.waitForService(seconds: 90)
        for folder in forged {
            let answer = try await answer(of: first, to: third, showing: folder)
            // As soon as all have certificates of the new authority, the old one is not even asked for a name.
            #expect(answer.contains("does not list this certificate") || answer.contains("alert"), "\(answer)")
            #expect(!answer.contains("isCoordinator"))
        }
        let evicted = NodeClient(socketPath: third.apiSocket).waiting(.seconds(30))
        try await until("it is told") { try await evicted.membership().state == .evicted }
        #expect(try await evicted.membership().note.contains("was evicted from cluster lab"))
        try await follow(
            try await evicted.call(Endpoints.destroyCluster, body: DestroyClusterRequest(name: nil, localOnly: true, force: false)), evicted
        )
        #expect(try await evicted.membership().state == .free)
        try await addInterrupted(third, by: lab.node("n2"), lookingAt: first)
        try await wait("it votes again", at: first) { $0.votesTotal == 3 && $0.votesPresent == 3 }

        // The end: one node is off, and is left out only by force; another takes part, but nobody can tell it.
        try await third.powerOff()
        try await wait("it is lost again", at: first) { $0.isOpen && $0.nodes.first { $0.name == Self.n3 }?.state == .down }
        let name = ClusterName(unchecked: "lab")
        let whole = await #expect(throws: APIError.self) {
            try await follow(
                try await client.call(Endpoints.destroyCluster, body: DestroyClusterRequest(name: name, localOnly: false, force: false)),
                client)
        }
        #expect(whole?.message.contains("Nothing was changed") == true)
        let second = try lab.node("n2")
        try await second.check(
            ["nft", "table inet deaf { chain inbound { type filter hook input priority 0; tcp dport 7060 drop; }; }"])
        try await follow(
            try await client.call(Endpoints.destroyCluster, body: DestroyClusterRequest(name: name, localOnly: false, force: true)), client)
        #expect(try await client.membership().state == .free)
        try await until("who was not told leaves by itself") {
            try await NodeClient(socketPath: second.apiSocket).waiting(.seconds(3)).membership().state == .free
        }
        try await second.check(["nft", "delete", "table", "inet", "deaf"])
        try await third.powerOn()
        try await third.waitForService(seconds: 90)
        try await follow(
            try await evicted.call(Endpoints.destroyCluster, body: DestroyClusterRequest(name: nil, localOnly: true, force: true)), evicted)
        #expect(try await evicted.membership().state == .free)
        #expect(ends(of: first).isEmpty, "The service of n1 ended by itself: \(ends(of: first).joined(separator: "\n"))")
        try await createInterrupted(by: first, with: [second, third])
    }

    /// Sends concurrent requests, so that several connections to each node are used and pooled. A stale connection must cause no error.
    ///
    /// On a busy host, the handshake of a new connection can exceed its limit of one second. Only that error is retried.
    private func expectAllReachable(_ client: NodeClient, retries: Int = 4) async throws {
        let problems = try await withThrowingTaskGroup(of: [String].self) { group in
            for _ in 0..<8 { group.addTask { try await client.nodes().compactMap(\.problem) } }
            return try await group.reduce(into: Set()) { $0.formUnion($1) }
        }
        if retries > 0, !problems.isEmpty, problems.allSatisfy({ $0.contains("the TLS handshake timed out") }) {
            return try await expectAllReachable(client, retries: retries - 1)
        }
        #expect(problems.isEmpty)
    }

    private func key(of node: LabNode) async throws -> String { try await node.check(["sha256sum", "/etc/corosync/authkey"]) }

    /// A node that leaves its cluster starts its service anew, so the telling may break off in between.
    private func follow(_ change: ClusterChange, _ client: NodeClient) async throws {
        try await client.waiting(.seconds(120)).complete(change)
    }

    /// The node that adds another one is killed in the middle: both are as before, and the same order works afterwards.
    private func addInterrupted(_ node: LabNode, by driver: LabNode, lookingAt witness: LabNode) async throws {
        let newcomer = NodeClient(socketPath: node.apiSocket).waiting(.seconds(30))
        let client = NodeClient(socketPath: driver.apiSocket).waiting(.seconds(30))
        let change = try await client.call(
            Endpoints.addNode, body: AddNodeRequest(token: try await newcomer.call(Endpoints.makeToken, body: TokenRequest()).token))
        // Stop the new node after its first response, so that it cannot become a member before the driver is killed.
        for try await progress in try await client.follow(Endpoints.followChange, change.id)
        where progress.steps.contains(where: { $0.text.contains("reachable at") }) {
            break
        }
        try #require(node.signal(SIGSTOP, processesNamed: "apusd") == 1)
        try await wait("it is in the configuration", at: witness) { $0.nodes.contains { $0.name == Self.n3 } }
        #expect(driver.signal(SIGKILL, processesNamed: "apusd") == 1)
        #expect(node.signal(SIGCONT, processesNamed: "apusd") == 1)
        try await wait("the addition is rolled back", at: witness) { $0.isOpen && $0.nodes.map(\.name) == [Self.n1, Self.n2] }
        try await driver.waitForService(seconds: 90)
        let state = try await newcomer.membership().state
        try #require(state == .free)
        let token = try await newcomer.call(Endpoints.makeToken, body: TokenRequest()).token
        try await wait("the node that adds takes part again", at: driver) { $0.isOpen && $0.nodes.map(\.name) == [Self.n1, Self.n2] }
        try await follow(try await client.call(Endpoints.addNode, body: AddNodeRequest(token: token)), client)
    }

    /// The node that creates a cluster is killed when it has just become a member: all are members soon, or all are free again.
    private func createInterrupted(by creator: LabNode, with others: [LabNode]) async throws {
        var tokens: [String] = []
        for node in others {
            tokens.append(try await NodeClient(socketPath: node.apiSocket).call(Endpoints.makeToken, body: TokenRequest()).token)
        }
        try await NodeClient(socketPath: creator.apiSocket).call(
            Endpoints.createCluster,
            body: CreateClusterRequest(
                name: ClusterName(unchecked: "again"), nodes: ([creator] + others).map(\.name), tokens: tokens, witness: .none,
                validation: .skipped))
        try await until("the creator is a member", every: .milliseconds(2)) {
            FileManager.default.fileExists(atPath: creator.stateFolder + "/cluster")
        }
        #expect(creator.signal(SIGKILL, processesNamed: "apusd") == 1)
        try await until("all are members, or all are free") {
            var states: Set<Bool> = []
            for node in [creator] + others {
                let client = NodeClient(socketPath: node.apiSocket).waiting(.seconds(3))
                let isMember = try await client.membership().state == .member
                if isMember { guard try await client.clusterStatus().isOpen else { return false } }
                states.insert(isMember)
            }
            return states.count == 1
        }
    }

    private func wait(_ what: String, at node: LabNode, _ isSo: (ClusterStatusReport) -> Bool) async throws {
        let client = NodeClient(socketPath: node.apiSocket).waiting(.seconds(3))
        try await until(what) { isSo(try await client.clusterStatus()) }
    }

    private func until(_ what: String, every interval: Duration = .milliseconds(200), _ isSo: () async throws -> Bool) async throws {
        try await requireEventually(within: Self.patience, every: Int(interval / .milliseconds(1)), "\(what)") {
            (try? await isSo()) == true
        }
    }
}

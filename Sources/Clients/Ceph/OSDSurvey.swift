import CCeph
import ClusterModel
import Foundation
import Synchronization

/// Finds the OSDs that can store data of a pool. A replica becomes the primary when a host fails, so a client needs all of them.
enum PoolOSDs {
    private struct CRUSHMap: Decodable {
        struct Bucket: Decodable {
            struct Item: Decodable { var id, weight: Int }
            var id: Int
            var items: [Item]
        }
        struct Rule: Decodable {
            struct Step: Decodable {
                var op: String
                var item: Int?
            }
            var ruleName: String
            var steps: [Step]
        }
        var buckets: [Bucket]
        var rules: [Rule]
    }

    private struct Tree: Decodable {
        struct Node: Decodable {
            var id: Int
            var status: String?
            var reweight: Double?
        }
        var nodes: [Node]
    }

    /// The OSDs that a CRUSH rule can select and that are up and in, from the output of `osd crush dump` and `osd tree`.
    static func active(rule name: String, crushDump: Data, tree: Data) throws(CephError) -> Set<Int> {
        let map: CRUSHMap = try decode(crushDump, of: "osd crush dump")
        guard let rule = map.rules.first(where: { $0.ruleName == name }) else {
            throw CephError(ENOENT, "The CRUSH map has no rule \(name). See: ceph osd crush rule ls")
        }
        // Buckets have negative IDs. A rule for a device class takes a shadow bucket that contains only OSDs of that class.
        let children = Dictionary(map.buckets.map { ($0.id, $0.items.filter { $0.weight > 0 }.map(\.id)) }) { $1 }
        var (pending, reached) = (rule.steps.filter { $0.op == "take" }.compactMap(\.item), Set<Int>())
        while let id = pending.popLast() {
            if reached.insert(id).inserted { pending += children[id] ?? [] }
        }
        return reached.intersection(try active(inTree: tree))
    }

    /// All OSDs that are up and in.
    static func active(inTree output: Data) throws(CephError) -> [Int] {
        (try decode(output, of: "osd tree") as Tree).nodes.filter { $0.status == "up" && $0.reweight ?? 0 > 0 }.map(\.id)
    }

    private static func decode<Value: Decodable>(_ output: Data, of command: String) throws(CephError) -> Value {
        do { return try CephJSON.decode(output, of: command) } catch { throw CephError(EBADMSG, error.description) }
    }
}

/// Sends one small request to every OSD of a pool. It needs no capability beyond `profile rbd`, because a rejection is a response too.
public final class OSDSurvey: Sendable {
    private static let threadCount = 16
    private static let timeout = Duration.seconds(8)

    private let connection: RADOSConnection
    private let osds: Set<Int>

    /// Connects and reads the CRUSH map. Create a new survey to follow changes of the map and to test new connections.
    public static func connect(to image: RBDImage) async throws(CephError) -> OSDSurvey {
        try await CephClient.runOnThread(for: image, within: timeout * 4) { () throws(CephError) in try OSDSurvey(image) }
    }

    private init(_ image: RBDImage) throws(CephError) {
        let connection = try RADOSConnection(to: image, timeout: Self.timeout, carriesData: false)
        let rule: String = try connection.query("crush_rule", of: "osd pool get", ["pool": image.pool, "var": "crush_rule"])
        osds = try PoolOSDs.active(
            rule: rule, crushDump: try connection.command("osd crush dump", [:]), tree: try connection.command("osd tree", [:]))
        self.connection = connection
    }

    /// The OSDs that do not respond although Ceph considers them up. If many do not respond, it returns only some of them.
    public func silentOSDs() async throws(CephError) -> Set<Int> {
        try await CephClient.runOnThread(for: connection.image, within: Self.timeout * 4) { [self] () throws(CephError) in
            let silent = askAll()
            guard !silent.isEmpty else { return [] }
            // A request to an OSD that is down in the latest map fails at once, so the next round skips it.
            try connection.awaitLatestMap()
            return silent.intersection(try PoolOSDs.active(inTree: connection.command("osd tree", [:])))
        }
    }

    private final class Round: Sendable {
        let state: Mutex<(waiting: [Int], silent: Set<Int>)>
        init(_ osds: Set<Int>) { state = Mutex((osds.sorted(by: >), [])) }
    }

    /// Each thread stops at its first timeout, which bounds the duration of a round.
    private func askAll() -> Set<Int> {
        let (round, threads) = (Round(osds), DispatchGroup())
        for _ in 0..<min(osds.count, Self.threadCount) {
            threads.enter()
            Thread.detachNewThread { [self] in
                defer { threads.leave() }
                while let osd = round.state.withLock({ $0.waiting.popLast() }) {
                    guard ask(osd) == -ETIMEDOUT else { continue }
                    round.state.withLock { _ = $0.silent.insert(osd) }
                    return
                }
            }
        }
        threads.wait()
        return round.state.withLock { $0.silent }
    }

    private func ask(_ osd: Int) -> Int32 {
        var output: UnsafeMutablePointer<CChar>?
        var message: UnsafeMutablePointer<CChar>?
        var (outputCount, messageCount) = (0, 0)
        defer { for buffer in [output, message] { connection.library.rados_buffer_free(buffer) } }
        return #"{"prefix":"version"}"#.withCString { text in
            var commands: UnsafePointer<CChar>? = text
            return connection.library.rados_osd_command(
                connection.cluster, Int32(osd), &commands, 1, nil, 0, &output, &outputCount, &message, &messageCount)
        }
    }
}

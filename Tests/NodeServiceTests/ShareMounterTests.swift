import ClusterAPI
import ClusterModel
import ClusterRules
import Logging
import NodeHost
import Synchronization
import TestSupport
import Testing

@Suite("Mounting shares")
struct ShareMounterTests {
    /// The server "hung" never responds, and "denied" rejects the mount.
    private final class Host: ShareHost {
        let mounted = Mutex<Set<String>>(["old"])
        let targets = Mutex<[ShareName: ShareMounter.Target]?>(nil)
        let queries = Mutex(0)

        func want(_ servers: [String: String]) {
            let shares = servers.map { FileShare(name: ShareName(unchecked: $0), kind: .nfs, server: $1, path: "/a", use: .backups) }
            let all = shares.map { ($0.name, ShareMounter.Target(record: ShareRecord(share: $0), directory: "/a")) }
            targets.withLock { $0 = Dictionary(uniqueKeysWithValues: all) }
        }

        func installedShares() -> [ShareName] { mounted.withLock { $0.map(ShareName.init(unchecked:)) } }
        func probe(_ share: FileShare, directory: String) -> UInt64? { 7 }
        func remove(_ name: ShareName) { mounted.withLock { _ = $0.remove(name.rawValue) } }
        func mount(_ record: ShareRecord) async throws(MountFailure) {
            if record.share.server == "denied" { throw MountFailure("Denied.", retryDelay: .seconds(3_600)) }
            if record.share.server == "hung" {
                do { try await Task.sleep(for: .seconds(3_600)) } catch { throw MountFailure("Canceled.") }
            }
            mounted.withLock { _ = $0.insert(record.share.name.rawValue) }
        }
    }

    @Test("A hung server delays no other share, and a change is applied without the retry delay")
    func independent() async throws {
        let host = Host()
        let mounter = ShareMounter(host: host, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }) {
            host.queries.withLock { $0 += 1 }
            return host.targets.withLock { $0 }
        }
        let task = Task { await mounter.run(every: .milliseconds(10)) }
        defer { task.cancel() }
        try await requireEventually(within: 30, "the mounter runs") { host.queries.withLock { $0 > 2 } }
        #expect(host.mounted.withLock { $0 } == ["old"], "An unknown configuration must unmount nothing.")

        host.want(["a": "hung", "b": "denied", "c": "nas"])
        let expected = ["a": ShareMount(.mounting), "b": ShareMount(.failed, problem: "Denied."), "c": ShareMount(.mounted, freeBytes: 7)]
        try await requireEventually(within: 30, "each share has its state") { await mounter.mounts() == expected }
        host.want(["a": "hung", "b": "nas"])
        try await requireEventually(within: 30, "only b is mounted") { host.mounted.withLock { $0 } == ["b"] }
    }
}

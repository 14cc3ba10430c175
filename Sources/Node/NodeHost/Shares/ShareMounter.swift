import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Logging

/// The operations of a host on the mounts of shares.
package protocol ShareHost: Sendable {
    /// The shares that an earlier run of the service mounted.
    func installedShares() -> [ShareName]
    /// Mounts a share unless it is mounted with these settings.
    func mount(_ record: ShareRecord) async throws(MountFailure)
    /// Checks that a mounted share is writable, and returns its free bytes.
    func probe(_ share: FileShare, directory: String) async throws(MountFailure) -> UInt64?
    /// Unmounts a share, and removes its files from the host.
    func remove(_ name: ShareName) async throws(MountFailure)
}

/// Keeps the shares of the cluster mounted on this node, and remembers their state.
///
/// Each share has its own task, so a file server that hangs delays neither other shares nor a status request.
package actor ShareMounter {
    /// A share that the node must mount.
    package struct Target: Hashable, Sendable {
        var record: ShareRecord
        var directory: String

        package init(record: ShareRecord, directory: String) { (self.record, self.directory) = (record, directory) }
    }

    private struct Attempt {
        /// nil for a removal.
        var target: Target?
        var result: ShareMount
        var nextAt: ContinuousClock.Instant
    }

    private static let probeInterval = Duration.seconds(30)
    /// A probe that takes longer is reported as a failure, even if the kernel has not released it.
    private static let probeLimit = Duration.seconds(15)

    private let host: any ShareHost
    private let targets: @Sendable () async -> [ShareName: Target]?
    private let logger: Logger
    private var attempts: [ShareName: Attempt] = [:]
    private var busy: Set<ShareName> = []
    private var probeStarts: [ShareName: ContinuousClock.Instant] = [:]

    /// - Parameter targets: Returns the shares to mount; nil while they are unknown, which leaves all mounts unchanged.
    package init(host: any ShareHost, logger: Logger, targets: @escaping @Sendable () async -> [ShareName: Target]?) {
        (self.host, self.logger, self.targets) = (host, logger, targets)
    }

    /// Runs until it is canceled. The shares stay mounted afterward.
    package func run(every interval: Duration = .seconds(1)) async {
        for name in host.installedShares() { attempts[name] = Attempt(target: nil, result: ShareMount(.mounting), nextAt: .now) }
        await withDiscardingTaskGroup { group in
            for await _ in ticks(every: interval, startsNow: true) {
                guard let wanted = await targets() else { continue }
                for name in Set(wanted.keys).union(attempts.keys).subtracting(busy) {
                    if let last = attempts[name], last.target == wanted[name], .now < last.nextAt { continue }
                    busy.insert(name)
                    group.addTask { await self.reconcile(name, to: wanted[name]) }
                }
            }
        }
    }

    /// The state of each share. A result for earlier settings does not count.
    package func mounts() async -> [String: ShareMount] {
        var mounts: [String: ShareMount] = [:]
        for (name, target) in await targets() ?? [:] {
            if let start = probeStarts[name], .now - start > Self.probeLimit {
                mounts[name.rawValue] = ShareMount(.failed, problem: MountFailure(of: target.record.share, output: "timed out").message)
            } else {
                mounts[name.rawValue] = attempts[name].flatMap { $0.target == target ? $0.result : nil } ?? ShareMount(.mounting)
            }
        }
        return mounts
    }

    private func reconcile(_ name: ShareName, to target: Target?) async {
        defer {
            busy.remove(name)
            probeStarts[name] = nil
        }
        do throws(MountFailure) {
            guard let target else {
                try await host.remove(name)
                attempts[name] = nil
                return
            }
            try await host.mount(target.record)
            probeStarts[name] = .now
            let freeBytes = try await host.probe(target.record.share, directory: target.directory)
            if attempts[name]?.result.state != .mounted { logger.notice("mounted a share", metadata: ["share": "\(name)"]) }
            attempts[name] = Attempt(target: target, result: ShareMount(.mounted, freeBytes: freeBytes), nextAt: .now + Self.probeInterval)
        } catch {
            if attempts[name]?.result.problem != error.message, !Task.isCancelled {
                logger.warning("a share operation failed", metadata: ["share": "\(name)", "reason": "\(error.message)"])
            }
            attempts[name] = Attempt(target: target, result: ShareMount(.failed, problem: error.message), nextAt: .now + error.retryDelay)
        }
    }
}

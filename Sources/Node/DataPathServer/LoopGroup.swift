import ClusterModel
import DataPath
import EmulatedDisks

/// The event loops of a data path (decision 0147). Only the main thread uses it.
///
/// All loops share one session, and therefore one registration. Each method returns after it has taken effect in all of them.
final class LoopGroup {
    /// The loop of the main thread, which owns the session.
    let main: ExportLoop
    private let threadLimit: Int
    private var threads: [LoopThread] = []
    private let changes: CompletionQueue<Void>
    private var sharedSession: UInt64 = 0

    /// - Parameter threadLimit: The maximum number of loops. Only a backend disk supports more than one.
    init(_ link: SessionLink, threadLimit: Int) throws {
        (main, self.threadLimit, changes) = (try ExportLoop(link), threadLimit, try CompletionQueue())
        try main.poller.watchInput(of: changes.descriptor)
    }
    deinit { for thread in threads { thread.stop() } }

    /// Runs `body` with each loop, starting with ``main``.
    @discardableResult
    func withEach<Value>(_ body: (ExportLoop) throws -> Value) rethrows -> [Value] {
        try [body(main)] + threads.map { try $0.withLoop(body) }
    }

    /// Passes a new or lost session to the other loops, and the refusal of a disk to all loops. Call it after each wait of ``main``.
    func synchronize() throws {
        let link = main.link
        if sharedSession != link.session {
            for thread in threads { try thread.withLoop { try $0.link.follow(link) } }
            sharedSession = link.session
        }
        if main.poller.events(of: changes.descriptor) != 0, !changes.drain(isReadable: true, collect: {}).isEmpty { link.noteChange() }
        guard link.hasChanged, !threads.isEmpty else { return }
        let gates = withEach { $0.link.units.mapValues(\.gate) }.joined()
        for case (let disk, .refused(let reason)) in gates { withEach { $0.link.unit(disk).refuse(reason) } }
    }

    /// Assigns a client to a loop.
    ///
    /// Copies, flushes and abandoned writes are ordered only within a loop, so the clients of one export or extent stay together.
    func add(_ client: PendingConnection, _ selection: PendingConnection.Selection) {
        let extents = selection.export.allExtents
        let loads = withEach { (hasExport: $0.exports.contains(selection.name), hasExtent: $0.accesses(extents), count: $0.exports.count) }
        let index =
            loads.firstIndex(where: \.hasExport) ?? loads.firstIndex(where: \.hasExtent) ?? leastLoaded(loads.map(\.count))
        if index == 0 { main.add(client, selection) } else { threads[index - 1].withLoop { $0.add(client, selection) } }
    }

    /// Returns the index of the loop with the fewest exports. It starts another thread if all loops are in use.
    private func leastLoaded(_ counts: [Int]) -> Int {
        let index = counts.indices.min { counts[$0] < counts[$1] } ?? 0
        guard counts[index] > 0, counts.count < threadLimit else { return index }
        do { threads.append(try LoopThread(following: main.link, changes: changes)) } catch {
            log("cannot start another thread: \(error)")
            return index
        }
        return threads.count
    }

    var status: DataPathStatus {
        var status = DataPathStatus()
        (status.session, status.problem) = (main.link.session, main.link.problem)
        var disks: [DiskID: DataPathStatus.Disk] = [:]
        let exports = withEach { loop in
            disks.merge(loop.link.units.mapValues(\.status)) { sum, next in
                var sum = sum
                sum.openCount += next.openCount
                sum.oldestMilliseconds = [sum.oldestMilliseconds, next.oldestMilliseconds].compactMap(\.self).max()
                return sum
            }
            return loop.exports.figures
        }
        status.disks = disks.values.sorted { $0.disk < $1.disk }
        status.exports = exports.joined().sorted { $0.name < $1.name }
        return status
    }
}

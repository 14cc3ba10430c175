import ClusterModel
import Executors
import Foundation
import Lab
import Logging
import QMP
import Synchronization

/// Watches every QEMU of a machine, on all nodes, and knows when each of them let the guest run, to the microsecond.
///
/// It reads STOP and RESUME from QEMU's second monitor, with the time QEMU gives them; all nodes of the lab have the same clock.
/// It polls for SIGSTOP, which QEMU cannot report.
public final class RunWatcher: Sendable {
    public struct Run: Hashable, Sendable, CustomStringConvertible {
        public var node: NodeName
        public var process: Int32
        /// In microseconds since 1970, like ``ended``.
        public var began: Int64
        /// nil while it runs.
        public var ended: Int64?
        /// When the process was first seen stopped by a signal, unless it has continued since.
        var suspended: Int64?
        /// When the guest last ran; nil while it runs.
        var stopped: Int64? { suspended ?? ended }
        public var description: String { "\(node)/\(process) \(began)...\(stopped.map { "\($0)" } ?? "")" }
    }

    private let machine: UUID
    private let name: VMName
    private let nodes: [LabNode]
    private let known = Mutex<[Run]>([])
    private let monitors = Mutex<[Int32: QMPClient]>([:])

    private init(_ machine: UUID, _ name: VMName, _ nodes: [LabNode]) {
        self.machine = machine
        self.name = name
        self.nodes = nodes
    }

    /// Runs something under watch. It begins when a run was seen, or after some seconds without one.
    public static func during<Result>(
        _ machine: UUID, named name: VMName, on nodes: [LabNode], _ body: (RunWatcher) async throws -> Result
    ) async throws -> (result: Result, watcher: RunWatcher) {
        let watcher = RunWatcher(machine, name, nodes)
        let watch = Task { await watcher.watch() }
        defer { watch.cancel() }
        _ = try await eventually(within: 60, every: 10) { !watcher.runs.isEmpty }
        return (try await body(watcher), watcher)
    }

    /// All runs so far, in the order in which they began.
    public var runs: [Run] { known.withLock { $0 }.sorted { $0.began < $1.began } }

    /// Whether a QEMU on the node lets the guest run at this moment.
    public func isRunning(on node: NodeName) -> Bool { runs.contains { $0.node == node && $0.stopped == nil } }
    public var isRunning: Bool { runs.contains { $0.stopped == nil } }

    /// What is wrong if two QEMUs ever let the guest run at the same time.
    ///
    /// - Parameter allowed: How long that may be. A node that is cut off learns a moment later than the others that its machines run
    ///   elsewhere; it cannot write to their disks by then.
    public func overlap(beyond allowed: Duration = .zero) -> String? {
        let all = runs
        let limit = Int64(allowed / .microseconds(1))
        for (first, second) in zip(all, all.dropFirst())
        where first.process != second.process && (first.stopped ?? .max) > second.began.addingReportingOverflow(limit).partialValue {
            return "Two QEMUs ran the machine at the same time: \(first) and \(second) of \(all)"
        }
        return nil
    }

    /// The last log lines of each node about quorum and suspended guests, to explain an overlap after the lab is gone.
    public func logExcerpts() throws -> [String] {
        try nodes.flatMap { [$0.serviceLog, $0.runtimeFolder + "/heartbeat/apus-heartbeat.log"] }.compactMap { path in
            // A node without a storage heartbeat has no log of it.
            guard let log = try FileHandle(forReadingAtPath: path)?.readToEnd() else { return nil }
            let lines = String(decoding: log, as: UTF8.self).split(separator: "\n")
            let relevant = lines.filter { line in ["quorum", "suspend", "lease", "ERROR"].contains { line.contains($0) } }
            return "\(path): \(relevant.suffix(8).map { $0.prefix(170) }.joined(separator: " | "))"
        }
    }

    /// Blocks the main loop of a QEMU, as a stalled disk can. The guest keeps running, and QEMU executes no further commands.
    ///
    /// - Returns: A FIFO. The main loop continues when a process opens it for reading.
    public func blockMainLoop(of process: Int32, on node: LabNode) async throws -> String {
        let fifo = node.folder(of: name) + "/block.fifo"
        guard let monitor = monitors.withLock({ $0[process] }) else { throw POSIXError(.ESRCH) }
        guard mkfifo(fifo, 0o600) == 0, chmod(fifo, 0o666) == 0 else { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
        do throws(QMPError) {
            try await monitor.execute(.humanMonitorCommand("pmemsave 0 1 \"/run/apus/machines/\(name)/block.fifo\""), within: .seconds(1))
        } catch {
            guard case .timeout = error else { throw error }
            return fifo
        }
        throw POSIXError(.EALREADY)
    }

    private func watch() async {
        await withTaskGroup(of: Void.self) { group in
            var watched: Set<Int32> = []
            for await _ in ticks(every: .milliseconds(20), startsNow: true) {
                for node in nodes {
                    for process in node.processes(of: machine) {
                        noteSuspension(of: process)
                        guard !watched.contains(process), isReady(process, on: node) else { continue }
                        watched.insert(process)
                        group.addTask { await self.watch(process, on: node) }
                    }
                }
            }
        }
    }

    private func noteSuspension(of process: Int32) {
        // The process may have exited since it was listed.
        guard let status = try? String(contentsOfFile: "/proc/\(process)/status", encoding: .utf8) else { return }
        let isStopped = status.prefix(100).contains("State:\tT")
        // This runs 50 times per second, so the usual case must not reach the regular expression.
        guard isStopped || runs.contains(where: { $0.process == process && $0.suspended != nil }) else { return }
        // SIGKILL wakes a stopped process, but its guest does not run again.
        let pending = status.firstMatch(of: /ShdPnd:\s(\w+)/).flatMap { UInt64($0.1, radix: 16) } ?? 0
        guard pending & 1 << (SIGKILL - 1) == 0 else { return }
        known.withLock { runs in
            guard let index = runs.firstIndex(where: { $0.process == process && $0.ended == nil }) else { return }
            runs[index].suspended = isStopped ? runs[index].suspended ?? Self.now : nil
        }
    }

    /// Whether the node service has done its own greeting on the second monitor, which serves one at a time: it has connected to the first
    /// then (proc(5), `net/unix`: state 3 is connected).
    private func isReady(_ process: Int32, on node: LabNode) -> Bool {
        // Not by what reads whole files, which takes the first page for all: a node with two machines has more sockets than that.
        guard let table = try? FileHandle(forReadingAtPath: "/proc/\(process)/net/unix")?.readToEnd() else { return false }
        return String(decoding: table, as: UTF8.self).split(separator: "\n").contains { line in
            let fields = line.split(separator: " ")
            return fields.count == 8 && fields[5] == "03" && fields[7].hasSuffix("/machines/\(name)/qmp.sock")
        }
    }

    /// One that ended may have no parent yet that takes note of it; the next QEMU has its sockets by then, and would be kept from its node service.
    private func isThere(_ process: Int32, on node: LabNode) -> Bool { node.processes(of: machine).contains(process) }

    private func watch(_ process: Int32, on node: LabNode) async {
        var logger = Logger(label: "watcher")
        logger.logLevel = .critical
        for await _ in ticks(every: .milliseconds(50), startsNow: true) {
            do {
                let monitor = try await QMPClient.connect(
                    to: node.folder(of: name) + "/qmp-events.sock", within: .seconds(2), logger: logger)
                monitors.withLock { $0[process] = monitor }
                let events = await monitor.events()
                if try await monitor.execute(.queryStatus).status == .running { begin(process, on: node.name, at: Self.now) }
                for await event in events {
                    switch event.kind {
                    case .resume: begin(process, on: node.name, at: event.microsecondsSince1970 ?? Self.now)
                    case .stop, .shutdown: end(process, at: event.microsecondsSince1970 ?? Self.now)
                    default: break
                    }
                }
                let reason = try? await monitor.whenClosed(within: .milliseconds(1))
                await monitor.close()
                if Task.isCancelled { return }
                // A QEMU that ends closes its monitor first. One that lives on is looked at again: it runs as it did.
                try? await Task.sleep(for: .milliseconds(50))
                guard isThere(process, on: node) else { return end(process, at: Self.now) }
                print("    The monitor of QEMU \(process) on \(node.name) was closed: \(reason.map { "\($0)" } ?? "unknown")")
            } catch {
                // It may be stopped by a signal just now; an ended one is no process any more.
                guard isThere(process, on: node) else { return end(process, at: Self.now) }
            }
        }
    }

    private func begin(_ process: Int32, on node: NodeName, at time: Int64) {
        known.withLock { runs in
            guard !runs.contains(where: { $0.process == process && $0.ended == nil }) else { return }
            runs.append(Run(node: node, process: process, began: time))
        }
    }

    private func end(_ process: Int32, at time: Int64) {
        known.withLock { runs in
            guard let index = runs.firstIndex(where: { $0.process == process && $0.ended == nil }) else { return }
            runs[index].ended = time
        }
    }

    private static var now: Int64 { Int64(Date().timeIntervalSince1970 * 1e6) }
}

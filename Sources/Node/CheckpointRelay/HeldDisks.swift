import Checkpoints
import Executors
import NBD
import Synchronization

/// The disks of the VM, and the operations that have not reached the volume yet.
///
/// A held operation completes at once, also if it is a flush: QEMU waits for its requests in every checkpoint, so waiting for the
/// checkpoint would be a deadlock. The guest's claim that the data is durable stays in its held frames until the claim is true.
final class HeldDisks: Sendable {
    /// What a source must react to.
    enum Alert {
        /// The next checkpoint is due now.
        case filling
        /// Further writes wait until the standby is dropped.
        case full
        /// QEMU is about to receive an error.
        case requestFailed(String)
    }

    private enum Mode { case standby, passing, holding, draining }
    private struct State {
        var mode: Mode
        var disks: [String: VolumeDisk] = [:]
        /// The sealed operations, followed by those of the current interval.
        var held: [DiskOperation] = []
        var sealedCount = 0
        var interval = Interval()
        /// Exists while the VM has a standby.
        var onAlert: (@Sendable (Alert) -> Void)?

        var acceptsChanges: Bool { mode != .draining && interval.cost <= Checkpoint.byteLimit }
    }

    /// The work that the release of the current interval will cause.
    private struct Interval {
        private(set) var cost = 0
        private var count = 0
        /// Each flush and each run waits for the volume once.
        private var waits = 0
        private var runs = RunSplitter()

        mutating func add(_ operation: DiskOperation) {
            cost += operation.cost
            count += 1
            if operation.isFlush || runs.beginsRun(operation) { waits += 1 }
        }

        /// Held operations complete much faster than real ones. An early checkpoint bounds the time for which frames wait for them.
        var alert: Alert? {
            if cost > Checkpoint.byteLimit { return .full }
            return cost >= 64 << 20 || count >= 2_048 || waits >= 128 ? .filling : nil
        }
    }

    /// A request to the volume that has not ended.
    private struct Request {
        let disk: String
        let began = ContinuousClock.now
        var error: String?
    }

    private static let slowRequestSeconds = 5
    /// The time that QEMU itself would wait for a restart of `apus-diskd`.
    private static let reconnectTimeout = Duration.seconds(60)

    private let state: Monitor<State>
    private let status: StatusPublisher
    private let requests = Mutex<[UInt64: Request]>([:])
    private let lastRequest = Atomic<UInt64>(0)

    init(isStandby: Bool, status: StatusPublisher) {
        state = Monitor(State(mode: isStandby ? .standby : .passing))
        self.status = status
    }

    var names: Set<String> { state.read { Set($0.disks.keys) } }

    /// The current exports.
    var exports: [NBDExport] { state.read { $0.disks.values.map(\.export) } }

    /// Replaces the disks. After an error, the old ones remain.
    func open(_ disks: [CheckpointDisk]) throws(CheckpointError) {
        var opened: [String: VolumeDisk] = [:]
        for disk in disks {
            guard 1...255 ~= disk.name.utf8.count, opened[disk.name] == nil else {
                throw .rejected("the disk name \"\(disk.name)\" is empty, too long or not unique")
            }
            do { opened[disk.name] = try VolumeDisk(disk) } catch {
                throw .io(operation: "opening disk \(disk.name)", reason: error.message)
            }
        }
        state.update { $0.disks = opened }
    }

    /// Whether all operations lie within the disks.
    func covers(_ operations: [DiskOperation]) -> Bool {
        state.read { state in operations.allSatisfy { $0.range.upperBound <= state.disks[$0.disk]?.export.byteCount ?? 0 } }
    }

    // MARK: Requests of QEMU

    /// Reads a range that is not empty, including the held operations.
    func read(_ range: Range<UInt64>, of disk: String) throws(NBDError) -> SharedBytes {
        // Before the read: an operation that is released in between would otherwise be missing from both.
        let held = state.read { $0.held.filter { $0.range.overlaps(range) && $0.disk == disk } }
        let bytes = SharedBytes(count: range.count)
        try performForQEMU(on: disk) { (handle) throws(DiskFailure) in try handle.read(into: bytes, at: range.lowerBound) }
        for operation in held { operation.apply(to: bytes, at: range.lowerBound) }
        return bytes
    }

    /// Holds or executes a change, a flush, or a change and then a flush.
    func submit(_ operations: [DiskOperation], to disk: String) throws(NBDError) {
        let (mode, due) = state.when {
            $0.acceptsChanges
        } update: { state -> (Mode, Alert?) in
            guard state.mode == .holding else { return (state.mode, nil) }
            for operation in operations {
                // Each checkpoint ends with a flush anyway.
                if operation.isFlush, state.held[state.sealedCount...].last?.isFlush ?? true { continue }
                state.held.append(operation)
                state.interval.add(operation)
            }
            return (.holding, state.interval.alert)
        }
        switch mode {
        case .standby: guard operations.allSatisfy(\.isFlush) else { throw .notPermitted }
        case .holding, .draining: if let due { alert(due) }
        case .passing:
            try performForQEMU(on: disk) { (handle) throws(DiskFailure) in for operation in operations { try handle.perform([operation]) } }
        }
    }

    /// Notifies the source, if the VM has a standby.
    func alert(_ alert: Alert) { state.read { $0.onAlert }?(alert) }

    /// With a standby, a request is repeated until it succeeds, because a checkpoint aborts a QEMU that has stopped for a disk error.
    private func performForQEMU(on disk: String, _ request: (any DiskHandle) throws(DiskFailure) -> Void) throws(NBDError) {
        let began = ContinuousClock.now
        let hasSucceeded = perform(on: disk, request) { failure in
            state.read { $0.onAlert != nil } || failure.isDisconnected && ContinuousClock.now - began < Self.reconnectTimeout
        }
        guard hasSucceeded else { throw .failed }
    }

    // MARK: Checkpoints

    /// Begins the protection by a standby. Holding starts with the first ``seal()``.
    func observe(_ onAlert: @escaping @Sendable (Alert) -> Void) { state.update { $0.onAlert = onAlert } }

    /// Ends an interval while the guest is paused, and returns its operations.
    func seal() -> [DiskOperation] {
        state.update { state -> [DiskOperation] in
            let sealed = Array(state.held[state.sealedCount...])
            (state.mode, state.sealedCount, state.interval) = (.holding, state.held.count, Interval())
            return sealed
        }
    }

    /// Makes the oldest sealed operations durable on the volume.
    ///
    /// - Parameter beforeRun: Gets the start of each run except the first. See ``DiskOperation/runs(of:)``.
    func release(count: Int, beforeRun: (Int) -> Void) {
        write(state.read { Array($0.held[..<count]) }, beforeRun: beforeRun)
        state.update { state in
            state.held.removeFirst(count)
            state.sealedCount -= count
        }
    }

    /// Makes all held operations durable, and stops holding. New changes wait meanwhile.
    ///
    /// - Parameter replayed: The operations that a standby replays.
    func passThrough(replaying replayed: [DiskOperation] = []) {
        let held = state.update { state -> [DiskOperation] in
            state.mode = .draining
            return state.held
        }
        write(replayed + held) { _ in }
        state.update { $0 = State(mode: .passing, disks: $0.disks) }
    }

    /// Keeps the order of flushes and of overlapping operations, so that the disks are crash-consistent at every moment.
    private func write(_ operations: [DiskOperation], beforeRun: (Int) -> Void) {
        for run in DiskOperation.runs(of: operations) {
            if run.lowerBound > 0 { beforeRun(run.lowerBound) }
            for batch in operations[run].split(whereSeparator: \.isFlush) {
                for (disk, changes) in Dictionary(grouping: batch, by: \.disk) {
                    // A failed flush may have lost the writes before it, so a retry repeats both.
                    func writeAndFlush(_ handle: any DiskHandle) throws(DiskFailure) {
                        try handle.perform(changes)
                        try handle.perform([.flush])
                    }
                    let hasSucceeded = perform(on: disk, writeAndFlush) { _ in true }
                    precondition(hasSucceeded, "a held write to disk \(disk) was abandoned")
                }
            }
        }
    }

    /// Repeats a request while `retries` permits it, and shows its error in the status meanwhile. Returns whether it succeeded.
    private func perform(on name: String, _ request: (any DiskHandle) throws(DiskFailure) -> Void, retries: (DiskFailure) -> Bool) -> Bool {
        let id = lastRequest.add(1, ordering: .relaxed).newValue
        requests.withLock { $0[id] = Request(disk: name) }
        let result: Bool? = pollBlocking(until: .now + .seconds(1 << 30), every: .milliseconds(200)) { () -> Bool? in
            do throws(DiskFailure) {
                // A retry uses the current location of the disk.
                guard let disk = state.read({ $0.disks[name] }) else { throw DiskFailure(message: "the disk is closed") }
                try disk.withHandle(request)
                return true
            } catch {
                let message = error.message
                requests.withLock { $0[id]?.error = message }
                publishProblem()
                return retries(error) ? nil : false
            }
        }
        if requests.withLock({ $0.removeValue(forKey: id) })?.error != nil { publishProblem() }
        return result == true
    }

    /// Shows the oldest request that has failed or is slow in the status.
    func publishProblem() {
        let limit = ContinuousClock.now - .seconds(Self.slowRequestSeconds)
        status.update { status in
            let open = requests.withLock { Array($0.values) }
            let oldest = open.filter { $0.error != nil || $0.began < limit }.min { $0.began < $1.began }
            let delay = "a request has taken more than \(Self.slowRequestSeconds) s"
            status.diskProblem = oldest.map { "disk \($0.disk): \($0.error ?? delay)" }
        }
    }
}

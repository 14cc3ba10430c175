import CheckpointRules
import Checkpoints

/// The protection of a running VM by one standby. It executes the effects of ``CheckpointSource``.
///
/// One thread exchanges checkpoints with QEMU, one sends them and releases the output, one receives from the link, and one sends
/// keepalives. A slow volume or link therefore blocks neither QEMU's monitor nor the detection of a failure.
final class SourceSession: Sendable {
    private typealias Failure = CheckpointStatus.Failure

    private struct State {
        var rules = CheckpointSource()
        /// The effects for the output thread, in order.
        var work: [CheckpointSource.Effect] = []
        var captured: [UInt64: Checkpoint] = [:]
        var lastCaptured: UInt64 = 0
        var operationCounts: [UInt64: Int] = [:]
        /// The last checkpoint after which the guest may resume.
        var resumable: UInt64 = 0
        var mayCapture = true
        var isCaptureUrgent = false
        var replyDeadline: ContinuousClock.Instant?
        var stream: StreamSocket?
        var isCOLOConfirmed = false
        var hasBegunCheckpoints = false
        var isPaused: Bool
        /// Whether the relay has resumed the guest since the last checkpoint.
        var isGuestRunning = false
        var failure: Failure?
        var isDropped = false
        var isFinished = false

        /// Whether no further checkpoint is taken or sent.
        var isOver: Bool { failure != nil || isDropped }
    }

    /// Enough to outlast a late announcement of the dropped standby.
    private static let announcementCount = 8

    let generation: UInt64
    private let state: Monitor<State>
    private let link: CheckpointLink
    private let listener: StreamListener
    private let timeout: Duration
    private let devices: RelayDevices
    private let status: StatusPublisher

    /// Connects to the standby, and waits for QEMU's migration in the background.
    init(
        generation: UInt64, link path: String, timeout: Duration, paths: CheckpointPaths, devices: RelayDevices, status: StatusPublisher
    ) throws(CheckpointError) {
        let socket = try StreamSocket(connectingTo: path)
        socket.setTimeout(timeout)
        let link = CheckpointLink(socket: socket)
        try link.send(.hello(version: LinkMessage.version, generation: generation))
        listener = try StreamListener(path: paths.outgoingStream)
        state = Monitor(State(isPaused: status.current.isPaused))
        self.link = link
        self.generation = generation
        self.timeout = timeout
        self.devices = devices
        self.status = status
        state.read { publish($0) }
        devices.disks.observe { [self] in react(to: $0) }
        startThread("capture") { [self] in serveQEMU() }
        startThread("output") { [self] in performWork() }
        startThread("link") { [self] in receiveReplies() }
        startThread("keepalive") { [self] in sendKeepalives() }
    }

    /// Whether all output is released after the drop.
    var isFinished: Bool { state.read { $0.isFinished } }

    func confirmCOLO() { state.update { $0.isCOLOConfirmed = true } }

    func setPaused(_ isPaused: Bool) { state.update { $0.isPaused = isPaused } }

    /// Returns whether, within the time, a requested pause has taken effect or no checkpoint can resume the guest any more.
    func awaitPause(within limit: Duration) -> Bool { state.wait(within: limit) { !$0.isPaused || !$0.isGuestRunning || $0.isOver } }

    /// Releases all output, because the log has dropped the standby. Returns whether that has finished within the time.
    func continueAlone(within limit: Duration) -> Bool {
        state.update { state in
            guard !state.isDropped else { return }
            state.isDropped = true
            handle(.dropped, &state)
            abortCopy(state)
        }
        return state.wait(within: limit) { $0.isFinished }
    }

    // MARK: Rules

    private func handle(_ event: CheckpointSource.Event, _ state: inout State) {
        for effect in state.rules.handle(event) {
            switch effect {
            case .capture: state.mayCapture = true
            case .requestDrop:
                state.failure = state.failure ?? Failure(.linkLost, "the standby sent an unexpected acknowledgment")
                link.close()
                abortCopy(state)
            case .send(let number):
                state.resumable = number
                state.work.append(effect)
            case .write, .releaseFrames, .passThrough: state.work.append(effect)
            }
        }
        publish(state)
    }

    private func fail(_ kind: Failure.Kind, _ message: String) {
        state.update { state in
            guard !state.isOver else { return }
            state.failure = Failure(kind, message)
            handle(.linkLost, &state)
        }
    }

    private func failLink(_ error: CheckpointError) {
        fail(.linkLost, "the link to the standby failed: \(error)")
        link.close()
    }

    /// Makes an unfinished migration fail.
    private func abortCopy(_ state: State) {
        listener.shutDown()
        if !state.hasBegunCheckpoints { state.stream?.shutDown() }
    }

    private func publish(_ state: State) {
        status.update { status in
            if state.isFinished {
                (status.phase, status.generation, status.failure) = (.unprotected, nil, nil)
                (status.capturedCheckpoint, status.checkpoint, status.statistics) = (0, 0, nil)
                return
            }
            status.phase =
                state.isDropped ? .releasing : state.isOver ? .awaitingDrop : state.rules.isSynchronized ? .synchronized : .copying
            (status.generation, status.failure) = (generation, state.failure)
            (status.capturedCheckpoint, status.checkpoint) = (state.lastCaptured, state.rules.released)
        }
    }

    private func react(to alert: HeldDisks.Alert) {
        switch alert {
        case .filling: state.update { $0.isCaptureUrgent = true }
        case .full: fail(.overloaded, "the guest wrote more than \(Checkpoint.byteLimit >> 20) MiB to its disks between two checkpoints")
        case .requestFailed(let message): fail(.disk, message)
        }
    }

    // MARK: QEMU

    private func serveQEMU() {
        do throws(CheckpointError) {
            let socket = try listener.accept()
            listener.shutDown()
            defer { socket.shutDown() }
            state.update { state in
                state.stream = socket
                if state.isOver { abortCopy(state) }
            }
            var qemu = COLOConnection(socket: socket)
            guard try copyMemory(from: &qemu) else { return }
            try takeCheckpoints(from: &qemu)
            qemu.discardRest()
        } catch { fail(.qemu, "the migration stream of QEMU failed: \(error)") }
    }

    /// Returns whether checkpoints have begun.
    private func copyMemory(from qemu: inout COLOConnection) throws(CheckpointError) -> Bool {
        while let bytes = try qemu.readInitialMemory() {
            guard send(.initialMemory(bytes)) else { return false }
        }
        try qemu.finishInitialCopy { state.read { $0.isCOLOConfirmed } }
        let connection = qemu
        return try state.when {
            !$0.isPaused || $0.isOver
        } update: { (state) throws(CheckpointError) -> Bool in
            guard !state.isOver else { return false }
            try connection.beginCheckpoints()
            (state.hasBegunCheckpoints, state.isGuestRunning) = (true, true)
            return true
        }
    }

    private func takeCheckpoints(from qemu: inout COLOConnection) throws(CheckpointError) {
        var (due, previous) = (ContinuousClock.now, ContinuousClock.now)
        for number in (1 as UInt64)... {
            // QEMU runs the guest while it waits for the reply to its request, so the relay sets the interval.
            try qemu.awaitRequest()
            state.wait(within: due - .now) { $0.isOver || $0.isPaused || $0.isCaptureUrgent }
            let isOver = state.when {
                $0.isOver || $0.mayCapture
            } update: { state -> Bool in
                state.mayCapture = false
                return state.isOver
            }
            if isOver { return }

            let began = ContinuousClock.now
            let byteCount = seal(try qemu.capture(number: number))
            let runTime = CheckpointInterval.runTime(afterPause: .now - began)
            // The guest stays paused until the previous checkpoint is released, which adapts its speed to the link and the volume.
            state.wait(within: nil) { $0.resumable >= number || $0.isDropped }
            let statistics = CheckpointStatus.Statistics(
                intervalMilliseconds: (began - previous) / .milliseconds(1),
                pauseMilliseconds: (ContinuousClock.now - began) / .milliseconds(1), byteCount: UInt64(byteCount))
            let connection = qemu
            try state.when {
                !$0.isPaused || $0.isDropped
            } update: { (state) throws(CheckpointError) in
                guard !state.isPaused else { return }
                try connection.resume()
                state.isGuestRunning = true
                if !state.isOver { status.update { $0.statistics = statistics } }
            }
            (due, previous) = (.now + runTime, began)
        }
    }

    /// Adds the held output to a captured checkpoint, and returns its size.
    private func seal(_ captured: Checkpoint) -> Int {
        var checkpoint = captured
        // The lock keeps the drop from passing output through before holding starts.
        state.update { state in
            (state.isGuestRunning, state.isCaptureUrgent) = (false, false)
            guard !state.isOver else { return }
            for operation in devices.disks.seal() { checkpoint.add(operation: operation) }
            for adapter in devices.adapters { adapter.seal(checkpoint.number) }
            guard !checkpoint.isTooLarge else { return }
            state.captured[checkpoint.number] = checkpoint
            state.operationCounts[checkpoint.number] = checkpoint.operations.count
            state.lastCaptured = checkpoint.number
            handle(.captured(checkpoint.number), &state)
        }
        if checkpoint.isTooLarge {
            let (size, limit) = (checkpoint.byteCount >> 20, Checkpoint.byteLimit >> 20)
            fail(.overloaded, "the guest changed \(size) MiB between two checkpoints, and the limit is \(limit) MiB")
        }
        return checkpoint.byteCount
    }

    // MARK: Output

    private func performWork() {
        while !isFinished {
            state.wait(within: nil) { !$0.work.isEmpty }
            let effect = state.update { $0.work.removeFirst() }
            switch effect {
            case .send(let number): sendCheckpoint(number)
            case .write(let number): writeCheckpoint(number)
            case .releaseFrames(let number): for adapter in devices.adapters { adapter.release(number) }
            case .passThrough: passThrough()
            case .capture, .requestDrop: preconditionFailure("\(effect) is not work for the output thread")
            }
        }
    }

    private func sendCheckpoint(_ number: UInt64) {
        let checkpoint = state.update { state -> Checkpoint? in
            state.replyDeadline = .now + timeout
            return state.captured.removeValue(forKey: number)
        }
        for message in checkpoint?.messages ?? [] {
            guard send(message) else { return }
        }
    }

    private func writeCheckpoint(_ number: UInt64) {
        guard let count = state.update({ $0.operationCounts.removeValue(forKey: number) }) else {
            preconditionFailure("checkpoint \(number) was acknowledged before it was captured")
        }
        devices.disks.release(count: count) { index in
            // The standby would replay the earlier runs over this one, unless it knows that they are complete or has been dropped.
            state.update { $0.replyDeadline = .now + timeout }
            send(.progress(checkpoint: number, index: UInt64(index)))
            state.wait(within: nil) { $0.replyDeadline == nil || $0.isDropped }
        }
        state.update { handle(.flushed(number), &$0) }
    }

    private func passThrough() {
        devices.disks.passThrough()
        for adapter in devices.adapters {
            adapter.passThrough()
            adapter.announce(times: Self.announcementCount)
        }
        state.update { state in
            (state.isFinished, state.captured) = (true, [:])
            publish(state)
        }
    }

    // MARK: Link

    /// Returns whether the message was sent.
    @discardableResult
    private func send(_ message: LinkMessage) -> Bool {
        if state.read({ $0.isOver }) { return false }
        do { try link.send(message) } catch {
            failLink(error)
            return false
        }
        return true
    }

    private func receiveReplies() {
        do throws(CheckpointError) {
            while true {
                switch try link.receive() {
                case .acknowledgment(let number, let index):
                    state.update { state in
                        guard !state.isOver else { return }
                        state.replyDeadline = nil
                        if index == 0 { handle(.acknowledged(number), &state) }
                    }
                case .diverted: for adapter in devices.adapters { adapter.announce(times: 3) }
                case .keepalive:
                    guard let deadline = state.read({ $0.replyDeadline }), deadline < .now else { continue }
                    let milliseconds = Int(timeout / .milliseconds(1))
                    fail(.overloaded, "the standby did not acknowledge a checkpoint within \(milliseconds) ms")
                default: throw .invalidData("the standby sent a message of a source")
                }
            }
        } catch { failLink(error) }
    }

    private func sendKeepalives() {
        while !state.wait(within: CheckpointLink.keepaliveInterval, for: { $0.isOver }) { send(.keepalive) }
        if state.read({ $0.failure == nil }) { link.post(.goodbye) }
        link.close()
    }
}

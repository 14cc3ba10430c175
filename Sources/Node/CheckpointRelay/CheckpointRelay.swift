import Checkpoints
import Glibc

/// The data path of one fault-tolerant VM on one node (decision 0128).
///
/// QEMU sends its disk requests and frames through the relay for its entire life. With a standby, the relay holds that output until the
/// standby has the checkpoint that produced it. The node service makes all decisions about the cluster, and can restart meanwhile.
public final class CheckpointRelay: Sendable {
    private struct State {
        var adapters: [FrameRelay] = []
        var source: SourceSession?
        var standby: StandbySession?
        /// The newest generation that the log has dropped. A delayed request must not begin it again.
        var droppedGeneration: UInt64?

        var activeSource: SourceSession? { source?.isFinished == false ? source : nil }
    }

    private let paths: CheckpointPaths
    private let status: StatusPublisher
    private let disks: HeldDisks
    private let state = Monitor(State())

    /// Creates a relay without devices.
    ///
    /// - Parameters:
    ///   - paths: The location of the sockets.
    ///   - isStandby: Whether the relay rejects all output until a takeover.
    public init(paths: CheckpointPaths, isStandby: Bool) {
        let status = StatusPublisher(phase: isStandby ? .receiving : .unprotected)
        self.paths = paths
        self.status = status
        disks = HeldDisks(isStandby: isStandby, status: status)
    }

    /// Serves QEMU and the node service until a listening socket fails.
    public func run() throws(CheckpointError) {
        let diskListener = try StreamListener(path: paths.disks)
        // The socket gets its name only when it accepts connections.
        let controlListener = try StreamListener(path: paths.control + ".new")
        guard rename(paths.control + ".new", paths.control) == 0 else { throw .system("creating \(paths.control)") }
        startThread("disks") { [disks] in
            do throws(CheckpointError) {
                while true {
                    let socket = try diskListener.accept()
                    startThread("disk") { DiskConnection.serve(socket, disks: disks) }
                }
            } catch { log("the NBD server accepts no more clients: \(error)") }
        }
        while true {
            let socket = try controlListener.accept()
            startThread("control") { [self] in serve(socket) }
        }
    }

    private func serve(_ socket: StreamSocket) {
        socket.setTimeout(.seconds(10))
        let reply: CheckpointReply
        do throws(CheckpointError) {
            try perform(socket.receive(json: CheckpointRequest.self))
            disks.publishProblem()
            reply = .done(status: status.current)
        } catch { reply = .failed(error: error) }
        // A client that is gone repeats its request.
        try? socket.send(json: reply)
    }

    private func perform(_ request: CheckpointRequest) throws(CheckpointError) {
        switch request {
        case .configure(let devices): try state.update { (state) throws(CheckpointError) in try configure(devices, &state) }
        case .protect(let generation, let link, let milliseconds):
            try protect(generation: generation, link: link, timeout: .milliseconds(milliseconds))
        case .confirmCOLO(let generation):
            guard let source = state.read({ $0.activeSource }), source.generation == generation else { throw unknown(generation) }
            source.confirmCOLO()
        case .continueAlone(let generation): try continueAlone(generation: generation)
        case .setPaused(let isPaused): try setPaused(isPaused)
        case .receive(let generation, let link): try receive(generation: generation, link: link)
        case .takeOver(let generation, let disks): try takeOver(generation: generation, disks: disks)
        case .status: break
        }
    }

    private var isStandby: Bool { [.receiving, .standby, .takingOver].contains(status.current.phase) }

    private func unknown(_ generation: UInt64) -> CheckpointError { .rejected("generation \(generation) is not the relay's generation") }

    private func configure(_ devices: CheckpointDevices, _ state: inout State) throws(CheckpointError) {
        if status.current.generation != nil {
            guard Set(devices.adapters) == Set(state.adapters.map(\.adapter)) else {
                throw .rejected("the network adapters cannot change while the VM has a standby")
            }
            return try reopen(devices.disks)
        }
        guard Set(devices.adapters.map(\.port)).count == devices.adapters.count else { throw .rejected("two adapters have the same port") }
        try disks.open(devices.disks)
        for relay in state.adapters where !devices.adapters.contains(relay.adapter) { relay.stop() }
        state.adapters.removeAll { !devices.adapters.contains($0.adapter) }
        for adapter in devices.adapters where !state.adapters.contains(where: { $0.adapter == adapter }) {
            state.adapters.append(try FrameRelay(adapter, paths: paths, mode: isStandby ? .closed : .passing))
        }
    }

    /// Opens the same disks at their current locations.
    private func reopen(_ current: [CheckpointDisk]) throws(CheckpointError) {
        guard Set(current.map(\.name)) == disks.names else {
            throw .rejected("disks cannot be added or removed while the VM has a standby")
        }
        try disks.open(current)
    }

    private func protect(generation: UInt64, link: String, timeout: Duration) throws(CheckpointError) {
        guard timeout > CheckpointLink.keepaliveInterval * 2 else { throw .rejected("the failure timeout must exceed 200 ms") }
        try state.update { (state) throws(CheckpointError) in
            guard !isStandby else { throw .rejected("a standby cannot have a standby") }
            if let dropped = state.droppedGeneration, generation <= dropped { throw .rejected("generation \(generation) is dropped") }
            if let source = state.activeSource {
                guard source.generation == generation else { throw .rejected("generation \(source.generation) must be dropped first") }
                return
            }
            state.source = try SourceSession(
                generation: generation, link: link, timeout: timeout, paths: paths,
                devices: RelayDevices(disks: disks, adapters: state.adapters), status: status)
        }
    }

    private func continueAlone(generation: UInt64) throws(CheckpointError) {
        let source = try state.update { (state) throws(CheckpointError) -> SourceSession? in
            guard !isStandby else { throw .rejected("a standby continues only through a takeover") }
            // The log assigns a generation only after it has dropped the previous one.
            if let source = state.activeSource, source.generation > generation { throw unknown(generation) }
            state.droppedGeneration = max(generation, state.droppedGeneration ?? 0)
            return state.source
        }
        guard source?.continueAlone(within: CheckpointRequest.timeout) != false else {
            throw .unavailable("it is still writing the held data to the disks")
        }
    }

    private func setPaused(_ isPaused: Bool) throws(CheckpointError) {
        let source = state.update { state -> SourceSession? in
            state.source?.setPaused(isPaused)
            status.update { $0.isPaused = isPaused }
            return state.source
        }
        guard source?.awaitPause(within: CheckpointRequest.timeout) != false else {
            throw .unavailable("QEMU has not completed the checkpoint that pauses the guest")
        }
    }

    private func receive(generation: UInt64, link: String) throws(CheckpointError) {
        try state.update { (state) throws(CheckpointError) in
            guard isStandby else { throw .rejected("the relay of a running VM cannot receive checkpoints") }
            if let standby = state.standby {
                guard standby.generation == generation else { throw unknown(generation) }
                return
            }
            state.standby = try StandbySession(
                generation: generation, link: link, paths: paths, devices: RelayDevices(disks: disks, adapters: state.adapters),
                status: status)
        }
    }

    private func takeOver(generation: UInt64, disks: [CheckpointDisk]) throws(CheckpointError) {
        let standby = try state.update { (state) throws(CheckpointError) -> StandbySession in
            guard let standby = state.standby, standby.generation == generation else { throw unknown(generation) }
            if !standby.isTakingOver {
                try reopen(disks)
                standby.beginTakeover()
            }
            return standby
        }
        try standby.awaitTakeover(within: CheckpointRequest.timeout)
    }
}

/// The devices of the VM. The set does not change while the VM has a standby.
struct RelayDevices: Sendable {
    let disks: HeldDisks
    let adapters: [FrameRelay]
}

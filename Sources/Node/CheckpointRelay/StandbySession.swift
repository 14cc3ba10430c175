import CheckpointRules
import Checkpoints

/// The standby of one generation. One thread receives checkpoints and executes the effects of ``CheckpointReceiver``, and another sends
/// keepalives.
final class StandbySession: Sendable {
    private typealias Failure = CheckpointStatus.Failure

    private struct State {
        var link: CheckpointLink?
        /// Since when the receiving thread has waited for the source. nil while it works.
        var silentSince: ContinuousClock.Instant?
        /// Whether a takeover is possible.
        var hasCheckpoint = false
        var isDiverted = false
        var isTakingOver = false
        var outcome: Result<Void, CheckpointError>?
    }

    /// The data of the receiving thread.
    private struct Store {
        var rules = CheckpointReceiver()
        var next = Checkpoint(number: 0)
        var deviceState: [SharedBytes] = []
        var operations: [DiskOperation] = []
        /// The operations before this index are durable on the volume.
        var replayStart = 0
    }

    /// After this silence, the standby attracts the guest's frames. The clients' retransmissions then wait here for the takeover.
    private static let silenceBeforeDiversion = Duration.milliseconds(300)

    let generation: UInt64
    private let state = Monitor(State())
    private let qemu: StreamSocket
    private let listener: StreamListener
    private let devices: RelayDevices
    private let status: StatusPublisher

    /// Connects to QEMU, and waits for the source in the background.
    init(generation: UInt64, link: String, paths: CheckpointPaths, devices: RelayDevices, status: StatusPublisher) throws(CheckpointError) {
        let qemu = try StreamSocket(connectingTo: paths.incomingStream)
        qemu.setTimeout(.seconds(30))
        listener = try StreamListener(path: link)
        self.qemu = qemu
        self.generation = generation
        self.devices = devices
        self.status = status
        status.update { $0.generation = generation }
        startThread("standby") { [self] in run() }
    }

    var isTakingOver: Bool { state.read { $0.isTakingOver } }

    /// Stops receiving, and continues from the last checkpoint.
    func beginTakeover() {
        state.update { state in
            state.isTakingOver = true
            state.link?.close()
        }
        listener.shutDown()
    }

    /// Waits until QEMU has received the device state.
    func awaitTakeover(within limit: Duration) throws(CheckpointError) {
        state.wait(within: limit) { $0.outcome != nil }
        guard let outcome = state.read({ $0.outcome }) else { throw .unavailable("the takeover is still writing to the disks") }
        try outcome.get()
    }

    private func run() {
        var store = Store()
        do throws(Failure) { try receive(into: &store) } catch {
            state.read { $0.link }?.close()
            if error.kind == .qemu { invalidate() }
            status.update { $0.failure = error }
        }
        state.wait(within: nil) { $0.isTakingOver }
        let outcome = takeOver(from: &store)
        state.update { $0.outcome = outcome }
    }

    private func invalidate() {
        state.update { $0.hasCheckpoint = false }
        status.update { $0.phase = .receiving }
    }

    private func takeOver(from store: inout Store) -> Result<Void, CheckpointError> {
        guard state.read({ $0.hasCheckpoint }) else { return .failure(.rejected("the standby has no usable checkpoint")) }
        status.update { $0.phase = .takingOver }
        do throws(Failure) { try handle(.takeOver, &store) } catch {
            invalidate()
            status.update { $0.failure = error }
            return .failure(.io(operation: "the takeover", reason: error.message))
        }
        status.update { status in
            (status.phase, status.generation, status.failure) = (.unprotected, nil, nil)
            (status.checkpoint, status.resumedGeneration) = (0, generation)
        }
        return .success(())
    }

    // MARK: Link

    /// Receives messages until the link fails.
    private func receive(into store: inout Store) throws(Failure) {
        let link: CheckpointLink
        do { link = CheckpointLink(socket: try listener.accept()) } catch { throw Self.linkFailure(error) }
        listener.shutDown()
        state.update { state in
            state.link = link
            if state.isTakingOver { link.close() }
        }
        guard case .hello(let version, let generation) = try next(from: link), generation == self.generation else {
            throw Failure(.linkLost, "the source has connected for another generation")
        }
        guard version == LinkMessage.version else {
            throw Failure(.linkLost, "the source uses version \(version) of the checkpoint protocol instead of \(LinkMessage.version)")
        }
        startThread("keepalive") { [self] in watch(link) }
        while true {
            switch try next(from: link) {
            case .keepalive: break
            case .initialMemory(let bytes) where store.rules.current == nil: try sendToQEMU([bytes])
            case .memory(let bytes): store.next.add(memory: bytes)
            case .deviceState(let bytes): store.next.add(deviceState: bytes)
            case .operation(let operation): store.next.add(operation: operation)
            case .commit(let number) where !store.next.isTooLarge: try handle(.received(number), &store)
            case .progress(let number, let index) where number == store.rules.current && index < UInt64(store.operations.count):
                store.replayStart = Int(index)
                link.post(.acknowledgment(checkpoint: number, index: index))
            case .goodbye:
                invalidate()
                throw Failure(.linkLost, "the source continues without this standby")
            default: throw Failure(.linkLost, "the source sent an unexpected message or an oversized checkpoint")
            }
        }
    }

    private func next(from link: CheckpointLink) throws(Failure) -> LinkMessage {
        state.update { $0.silentSince = .now }
        let message: LinkMessage
        do { message = try link.receive() } catch { throw Self.linkFailure(error) }
        let wasDiverted = state.update { state -> Bool in
            state.silentSince = nil
            guard state.isDiverted, !state.isTakingOver else { return false }
            state.isDiverted = false
            for adapter in devices.adapters { adapter.setBuffering(false) }
            return true
        }
        if wasDiverted { link.post(.diverted) }
        return message
    }

    /// Sends keepalives, and diverts the guest's frames once when the source falls silent.
    private func watch(_ link: CheckpointLink) {
        var (lastTick, lastStall) = (ContinuousClock.now, ContinuousClock.now - .seconds(60))
        while !state.wait(within: CheckpointLink.keepaliveInterval, for: { $0.isTakingOver }) {
            link.post(.keepalive)
            let now = ContinuousClock.now
            if now - lastTick > .seconds(1) { lastStall = now }
            lastTick = now
            state.update { state in
                guard state.hasCheckpoint, !state.isDiverted, !state.isTakingOver, let since = state.silentSince else { return }
                guard now - since > Self.silenceBeforeDiversion else { return }
                state.isDiverted = true
                // While this process was stalled, the source may have continued alone. It would not announce the addresses again.
                guard now - lastStall > .seconds(2) else { return }
                for adapter in devices.adapters {
                    adapter.setBuffering(true)
                    adapter.announce(times: 1)
                }
            }
        }
    }

    private static func linkFailure(_ error: CheckpointError) -> Failure { Failure(.linkLost, "the link to the source failed: \(error)") }

    // MARK: Rules

    private func handle(_ event: CheckpointReceiver.Event, _ store: inout Store) throws(Failure) {
        for effect in store.rules.handle(event) {
            switch effect {
            case .acknowledge(let number):
                (store.deviceState, store.operations, store.replayStart) = (store.next.deviceState, store.next.operations, 0)
                state.update { $0.hasCheckpoint = true }
                status.update { ($0.phase, $0.checkpoint) = (.standby, number) }
                state.read { $0.link }?.post(.acknowledgment(checkpoint: number, index: 0))
            case .load(let number):
                try sendToQEMU(store.next.memory)
                store.next = Checkpoint(number: 0)
                try handle(.loaded(number), &store)
            case .closeLink:
                store.next = Checkpoint(number: 0)
                guard event == .takeOver else { throw Failure(.linkLost, "the source sent a checkpoint out of order") }
            case .replay:
                let operations = Array(store.operations[store.replayStart...])
                guard devices.disks.covers(operations) else { throw Failure(.disk, "the checkpoint has a write outside of the disks") }
                devices.disks.passThrough(replaying: operations)
                try handle(.replayed, &store)
            case .resume:
                for adapter in devices.adapters {
                    adapter.passThrough()
                    adapter.announce(times: 3)
                }
                try sendToQEMU(store.deviceState)
            case .failTakeover: throw Failure(.linkLost, "the standby has no checkpoint")
            }
        }
    }

    private func sendToQEMU(_ parts: [SharedBytes]) throws(Failure) {
        do throws(CheckpointError) { for part in parts { try qemu.write(part) } } catch {
            throw Failure(.qemu, "the standby's QEMU did not accept a checkpoint: \(error)")
        }
    }
}

import ClusterModel
import Executors
import Logging
import NodeHost
import QEMU
import SwitchoverFrames

/// Moves the adapters of a guest to their spare taps, and delivers the frames that reach the previous taps too late.
actor TapSwitchover {
    /// Forwarding ends when no unicast frame has reached the previous taps for this long.
    private static let quietTime = Duration.milliseconds(200)
    /// A guest that does not read its adapters must not keep the previous QEMU alive.
    private static let timeLimit = Duration.seconds(5)

    private struct Adapter {
        let tap: TapDevice
        let recorder: FrameRecorder
        let injector: FrameInjector
        var lastSequence: UInt64 = 0
        var backlog: ArraySlice<[UInt8]> = []
    }

    private let definition: VMDefinition
    private let logger: Logger
    private var adapters: [Adapter]
    private var lastUnicast = ContinuousClock.now
    private var missed = 0

    /// Starts recording on the taps in use. Both taps of each adapter must exist. Releasing the actor stops the recording.
    init(_ definition: VMDefinition, logger: Logger) throws {
        (self.definition, self.logger) = (definition, logger)
        adapters = try definition.interfaces.enumerated().map { index, interface in
            let old = definition.tap(index)
            return Adapter(
                tap: old.alternate, recorder: try FrameRecorder(interface: old.name, mac: interface.mac.bytes),
                injector: try FrameInjector(interface: old.alternate.name, mac: interface.mac.bytes))
        }
    }

    /// Plugs the spare taps into their bridges, and queues the first frames. Call it when the new QEMU has loaded the VM.
    ///
    /// - Parameter cut: The guest's stop in microseconds since 1970; nil if it was already paused, and then no frame is forwarded.
    func connect(to networks: HostNetworks, in successor: MachineProcess, cut: Int64?) async throws {
        for (index, adapter) in adapters.enumerated() {
            if definition.interfaces[index].queues ?? 1 > 1 {
                try TapSteering.firstQueue.apply(to: adapter.tap.name, openIn: successor.processID)
            }
            try adapter.injector.arm()
            try await networks.plug(index, of: definition, isUrgent: true, tap: adapter.tap)
        }
        // A guest's socket holds about a hundred small datagrams.
        if let cut { try forward(since: cut, atLeast: 64) }
    }

    /// Forwards frames until the bridges use the new taps. A failure is only logged, because the guest already runs.
    ///
    /// - Parameter predecessor: The stopped QEMU, which has the previous taps open.
    func drain(cut: Int64?, from predecessor: MachineProcess) async {
        guard let cut, !adapters.isEmpty else { return }
        lastUnicast = .now
        var hasReadTaps = false
        do {
            _ = try await poll(within: Self.timeLimit, every: .milliseconds(3)) {
                // The time is read first, so that a thread that was not scheduled does not mistake its own delay for silence.
                let now = ContinuousClock.now
                try forward(since: cut, atLeast: 16)
                guard now - lastUnicast > Self.quietTime, adapters.allSatisfy(\.backlog.isEmpty) else { return false }
                if hasReadTaps { return true }
                hasReadTaps = true
                for index in adapters.indices {
                    adapters[index].backlog += try adapters[index].recorder.overlookedFrames(openIn: predecessor.processID)
                }
                return adapters.allSatisfy(\.backlog.isEmpty)
            }
        } catch { logger.warning("failed to deliver frames to the guest", metadata: ["vm": "\(definition.name)", "error": "\(error)"]) }
        let lost = adapters.reduce(missed) { $0 + $1.backlog.count }
        if lost > 0 { logger.warning("frames were lost at a switchover", metadata: ["vm": "\(definition.name)", "frames": "\(lost)"]) }
    }

    private func forward(since cut: Int64, atLeast burst: Int) throws {
        for index in adapters.indices where !adapters[index].injector.isCongested {
            let found = adapters[index].recorder.frames(from: cut, after: adapters[index].lastSequence)
            adapters[index].lastSequence = found.lastSequence
            adapters[index].backlog += found.frames.map(\.bytes)
            missed += found.missed
            if found.frames.contains(where: { !$0.isGroup }) { lastUnicast = .now }
            // A long queue comes from a fast sender, whose guest takes larger bursts.
            let frames = Array(adapters[index].backlog.prefix(max(burst, min(adapters[index].backlog.count / 128, 1_024))))
            _ = try adapters[index].injector.inject(frames)
            adapters[index].backlog.removeFirst(frames.count)
        }
    }
}

import CheckpointRules
import ClusterModel
import SeededRandom

/// The guest and the two relays. They execute the effects of the real state machines, one write at a time.
extension CheckpointStorm {
    struct Checkpoint: Sendable {
        let number: UInt64
        let state: Int
        let outputs: [OutsideWorld.Output]
    }

    /// The protection of a source by one standby.
    struct Session: Sendable {
        let generation: UInt64
        /// The index of the standby's node.
        let peer: Int
        var rule = CheckpointSource()
        var mayCapture = true
        var isGuestPaused = false
        var lastNumber: UInt64 = 0
        /// The checkpoints whose output is held, the oldest first.
        var sealed: [Checkpoint] = []
        var message: Checkpoint?
        /// The remaining writes of the oldest checkpoint; nil while none is being written.
        var writes: [OutsideWorld.Output]?
    }

    /// A running guest with its relay.
    struct Source: Sendable {
        let instance: Int
        let epoch: UInt64
        /// Whether the guest has continued from a checkpoint.
        let hasContinued: Bool
        var state: Int
        /// The output since the last checkpoint.
        var held: [OutsideWorld.Output] = []
        var session: Session?
    }

    /// A paused QEMU with its relay.
    struct Standby: Sendable {
        let generation: UInt64
        var rule = CheckpointReceiver()
        var isLinkClosed = false
        var received: Checkpoint?
        var current: Checkpoint?
        var acknowledgment: UInt64?
        var loading: UInt64?
        /// The checkpoint whose memory QEMU has.
        var loaded: UInt64?
        /// The instance and the remaining writes of a takeover.
        var instance = 0
        var replay: [OutsideWorld.Output]?
    }

    func isConnected(_ node: Int) -> Bool {
        guard let session = nodes[node].source?.session, let standby = nodes[session.peer].standby else { return false }
        return standby.generation == session.generation && !standby.isLinkClosed
            && [node, session.peer].allSatisfy { nodes[$0].isAwake && nodes[$0].hasLink }
    }

    mutating func runGuest(on node: Int) {
        guard var source = nodes[node].source, source.session?.isGuestPaused != true, source.held.count < 4 else { return }
        let output = world.step(from: source.state)
        source.state = output.state
        source.held.append(output)
        nodes[node].source = source
    }

    private mutating func report(_ violation: String?) {
        if let violation { fail(violation) }
    }

    // MARK: The source

    mutating func runSourceRelay(on node: Int) {
        guard let source = nodes[node].source else { return }
        guard var session = source.session else {
            guard let output = source.held.first else { return }
            nodes[node].source?.held.removeFirst()
            let violation = world.write(output, by: source.instance)
            return report(violation ?? world.send(output, by: source.instance))
        }
        switch random.below(3) {
        case 0:
            guard session.mayCapture else { return }
            session.lastNumber += 1
            session.sealed.append(Checkpoint(number: session.lastNumber, state: source.state, outputs: source.held))
            (session.mayCapture, session.isGuestPaused) = (false, true)
            nodes[node].source?.held = []
            nodes[node].source?.session = session
            handle(.captured(session.lastNumber), onSource: node)
        case 1:
            guard let writes = session.writes, let checkpoint = session.sealed.first else { return }
            nodes[node].source?.session?.writes = writes.isEmpty ? nil : Array(writes.dropFirst())
            guard let output = writes.first else { return handle(.flushed(checkpoint.number), onSource: node) }
            let violation = world.write(output, by: source.instance)
            report(violation)
        default: transfer(from: node, in: session)
        }
    }

    private mutating func transfer(from node: Int, in session: Session) {
        guard isConnected(node) else {
            if random.chance(300) { handle(.linkLost, onSource: node) }
            return
        }
        if let checkpoint = session.message {
            nodes[node].source?.session?.message = nil
            nodes[session.peer].standby?.received = checkpoint
            handle(.received(checkpoint.number), onStandby: session.peer)
        } else if let number = nodes[session.peer].standby?.acknowledgment {
            nodes[session.peer].standby?.acknowledgment = nil
            handle(.acknowledged(number), onSource: node)
        }
    }

    mutating func handle(_ event: CheckpointSource.Event, onSource node: Int) {
        guard var source = nodes[node].source, var session = source.session else { return }
        let effects = session.rule.handle(event)
        for effect in effects {
            switch effect {
            case .send(let number):
                session.message = session.sealed.first { $0.number == number }
                session.isGuestPaused = false
            case .capture: session.mayCapture = true
            case .write(let number):
                let outputs = session.sealed.first { $0.number == number }?.outputs ?? []
                session.writes = outputs
                if defect == .framesBeforeWrites { send(outputs, by: source.instance) }
            case .releaseFrames(let number):
                send(session.sealed.first { $0.number == number }?.outputs ?? [], by: source.instance)
                session.sealed.removeAll { $0.number == number }
            case .requestDrop: trace("n\(nodes[node].id) holds its output until standby \(session.generation) is dropped")
            case .passThrough:
                trace("n\(nodes[node].id) continues alone")
                source.held = session.sealed.flatMap(\.outputs) + source.held
                dropCount += 1
            }
        }
        source.session = effects.contains(.passThrough) ? nil : session
        nodes[node].source = source
        if defect == .continuationWithoutDrop, effects.contains(.requestDrop) { handle(.dropped, onSource: node) }
    }

    private mutating func send(_ outputs: [OutsideWorld.Output], by instance: Int) {
        for output in outputs { report(world.send(output, by: instance)) }
    }

    // MARK: The standby

    mutating func runStandbyRelay(on node: Int) {
        guard let standby = nodes[node].standby else { return }
        if let number = standby.loading {
            guard random.chance(400) else { return }
            nodes[node].standby?.loading = nil
            nodes[node].standby?.loaded = number
            handle(.loaded(number), onStandby: node)
        } else if let writes = standby.replay {
            nodes[node].standby?.replay = writes.isEmpty ? nil : Array(writes.dropFirst())
            guard let output = writes.first else { return handle(.replayed, onStandby: node) }
            let violation = world.write(output, by: standby.instance)
            report(violation)
        } else if random.chance(100), !nodes.indices.contains(where: { nodes[$0].source?.session?.peer == node && isConnected($0) }) {
            handle(.linkLost, onStandby: node)
        }
    }

    mutating func handle(_ event: CheckpointReceiver.Event, onStandby node: Int) {
        guard var standby = nodes[node].standby else { return }
        var hasEnded = false
        for effect in standby.rule.handle(event) {
            switch effect {
            case .acknowledge(let number):
                standby.current = standby.received
                (standby.received, standby.acknowledgment) = (nil, number)
            case .load(let number): standby.loading = number
            case .closeLink: (standby.isLinkClosed, standby.received) = (true, nil)
            case .replay:
                standby.instance = world.beginInstance()
                standby.replay = defect == .takeoverWithoutReplay ? [] : standby.current?.outputs ?? []
            case .resume(let number):
                resume(standby, at: number, on: node)
                hasEnded = true
            case .failTakeover: hasEnded = true
            }
        }
        nodes[node].standby = hasEnded ? nil : standby
    }

    private mutating func resume(_ standby: Standby, at number: UInt64, on node: Int) {
        guard let checkpoint = standby.current, checkpoint.number == number, standby.loaded == number,
            let epoch = nodes[node].view.machines[Self.vm]?.epoch
        else { return fail("the memory and the device state are from different checkpoints") }
        trace("n\(nodes[node].id) continues from checkpoint \(number) of standby \(standby.generation)")
        report(world.resume(at: checkpoint.state))
        nodes[node].source = Source(instance: standby.instance, epoch: epoch, hasContinued: true, state: checkpoint.state)
        takeoverCount += 1
    }
}

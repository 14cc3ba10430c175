import ClusterModel
import DataPath
import NBD
import SCSI

/// One shared disk as machines are served from it: what is under way there, what waits, and whether this node may write.
final class DiskUnit {
    enum Gate: Equatable {
        /// Until the node service has admitted the machines through the session that there is.
        case held
        case served
        /// This node was fenced from the disk.
        case refused(String)
    }
    let disk: DiskID
    unowned let link: SessionLink
    private(set) var gate = Gate.held
    private(set) var facts: DataPathUnit?
    /// Machines' disks that are open.
    var openCount = 0

    /// Since when requests wait for a session in which this node is admitted.
    private var heldSince: ContinuousClock.Instant
    private var waiting: [DiskRequest] = []
    private var underWay: [ObjectIdentifier: Attempt] = [:]
    private var delayed: [(until: ContinuousClock.Instant, request: DiskRequest)] = []
    private var patience = AnswerPatience()
    private var nextReview: ContinuousClock.Instant
    /// Somebody else's reset was seen. What was sent before and has no answer when this is due may have been ended by it.
    private var strangeReset: (due: ContinuousClock.Instant, seen: ContinuousClock.Instant)?
    /// A session was lost with writes under way. Not every target ends them with it, so a reset comes before anything else.
    private var mustReset = false
    /// Writes may be under way whose client is gone.
    private var hasAbandoned = false
    private let keyCheck = KeyCheck()
    private var knowsFUA = true
    private var knowsWriteSame = true
    /// Counts the events after which an earlier flush proves nothing: admissions, resets and errors.
    private var disruptionCount: UInt64 = 0

    init(_ disk: DiskID, link: SessionLink) {
        self.disk = disk
        self.link = link
        (heldSince, nextReview) = (link.now, link.now)
    }

    /// How long a disk that is not ready is asked again before the machine is told.
    private static let patience = Duration.seconds(30)
    /// How long machines wait for a session. Then their requests are refused, so that QEMU stops the guest and keeps them: it can be paused, moved and
    /// ended then, which one that waits cannot.
    private static let heldLimit = Duration.seconds(10)

    var lun: LogicalUnitNumber? { facts.flatMap { LogicalUnitNumber(address: $0.lun) } }

    /// Identifies a period of uninterrupted service; nil while the disk is not served.
    var epoch: UInt64? { gate == .served && lun.map(link.isResetting) == false ? disruptionCount : nil }

    var isRefused: Bool { if case .refused = gate { true } else { false } }

    var status: DataPathStatus.Disk {
        DataPathStatus.Disk(
            disk: disk, state: isRefused ? .refused : gate == .served ? .served : .held, openCount: openCount,
            oldestMilliseconds: oldest.map { Int($0 / .milliseconds(1)) }, key: gate == .served ? facts?.key : nil)
    }

    var oldest: Duration? {
        let requests = waiting + underWay.values.map(\.request) + delayed.map(\.request)
        return requests.filter { $0.client !== keyCheck.client }.compactMap(\.since).min().map { link.now - $0 }
    }

    /// A run of an export's bytes: a request for each of its extents that this touches.
    ///
    /// - Parameter offset: From the start of the export.
    func submit(
        _ work: DiskRequest.Work, of client: DiskRequest.Client, _ export: DataPathExport, at offset: UInt64, count: Int,
        isDurable: Bool = false, memory: DiskMemory? = nil, reply: @escaping (NBDError?) -> Void
    ) {
        guard export.extents.count > 1 else {
            return submit(
                DiskRequest(
                    work, of: client, byteOffset: export.extents[0].byteOffset + offset, byteCount: count, isDurable: isDurable,
                    memory: memory, reply: reply))
        }
        let places = export.places(at: offset, count: count)
        var (left, problem, begun): (Int, NBDError?, Int) = (places.count, nil, 0)
        for place in places {
            submit(
                DiskRequest(
                    work, of: client, byteOffset: place.offset, byteCount: place.count, isDurable: isDurable, memory: memory,
                    memoryOffset: begun
                ) { error in
                    problem = problem ?? error
                    left -= 1
                    if left == 0 { reply(problem) }
                })
            begun += place.count
        }
    }

    // MARK: The gate

    func admit(_ facts: DataPathUnit) {
        self.facts = facts
        (knowsFUA, knowsWriteSame) = (true, facts.writeSameBlockCount > 0)
        gate = .served
        disruptionCount += 1
        if mustReset, let lun {
            link.reset(lun) { [unowned self] isDone in
                guard !isDone, link.session != 0 else { return }
                // The login has ended the session before it, with its commands, where a target keeps to RFC 7143 section 6.3.5.
                log("disk \(disk): the target rejected a reset after the session was lost")
                mustReset = false
            }
        }
        goOn()
    }

    /// Starts a new unit in the state that the same disk has in another loop.
    func copyGate(of other: DiskUnit) {
        if let facts = other.facts { admit(facts) }
        (gate, heldSince) = (other.gate, other.heldSince)
    }

    /// The session is over, or the node registers anew: what comes now is sent once the node is admitted.
    func hold() {
        guard gate == .served else { return }
        (gate, heldSince) = (.held, link.now)
        if underWay.values.contains(where: { $0.request.isChange }) { mustReset = true }
    }

    func refuse(_ reason: String) {
        guard !isRefused else { return }
        gate = .refused(reason)
        log("disk \(disk): rejecting all requests: \(reason)")
        // What is under way is refused by the disk itself.
        goOn()
        link.noteChange()
    }

    /// What waited is sent, or refused.
    func goOn() {
        let requests = waiting
        waiting = []
        for request in requests { submit(request) }
    }

    func submit(_ request: DiskRequest) {
        // Whoever wanted it is gone, and so is the right to write it: its machine may run elsewhere by now.
        guard !request.client.isOver else { return request.end(.failed) }
        if request.since == nil { request.since = link.now }
        switch gate {
        case .refused: refuse(request, .notPermitted)
        case .held: if link.now - heldSince < Self.heldLimit { waiting.append(request) } else { refuse(request, .failed) }
        case .served:
            request.client.refusedAt = nil
            if let lun, !link.holdsCommands(for: lun), !isBehindAbandoned(request) { send(request) } else { waiting.append(request) }
        }
    }

    /// Drops what nobody waits for any more, and has the disk end what of it is under way.
    func dropAbandoned() {
        let requests = waiting + delayed.map(\.request)
        waiting.removeAll { $0.client.isOver }
        delayed.removeAll { $0.request.client.isOver }
        for request in requests where request.client.isOver { request.end(.failed) }
        hasAbandoned = underWay.values.contains { $0.isAbandoned }
        if hasAbandoned { endCommands { $0.isAbandoned } }
    }

    /// Starts to abort the node service's writes to an extent.
    ///
    /// - Returns: Whether no write of this node can still reach the extent.
    func quiesce(_ extent: Extent) -> Bool {
        guard gate == .served, !mustReset, let facts, let lun, !link.isResetting(lun) else { return false }
        let (bytes, block) = (extent.byteOffset..<extent.byteOffset + extent.byteCount, UInt64(facts.blockByteCount))
        let requests = waiting + underWay.values.map(\.request) + delayed.map(\.request)
        return link.serviceWrites.abort(bytes.lowerBound / block..<bytes.upperBound / block, on: lun, through: link)
            && !requests.contains { $0.isChange && $0.range.overlaps(bytes) }
    }

    func hasAbandonedWrite(to extent: Extent) -> Bool {
        underWay.values.contains { $0.isAbandoned && $0.request.range.overlaps(extent.byteRange) }
    }

    /// Whoever uses the same place next, a new QEMU of the machine perhaps, waits until nothing of the one before it can land there.
    private func isBehindAbandoned(_ request: DiskRequest) -> Bool {
        guard hasAbandoned else { return false }
        let writes = underWay.values.filter(\.isAbandoned)
        hasAbandoned = !writes.isEmpty
        return writes.contains { $0.request.range.overlaps(request.range) }
    }

    /// QEMU keeps what is refused, and stops the guest. It flushes then by itself, and again before the machine leaves the node, which must not fail:
    /// what that flush is for lies in the array, and whoever opens the disk next flushes it first. A flush that came before is its guest's, which
    /// would rely on it: QEMU keeps that, too.
    private func refuse(_ request: DiskRequest, _ error: NBDError) {
        if case .flush = request.work, let refusedAt = request.client.refusedAt, request.since.map({ $0 > refusedAt }) ?? false {
            return request.end()
        }
        request.client.refusedAt = request.client.refusedAt ?? link.now
        request.end(error)
    }

    // MARK: Commands

    /// The next command for a request.
    private func send(_ request: DiskRequest) {
        guard let facts, let lun else { return waiting.append(request) }
        let offset = request.byteOffset + UInt64(request.doneByteCount)
        let left = request.byteCount - request.doneByteCount
        let block = UInt64(facts.blockByteCount)
        func words(_ command: BlockCommand, _ count: Int, _ flags: UInt8 = 0) -> [UInt8] {
            command.descriptorBlock(flags: flags, at: offset / block, count: UInt32(count / Int(block)))
        }
        let attempt: Attempt
        let sent: Bool
        switch request.isSynchronizing ? .flush : request.work {
        case .keys:
            attempt = Attempt(request, self, byteCount: left)
            sent = link.send(attempt, SCSICommand.readKeys.descriptorBlock, on: lun, request.memory?.bytes, .fromDevice)
        case .flush:
            attempt = Attempt(request, self, byteCount: left)
            sent = link.send(attempt, BlockCommand.synchronizeCache.descriptorBlock(), on: lun, nil, .none)
        case .read, .write:
            guard let memory = request.memory else { return request.end(.invalid) }
            let count = min(left, facts.largestTransfer)
            attempt = Attempt(request, self, byteCount: count)
            let first = request.memoryOffset + request.doneByteCount
            let part = UnsafeMutableRawBufferPointer(rebasing: memory.bytes[first..<first + count])
            let isRead = if case .read = request.work { true } else { false }
            let flags = !isRead && request.isDurable && knowsFUA ? BlockCommand.isDurable : 0
            sent = link.send(attempt, words(isRead ? .read : .write, count, flags), on: lun, part, isRead ? .fromDevice : .toDevice)
        case .zero(let keepsRoom):
            let zeros = link.zeros
            if knowsWriteSame {
                let count = min(left, facts.writeSameBlockCount * facts.blockByteCount)
                attempt = Attempt(request, self, byteCount: count)
                let flags = facts.canUnmap && !keepsRoom ? BlockCommand.givesRoomBack : 0
                sent = link.send(
                    attempt, words(.writeSame, count, flags), on: lun,
                    UnsafeMutableRawBufferPointer(rebasing: zeros.bytes[..<facts.blockByteCount]), .toDevice)
            } else {
                let count = min(left, facts.largestTransfer, zeros.bytes.count)
                attempt = Attempt(request, self, byteCount: count)
                sent = link.send(
                    attempt, words(.write, count), on: lun, UnsafeMutableRawBufferPointer(rebasing: zeros.bytes[..<count]), .toDevice)
            }
        case .trim:
            // A hint: a disk that cannot give room back has done all it can.
            guard facts.canUnmap else { return finish(request, left) }
            let most = min(facts.unmapBlockCount ?? .max, Int(UInt32.max / 2) / facts.blockByteCount)
            let count = min(left, most * facts.blockByteCount)
            let unmap = BlockCommand.unmap(at: offset / block, count: UInt32(count / Int(block)))
            let list = DiskMemory(unmap.list)
            attempt = Attempt(request, self, byteCount: count, memory: list)
            sent = link.send(attempt, unmap.descriptorBlock, on: lun, list.bytes, .toDevice)
        }
        if sent { underWay[ObjectIdentifier(attempt)] = attempt } else { waiting.append(request) }
    }

    // MARK: Answers

    final class Attempt: SessionCommand {
        let request: DiskRequest
        let byteCount: Int
        let sentAt: ContinuousClock.Instant
        /// The target was asked to end it.
        var isEnding = false
        /// A write that nobody waits for any more.
        var isAbandoned: Bool { request.client.isOver && request.isChange }
        private unowned let unit: DiskUnit
        private let memory: DiskMemory?

        init(_ request: DiskRequest, _ unit: DiskUnit, byteCount: Int, memory: DiskMemory? = nil) {
            self.request = request
            self.unit = unit
            sentAt = unit.link.now
            self.byteCount = byteCount
            self.memory = memory ?? request.memory
        }
        override func answered(_ answer: Answer?) { unit.answered(self, answer) }
    }

    private func answered(_ attempt: Attempt, _ answer: SessionCommand.Answer?) {
        underWay[ObjectIdentifier(attempt)] = nil
        let request = attempt.request
        // Nothing of it can land any more, or only in a session that is over: then a reset comes before it is sent again.
        guard let answer else { return submit(request) }
        patience.noteAnswer(after: link.now - attempt.sentAt, isRepeated: request.wasLate)
        let isSuccess = answer.status == .good || answer.status == .conditionMet || answer.sense?.key == .recoveredError
        if case .read = request.work, isSuccess, answer.missingByteCount > 0 {
            // The rest of the buffer still contains the data of an earlier request.
            log("disk \(disk): a read of \(attempt.byteCount) bytes returned \(answer.missingByteCount) bytes too few")
            return request.end(.failed)
        }
        switch answer.status {
        case .good, .conditionMet: finish(request, attempt.byteCount)
        case .reservationConflict:
            refuse("another node removed the registration of this node")
            refuse(request, .notPermitted)
        case .busy, .taskSetFull: putOff(request, for: .milliseconds(10))
        case .taskAborted: submit(request)
        case .checkCondition: refused(attempt, answer.sense)
        case .acaActive, .other: request.end(.failed)
        }
    }

    private func finish(_ request: DiskRequest, _ byteCount: Int) {
        if case .flush = request.work { return request.end() }
        if request.isSynchronizing { return request.end() }
        request.refusedSince = nil
        request.doneByteCount += byteCount
        guard request.doneByteCount >= request.byteCount else { return submit(request) }
        let isDurable =
            switch request.work {
            case .write: knowsFUA
            case .zero, .trim: false
            default: true
            }
        guard request.isDurable, !isDurable else { return request.end() }
        request.isSynchronizing = true
        submit(request)
    }

    private func refused(_ attempt: Attempt, _ sense: SCSISense?) {
        let request = attempt.request
        disruptionCount += 1
        guard let sense else { return request.end(.failed) }
        if sense.isReservationPreempted {
            refuse("another node preempted this node")
            return refuse(request, .notPermitted)
        }
        switch sense.key {
        case .unitAttention:
            // It was not begun (SAM-5 5.14).
            if sense.isReset { noteReset() }
            submit(request)
        case .abortedCommand: putOff(request, for: .milliseconds(10))
        case .notReady: putOff(request, for: .milliseconds(200))
        case .recoveredError: finish(request, attempt.byteCount)
        case .illegalRequest where sense.code == 0x2000 || sense.code == 0x2400:
            switch request.work {
            case .zero where knowsWriteSame: knowsWriteSame = false
            // A hint: a disk that cannot give room back has done all it can.
            case .trim: return finish(request, attempt.byteCount)
            case .write where request.isDurable && knowsFUA: knowsFUA = false
            default: return request.end(.notSupported)
            }
            submit(request)
        case .dataProtect where sense.code == 0x2707: request.end(.noSpace)
        default:
            log("disk \(disk): \(sense)")
            request.end(.failed)
        }
    }

    private func putOff(_ request: DiskRequest, for time: Duration) {
        let since = request.refusedSince ?? link.now
        request.refusedSince = since
        guard link.now - since < Self.patience else { return request.end(.failed) }
        delayed.append((link.now + time, request))
    }

    // MARK: Time

    /// - Returns: When to look again; nil where nothing waits for time.
    func look(at now: ContinuousClock.Instant) -> ContinuousClock.Instant? {
        if !delayed.isEmpty {
            let due = delayed.filter { $0.until <= now }
            delayed.removeAll { $0.until <= now }
            for entry in due { submit(entry.request) }
        }
        // tgt never answers a reset after ABORT TASK for one of the commands that the reset waits for.
        if let reset = strangeReset, reset.due <= now, lun.map(link.isResetting) != true {
            strangeReset = nil
            endCommands { $0.sentAt < reset.seen }
        }
        if now >= nextReview {
            nextReview = now + .milliseconds(500)
            patience.look(at: now, oldest: underWay.values.map { now - $0.sentAt }.max() ?? .zero)
            if !link.completesEveryCommand { endLateCommands(at: now) }
            keyCheck.goOn(at: self, now)
        }
        // What the connection did not take, or what has waited too long.
        if !waiting.isEmpty, gate == .served || now - heldSince >= Self.heldLimit { goOn() }
        return delayed.map(\.until).min()
    }

    private func endLateCommands(at now: ContinuousClock.Instant) {
        let limit = patience.limit
        let late = underWay.values.count { !$0.isEnding && now - $0.sentAt >= limit }
        guard late > 0 else { return }
        log("disk \(disk): \(counted(late, "command")) timed out after \(limit), aborting and retrying")
        patience.ranOut()
        endCommands { attempt in
            guard now - attempt.sentAt >= limit else { return false }
            attempt.request.wasLate = true
            return true
        }
    }

    /// Has the target end commands that it does not answer. Only then they are sent again: of a write there are never two under way, of which the
    /// older one might land last.
    private func endCommands(_ isMeant: (Attempt) -> Bool) {
        for attempt in underWay.values where !attempt.isEnding && isMeant(attempt) {
            attempt.isEnding = true
            link.end(attempt, within: patience.limit)
        }
    }

    /// A reset by this node's own session was answered. Commands that came before it get no answer any more, if they have none.
    func noteOwnReset(sentAt: ContinuousClock.Instant) {
        mustReset = false
        disruptionCount += 1
        endCommands { $0.sentAt <= sentAt }
    }

    /// Somebody else has reset the disk. The first command after that is told, and commands before it, which may live on or not, are told nothing.
    func noteReset() {
        disruptionCount += 1
        strangeReset = (strangeReset?.due ?? link.now + patience.straggling, link.now)
    }
}

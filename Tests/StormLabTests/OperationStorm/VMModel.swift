import ClusterModel
import Foundation
import Lab

@testable import ClusterTesting

/// Whether an object must exist after a round. A command that fails or is interrupted can have either result.
struct Presence {
    var wasCreated = false
    var mayBeRemoved = false
    var wasRemoved = false

    func allows(exists: Bool) -> Bool { exists ? !wasRemoved : !wasCreated || mayBeRemoved }
}

/// What the storm knows about a VM, and which changes the commands of the current round permit.
@MainActor
final class VMModel: CustomStringConvertible {
    enum Effect {
        /// The guest can stop running.
        case stops
        /// The guest can start running.
        case starts
        /// The guest can lose its memory.
        case reboots
    }

    let name: VMName
    let disks: DiskModel
    var presence = Presence()
    /// The status after the previous round; nil for a VM of this round.
    private(set) var status: VMStatus?
    var snapshots: [String: Presence] = [:]
    /// The number of commands and faults with an ``Effect`` in this round.
    private(set) var powerChanges = 0
    /// The steps that the guest has printed since a revert began; nil if this round has no revert.
    private(set) var stepsSinceRevert: Set<Int>?
    private(set) var lastLine: StepGuest.Line?

    private var effects: Set<Effect> = [.reboots]
    private let guest: StepGuest
    /// The steps that the new disks can have. For a clone, the range grows until the copy is first observed.
    private let initialSteps: () -> ClosedRange<Int>
    private var history: [(date: Date, steps: ClosedRange<Int>)] = []

    init(_ name: String, disks: DiskModel, in lab: Lab, initialSteps: @escaping () -> ClosedRange<Int>) {
        self.name = VMName(unchecked: name)
        self.disks = disks
        self.initialSteps = initialSteps
        guest = StepGuest(name, in: lab)
    }

    nonisolated var description: String { name.rawValue }
    var isRunning: Bool { status?.state == .running }
    var isStopped: Bool { status?.state == .stopped }
    var definedDisks: [VMDisk] { status?.machine.definition.disks ?? [] }
    var isThin: Bool { definedDisks.allSatisfy { $0.isThin == true } }

    /// The steps that the disks can have now.
    var steps: ClosedRange<Int> { history.last?.steps ?? initialSteps() }

    /// The steps that a copy can have if it was captured after `date`.
    func steps(since date: Date) -> ClosedRange<Int> {
        history[(history.lastIndex { $0.date <= date } ?? 0)...].reduce(steps) { Self.span($0, $1.steps) }
    }

    func allow(_ effects: Set<Effect>) {
        self.effects.formUnion(effects)
        if !effects.isEmpty { powerChanges += 1 }
    }

    func allowRevert(to snapshot: ClosedRange<Int>) {
        stepsSinceRevert = []
        history.append((Date(), Self.span(steps, snapshot)))
    }

    /// Records the last durable step. The guest can be ahead by one step in progress and one unreadable line.
    func confirm(step: Int) { history.append((Date(), step...step + 2)) }

    /// Reads the guest's new lines. Throws if it has rebooted without a cause or has lost writes.
    func observe() throws {
        let boot = lastLine?.boot
        for line in try guest.newLines().sorted(by: { ($0.boot == boot ? 0 : 1, $0.step) < ($1.boot == boot ? 0 : 1, $1.step) }) {
            let previous = lastLine.map { "\($0)" } ?? "none"
            if line.boot != lastLine?.boot, !effects.contains(.reboots) {
                throw Unexpected("\(name) rebooted without a request: it printed \(line) after \(previous).")
            }
            guard steps.contains(line.step) else {
                throw Unexpected("\(name) printed \(line) after \(previous), but its disks must have a step in \(steps).")
            }
            lastLine = line
            if stepsSinceRevert == nil {
                confirm(step: line.step)
            } else {
                stepsSinceRevert?.insert(line.step)
                history.append((Date(), Self.span(steps, line.step...line.step + 2)))
            }
        }
    }

    /// Returns why a status cannot be the result of this round, or nil if it can.
    func problem(with new: VMStatus) -> String? {
        let machine = new.machine
        if machine.isIncomplete { return "is incomplete" }
        if machine.moves != nil { return "has an unfinished disk move" }
        if machine.erasure != nil { return "has an unfinished erasure" }
        if machine.origin != nil { return "has an unfinished restore" }
        if ![.running, .stopped].contains(new.state), new.isPausedByUser != true { return "is \(new.state)" }
        if isRunning, new.state != .running, !effects.contains(.stops) { return "is \(new.state) without a request" }
        if !isRunning, new.state == .running, !effects.contains(.starts) { return "runs without a request" }
        if new.state == .stopped, new.savedAt == nil, !effects.contains(.reboots) { return "has lost its memory" }
        if machine.reverting != nil || machine.partialSnapshot != nil { return "has an unfinished snapshot operation" }
        return nil
    }

    /// Accepts a verified status as the basis of the next round.
    func endRound(with status: VMStatus) {
        self.status = status
        // A guest that lost its memory boots at its next start.
        effects = isRunning ? [] : effects.intersection([.reboots])
        presence = Presence(wasCreated: true)
        powerChanges = 0
        if stepsSinceRevert != nil, isRunning, let lastLine { confirm(step: lastLine.step) }
        stepsSinceRevert = nil
    }

    private static func span(_ one: ClosedRange<Int>, _ other: ClosedRange<Int>) -> ClosedRange<Int> {
        min(one.lowerBound, other.lowerBound)...max(one.upperBound, other.upperBound)
    }
}

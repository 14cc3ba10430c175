import ClusterModel
import MachineRules
import SeededRandom
import Testing

@Suite("Import steps")
struct ImportLifeTests {
    /// An import with its source and its new VM.
    private struct Model {
        var life: ImportLife
        var target = ImportLife.Target.absent
        var isSourceRunning: Bool
        var isLocked = false
        var isTracked = false
        var isExact = false

        /// A complete VM has all data, and its source cannot run.
        var isSafe: Bool { target != .complete || (isExact && !isSourceRunning && isLocked == (life.kind == .warm)) }

        var isClean: Bool {
            guard life.phase.isFinal, !isTracked else { return false }
            return life.phase == .completed ? target == .complete : target != .reserved && target != .partial && !isLocked
        }

        mutating func perform(_ step: ImportLife.Step) {
            switch step {
            case .create: (target, isExact) = life.kind == .file ? (.complete, true) : (.reserved, false)
            case .sync: (life.hasWritten, isTracked, isExact) = (true, true, !isSourceRunning)
            case .cutOver: (life.mayBeLocked, isLocked, isSourceRunning, isExact) = (true, true, false, true)
            case .abortCutover: isLocked = false
            case .activate: target = .complete
            case .finish: isTracked = false
            case .abandon: break
            case .discard: (target, isExact) = (.absent, false)
            case .release: (isLocked, isTracked) = (isLocked && !life.mayBeLocked, isTracked && !life.hasWritten)
            }
        }

        mutating func requestCutover() { if life.phase == .ready { (life.phase, life.failure) = (.cuttingOver, nil) } }

        mutating func disturb(_ random: inout SeededGenerator) {
            if random.chance(300) { requestCutover() }
            if random.chance(30), life.isCancelable { (life.phase, life.failure) = (.canceling, nil) }
            if random.chance(30), target == .reserved {
                (target, isExact) = (random.pick([.absent, .partial, .foreign]) ?? .absent, false)
            }
            if random.chance(300), life.kind == .warm, !isLocked { (isSourceRunning, isExact) = (true, false) }
        }
    }

    /// Requests and failovers arrive during steps, and the service crashes between the effect of a step and its record.
    @Test("No faults activate an inexact copy, or leave the source locked", arguments: ImportLife.Kind.allCases)
    func storm(kind: ImportLife.Kind) throws {
        var outcomes = Set<ImportPhase>()
        for seed in UInt64(0)..<2_000 {
            var random = SeededGenerator(seed: seed)
            var model = Model(life: ImportLife(kind), isSourceRunning: kind == .warm)
            for round in 0..<60 {
                guard let step = model.life.step(with: model.target) else { break }
                let hasFaults = round < 40
                model.perform(step)
                let isExact = model.isExact
                if hasFaults { model.disturb(&random) } else { model.requestCutover() }
                if !hasFaults || random.chance(600) {
                    model.life.complete(step, isExact: isExact)
                } else if random.chance(200), model.life.attemptLimit(of: step, isTransient: false) != nil {
                    model.life.giveUp(step, because: "The step failed.")
                }
                try #require(model.isSafe, "seed \(seed): \(model)")
            }
            try #require(model.isClean, "seed \(seed): \(model)")
            outcomes.insert(model.life.phase)
        }
        #expect(outcomes.isSuperset(of: [.completed, .failed]))
    }

    @Test("Nothing uses the disks during an import", arguments: VMOperation.allCases.filter { $0.access >= .monitor })
    func admission(operation: VMOperation) {
        let expected: OperationAdmission = operation == .delete ? .cancel : operation == .drain ? .run : .refuse
        #expect(operation.admission(during: .importing) == expected)
    }
}

import ClusterAPI
import ClusterModel
import Executors
import Foundation
import MigrationRules
import NodeContext
import NodeHost
import QEMU
import VMMigration
import VMProcess

/// Moves a guest from the node that is asked to another one.
struct GuestMoveQuestion: ProbeQuestion {
    typealias Evidence = GuestMoveEvidence
    static let name = "guest-move"
    var guest: UUID
    var kind: MigrationKind
    var destination: NodeName
    /// How the destination is reached; nil for a member of the same cluster.
    var door: GuestDoorQuestion.Evidence?

    func answer(_ context: ProbeContext) async throws -> Evidence { try await GuestMove.run(self, context) }
}

/// What a move was like.
struct GuestMoveEvidence: Codable, Hashable, Sendable {
    var outcome: MigrationOutcome
    /// What the migration engine says of it: sentences.
    var message: String
    /// From the order to the end.
    var totalMilliseconds: Double
    /// From the guest's stop to its resumption.
    var blackoutMilliseconds: Double?
    /// From the guest's last sign of life on the source to its first on the destination.
    var gapMilliseconds: Double?
    var transferredBytes: UInt64
    var passes: Int
    /// Its last number on the source and its first on the destination.
    var lastSign: UInt8?
    var firstSign: UInt8?
    /// How many numbers the guest was further on the destination than on the source; 1 when none is missing.
    var signsAhead: Int?
    /// It found memory that it had not written so.
    var hasBrokenMemory: Bool
}

/// Moves a test's guest to another node with the engine that moves machines, and looks at what a listener noticed of it.
enum GuestMove {
    /// For the whole move; the engine cancels by itself long before, unless QEMU hangs.
    static let deadline = Duration.seconds(40)
    /// From the order to cancel to the end of QEMU.
    private static let mercy = Duration.seconds(5)

    static func run(_ question: GuestMoveQuestion, _ context: ProbeContext) async throws -> GuestMoveEvidence {
        guard let guest = await context.guests.guest(question.guest) else {
            throw ProbeProblem("The test VM was not found on \(context.node).")
        }
        let target = try await self.target(question, context)
        let peer = GuestPeer(target, run: context.run, patience: ProbePatience.answer)
        let evidence = await Result(of: { try await move(question, guest, peer, context) })
        await peer.close()
        return try evidence.get()
    }

    private static func target(_ question: GuestMoveQuestion, _ context: ProbeContext) async throws -> ValidationTarget {
        if let door = question.door { return ValidationTarget(question.destination, door: door) }
        guard let member = context.peers.address(of: question.destination) else {
            throw ProbeProblem("\(question.destination) is not a member of the cluster of \(context.node).")
        }
        return try ValidationTarget(
            member: member, port: context.configuration.apiPort, identity: context.configuration.directories.identity)
    }

    private static func move(
        _ question: GuestMoveQuestion, _ guest: ProbeGuests.Guest, _ peer: GuestPeer, _ context: ProbeContext
    ) async throws -> GuestMoveEvidence {
        let order = MigrationOrder(vm: guest.local.machine.name, destination: question.destination, kind: question.kind)
        let id = UUID()
        let runner = SourceRunner(
            id: id, order: order, epoch: 1, local: guest.local,
            tools: SourceTools(
                node: context.node, peer: peer, peerWithShortTimeout: peer.hasty, ownership: GuestOwnership(source: context.node),
                mayRun: { true }, pausePoint: MigrationPausePoint(runtimeFolder: context.configuration.directories.runtime),
                streams: await context.guests.streams(context), acceleration: context.host.acceleration,
                qemuVersion: context.host.qemuVersion, logger: context.logger))
        runner.tell(.admitted)
        let ending = await withTaskGroup(of: Void.self, returning: SourceEnding?.self) { group in
            group.addTask { await giveUpLate(runner, guest.local) }
            let ending = await runner.run()
            group.cancelAll()
            return ending
        }
        let ended = ContinuousClock.now
        guard let ending, let record = await runner.record else {
            throw ProbeProblem("The migration was interrupted: the service is stopping.")
        }
        var evidence = GuestMoveEvidence(
            outcome: record.outcome, message: record.message, totalMilliseconds: record.totalMilliseconds,
            blackoutMilliseconds: record.blackoutMilliseconds, gapMilliseconds: nil, transferredBytes: record.transferredBytes,
            passes: record.passes, lastSign: nil, firstSign: nil, signsAhead: nil, hasBrokenMemory: guest.pulse.now.hasBrokenMemory)
        guard case .moved = ending else {
            await runner.forwardLateFrames()
            return evidence
        }
        let last = guest.pulse.now.last
        let sign = try await peer.firstSign(of: id)
        await runner.forwardLateFrames()
        try await context.guests.end(question.guest, context)
        guard let last, let sign else { return evidence }
        evidence.lastSign = last.sign
        evidence.firstSign = sign.sign
        evidence.signsAhead = Int((sign.sign &- last.sign) & 0x7f)
        evidence.hasBrokenMemory = evidence.hasBrokenMemory || sign.hasBrokenMemory
        // The pieces are each measured on one clock: the last sign and the order to resume here, the first sign there.
        evidence.gapMilliseconds = max(0, ((peer.resumedAt ?? ended) - last.at) / .milliseconds(1) + sign.milliseconds)
        return evidence
    }

    /// A QEMU that hangs must not hold the run up.
    private static func giveUpLate(_ runner: SourceRunner, _ local: LocalMachine) async {
        do {
            try await Task.sleep(for: deadline)
            runner.tell(.cancelAsked)
            try await Task.sleep(for: mercy)
            try await local.process.kill()
        } catch {
            // Cancelled: it ended in time. A QEMU that does not die is told of by the one who gives it back.
        }
    }
}

import Checkpoints
import Foundation
import QMP
import SeededRandom
import TestSupport
import Testing

/// Kills the source or the standby of a Linux guest under load. No connection may break, and no acknowledged record may be lost.
@Suite(.serialized, .tags(.exclusive), .enabled(if: geteuid() == 0, "creating a network namespace needs root"))
struct RelayKillTests {
    /// The moment at which the source dies.
    private enum Moment: CaseIterable {
        case memory, write, commit, acknowledgment, progress, progressAcknowledgment

        func matches(_ message: LinkMessage) -> Bool {
            switch (self, message) {
            case (.memory, .memory), (.write, .operation), (.commit, .commit), (.progress, .progress): true
            case (.acknowledgment, .acknowledgment(_, let index)): index == 0
            case (.progressAcknowledgment, .acknowledgment(_, let index)): index > 0
            default: false
            }
        }
    }

    /// Fences the source, continues on the standby, and returns the standby.
    private func failOver(
        from source: RelayBed.Node, to protection: RelayBed.Protection, _ bed: RelayBed, _ clients: GuestClients
    ) async throws -> RelayBed.Node {
        try await source.end()
        // Before the replay: the writes of a released frame must not depend on the standby.
        try clients.checkRecords()
        try await bed.takeOver(protection)
        try await protection.standby.execute(.cont)
        try await clients.awaitProgress()
        return protection.standby
    }

    private func checkEverything(_ clients: GuestClients) async throws {
        try await clients.awaitProgress(rounds: 80)
        try clients.checkRecords()
    }

    @Test("The guest survives kills at random moments", arguments: RelayBed.Storage.allCases)
    func randomKills(storage: RelayBed.Storage) async throws {
        try await RelayBed.run(storage) { bed, first, clients in
            var (source, random) = (first, SeededGenerator(seed: 112))
            for _ in 0..<(storage == .rawFile ? 20 : 3) {
                let protection = try await bed.protect(source)
                try await Task.sleep(for: .milliseconds(random.below(1_500)))
                source = try await failOver(from: source, to: protection, bed, clients)
            }
            try await checkEverything(clients)
        }
    }

    @Test("The guest survives a kill at each step of a checkpoint")
    func aimedKills() async throws {
        try await RelayBed.run(.rawFile) { bed, first, clients in
            var source = first
            for moment in Moment.allCases {
                let protection = try await bed.protect(source)
                try await clients.awaitProgress()
                protection.proxy.interrupt { moment.matches($0) }
                try await protection.proxy.awaitInterruption()
                source = try await failOver(from: source, to: protection, bed, clients)
            }
            try await checkEverything(clients)
        }
    }

    @Test("The standby has the same memory as the paused source")
    func sameMemory() async throws {
        try await RelayBed.run(.rawFile) { bed, source, clients in
            let protection = try await bed.protect(source)
            try await clients.awaitProgress()
            try await source.relay.client.setPaused(true)
            try await source.relay.awaitStatus("the release of its last checkpoint") { $0.checkpoint == $0.capturedCheckpoint }
            let expected = try await bed.saveMemory(of: source)
            try await source.end()
            try await bed.takeOver(protection)
            let found = try await bed.saveMemory(of: protection.standby)
            try await checkProgram(["cmp", expected, found])
            try await protection.standby.execute(.cont)
            try await checkEverything(clients)
        }
    }

    @Test("After the loss of its standby, the source releases nothing until the drop, and accepts a new standby")
    func lostStandby() async throws {
        try await RelayBed.run(.rawFile) { bed, source, clients in
            for signal in [SIGKILL, SIGSTOP] {
                let protection = try await bed.protect(source, failureTimeout: .seconds(signal == SIGSTOP ? 10 : 60))
                try await clients.awaitProgress()
                // The standby has every checkpoint up to this one, so no release is in progress when it is lost.
                try await source.relay.client.setPaused(true)
                try await source.relay.awaitStatus("the release of its last checkpoint") { $0.checkpoint == $0.capturedCheckpoint }
                protection.standby.send(signal)
                try await Task.sleep(for: .seconds(1))
                let (progress, volume) = (try clients.progress, try Data(contentsOf: URL(filePath: bed.volume)))

                try await source.relay.client.setPaused(false)
                let status = try await source.relay.awaitStatus("a failure") { $0.phase == .awaitingDrop }
                try await Task.sleep(for: .seconds(1))
                #expect(status.failure?.kind == .linkLost)
                #expect(try clients.progress == progress)
                #expect(try Data(contentsOf: URL(filePath: bed.volume)) == volume)
                try await bed.drop(protection, of: source)
                try await clients.awaitProgress()
            }

            let copy = try await bed.beginProtection(of: source) { if case .initialMemory = $0 { true } else { false } }
            try await copy.proxy.awaitInterruption()
            copy.standby.send(SIGKILL)
            try await source.relay.awaitStatus("a failure") { $0.phase == .awaitingDrop }
            try await bed.drop(copy, of: source)
            try await clients.awaitProgress()

            let last = try await bed.protect(source)
            _ = try await failOver(from: source, to: last, bed, clients)
            try await checkEverything(clients)
        }
    }
}

import ClusterModel
import Foundation
import Lab
import LabTesting
import Testing

extension MigrationTests.Command {
    @Test("Somebody at the serial console stays there while the machine moves", .timeLimit(.minutes(4)))
    func console() async throws {
        let stage = try Stage.get()
        try await stage.withLinuxVM(number: 43) { machine in
            try await machine.bring(to: Stage.n1)
            let program = (stage.lab.tools.apusd as NSString).deletingLastPathComponent + "/apus"
            let console = try TypedCommand("\(program) vm console \(machine.name) --socket \(stage.lab.nodes[0].apiSocket)")
            try await console.see("Connected to \(machine.name) on n1. Press Ctrl-] to disconnect.")
            // The guest calculates, so that what was typed is not taken for an answer.
            try console.type("echo here $((6 * 7))\r")
            try await console.see("here 42")

            let record = try await machine.migrate(to: Stage.n2)
            #expect(record.outcome == .completed, "\(record)")
            try await console.see("Reconnected to \(machine.name) on n2.")
            try console.type("echo there $((7 * 7))\r")
            try await console.see("there 49")
            try console.type("\u{1d}")
            #expect(try await console.end() == 0, "\(console.text)")
            _ = try await machine.settle(within: 10)
        }
    }
}

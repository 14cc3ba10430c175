import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

extension MigrationTests {
    /// What a host gives to its guests, and what happens when it cannot.
    @Suite(.serialized, .timeLimit(.minutes(4)))
    struct HostCapabilities {
        @Test("The host gets back the memory that a guest frees")
        func freePageReporting() async throws {
            try await Stage.get().withLinuxVM(number: 42) { machine in
                let node = try await machine.ready().node
                let process = try #require(try machine.processes(on: node).first)
                func residentMiB() throws -> Int {
                    let status = try String(contentsOfFile: "/proc/\(process)/status", encoding: .utf8)
                    return try #require(status.firstMatch(of: /RssAnon:\s*(\d+)/).flatMap { Int($0.1) }) >> 10
                }
                try await machine.type(
                    "mkdir -p /ram; mount -t tmpfs tmpfs /ram; dd if=/dev/zero of=/ram/data bs=1M count=80 && echo FIL''LED", on: node)
                try await machine.console(on: node).wait(for: "FILLED", seconds: 60)
                let filled = try residentMiB()
                try await machine.type("umount /ram", on: node)
                #expect(try await eventually(within: 60) { try residentMiB() < filled - 50 }, "\(filled) MiB before")
            }
        }

        @Test("A node that requires KVM and lacks it accepts no VMs, and says why")
        func missingKVM() async throws {
            let stage = try Stage.get()
            try await stage.machine.bring(to: Stage.n1)
            let other = MovingMachine(stage, number: 33, memoryMiB: 64)
            _ = try await other.client(Stage.n2).createMachine(CreateMachineRequest(definition: other.definition, image: nil))
            let file = try stage.node(Stage.n2).configurationFolder + "/node.yaml"
            let settings = try String(contentsOfFile: file, encoding: .utf8)
            try await restartN2(stage, settings: settings.replacing("\"auto\"", with: "\"kvm\""), in: file, hasProblem: true)
            var failure: (any Error)?
            do {
                let plan = try await stage.machine.client().planMigration(stage.machine.order(to: Stage.n2))
                #expect(plan.refusals.first?.hasPrefix("n2 cannot use KVM (") == true, "\(plan.refusals)")
                #expect(try await other.client().machine(other.name).owner == Stage.n2)
                _ = try await other.client(Stage.n2).startMachine(other.name)
                #expect(try await eventually(within: 60) { await other.status(on: Stage.n1)?.state == .running })
                #expect(
                    try await eventually(within: 60) {
                        try await other.client().clusterStatus().warnings.contains { $0.hasPrefix("n2 accepts no VMs because") }
                    })
                #expect(
                    try await eventually(within: 60) {
                        try await other.client().events(after: 0).contains { $0.sentence.contains("n2 accepts no VMs") }
                    })
            } catch { failure = error }
            try await restartN2(stage, settings: settings, in: file, hasProblem: false)
            try await other.delete()
            if let failure { throw failure }
        }

        private func restartN2(_ stage: Stage, settings: String, in file: String, hasProblem: Bool) async throws {
            let node = try stage.node(Stage.n2)
            try settings.write(toFile: file, atomically: false, encoding: .utf8)
            // Where the lab's host has KVM, each node has a device node of its own.
            let result = try await node.exec(["sh", "-c", "[ ! -e /dev/kvm ] || chmod \(hasProblem ? 600 : 666) /dev/kvm"])
            try #require(result.isSuccess && node.signal(SIGTERM, processesNamed: "apusd") == 1)
            try #require(
                try await eventually(within: 90, every: 100) {
                    guard let facts = try? await stage.client(of: Stage.n2).facts() else { return false }
                    return (facts.accelerationProblem != nil) == hasProblem && facts.isCompared == true
                })
            try await stage.machine.quiet()
        }
    }
}

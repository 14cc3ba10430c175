import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// A node dies while tgt has unsent data for it. tgt then delays each reset until that connection ends.
extension FailoverTests {
    @Test("a node loses power during bulk I/O: the fence closes its session instead of waiting for the target", .timeLimit(.minutes(4)))
    func powerCutDuringBulkIO() async throws {
        try await withBulkIO(number: 15) { busy, victim, survivor in
            let before = try survivor.logLines(with: "closed an iSCSI session of a failed node")
            try await victim.powerOff()
            try await waitForFailover(of: busy, to: survivor)
            try await expectEventually(within: 10) { try survivor.logLines(with: "closed an iSCSI session of a failed node") > before }
        }
    }

    @Test("the target refuses to close the session: the fence waits, and the leader's guest keeps writing", .timeLimit(.minutes(4)))
    func sessionStaysOpen() async throws {
        try await withBulkIO(number: 16) { busy, victim, survivor in
            let (lab, bystander) = (busy.stage.lab, try MachinesTrait.get())
            let access = [
                "tgtadm", "--lld", "iscsi", "--mode", "target", "--tid", "1", "-Q", "iqn.2025-01.io.apus.lab:\(victim.name)", "--op",
            ]
            let before = try survivor.logLines(with: "cannot close an iSCSI session")
            try await victim.powerOff()
            try #require(try await lab.san.exec(access + ["unbind"]).isSuccess)
            try await expectEventually(within: 60) { try survivor.logLines(with: "cannot close an iSCSI session") > before }
            // The guest reports once a second, so the first report can be from before the reset.
            for _ in 1...3 { try await bystander.awaitRecords(beyond: bystander.lastRecord()) }
            #expect(
                try busy.processes(on: survivor.name).isEmpty, "The VM failed over before the reset, or the guest waited for the reset.")
            try #require(try await lab.san.exec(access + ["bind"]).isSuccess)
            try await waitForFailover(of: busy, to: survivor)
        }
    }

    /// Runs `body` with a guest whose reads fill the link of one node. The other node holds the witness and runs the suite's VM.
    ///
    /// - Parameter number: Must be unique in the suite. The serial log of a deleted VM with the same name would count as this guest's.
    private func withBulkIO(
        number: Int, _ body: (GuestMachine, _ victim: LabNode, _ survivor: LabNode) async throws -> Void
    ) async throws {
        let shared = try MachinesTrait.get()
        let stage = shared.stage
        try await shared.makeWhole()
        let holder = try await stage.holder()
        let (victim, survivor) = (try stage.node(other(holder)), try stage.node(holder))
        try await shared.bring(to: holder)
        var busy = GuestMachine(stage, number: number)
        busy.bulkPeriod = 500
        try await busy.create(on: victim.name, bootsFromDisk: false)
        _ = try await busy.client(victim.name).startMachine(busy.name)
        try await busy.bring(to: victim.name)
        try await busy.awaitRecords(beyond: 0)
        try await stage.lab.throttleStorage(of: victim, reads: 64, writes: nil)
        // The guest's next round of requests then takes longer than its period, so all of them are always in flight.
        for _ in 1...2 { try await busy.awaitRecords(beyond: busy.lastRecord()) }
        try await body(busy, victim, survivor)
        try await busy.awaitRecords(beyond: busy.lastRecord())
        try await victim.powerOn()
        try await stage.settle()
        let journal = try await busy.journal()
        #expect(journal.good, "\(journal)")
        try await busy.delete()
    }

    private func waitForFailover(of machine: GuestMachine, to node: LabNode) async throws {
        try await machine.waitUntil(within: 90) { try !machine.processes(on: node.name).isEmpty }
    }
}

extension LabNode {
    fileprivate func logLines(with text: String) throws -> Int {
        try String(contentsOfFile: serviceLog, encoding: .utf8).split(separator: "\n").count { $0.contains(text) }
    }
}

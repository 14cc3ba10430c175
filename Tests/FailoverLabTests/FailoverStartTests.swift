import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Machines that do not start for a reason outside of their guests, or whose QEMU does not answer.
extension FailoverTests {
    /// Hides the bridge that machines are plugged into, or shows it again.
    private func setBridge(_ name: NodeName, isThere: Bool, in stage: ClusterStage) async throws {
        let (before, after) = isThere ? ("gone0", "br0") : ("br0", "gone0")
        let script = "ip link set \(before) down && ip link set \(before) name \(after) && ip link set \(after) up"
        try await stage.node(name).check(["sh", "-c", script])
    }

    @Test("what a start needs is missing for longer than a few tries take: it is no crash, and the machine runs when it is back")
    func missingForAMoment() async throws {
        let machine = try await MachinesTrait.machine(on: n1)
        let process = try #require(try machine.processes(on: n1).first)
        try await setBridge(n1, isThere: false, in: machine.stage)
        kill(process, SIGKILL)
        try await Task.sleep(for: .seconds(9))
        let waiting = try #require(await machine.seen(from: n2))
        #expect(waiting.state != .crashed && waiting.note?.contains("The VM cannot be started: ") == true, "\(waiting)")
        try await setBridge(n1, isThere: true, in: machine.stage)
        try await machine.waitUntil(within: 30, every: 100) { await machine.seen(from: n1)?.state == .running }
        #expect(try await machine.settle().node == n1)

        // It does not come back: another node has the machine.
        let second = try #require(try machine.processes(on: n1).first)
        try await setBridge(n1, isThere: false, in: machine.stage)
        kill(second, SIGKILL)
        let leaves = try await eventually(within: 60) { try !machine.processes(on: n2).isEmpty }
        try await setBridge(n1, isThere: true, in: machine.stage)
        if !leaves { throw MissedDeadline(await machine.story()) }
        #expect(try await machine.settle().node == n2)
        try await machine.checkJournal()
    }

    @Test("QEMUs that do not answer are told, and hold up no other machine")
    func silentNeighbours() async throws {
        let machine = try await MachinesTrait.machine(on: n1)
        let silent = (4...7).map { GuestMachine(machine.stage, number: $0) }
        for other in silent {
            try await other.create(on: n1)
            _ = try await other.client(n1).startMachine(other.name)
        }
        let stopped = try silent.flatMap { try $0.processes(on: n1) }
        for process in stopped { kill(process, SIGSTOP) }
        let areTold = try await eventually(within: 60) {
            for other in silent where await other.seen(from: ClusterStage.n2)?.state != .unknown { return false }
            return true
        }
        if !areTold { throw MissedDeadline(await silent[0].story()) }
        let process = try #require(try machine.processes(on: n1).first)
        kill(process, SIGKILL)
        // Each is waited for 5 s, so one after the other would take 20 s.
        try await machine.waitUntil(within: 15, every: 50) { try machine.processes(on: n1).contains { $0 != process } }
        for process in stopped { kill(process, SIGCONT) }
        for other in silent {
            try await other.waitUntil(within: 60) { await other.seen(from: n1)?.state == .running }
            try await other.delete()
        }
    }

    @Test("what a guest was promised of its host's memory no other one gets, although none of it is used")
    func promisedMemory() async throws {
        let machine = try MachinesTrait.get()
        let client = try machine.client(ClusterStage.n1)
        let free = try await client.facts().memoryAvailableMiB
        let large = [8, 9].map { GuestMachine(machine.stage, number: $0, memoryMiB: free * 6 / 10) }
        for other in large { try await other.create(on: ClusterStage.n1) }
        _ = try await client.startMachine(large[0].name)
        let error = await #expect(throws: APIError.self) { try await client.startMachine(large[1].name) }
        #expect(error?.code == .refused && error?.message.contains("MiB of memory free") == true, "\(String(describing: error))")
        // Somebody may promise more than there is.
        #expect(try await client.call(Endpoints.setMemory, body: SetMemoryRequest(percent: 200)).memoryPercent == 200)
        _ = try await client.startMachine(large[1].name)
        try await client.call(Endpoints.setMemory, body: SetMemoryRequest(percent: MemoryPromise.usual))
        for other in large { try await other.delete() }
    }

    @Test("a machine that is off at a node which may not run it is started at one that may")
    func startedElsewhere() async throws {
        let machine = try await MachinesTrait.machine(on: n1)
        let client = try machine.client(n1)
        _ = try await client.stopMachine(machine.name, force: true)
        _ = try await client.setPolicy(of: machine.name, MachinePolicy(possibleOwners: [n2]))
        let started = try await client.startMachine(machine.name)
        #expect(started.owner == n2 && started.processID != nil, "\(started)")
        #expect(try machine.processes(on: n1).isEmpty)
        _ = try await client.setPolicy(of: machine.name, MachinePolicy())
        // Whoever counts its boots after this finds none.
        try await expectEventually(within: 60) { try machine.bootCount(on: n2) == 1 }
    }

    @Test("a draining that cannot end is given up at the node where it was ordered")
    func resumedWhileDraining() async throws {
        let machine = try await MachinesTrait.machine(on: n1)
        let client = try machine.client(n1)
        _ = try await client.setPolicy(of: machine.name, MachinePolicy(possibleOwners: [n1]))
        let refusal = await #expect(throws: APIError.self) {
            try await client.call(Endpoints.pauseNode, n1, body: PauseNodeRequest(drain: true))
        }
        #expect(refusal?.code == .refused && refusal?.message.contains("only possible owner") == true, "\(String(describing: refusal))")
        _ = try await client.setPolicy(of: machine.name, MachinePolicy())
        // A drain waits for a paused node, which can be resumed at any time.
        let paused = try await client.call(Endpoints.pauseNode, n2, body: PauseNodeRequest(drain: false))
        #expect(try await outcome(of: paused, at: n1).outcome == .done)
        let draining = try await client.call(Endpoints.pauseNode, n1, body: PauseNodeRequest(drain: true))
        let resumed = try await client.call(Endpoints.resumeNode, n1, body: ResumeNodeRequest(failback: false))
        #expect(try await outcome(of: resumed, at: n1).outcome == .done)
        #expect(try await outcome(of: draining, at: n1).outcome == .failed)
        let other = try await client.call(Endpoints.resumeNode, n2, body: ResumeNodeRequest(failback: false))
        #expect(try await outcome(of: other, at: n1).outcome == .done)
        #expect(try await machine.settle().node == n1)
    }
}

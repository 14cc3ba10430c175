import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Where the reservations of the volumes prove nothing.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct FencingTests {
    private static let (n1, n2, n3) = (ClusterStage.n1, ClusterStage.n2, NodeName(unchecked: "n3"))

    /// Goal: a lost node that lives and could write is off before its machine starts elsewhere, and nothing starts while nobody can switch it off.
    @Test(
        "an array without reservations: lost nodes are switched off at a management board, reset themselves, or are off by an operator's word",
        .timeLimit(.minutes(6)))
    func otherLevels() async throws {
        try await ClusterStage.run(nodes: 3, hasWitness: false, prepare: Self.refuseReservations) { stage in
            try await GuestMachine.prepare(stage)
            let machine = GuestMachine(stage, number: 1)
            try await boardStory(stage, machine)
            try await watchdogStory(stage, machine)
            try await wordStory(stage, machine)
        }
    }

    private func boardStory(_ stage: ClusterStage, _ machine: GuestMachine) async throws {
        try await machine.create(on: Self.n2, bootsFromDisk: false)
        _ = try await machine.client(Self.n2).startMachine(machine.name)
        try await machine.waitForGuest()
        let (client, victim) = (try machine.client(Self.n1), try stage.node(Self.n2))
        let board = try await victim.startBoard()
        defer { board.terminate() }

        var device = FenceDevice(agent: "fence_ipmilan", options: victim.boardOptions, password: Secret("mistaken"))
        try await client.call(Endpoints.setFenceDevice, Self.n2, body: FenceDeviceRequest(device: device))
        let refused = try await client.call(Endpoints.testFenceDevice, Self.n2)
        #expect(refused.map(\.node) == [Self.n1, Self.n3])
        #expect(refused.allSatisfy { $0.isOn == nil && $0.problem?.contains("mistaken") == false }, "\(refused)")
        let forecast = try await client.call(Endpoints.whatIf, body: WhatIfRequest(nodes: [Self.n2]))
        #expect(forecast.machines.map(\.cause) == [.fencing], "\(forecast)")

        try await victim.cut(.cluster)
        try await stage.wait(untilIsolated: Self.n2, seenFrom: Self.n1)
        try await client.call(Endpoints.fenceNode, Self.n2)
        let start = ContinuousClock.now
        var events: [ClusterEvent] = []
        try await expectEventually(within: 60, every: 200, "\(events.suffix(5))") {
            events = try await client.events(after: 0)
            return events.contains {
                $0.sentence.hasPrefix("The VMs of n2 cannot fail over")
                    && $0.cause?.contains("apus node fencing n2 --test") == true
            }
        }
        Timetable.note("told that it cannot be fenced", after: ContinuousClock.now - start)
        #expect(try victim.isRunning && machine.processes(on: Self.n1).isEmpty && machine.processes(on: Self.n3).isEmpty)

        device.password = Secret(LabNode.boardPassword)
        try await client.call(Endpoints.setFenceDevice, Self.n2, body: FenceDeviceRequest(device: device))
        let corrected = ContinuousClock.now
        let runs = try await eventually(within: 60) {
            try !machine.processes(on: Self.n1).isEmpty || !machine.processes(on: Self.n3).isEmpty
        }
        #expect(!victim.isRunning)
        events = try await client.events(after: 0)
        if !runs { throw MissedDeadline("It is not started: \(events.suffix(5))") }
        Timetable.note("switched off, and its machine started elsewhere", after: ContinuousClock.now - corrected)
        let fence = events.last { $0.kind == .nodeFenced }
        #expect(fence?.cause?.contains("fence_ipmilan on n") == true, "\(String(describing: fence))")
    }

    /// Its machine runs on one of the two nodes that are left; the third returns, so that there is quorum without that one.
    private func watchdogStory(_ stage: ClusterStage, _ machine: GuestMachine) async throws {
        let name = try machine.processes(on: Self.n1).isEmpty ? Self.n3 : Self.n1
        let (victim, client) = (try stage.node(name), try machine.client(Self.n2))
        let watchdog = try LabWatchdog(of: victim, seconds: 10)
        try await victim.reconfigure { watchdog.added(to: $0) }
        try await stage.node(Self.n2).powerOn()
        try await stage.settle()
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await watchdog.run() }
            let isKnown = try await eventually(within: 90, every: 200) {
                try await client.call(Endpoints.fencing).nodes.first { $0.name == name }?.watchdogSeconds == 10
            }
            if !isKnown { throw MissedDeadline("\(name) does not say that its watchdog is armed.") }
            // An upgrade of the service is nothing to the watchdog.
            try await victim.reconfigure { $0 }
            try await machine.waitForGuest()
            #expect(victim.isRunning)

            try await victim.cut(.cluster)
            try await stage.wait(untilIsolated: name, seenFrom: Self.n2)
            // Longer than the watchdog waits.
            try await Task.sleep(for: .seconds(12))
            try #require(victim.isRunning, "An isolated host was reset.")
            try await client.call(Endpoints.fenceNode, name)
            let start = ContinuousClock.now
            let runs = try await eventually(within: 90) {
                try [Self.n1, Self.n2, Self.n3].contains { try $0 != name && !machine.processes(on: $0).isEmpty }
            }
            #expect(!victim.isRunning)
            let events = try await client.events(after: 0)
            if !runs { throw MissedDeadline("It is not started. \(await machine.story()) \(events.suffix(5))") }
            Timetable.note("reset by its watchdog, and its machine started elsewhere", after: ContinuousClock.now - start)
            let fence = events.last { $0.kind == .nodeFenced }
            #expect(fence?.cause?.contains("The watchdog has reset the node") == true, "\(String(describing: fence))")
            group.cancelAll()
        }
    }

    /// Nothing can prove anything of the node that has the machine now.
    private func wordStory(_ stage: ClusterStage, _ machine: GuestMachine) async throws {
        for name in stage.nodes where try !stage.node(name).isRunning { try await stage.node(name).powerOn() }
        try await machine.client(Self.n2).call(Endpoints.setFenceDevice, Self.n2, body: FenceDeviceRequest(device: nil))
        try await stage.settle()
        let owner = try #require(try stage.nodes.first { try !machine.processes(on: $0).isEmpty })
        let client = try machine.client(stage.others(owner)[0])
        await #expect(throws: APIError.self) { _ = try await client.call(Endpoints.confirmNodeOff, owner) }

        let known = try await client.events(after: 0).last?.id ?? 0
        try await stage.node(owner).powerOff()
        try await expectEventually(within: 60, every: 200) {
            try await client.events(after: known).contains { $0.sentence.hasPrefix("The VMs of \(owner) cannot fail over") }
        }
        #expect(try stage.others(owner).allSatisfy { try machine.processes(on: $0).isEmpty })
        let change = try await client.wait(for: client.call(Endpoints.confirmNodeOff, owner))
        #expect(change.outcome == .done, "\(change)")
        let runs = try await eventually(within: 60) { try stage.others(owner).contains { try !machine.processes(on: $0).isEmpty } }
        if !runs { throw MissedDeadline("It is not started: \(try await client.events(after: 0).suffix(5))") }
    }

    /// Lets every node find the SAN behind a relay that makes it refuse PERSISTENT RESERVE IN and OUT.
    private static func refuseReservations(_ lab: Lab) async throws {
        try await lab.startRelay(["--refuse", "5e,5f"], for: lab.nodes)
    }
}

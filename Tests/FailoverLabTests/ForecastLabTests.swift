import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Degrades n2, takes the forecast for n1, cuts the power of n1, and compares the two.
///
/// Two VMs run on n1. `free` prefers n2, and `pinned` may run only on n1 and n2.
@Suite("The forecast of a degraded cluster", .serialized, .tags(.failureDetection))
struct ForecastLabTests {
    enum Degradation: CaseIterable {
        case kernelFile, storage, volume, bridge, uplink, systemDisk, paused, witness, isolation

        var nodeCount: Int {
            switch self {
            case .witness, .isolation: 2
            // The vote of a node with a full disk is uncertain, and must not decide.
            case .systemDisk: 4
            default: 3
            }
        }

        /// What the forecast reports for `pinned`.
        var cause: VMForecast.Cause {
            switch self {
            case .kernelFile, .bridge: .incompatible
            case .storage, .volume: .storage
            case .uplink: .network
            case .systemDisk: .systemDisk
            case .paused: .possibleOwners
            case .witness: .quorum
            case .isolation: .unknown
            }
        }

        /// The final outcome for `pinned`. A failed test write makes a node the last choice a few seconds before it is excluded.
        var outcome: VMForecast.Outcome {
            switch self {
            case .uplink: .restarts
            case .isolation: .unknown
            default: .down
            }
        }
    }

    @Test("What-if predicts the real failover", arguments: TestPart.of(Degradation.allCases))
    func predicts(_ degradation: Degradation) async throws {
        let count = degradation.nodeCount
        try await ClusterTrait(nodes: count, hasWitness: count != 3).provideScope(for: #require(Test.current), testCase: nil) {
            let stage = try await ClusterStage.settled()
            try await stage.lab.makeVolume()
            // With two nodes, only the holder of the witness keeps quorum when the other node is isolated.
            let victim = count == 2 ? try await stage.holder() : n1
            let standby = victim == n1 ? n2 : n1
            try await createVMs(on: victim, preferring: standby, in: stage)
            _ = try await forecast(of: victim, in: stage) { $0.map(\.destination) == [standby, standby] }

            try await apply(degradation, to: standby, in: stage)
            let causes = [count == 2 ? degradation.cause : nil, degradation.cause]
            let forecast = try await forecast(of: victim, in: stage) { $0.map(\.cause) == causes && $0[1].outcome == degradation.outcome }
            if count > 2 { #expect(forecast.machines[0].outcome == .restarts && forecast.machines[0].destination != standby) }
            try await stage.powerOff([victim])
            try await compare(forecast, seenFrom: count == 2 ? standby : stage.nodes[2], in: stage)
        }
    }

    @Test("A foreign reservation is reported, and the idle node takes over after it is cleared")
    func foreignReservation() async throws {
        try await ClusterTrait(nodes: 2, hasWitness: true).provideScope(for: #require(Test.current), testCase: nil) {
            try await reserveAndClear(in: ClusterStage.get())
        }
    }

    private func reserveAndClear(in stage: ClusterStage) async throws {
        try await stage.settle()
        try await stage.lab.makeVolume()
        try await createVMs(on: n1, preferring: n2, in: stage)
        _ = try await forecast(of: n1, in: stage) { $0.map(\.destination) == [n2, n2] }

        try await stage.lab.reserve("take", on: stage.node(n1))
        _ = try await forecast(of: n1, in: stage) { $0.map(\.outcome) == [.down, .down] && $0[0].cause == .fencing }

        // This also removes the key of n2, which has no VM that would notice it.
        try await stage.lab.reserve("clear", on: stage.node(n1))
        let forecast = try await forecast(of: n1, in: stage) { $0.map(\.destination) == [n2, n2] }
        try await stage.powerOff([n1])
        try await compare(forecast, seenFrom: n2, in: stage)
    }

    private func run(_ script: String, on node: NodeName, in stage: ClusterStage) async throws {
        try await ShellLab(lab: stage.lab, folder: "/run/apus").run(script, on: #require(stage.nodes.firstIndex(of: node)))
    }

    private func createVMs(on owner: NodeName, preferring standby: NodeName, in stage: ClusterStage) async throws {
        let kernel = try await StepGuest.kernel(in: stage.lab)
        for node in stage.nodes { try await run("install -m 644 \(kernel) kernel", on: node, in: stage) }
        // The last preference makes the destination independent of the free memory.
        let preferred = ([standby] + stage.nodes.dropFirst(2).prefix(1)).map(\.rawValue).joined(separator: ",")
        for (name, policy) in ["free": "prefer=\(preferred)", "pinned": "owners=n1,n2"] {
            try await run(
                """
                cat >\(name).yaml <<END
                name: \(name)
                memory: 64 MiB
                firmware: { kernel: /run/apus/kernel }
                disks: [{ name: root, size: 1 MiB }]
                networks: [{ name: lan, bridge: br0 }]
                END
                apus vm create \(name).yaml; apus vm start \(name); apus vm set \(name) \(policy)
                """, on: owner, in: stage)
        }
    }

    private func apply(_ degradation: Degradation, to name: NodeName, in stage: ClusterStage) async throws {
        let node = try stage.node(name)
        switch degradation {
        case .kernelFile: try await run("rm kernel", on: name, in: stage)
        case .storage: try await node.cut(.storage, isSilent: true)
        case .volume:
            // The session stays up, as with a kernel disk that has lost all paths.
            let array = BadArray()
            try await array.stand(before: stage.lab, only: name)
            try await stage.settle()
            _ = try await forecast(of: other(name), in: stage) { $0.allSatisfy { $0.destination == name } }
            try await array.order("refuse lun=2")
        case .witness: try await node.cut(.storage)
        case .bridge: try await run("ip link delete br0", on: name, in: stage)
        case .uplink: try await node.cut(.machine)
        case .paused: try await run("apus node pause \(name)", on: name, in: stage)
        case .isolation:
            for network in [LabNetwork.cluster, .migration] { try await node.cut(network) }
            try await stage.wait(untilIsolated: name, seenFrom: other(name))
        case .systemDisk:
            // The service restarts with its state on a small file system.
            try stage.signal(name, SIGSTOP, "apusd")
            try await run(
                "cp -a /var/lib/apus kept; mount -t tmpfs -o size=16m full /var/lib/apus; cp -a kept/. /var/lib/apus", on: name, in: stage)
            try stage.signal(name, SIGKILL, "apusd")
            try await stage.settle()
            _ = try await forecast(of: other(name), in: stage) { $0.allSatisfy { $0.destination == name } }
            try await run("! dd if=/dev/zero of=/var/lib/apus/filler bs=4k", on: name, in: stage)
        }
    }

    private func forecast(
        of node: NodeName, in stage: ClusterStage, until isExpected: ([VMForecast]) -> Bool
    ) async throws -> FailureForecast {
        let client = try stage.client(of: node).waiting(.seconds(60))
        var last: FailureForecast?
        try await requireEventually(within: 90, every: 500, "\(String(describing: last))") {
            let forecast = try await client.call(Endpoints.whatIf, body: WhatIfRequest(nodes: [node]))
            last = forecast
            return isExpected(forecast.machines)
        }
        return try #require(last)
    }

    private func compare(_ forecast: FailureForecast, seenFrom observer: NodeName, in stage: ClusterStage) async throws {
        // The only unknown forecast is that of the isolated node, which takes over.
        let hasQuorum = forecast.hasQuorum || forecast.isQuorumUnknown
        let expected = forecast.machines.map { $0.outcome == .unknown ? observer : $0.destination }
        try await stage.wait(until: "quorum is as predicted", of: [observer]) { seen in
            seen[observer].map { ClusterStage.sees($0).isDisjoint(with: forecast.failedNodes) && $0.isOpen == hasQuorum } ?? false
        }
        // The witness could still change hands.
        if !hasQuorum { try await Task.sleep(for: .seconds(15)) }
        let client = try stage.client(of: observer).waiting(.seconds(60))
        var statuses: [VMStatus] = []
        try await expectEventually(within: 120, every: 500, "\(statuses.map { "\($0.machine.name) is \($0.state): \($0.note ?? "")" })") {
            statuses = try await client.machines()
            return statuses.map { $0.state == .running ? $0.owner : nil } == expected
        }
        // The leader assigns both VMs together, so a VM that stays down has kept its owner.
        #expect(statuses.map(\.owner) == expected.map { $0 ?? forecast.failedNodes.first })
        #expect(await stage.status(observer, within: .seconds(30))?.isOpen == hasQuorum)
    }
}

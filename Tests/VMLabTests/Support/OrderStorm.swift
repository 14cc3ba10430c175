import ClusterAPI
import ClusterModel
import NodeClient

@testable import ClusterTesting

/// Random orders of several clients at both nodes, some of whom go away before the answer, while one node loses power and comes back.
///
/// The cluster itself does not follow the seed, so a run does not replay exactly; the orders, their moments and the power cut do.
struct OrderStorm: Sendable {
    private static let names = (1...4).map { "storm\($0)" }
    private static let clients = 4
    private static let ordersOfEach = 12

    let stage: ClusterStage
    let seed: UInt64
    init(_ stage: ClusterStage, seed: UInt64) {
        self.stage = stage
        self.seed = seed
    }

    func play() async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for client in 0..<Self.clients { group.addTask { try await self.order(as: client) } }
            group.addTask { try await self.cutPower() }
            try await group.waitForAll()
        }
    }

    private func generator(_ who: Int) -> SplitMix { SplitMix(state: seed &* 0x9E37_79B9_7F4A_7C15 &+ UInt64(who)) }

    private func cutPower() async throws {
        var random = generator(100)
        let node = ClusterStage.nodes.randomElement(using: &random) ?? ClusterStage.n1
        try await Task.sleep(for: .milliseconds(Int.random(in: 2_000...12_000, using: &random)))
        print("    storm \(seed): \(node) loses power")
        try await stage.powerOff([node])
        try await Task.sleep(for: .milliseconds(Int.random(in: 500...6_000, using: &random)))
        try await stage.powerOn([node])
        print("    storm \(seed): \(node) is back")
    }

    private func order(as client: Int) async throws {
        var random = generator(client)
        for _ in 0..<Self.ordersOfEach {
            let order = Order(&random, Self.names)
            let node = ClusterStage.nodes.randomElement(using: &random) ?? ClusterStage.n1
            let patience = Int.random(in: 0..<4, using: &random) == 0 ? Int.random(in: 5...1_500, using: &random) : nil
            let connection = try stage.client(of: node).waiting(.seconds(40))
            let task = Task { try await order.give(to: connection) }
            let leaving = patience.map { patience in
                Task {
                    try await Task.sleep(for: .milliseconds(patience))
                    task.cancel()
                }
            }
            let outcome: String
            do {
                try await task.value
                outcome = "done"
            } catch let error as APIError { outcome = error.message } catch { outcome = "\(error)" }
            leaving?.cancel()
            print(
                "    storm \(seed), client \(client) at \(node): \(order)\(patience.map { ", gone after \($0) ms" } ?? ""): \(outcome.prefix(160))"
            )
            try await Task.sleep(for: .milliseconds(Int.random(in: 0...600, using: &random)))
        }
    }

    private struct Order: Sendable, CustomStringConvertible {
        enum Kind: Sendable {
            case create(mebibytes: Int)
            case delete, restore, start, stop
            case move(NodeName, MigrationKind)
            case cancel
        }
        var name: VMName
        var kind: Kind
        var description: String { "\(kind) \(name)" }

        init(_ random: inout SplitMix, _ names: [String]) {
            name = VMName(unchecked: names.randomElement(using: &random) ?? "storm")
            let destination = ClusterStage.nodes.randomElement(using: &random) ?? ClusterStage.n1
            kind =
                switch Int.random(in: 0..<11, using: &random) {
                case 0, 1, 2: .create(mebibytes: [1, 8, 40, 250].randomElement(using: &random) ?? 1)
                case 3: .delete
                case 10: .restore
                case 4, 5, 6: .start
                case 7: .stop
                case 8: .move(destination, Bool.random(using: &random) ? .live : .quick)
                default: .cancel
                }
        }

        func give(to client: NodeClient) async throws {
            switch kind {
            case .create(let size):
                _ = try await client.createMachine(
                    CreateMachineRequest(definition: OrderTests.definition(name.rawValue, mebibytes: size)))
            case .delete: try await client.deleteMachine(name)
            case .restore:
                guard let deleted = try await client.call(Endpoints.deletedMachines).first(where: { $0.definition.name == name }) else {
                    return
                }
                try await client.call(Endpoints.restoreMachine, deleted.definition.id, body: RestoreMachineRequest())
            case .start: _ = try await client.startMachine(name)
            case .stop: _ = try await client.stopMachine(name, force: true)
            case .move(let node, let kind):
                _ = try await client.startMigration(MigrationOrder(vm: name, destination: node, kind: kind, maxBlackoutMilliseconds: 1_000))
            case .cancel: _ = try await client.cancelMigration(of: name)
            }
        }
    }
}

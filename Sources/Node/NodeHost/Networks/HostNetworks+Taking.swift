import ClusterAPI
import ClusterModel
import ClusterRules
import DurableFiles
import Executors
import Foundation
import Logging

/// The uplinks that somebody has let this node put into a bridge, with the host's addresses: `networks.json` in its state folder.
struct TakenUplinks: Sendable {
    struct Notes: Codable {
        var version = 1
        /// Taken again at each start of the host, whose own tools give them their addresses.
        var taken: Set<String> = []
        /// As it was before an order of which it is not known yet whether the node is still reached.
        var unproven: HostInterface?
    }

    private let path: String
    init(stateFolder: String) { path = stateFolder + "/networks.json" }

    func read() throws -> Notes {
        guard FileManager.default.fileExists(atPath: path) else { return Notes() }
        return try JSONDecoder().decode(Notes.self, from: Data(contentsOf: URL(filePath: path)))
    }

    func change(_ change: (inout Notes) -> Void) throws {
        var notes = try read()
        change(&notes)
        try DurableFile.replace(path, with: [UInt8](JSONEncoder().encode(notes)))
    }
}

/// Uplinks that carry addresses of the host.
extension HostNetworks {
    /// How long the others have to be reached again.
    private static let patience = Duration.seconds(30)

    /// What would be done, and nothing of it.
    package func plan(taking uplink: String?) async throws -> (steps: [[String]], networks: [String: NetworkReach]) {
        let taken = try orders.read().taken.union([uplink].compactMap(\.self))
        let plan = NetworkPlan(await wishes ?? NetworkWishes([]), on: try await IPRoute.interfaces(), taken: taken)
        return (plan.steps, Self.reach(plan.ways, plan.problems))
    }

    /// Puts an uplink into a bridge, which gets its addresses and routes; and back, unless the node is reached afterwards.
    ///
    /// - Parameter isReached: Whether it reaches all that it did before.
    /// - Returns: The steps that it took.
    package func take(_ uplink: String, isReached: @escaping @Sendable () async -> Bool) async throws -> [[String]] {
        try await gate.run { () async throws in
            guard let before = try await IPRoute.interfaces().first(where: { $0.name == uplink }),
                let network = await self.wishes?.networks.first(where: { $0.uplink == uplink })
            else { throw APIError(.invalid, "No network uses the uplink \(uplink) on this host. See: apus network list") }
            if let problem = try await self.plan(taking: uplink).networks[network.name.rawValue]?.problem {
                throw APIError(.refused, problem)
            }
            // It is in a bridge already: going back would cut off the machines there.
            guard before.master == nil, before.kind != .bridge(filtersVLANs: true) else { return await self.follow(anew: true) }
            try self.orders.change { $0.unproven = before }
            let steps = await self.follow(anew: true, taking: uplink)
            let problem = await self.look?.problems[network.name]
            if problem == nil, await poll(within: Self.patience, every: .seconds(1), until: isReached) {
                try self.orders.change { ($0.unproven, $0.taken) = (nil, $0.taken.union([uplink])) }
                return steps
            }
            try await self.undo(before)
            throw APIError(
                .failed,
                "\(problem ?? "The other nodes were unreachable for 30 s after the change.") The previous configuration of "
                    + "\(uplink) was restored.")
        }
    }

    /// After a restart of the service in the middle of that.
    func undoUnproven() async {
        do {
            try await gate.run { () async throws in if let before = try self.orders.read().unproven { try await self.undo(before) } }
        } catch { logger.error("failed to roll back an interrupted uplink change", metadata: ["reason": "\(error)"]) }
    }

    private func undo(_ before: HostInterface) async throws {
        try await IPRoute.run(NetworkPlan.steps(restoring: before, on: IPRoute.interfaces()))
        try orders.change { $0.unproven = nil }
        logger.warning("restored the addresses of an uplink", metadata: ["uplink": "\(before.name)"])
        await follow(anew: true)
    }
}

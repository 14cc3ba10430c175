import ClusterAPI
import ClusterModel
import ClusterRules
import FenceAgents
import Membership
import NodeContext

/// What switches lost nodes off, and the order in which they are fenced.
extension MembershipService {
    public func fencing() async throws(APIError) -> FencingReport {
        let state = try await memberView().state
        var report = FencingReport(
            order: FencingLevel.order(beginningWith: state.fencingOrder ?? []),
            nodes: state.nodes.values.sorted { $0.name < $1.name }.map { node in
                let device = node.fenceDevice
                var line = FencingReport.Node(
                    name: node.name, agent: device?.agent, options: device?.options ?? [:], hasPassword: device?.password != nil,
                    watchdogSeconds: node.watchdogSeconds)
                line.isWatchdogPrecise = node.isWatchdogPrecise
                line.revision = state.revision(of: .fenceDevice(node: node.name))
                return line
            })
        report.revision = state.revision(of: .fencingOrder)
        return report
    }

    public func setFencingOrder(_ request: FencingOrderRequest, expecting revision: Revision?) async throws(APIError) -> FencingReport {
        try await change([.setFencingOrder(levels: request.order)], if: SettingsKey.fencingOrder.expecting(revision))
        return try await fencing()
    }

    public func setFenceDevice(
        of target: NodeName, _ request: FenceDeviceRequest, expecting revision: Revision?
    ) async throws(APIError) -> FencingReport {
        let node = try await self.node(named: target)
        if let device = request.device {
            if let mistake = device.mistake { throw error(.invalid, mistake) }
            try await check(device, of: target)
        }
        try await change(
            [.setFenceDevice(node: node.id, device: request.device)], if: SettingsKey.fenceDevice(node: target).expecting(revision))
        return try await fencing()
    }

    /// Any of the others may be the one that has to use it.
    private func check(_ device: FenceDevice, of target: NodeName) async throws(APIError) {
        let agents = try await ask(others(than: target)) { (peer) async throws(APIError) in
            try await peer.call(Endpoints.fenceAgent, device.agent)
        }
        for (node, reply) in agents.sorted(by: { $0.key < $1.key }) {
            let known: [String]
            do throws(APIError) { known = try reply.get().options } catch {
                throw self.error(error.code, "\(node) cannot use the fence device of \(target). \(error.message) Nothing was changed.")
            }
            if let unknown = device.options.keys.sorted().first(where: { !known.contains($0) }) {
                throw error(
                    .invalid,
                    "\(device.agent) on \(node) has no option \(unknown). Available options: \(known.sorted().joined(separator: ", ")).")
            }
        }
    }

    public func testFenceDevice(of target: NodeName) async throws(APIError) -> [FenceDeviceAnswer] {
        guard try await self.node(named: target).fenceDevice != nil else { throw error(.refused, Self.noDevice(of: target)) }
        let replies = try await ask(others(than: target)) { (peer) async throws(APIError) in
            try await peer.call(Endpoints.askFenceDevice, target)
        }
        return replies.sorted { $0.key < $1.key }.map { node, reply in
            do throws(APIError) { return try reply.get() } catch {
                return FenceDeviceAnswer(node: node, isOn: nil, problem: error.message)
            }
        }
    }

    public func fenceAgent(_ name: String) async throws(APIError) -> FenceAgentFacts {
        do { return FenceAgentFacts(options: try await FenceAgent(name).options()) } catch { throw self.error(.refused, "\(error)") }
    }

    public func askFenceDevice(of target: NodeName) async throws(APIError) -> FenceDeviceAnswer {
        let state = try await memberView().state
        guard let victim = state.node(named: target), let device = victim.fenceDevice else {
            throw error(.refused, Self.noDevice(of: target))
        }
        do {
            let power = try await FenceAgent(device.agent).power(at: device)
            environment.fenceDevices.record(true, for: victim, in: state)
            return FenceDeviceAnswer(node: node, isOn: power == .on, problem: nil)
        } catch {
            if !Task.isCancelled { environment.fenceDevices.record(false, for: victim, in: state) }
            return FenceDeviceAnswer(node: node, isOn: nil, problem: "\(error)")
        }
    }

    private static func noDevice(of node: NodeName) -> String {
        "\(node) has no fence device. Configure one first. For an example, see `apus node fencing --help`."
    }

    /// Those who would have to switch a node off.
    private func others(than target: NodeName) async throws(APIError) -> [NodeName] {
        let names = try await memberView().state.nodes.values.filter { $0.presence == .up && $0.name != target }.map(\.name)
        guard !names.isEmpty else { throw error(.refused, "No other node is up, so no node can power off \(target).") }
        return names
    }

    private func ask<Reply: Sendable>(
        _ names: [NodeName], _ question: @escaping @Sendable (any EndpointCaller) async throws(APIError) -> Reply
    ) async -> [NodeName: Result<Reply, APIError>] {
        await peers.ask(names, waiting: .seconds(40), local: RouteTable(Self.routes, of: self), question)
    }
}

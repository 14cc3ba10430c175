import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import NodeContext
import QEMU

/// Keeps on this host what the networks of the cluster need, and plugs machines into them. ``NetworkPlan`` says what that is.
package actor HostNetworks {
    /// How long it is believed what the host has: its own tools may change that, and firewalls clear all rules away.
    private static let freshness = Duration.seconds(10)

    private let node: NodeName
    private let registry: any MachineRegistry
    let orders: TakenUplinks
    let logger: Logger
    package nonisolated let bridges = BridgeInspector()
    package nonisolated let addresses = HostAddresses()
    /// The nodes whose VLAN probes are missing, by the name of the lane.
    private var unreached: [String: [NodeName]] = [:]
    /// One look, or one order, at a time.
    package let gate = SerialGate()
    private var wanted: (index: UInt64, wishes: NetworkWishes)?
    private(set) var look: Look?
    /// What was done to the taps that are in networks, by their names.
    private var taps: [String: Tap] = [:]

    struct Look {
        var wishes: NetworkWishes
        var ways: [NetworkName: NetworkPlan.Way] = [:]
        var problems: [NetworkName: String] = [:]
        var mtus: [String: Int] = [:]
        var hostVLANs: [String: [Int: String]] = [:]
        var bondProblems: [String: String] = [:]
        let at = ContinuousClock.now
    }

    private struct Tap {
        var network: NetworkName
        var way: NetworkPlan.Way
        var tagged: Set<Int>
        var counted: (bytes: UInt64, at: ContinuousClock.Instant)?
        var bytesPerSecond: UInt64 = 0
    }

    package init(configuration: NodeSettings, registry: any MachineRegistry, logger: Logger) {
        (node, self.registry, self.logger) = (configuration.node, registry, logger)
        orders = TakenUplinks(stateFolder: configuration.directories.state)
    }

    /// Until cancelled.
    package func run() async {
        await undoUnproven()
        for await _ in ticks(every: .seconds(1), startsNow: true) {
            let isStale = look.map { ContinuousClock.now - $0.at > Self.freshness } ?? false
            _ = await current(anew: isStale)
            if isStale { countBytes() }
        }
    }

    // MARK: The host

    /// nil in a cluster that has never had a network.
    var wishes: NetworkWishes? {
        get async {
            guard let state = await registry.state, state.machineNetworks != nil else { return nil }
            if wanted?.index != state.appliedIndex { wanted = (state.appliedIndex, NetworkWishes(of: state)) }
            return wanted?.wishes
        }
    }

    /// What the host has once it has followed the configuration.
    private func current(anew: Bool = false) async -> Look? {
        guard let wishes = await wishes else { return nil }
        if !anew, look?.wishes == wishes { return look }
        await gate.run { _ = await self.follow(anew: anew) }
        return look
    }

    /// Within the gate.
    ///
    /// - Returns: The steps that it took.
    @discardableResult
    package func follow(anew: Bool, taking uplink: String? = nil) async -> [[String]] {
        guard let wishes = await wishes, anew || look?.wishes != wishes else { return [] }
        var (next, steps) = (Look(wishes: wishes), [[String]]())
        do {
            let taken = try orders.read().taken.union([uplink].compactMap(\.self))
            var host = try await IPRoute.interfaces()
            var plan = NetworkPlan(wishes, on: host, taken: taken)
            steps = plan.steps
            if !steps.isEmpty {
                if steps != refused { logger.notice("networks", metadata: ["steps": "\(steps.map { $0.joined(separator: " ") })"]) }
                let failures = await carryOut(wishes, on: &host, taken: taken)
                refused = failures.isEmpty ? nil : steps
                plan = NetworkPlan(wishes, on: host, taken: taken)
                next.problems = failures
            }
            next.problems.merge(plan.problems) { $1 }
            (next.hostVLANs, next.bondProblems) = (plan.hostVLANs, plan.bondProblems)
            next.ways = plan.ways.filter { next.problems[$0.key] == nil }
            next.mtus = Dictionary(host.map { ($0.name, $0.mtu) }) { $1 }
        } catch {
            // What it had it still has.
            if let look, look.wishes == wishes { next.ways = look.ways }
            for network in wishes.networks where next.ways[network.name] == nil { next.problems[network.name] = "\(error)" }
        }
        await isolate(&next)
        for (network, problem) in next.problems where look?.problems[network] != problem {
            logger.warning("a network is unavailable", metadata: ["network": "\(network)", "reason": "\(problem)"])
        }
        look = next
        return steps
    }

    /// Steps that failed the last time, and are tried again without a word.
    private var refused: [[String]]?

    /// Uplink by uplink, so that what one of them refuses costs no other network.
    ///
    /// - Returns: Why networks are not there.
    private func carryOut(_ wishes: NetworkWishes, on host: inout [HostInterface], taken: Set<String>) async -> [NetworkName: String] {
        var failures: [NetworkName: String] = [:]
        let isDeletion = { (step: [String]) in step.starts(with: ["ip", "link", "delete"]) }
        for networks in Dictionary(grouping: wishes.networks, by: \.uplink).values {
            var part = wishes
            part.networks = networks
            do throws(APIError) { try await IPRoute.run(NetworkPlan(part, on: host, taken: taken).steps.filter { !isDeletion($0) }) } catch
            {
                for network in networks { failures[network.name] = error.message }
            }
        }
        do throws(APIError) {
            try await IPRoute.run(NetworkPlan(wishes, on: host, taken: taken).steps.filter(isDeletion))
            host = try await IPRoute.interfaces()
        } catch { logger.warning("failed to remove unused bridges", metadata: ["reason": "\(error.message)"]) }
        return failures
    }

    /// Guests of an isolated network get nothing that another one of them has sent, on whichever node that runs.
    private func isolate(_ next: inout Look) async {
        guard !next.wishes.isolated.isEmpty || look?.wishes.isolated.isEmpty != true else { return }
        let table = "bridge apus-isolation"
        let rules = next.wishes.isolated.sorted { $0.key < $1.key }.map { _, adapters in
            let devices = adapters.map { TapDevice(machine: $0.machine, adapter: $0.port) }.flatMap { [$0, $0.alternate] }
            let taps = Set(devices.map { "\"\($0.name)\"" }).sorted()
            let macs = Set(adapters.map(\.mac.description)).sorted()
            return "oifname { \(taps.joined(separator: ", ")) } ether saddr { \(macs.joined(separator: ", ")) } drop\n"
        }
        let anew = rules.isEmpty ? "" : "table \(table) {\nchain forward {\ntype filter hook forward priority 0;\n\(rules.joined())}\n}\n"
        do throws(APIError) {
            try await IPRoute.output(of: ["nft", "-f", "-"], given: "table \(table)\ndelete table \(table)\n" + anew)
        } catch {
            for network in next.wishes.isolated.keys {
                (next.ways[network], next.problems[network]) = (
                    nil, "Failed to isolate the VMs on this network from each other. \(error.message)"
                )
            }
        }
    }

    // MARK: What others see

    /// As of ``NodeFacts/networks``.
    package func reach() async -> [String: NetworkReach]? {
        guard let look = await current(), !look.wishes.networks.isEmpty else { return nil }
        var all = Self.reach(look.ways, look.problems)
        let unlinked = Set(look.ways.values.map(\.bridge)).filter(HostFacts.hasLostUplink)
        for (network, way) in look.ways {
            all[network.rawValue]?.isUnlinked = unlinked.contains(way.bridge)
            all[network.rawValue]?.bytesPerSecond = taps.values.reduce(0) { $1.network == network ? $0 + $1.bytesPerSecond : $0 }
        }
        for network in look.wishes.networks {
            guard let uplink = network.uplink else { continue }
            all[network.name.rawValue]?.bondProblem = look.bondProblems[uplink]
            all[network.name.rawValue]?.hostVLANs = look.hostVLANs[uplink]?.keys.sorted()
            if look.wishes.trunks[uplink] != nil, look.ways[network.name]?.vlan == nil { all[network.name.rawValue]?.lacksTrunks = true }
            all[network.name.rawValue]?.unreachedNodes = unreachedNodes(in: network.name, on: uplink, look)
        }
        return all
    }

    private func unreachedNodes(in network: NetworkName, on uplink: String, _ look: Look) -> [UnreachedNodes]? {
        guard !unreached.isEmpty else { return nil }
        let trunks = look.wishes.trunks[uplink, default: []].sorted().map { tag -> (Int?, String) in
            let named = look.wishes.networks.first { $0.uplink == uplink && $0.vlan == tag }
            return (tag, named.map { Lane.name(of: $0.name) } ?? Lane.name(ofTrunk: tag, on: uplink))
        }
        let found = ([(nil, Lane.name(of: network))] + trunks).compactMap { vlan, lane in
            unreached[lane].map { UnreachedNodes(vlan: vlan, nodes: $0) }
        }
        return found.isEmpty ? nil : found
    }

    static func reach(_ ways: [NetworkName: NetworkPlan.Way], _ problems: [NetworkName: String]) -> [String: NetworkReach] {
        let all =
            ways.map { ($0.key.rawValue, NetworkReach(bridge: $0.value.bridge)) }
            + problems.map { ($0.key.rawValue, NetworkReach(problem: $0.value)) }
        return Dictionary(all) { $1 }
    }

    private func countBytes() {
        for (name, tap) in taps {
            let counters = ["rx", "tx"].compactMap {
                HostFacts.line(of: "/sys/class/net/\(name)/statistics/\($0)_bytes").flatMap { UInt64($0) }
            }
            // Its machine is gone.
            guard !counters.isEmpty else {
                taps[name] = nil
                continue
            }
            let (bytes, now) = (counters.reduce(0, +), ContinuousClock.now)
            if let last = tap.counted, bytes >= last.bytes {
                taps[name]?.bytesPerSecond = UInt64(Double(bytes - last.bytes) / ((now - last.at) / .seconds(1)))
            }
            taps[name]?.counted = (bytes, now)
        }
    }

    /// One VLAN as it leaves this host.
    package struct Lane: Hashable, Sendable, Codable {
        /// `the network office`, `the trunk VLAN 30`: the same on all nodes.
        package var name: String
        package var port: String
        package var tag: Int?
        /// Bytes.
        package var mtu: Int
        package init(name: String, port: String, tag: Int?, mtu: Int) {
            (self.name, self.port, self.tag, self.mtu) = (name, port, tag, mtu)
        }

        fileprivate static func name(of network: NetworkName) -> String { "the network \(network)" }
        fileprivate static func name(ofTrunk tag: Int, on uplink: String) -> String { "the trunk VLAN \(tag) of \(uplink)" }
    }

    /// - Returns: With why the other networks do not, by what their lanes would be called.
    package func lanes() async -> (lanes: [Lane], problems: [String: String]) {
        guard let look = await current(anew: true) else { return ([], [:]) }
        return (Self.lanes(in: look), Dictionary(uniqueKeysWithValues: look.problems.map { (Lane.name(of: $0.key), $0.value) }))
    }

    /// The lanes at the last inspection of the host.
    package var knownLanes: [Lane] { look.map(Self.lanes) ?? [] }

    /// Stores the result of the VLAN probes for the facts of this node.
    package func setUnreached(_ nodes: [String: [NodeName]]) { unreached = nodes }

    private static func lanes(in look: Look) -> [Lane] {
        var lanes: Set<Lane> = []
        for network in look.wishes.networks {
            guard let way = look.ways[network.name], let port = way.port, let uplink = network.uplink else { continue }
            let mtu = look.mtus[port] ?? 1_500
            lanes.insert(Lane(name: Lane.name(of: network.name), port: port, tag: way.tag, mtu: mtu))
            let named = look.wishes.networks.filter { $0.uplink == uplink }.compactMap(\.vlan)
            for tag in look.wishes.trunks[uplink, default: []].subtracting(named) {
                lanes.insert(Lane(name: Lane.name(ofTrunk: tag, on: uplink), port: port, tag: tag, mtu: mtu))
            }
        }
        return lanes.sorted { $0.name < $1.name }
    }

    // MARK: Machines

    /// Makes the tap of an adapter.
    ///
    /// - Parameter isPlugged: As of ``TapDevice/create(bridge:mac:user:isPlugged:)``.
    /// - Parameter tap: The tap to create, if it is not the one in use.
    package func makeTap(
        _ index: Int, of definition: VMDefinition, for user: MachineUser, isPlugged: Bool, tap: TapDevice? = nil
    ) async throws {
        let (adapter, tap) = (definition.interfaces[index], tap ?? definition.tap(index))
        taps[tap.name] = nil
        let way = try await way(for: adapter, of: definition.name, await adapter.network == nil ? nil : current())
        try await tap.create(
            bridge: way.bridge, mac: adapter.mac, user: user, isPlugged: isPlugged && adapter.network == nil,
            isMultiqueue: adapter.queues ?? 1 > 1)
        if isPlugged, adapter.network != nil { try await plug(index, of: definition, tap: tap) }
    }

    /// Plugs it in, or into what it is to be in by now. Safe to repeat, and cheap for one that is in its network.
    ///
    /// - Parameter isUrgent: Its guest stands still, so the host is taken for what it was at the last look.
    /// - Parameter tap: The tap to plug in, if it is not the one in use.
    package func plug(_ index: Int, of definition: VMDefinition, isUrgent: Bool = false, tap: TapDevice? = nil) async throws {
        let (adapter, tap) = (definition.interfaces[index], tap ?? definition.tap(index))
        guard let network = adapter.network else {
            // What it had as a port of a network goes only when it leaves that bridge.
            if taps.removeValue(forKey: tap.name) != nil { try await IPRoute.run([["ip", "link", "set", "dev", tap.name, "nomaster"]]) }
            return try await tap.plug(into: adapter.bridge)
        }
        let way = try await way(for: adapter, of: definition.name, isUrgent && look != nil ? look : await current())
        let (tagged, known) = (adapter.taggedVLANs, taps[tap.name])
        if known?.network == network, known?.way == way, known?.tagged == tagged,
            access("/sys/class/net/\(way.bridge)/brif/\(tap.name)", F_OK) == 0
        {
            return
        }
        try await tap.plug(into: way.bridge)
        if let vlan = way.vlan { try await IPRoute.run(NetworkPlan.steps(for: tap.name, in: vlan, tagged: tagged)) }
        taps[tap.name] = Tap(network: network, way: way, tagged: tagged)
    }

    /// Disconnects the taps of adapters that move to another network or bridge. If a destination is unavailable, all stay connected.
    package func unplugForMove(_ indices: [Int], of definition: VMDefinition) async throws {
        for adapter in indices.map({ definition.interfaces[$0] }) {
            let bridge = try await way(for: adapter, of: definition.name, await adapter.network == nil ? nil : current()).bridge
            guard access("/sys/class/net/\(bridge)/bridge", F_OK) == 0 else {
                throw APIError(.refused, "The bridge \(bridge) does not exist on \(node). Create it, or select another one.", node: node)
            }
        }
        for tap in indices.map({ definition.tap($0) }) {
            taps[tap.name] = nil
            try await IPRoute.run([["ip", "link", "set", "dev", tap.name, "nomaster"]])
        }
    }

    private func way(for adapter: VMInterface, of machine: VMName, _ look: Look?) async throws(APIError) -> NetworkPlan.Way {
        guard let network = adapter.network else { return NetworkPlan.Way(bridge: adapter.bridge) }
        func refusal(_ message: String) -> APIError { APIError(.refused, message, node: node) }
        guard let way = look?.ways[network] else {
            throw refusal(
                look?.problems[network].map { "The network \(network) is not available on \(node). \($0)" }
                    ?? "There is no network \(network). See: apus network list")
        }
        if adapter.vlans != nil, way.vlan == nil {
            throw refusal(
                "On \(node), the network \(network) uses the bridge \(way.bridge), which cannot provide additional VLANs to "
                    + "\(machine).")
        }
        let isLocal = look?.wishes.networks.first { $0.name == network }?.requiresSingleOwner ?? true
        if isLocal, await registry.state?.machines[machine]?.policy?.possibleOwners != [node] {
            throw refusal(
                "The network \(network) has no uplink, so only VMs that are restricted to one node can use it. "
                    + "Restrict \(machine) to \(node): apus vm set \(machine) owners=\(node)"
            )
        }
        return way
    }
}

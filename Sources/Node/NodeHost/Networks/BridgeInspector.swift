import ClusterModel
import Foundation
import Synchronization

/// Finds the bridges of this host that do not connect their VMs to a network.
package final class BridgeInspector: Sendable {
    /// What the kernel reports about one bridge.
    struct Bridge {
        struct Uplink {
            var name: String
            var hasCarrier: Bool
            var isForwarding: Bool
        }
        var isUp: Bool
        var uplinks: [Uplink]
    }

    /// The uplinks that each bridge had when it last had any.
    private let known = Mutex<[String: [String]]>([:])

    package init() {}

    /// The faults of the bridges; nil if there are none.
    package func faults(of bridges: [String]) -> [String: BridgeFault]? {
        faults(of: Dictionary(bridges.map { ($0, Self.read($0)) }) { $1 }) { access("/sys/class/net/\($0)", F_OK) == 0 }
    }

    /// - Parameter exists: Whether the host has an interface. The port of a container disappears with it, and was no uplink.
    func faults(of bridges: [String: Bridge], exists: (String) -> Bool) -> [String: BridgeFault]? {
        let former = known.withLock { known in
            known = known.filter { bridges[$0.key] != nil }
            for (name, bridge) in bridges where !bridge.uplinks.isEmpty { known[name] = bridge.uplinks.map(\.name).sorted() }
            return known
        }
        var faults: [String: BridgeFault] = [:]
        for (name, bridge) in bridges {
            let linked = bridge.uplinks.filter(\.hasCarrier)
            if !bridge.isUp {
                faults[name] = BridgeFault(.down)
            } else if bridge.uplinks.isEmpty {
                faults[name] = former[name]?.first(where: exists).map { BridgeFault(.detached, uplink: $0) } ?? BridgeFault(.noUplink)
            } else if !linked.isEmpty, !linked.contains(where: \.isForwarding) {
                faults[name] = BridgeFault(.blocked)
            }
        }
        return faults.isEmpty ? nil : faults
    }

    private static func read(_ name: String) -> Bridge {
        // Bit 0 of the flags is IFF_UP, and the port state 3 is BR_STATE_FORWARDING.
        let flags = HostFacts.line(of: "/sys/class/net/\(name)/flags").flatMap { Int($0.dropFirst(2), radix: 16) }
        let uplinks = HostFacts.uplinkPorts(of: name).map { port in
            Bridge.Uplink(
                name: port, hasCarrier: HostFacts.hasCarrier(port),
                isForwarding: HostFacts.line(of: "/sys/class/net/\(port)/brport/state") == "3")
        }
        return Bridge(isUp: flags.map { $0 & 1 == 1 } ?? false, uplinks: uplinks)
    }
}

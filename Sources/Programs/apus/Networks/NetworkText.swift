import ClusterAPI
import ClusterModel

enum NetworkText {
    private static let none = "The cluster has no networks. To add one, see: apus network add --help"

    static func networks(_ all: [NetworkStatus]) -> String {
        var table = Table("NETWORK", "UPLINK", "VLAN", "ISOLATED", "VMS", "NODES", "NOTE")
        for status in all {
            let (network, missing) = (
                status.network, status.nodes.filter { $0.value.bridge == nil || $0.value.isUnlinked }.keys.sorted()
            )
            let available = status.nodes.keys.filter { !missing.contains($0) }.sorted()
            let nodes =
                if missing.isEmpty {
                    "all"
                } else if available.isEmpty {
                    "none"
                } else if available.count <= missing.count {
                    "only \(available.joined(separator: ", "))"
                } else {
                    "all except \(missing.joined(separator: ", "))"
                }
            table.add(
                network.name.rawValue, network.uplink, network.vlan.map(String.init), network.isIsolated == true ? "yes" : nil,
                "\(status.machines.count)", nodes, network.note)
        }
        return table.text(none: none)
    }

    static func network(_ status: NetworkStatus) -> String {
        let network = status.network
        let facts = Table.list([
            ("Network", network.name.rawValue), ("Connection", network.place), ("Isolated", network.isIsolated == true ? "yes" : nil),
            ("Note", network.note),
            ("VMs", status.machines.isEmpty ? "none" : status.machines.map(\.rawValue).joined(separator: ", ")),
        ])
        return facts + "\n\n" + reach(status.nodes, of: "NODE")
    }

    /// - Parameter subject: What its keys are.
    static func reach(_ all: [String: NetworkReach], of subject: String) -> String {
        var table = Table(subject, "BRIDGE", "TRAFFIC", "PROBLEM")
        for (name, reach) in all.sorted(by: { $0.key < $1.key }) {
            table.add(
                name, reach.bridge, reach.bytesPerSecond.map { "\($0 * 8 / 1_000) kbit/s" },
                reach.problem ?? (reach.isUnlinked ? "The uplink is down." : nil))
        }
        return table.text(none: none)
    }
}

import Foundation

/// Explains how to connect VMs to the network of this host.
struct NetworkAdvice {
    /// The kernel's list of network interfaces. Tests replace it.
    var directory = "/sys/class/net"

    var text: String {
        // The bridges of Apus belong to VM networks, and those of container engines have no uplink.
        let bridge = entries("").first { entries($0).contains("bridge") && !$0.hasPrefix("apus-") && hasUplink($0) }
        if let bridge {
            return """
                To connect a VM to the network, use the bridge \(bridge) in its definition:
                  networks: [{ name: lan, bridge: \(bridge) }]
                """
        }
        let uplinks = entries("").filter { hasUplink($0) && !entries($0).contains { $0 == "bridge" || $0 == "wireless" } }
        let uplink = uplinks.count == 1 ? uplinks[0] : "INTERFACE"
        return """
            The host network was not changed. To connect VMs, create a VM network:
              apus network add lan --uplink \(uplink)
              apus node network --take \(uplink)    # only if the host has an address on it
            Then use it in the definition of a VM:
              networks: [{ name: lan, network: lan }]
            If DHCP, NetworkManager or systemd-networkd configures the interface, create a bridge in the host's configuration instead.
            """
    }

    /// Whether the interface is a network adapter or is stacked on one.
    private func hasUplink(_ name: String) -> Bool {
        entries(name).contains { $0 == "device" || $0.hasPrefix("lower_") && hasUplink(String($0.dropFirst("lower_".count))) }
    }

    /// Empty for an interface that has just been removed.
    private func entries(_ name: String) -> [String] {
        ((try? FileManager.default.contentsOfDirectory(atPath: "\(directory)/\(name)/")) ?? []).sorted()
    }
}

import ClusterModel

extension NetworkName: Described { public static var schema: Schema { .operatorName } }
extension VLANRange: Described { public static var schema: Schema { .text() } }
extension ClusterNetwork: Described {
    public static var notes: [String: Note] {
        [
            "uplink": "Uplink interface on each host. Absent for a network that is local to each node.",
            "vlan": "VLAN ID, 2 to 4094. Absent for untagged traffic.",
            "isIsolated": "If true, the guests in the network cannot communicate with each other.",
        ]
    }
}
extension NetworkReach: Described {
    public static var notes: [String: Note] {
        [
            "bridge": "Bridge that VMs connect to. Absent if there is a problem.",
            "isUnlinked": "True if the uplink currently has no link.",
            "lacksTrunks": "True if VMs have VLAN trunks on the uplink, but the bridge cannot provide them.",
            "bytesPerSecond": "Traffic that the node's VMs send and receive in the network.",
        ]
    }
}
extension NetworkStatus: Described {
    public static var notes: [String: Note] {
        ["machines": "VMs that have an adapter in the network.", "nodes": "Status of the network on each node, by node name."]
    }
}
extension HostNetworkRequest: Described {
    public static var notes: [String: Note] {
        [
            "take": "Uplink that Apus is allowed to add to a bridge although it has IP addresses of the host.",
            "isPlan": "If true, only preview the changes.",
        ]
    }
}
extension HostNetworkReport: Described {
    public static var notes: [String: Note] {
        ["steps": "Commands that were run, or that would be run.", "networks": "Status of the networks on the node after the changes."]
    }
}

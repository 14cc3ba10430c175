import ClusterModel
import ClusterRules
import Testing

/// Goal: a node makes what a network needs, uses what its host has, and touches nothing that the host depends on.
@Suite("What a host does for the networks")
struct NetworkPlanTests {
    private static let office = NetworkName(unchecked: "office")
    private static let plain = NetworkName(unchecked: "plain")
    private let wishes = NetworkWishes([
        ClusterNetwork(name: office, uplink: "bond0", vlan: 20), ClusterNetwork(name: plain, uplink: "bond0"),
    ])

    private static func interface(
        _ name: String = "bond0", _ kind: HostInterface.Kind = .adapter, in master: String? = nil,
        _ change: (inout HostInterface) -> Void = { _ in }
    ) -> HostInterface {
        var interface = HostInterface(name, kind, master: master)
        interface.mac = "02:00:00:00:00:01"
        change(&interface)
        return interface
    }
    private static let addressed = interface {
        $0.addresses = ["192.0.2.7/24"]
        $0.routes = [.init(isSix: false, destination: "default", options: ["via", "192.0.2.1"])]
    }
    private static let made = [
        interface(in: "apus-bond0") { ($0.vlans, $0.nativeVLAN) = ([1, 20], 1) }, interface("apus-bond0", .bridge(filtersVLANs: true)),
    ]
    private func lines(_ steps: [[String]]) -> [String] { steps.map { $0.joined(separator: " ") } }

    @Test("The host takes no part in IPv6 on a network without an uplink")
    func guestsOnly() {
        let local = NetworkWishes([ClusterNetwork(name: Self.office, uplink: nil)])
        let disable = "sysctl -qew net/ipv6/conf/apus-+office/accept_ra=0 net/ipv6/conf/apus-+office/disable_ipv6=1"
        #expect(lines(NetworkPlan(local, on: []).steps).dropFirst() == [disable, "ip link set dev apus-+office up"])
        var bridge = Self.interface("apus-+office", .bridge(filtersVLANs: false))
        (bridge.hasIPv6, bridge.addresses, bridge.hasDynamicAddress) = (true, ["2001:db8::1/64"], true)
        #expect(lines(NetworkPlan(local, on: [bridge]).steps) == [disable])
        bridge.hasIPv6 = false
        #expect(NetworkPlan(local, on: [bridge]).steps.isEmpty)
    }

    @Test(
        "Bond modes that break bridges are reported",
        arguments: [("balance-rr", true), ("balance-tlb", true), ("balance-alb", true), ("802.3ad", false), ("active-backup", false)])
    func bondMode(mode: String, isUnsuitable: Bool) {
        let plan = NetworkPlan(wishes, on: [Self.interface { $0.bondMode = mode }])
        #expect((plan.bondProblems["bond0"] != nil) == isUnsuitable)
        #expect(plan.ways.count == 2)
    }

    @Test("A VLAN interface takes its VLAN from trunks only if it is below the bridge")
    func hostVLANs() {
        let host =
            Self.made + [
                Self.interface("bond0.30", .vlan(parent: "bond0", id: 30)), Self.interface("own", .vlan(parent: "apus-bond0", id: 31)),
            ]
        #expect(NetworkPlan(wishes, on: host).hostVLANs == ["bond0": [30: "bond0.30"]])
    }

    @Test("A free uplink gets one bridge for all of its networks, and then nothing is left to do")
    func free() {
        let plan = NetworkPlan(wishes, on: [Self.interface()])
        #expect(
            lines(plan.steps) == [
                "ip link add name apus-bond0 type bridge mcast_snooping 0 vlan_filtering 1 vlan_default_pvid 0",
                "ip link set dev apus-bond0 up",
                "ip link set dev apus-bond0 address 02:00:00:00:00:01", "ip link set dev bond0 master apus-bond0",
                "bridge vlan add dev bond0 vid 1 pvid untagged", "bridge vlan add dev bond0 vid 20",
            ])
        #expect(plan.ways[Self.office] == .init(bridge: "apus-bond0", vlan: 20, port: "bond0", tag: 20))
        #expect(plan.ways[Self.plain] == .init(bridge: "apus-bond0", vlan: 1, port: "bond0"))
        let again = NetworkPlan(wishes, on: Self.made)
        #expect(again.steps.isEmpty && again.ways == plan.ways)
    }

    @Test("VLANs come and go with networks and trunks; a bridge goes when it has neither a network, a machine nor an address")
    func changes() {
        var other = NetworkWishes([ClusterNetwork(name: Self.office, uplink: "bond0", vlan: 21)])
        other.trunks = ["bond0": [22, 30, 31]]
        #expect(
            lines(NetworkPlan(other, on: Self.made).steps) == [
                "bridge vlan add dev bond0 vid 21-22", "bridge vlan add dev bond0 vid 30-31", "bridge vlan del dev bond0 vid 20",
            ])
        let none = NetworkWishes([])
        #expect(lines(NetworkPlan(none, on: Self.made).steps) == ["ip link delete dev apus-bond0"])
        #expect(NetworkPlan(none, on: Self.made + [Self.interface("ap1-0", .tap, in: "apus-bond0")]).steps.isEmpty)
        #expect(
            NetworkPlan(none, on: [Self.interface("apus-bond0", .bridge(filtersVLANs: true)) { $0.addresses = ["192.0.2.7/24"] }]).steps
                .isEmpty)
    }

    @Test(
        "What the host depends on is not touched, and the cure is named",
        arguments: [
            ([addressed], "--take bond0"), ([interface { $0.manager = .ifupdown }], "--take bond0"),
            ([interface(), interface("bond0.9", .vlan(parent: "bond0", id: 9)) { $0.addresses = ["192.0.2.7/24"] }], "--take bond0"),
            (
                [
                    interface(), interface("bond0.9", .vlan(parent: "bond0", id: 9), in: "br9"),
                    interface("br9", .bridge(filtersVLANs: false)) { $0.addresses = ["192.0.2.7/24"] },
                ], "--take bond0"
            ),
            ([interface { $0.hasDynamicAddress = true }], "DHCP"), ([interface { $0.manager = .networkd }], "systemd-networkd"),
            ([interface { $0.manager = .networkManager }], "NetworkManager"),
            ([interface(in: "team"), interface("team")], "member of team"),
            ([], "no interface bond0"),
        ] as [([HostInterface], String)])
    func untouched(host: [HostInterface], cure: String) {
        let plan = NetworkPlan(wishes, on: host)
        #expect(plan.steps.isEmpty && plan.ways.isEmpty && plan.problems[Self.office]?.contains(cure) == true, "\(plan.problems)")
    }

    @Test("By order the bridge gets addresses and routes, which the host has at every moment; and they go back")
    func taken() {
        #expect(
            lines(NetworkPlan(wishes, on: [Self.addressed], taken: ["bond0"]).steps).suffix(4) == [
                "bridge vlan add dev apus-bond0 vid 1 pvid untagged self", "ip address replace 192.0.2.7/24 dev apus-bond0",
                "ip address flush dev bond0 scope global", "ip -4 route replace default dev apus-bond0 via 192.0.2.1",
            ])
        #expect(
            lines(NetworkPlan.steps(restoring: Self.addressed, on: Self.made)) == [
                "ip address replace 192.0.2.7/24 dev bond0", "ip link delete dev apus-bond0",
                "ip -4 route replace default dev bond0 via 192.0.2.1",
            ])
    }

    @Test("A bridge that the host has for a VLAN is used, so machines change over without noticing")
    func bridgeOfOneVLAN() {
        let host = [
            Self.interface(), Self.interface("v20", .vlan(parent: "bond0", id: 20), in: "br20"),
            Self.interface("br20", .bridge(filtersVLANs: false)),
        ]
        let plan = NetworkPlan(NetworkWishes([wishes.networks[0]]), on: host)
        #expect(plan.steps.isEmpty && plan.ways[Self.office] == .init(bridge: "br20", port: "bond0", tag: 20))
        let loose = NetworkPlan(wishes, on: [Self.interface(), Self.interface("v20", .vlan(parent: "bond0", id: 20))])
        #expect(loose.problems[Self.office]?.contains("v20 receives the traffic") == true && loose.ways[Self.plain] != nil)
    }

    @Test("A bridge of the host that filters only gets the VLANs that it lacks; one that does not has what comes without a tag")
    func bridgeOfTheHost() {
        let aware = [
            Self.interface(in: "vmbr0") { ($0.vlans, $0.nativeVLAN) = ([5, 6], 5) }, Self.interface("vmbr0", .bridge(filtersVLANs: true)),
        ]
        let plan = NetworkPlan(wishes, on: aware)
        #expect(
            lines(plan.steps) == ["bridge vlan add dev bond0 vid 20"]
                && plan.ways[Self.plain] == .init(bridge: "vmbr0", vlan: 5, port: "bond0"))
        let simple = NetworkPlan(wishes, on: [Self.interface(in: "br0"), Self.interface("br0", .bridge(filtersVLANs: false))])
        #expect(
            simple.steps.isEmpty && simple.ways == [Self.plain: .init(bridge: "br0", port: "bond0")] && simple.problems[Self.office] != nil)
    }

    @Test("A tap is in its VLANs and in no other")
    func tap() {
        #expect(
            lines(NetworkPlan.steps(for: "t", in: 20, tagged: [20, 30, 31])) == [
                "bridge vlan del dev t vid 1-19", "bridge vlan del dev t vid 21-29", "bridge vlan del dev t vid 32-4094",
                "bridge vlan add dev t vid 20 pvid untagged", "bridge vlan add dev t vid 30-31",
            ])
    }

    @Test("Bridges of long names have names that Linux takes, and that differ")
    func names() {
        let names = ["enp129s0f0np0", "enp129s0f1np1", "eth0"].map(NetworkPlan.bridge)
        #expect(Set(names).count == 3 && names.allSatisfy { ClusterNetwork.isInterface($0) && NetworkPlan.isOwn($0) })
    }
}

import ClusterRules
import Foundation
import NodeHost
import TestSupport
import Testing

@Suite("What is read of a host's interfaces")
struct HostInterfaceTests {
    /// As iproute2 6.1 writes it, without what is not read.
    private let links = """
        [{"ifindex":2,"ifname":"eth0","flags":["UP"],"mtu":9000,"master":"vmbr0","address":"02:00:00:00:00:01",
          "linkinfo":{"info_slave_kind":"bridge"},"addr_info":[]},
         {"ifindex":3,"ifname":"vmbr0","flags":["UP"],"mtu":9000,"linkinfo":{"info_kind":"bridge","info_data":{"vlan_filtering":1}},
          "addr_info":[{"local":"192.0.2.7","prefixlen":24,"scope":"global"},{"local":"fe80::1","prefixlen":64,"scope":"link"}]},
         {"ifindex":4,"link":"eth1","ifname":"v20","flags":[],"mtu":1500,"linkinfo":{"info_kind":"vlan","info_data":{"id":20}},
          "addr_info":[{"local":"198.51.100.7","prefixlen":24,"scope":"global","dynamic":true}]},
         {"ifindex":5,"ifname":"eth1","flags":[],"mtu":1500,"addr_info":[]}]
        """

    @Test("Kinds, addresses, routes and VLANs, and who else sets them up")
    func read() throws {
        let root = TemporaryPath("host", in: "/tmp")
        let files = [
            "etc/network/interfaces": "iface eth0 inet manual\r\n# iface eth0 inet dhcp\n",
            "etc/network/interfaces.d/lan": "iface  vmbr0\tinet static\n",
            "run/systemd/netif/links/2": "ADMIN_STATE=unmanaged\n",
            "run/systemd/netif/links/4": "NETWORK_FILE=/etc/systemd/network/20.network\n",
            "run/NetworkManager/devices/5": "[device]\nmanaged=true\n",
        ]
        for (path, text) in files {
            let file = URL(filePath: root.path + "/" + path)
            try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
            try Data(text.utf8).write(to: file)
        }
        let vlans = #"[{"ifname":"eth0","vlans":[{"vlan":1,"flags":["PVID","Egress Untagged"]},{"vlan":30,"vlanEnd":32}]}]"#
        let routes =
            #"[{"dst":"default","gateway":"192.0.2.1","dev":"vmbr0","flags":["onlink"]},{"dst":"192.0.2.0/24","dev":"vmbr0","protocol":"kernel"}]"#
        let host = try IPRoute.interfaces(links: links, vlans: vlans, routes: (routes, ""), managers: NetworkManagers(root: root.path))
        #expect(host.map(\.kind) == [.adapter, .bridge(filtersVLANs: true), .vlan(parent: "eth1", id: 20), .adapter])
        #expect(host.map(\.manager) == [nil, .ifupdown, .networkd, .networkManager])
        #expect(host[0].vlans == [1, 30, 31, 32] && host[0].nativeVLAN == 1 && host[0].master == "vmbr0" && host[0].mtu == 9_000)
        #expect(host[1].addresses == ["192.0.2.7/24"] && !host[1].hasDynamicAddress && host[2].hasDynamicAddress && !host[2].isUp)
        #expect(host[1].routes == [.init(isSix: false, destination: "default", options: ["via", "192.0.2.1", "onlink"])])
    }
}

import ClusterAPI
import NodeHost
import Testing

@Suite("Host devices")
struct HostDeviceTests {
    @Test("Only an empty local disk is unused")
    func usage() throws {
        func device(_ name: String, _ fields: String = "", type: String = "disk") -> String {
            #"{"name": "\#(name)", "path": "/dev/\#(name)", "type": "\#(type)", "size": 4096\#(fields.isEmpty ? "" : ", " + fields)}"#
        }
        let root = device("sda1", #""children": [\#(device("vg-root", #""mountpoints": ["/srv", "/"]"#, type: "lvm"))]"#, type: "part")
        let devices = [
            device("sda", #""children": [\#(root)]"#), device("sdb", #""mountpoints": [null], "fstype": null, "ro": false"#), device("sdc"),
            device("sdd", #""wwn": "0x6001""#), device("sde", #""tran": "iscsi""#), device("sdf", #""fstype": "zfs_member""#),
            device("sdg", #""pttype": "gpt""#), device("sdh", #""rm": true"#), device("sr0", type: "rom"), device("zram0"),
        ]
        let disks = try BlockDeviceList.disks(
            in: #"{"blockdevices": [\#(devices.joined(separator: ","))]}"#, volumePaths: ["/dev/sdc"], clusterDisks: ["naa.6001"])
        #expect(
            disks.map(\.usage) == [
                "System disk", nil, "Used by Apus", "Used by Apus", "SAN LUN", "Contains data (zfs_member)", "Contains partitions",
                "Removable",
            ])
    }

    @Test("A failed batch of ip commands is one sentence about the failed step")
    func failure() {
        let input = "link add name apus-eth0 type bridge vlan_filtering 1\nlink set dev eth0 master apus-eth0\nlink set dev eth0 up\n"
        func text(_ errors: String) -> String { IPRoute.failure(of: ["ip", "-batch", "-"], input: input, errors: errors) }
        #expect(
            text("RTNETLINK answers: Operation not supported\nCommand failed -:1\n")
                .hasPrefix("Cannot create the bridge apus-eth0: Operation not supported. Use a kernel with VLAN filtering"))
        #expect(text("Error: Device is busy.\nCommand failed -:2\n") == "Cannot add eth0 to the bridge apus-eth0: Device is busy.")
        #expect(text("RTNETLINK answers: No such device\nCommand failed -:3\n") == "Cannot configure the interface eth0: No such device.")
        #expect(text("") == "The command ip failed: no reason given.")
    }
}

import ClusterModel
import Foundation
import Testing

@testable import NodeHost

@Suite("The scan of PCI and USB devices")
struct DeviceScannerTests {
    @Test("Functions and USB devices have their identity, name and file")
    func attributes() throws {
        let tree = try DeviceTree()
        let path = try tree.addPCI("0000:01:00.0", group: 12)
        let bars = "0x00000000fe000000 0x00000000fe0fffff 0x0000000000040200\n0x0000000000000000 0x0000000000000000 0x0000000000000000"
        try tree.write(["resource": bars, "boot_vga": "1"], in: path)
        try tree.write(["run/udev/data/+pci:0000:01:00.0": "I:1\nE:ID_VENDOR_FROM_DATABASE=Intel\nE:ID_MODEL_FROM_DATABASE=82574L"])
        let stick = try tree.addUSB("1-2.3", number: 17, serial: "A1")
        try tree.write(["product": "Stick\u{1b}[2J", "1-2.3:1.0/bInterfaceClass": "08"], in: stick)
        try tree.link("sys/bus/usb/devices/1-2.3:1.0", to: stick + "/1-2.3:1.0")
        try tree.addUSB("usb1", number: 1, serial: "0000:00:14.0")
        let findings = try tree.scan()
        #expect(
            findings.map(\.device) == [
                HostDevice(
                    kind: .pci, address: "0000:01:00.0", identity: DeviceIdentity(vendor: 0x8086, product: 0x10d3, classCode: 0x020000),
                    name: "Intel 82574L", driver: "native", iommuGroup: 12, isBootDisplay: true),
                HostDevice(
                    kind: .usb, address: "1-2.3", identity: DeviceIdentity(vendor: 0x46f4, product: 1, classCode: 0), name: "Stick[2J",
                    serial: "A1"),
            ])
        #expect(findings.map(\.file) == [tree.root + "/dev/vfio/12", tree.root + "/dev/bus/usb/001/017"])
        #expect(findings.map(\.memoryBytes) == [1 << 20, 0])
    }

    @Test("Every use of a disk is found, also behind USB, NVMe multipath and Fibre Channel")
    func disks() throws {
        let tree = try DeviceTree()
        let pci = try (1...9).map { try tree.addPCI("0000:0\($0):00.0", group: $0) }
        let stick = try tree.addUSB("1-1", number: 2, serial: "A", below: pci[0])
        let virtual = "sys/devices/virtual"
        try tree.add("block", at: stick + "/1-1:1.0/host0/block/sda", ["dev": "8:0"])
        try tree.add("block", at: stick + "/1-1:1.0/host0/block/sda/sda1", ["dev": "8:1"])
        try tree.add("block", at: pci[1] + "/virtio0/block/vda", ["dev": "254:0"])
        try tree.add("block", at: pci[2] + "/host1/block/sdb", ["dev": "8:16", "holders/dm-0": ""])
        try tree.add("block", at: pci[3] + "/host2/block/sdc", ["dev": "8:32", "device/wwid": "naa.6001"])
        try tree.add("block", at: pci[4] + "/host3/block/sdd", ["dev": "8:48"])
        try tree.add("block", at: pci[5] + "/nvme/nvme0/nvme0c0n1")
        try tree.add("block", at: virtual + "/nvme-subsystem/nvme-subsys0/nvme0n1", ["dev": "259:0"])
        try tree.link(virtual + "/nvme-subsystem/nvme-subsys0/nvme0", to: pci[5] + "/nvme/nvme0")
        try tree.add("fc_host", at: pci[6] + "/host4/fc_host/host4", ["port_name": "0x100000109b1c"])
        try tree.write([virtual + "/nvme-fabrics/ctl/nvme1/address": "traddr=nn-0x20:pn-0x21,host_traddr=nn-0x22:pn-0x100000109b1c"])
        try tree.add("block", at: virtual + "/nvme-subsystem/nvme-subsys1/nvme1n1", ["dev": "259:1", "wwid": "eui.01"])
        try tree.link(virtual + "/nvme-subsystem/nvme-subsys1/nvme1", to: virtual + "/nvme-fabrics/ctl/nvme1")
        try tree.add("block", at: pci[7] + "/host5/block/sde", ["dev": "8:64"])
        try tree.link(pci[8] + "/virtfn0", to: pci[7])
        try tree.write([
            "proc/self/mountinfo": "25 1 8:1 / / rw - ext4 /dev/sda1 rw\n26 25 259:0 / /srv rw - xfs /dev/nvme0n1 rw",
            "proc/swaps": "Filename\tType\tSize\n/dev/vda   partition\t1024", "dev/sdd": "",
        ])
        try tree.link("dev/disk/by-id/local", to: "dev/sdd")
        var configuration = DeviceConfiguration(on: DeviceTree.node)
        (configuration.clusterDisks, configuration.volumePaths) = (["naa.6001", "eui.01"], ["/dev/disk/by-id/local"])
        #expect(
            try tree.scan(configuration).map { $0.device.hostUses.joined(separator: "; ") } == [
                "sda1 is mounted on /", "vda is swap space", "sdb is part of dm-0", "sdc is a disk of the cluster",
                "sdd is a disk of the cluster", "nvme0n1 is mounted on /srv", "nvme1n1 is a disk of the cluster", "",
                "0000:09:00.0 has enabled virtual functions", "sda1 is mounted on /",
            ])
        try tree.remove("proc/self/mountinfo")
        #expect(try tree.scan()[7].device.hostUses == ["/proc/self/mountinfo cannot be read"])
    }

    @Test("A watchdog belongs to the host")
    func watchdog() throws {
        let tree = try DeviceTree()
        try tree.add("watchdog", at: tree.addPCI("0000:00:03.0", group: 3) + "/watchdog/watchdog0")
        #expect(try tree.scan().map(\.device.hostUses) == [["watchdog0 is a watchdog of the host"]])
    }

    @Test("Every use of an interface is found")
    func interfaces() throws {
        let tree = try DeviceTree()
        // The loopback interface of the test host has an address.
        let paths = try ["ptest0", "ptest1", "ptest2", "lo", "ptest4"].enumerated().map { index, name in
            let path = try tree.addPCI("0000:0\(index):00.0", group: index) + "/net/\(name)"
            try tree.add("net", at: path)
            return path
        }
        try tree.link(paths[0] + "/master", to: "sys/devices/virtual/net/bond0")
        try tree.link(paths[1] + "/upper_ptest1.5", to: "sys/devices/virtual/net/ptest1.5")
        var configuration = DeviceConfiguration(on: DeviceTree.node)
        configuration.uplinks = ["ptest2"]
        #expect(
            try tree.scan(configuration).map(\.device.hostUses) == [
                ["ptest0 is part of bond0"], ["ptest1 is part of ptest1.5"], ["ptest2 is the uplink of a VM network"],
                ["lo has an IP address"], [],
            ])
    }
}

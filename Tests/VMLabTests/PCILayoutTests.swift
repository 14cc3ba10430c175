import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: new VMs work with the bridge layout, and no VM changes its layout unless you ask for it.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .timeLimit(.minutes(30)))
struct PCILayoutTests {
    @Test("Edits, clones and replicas keep the layout")
    func inheritance() async throws {
        try await TwoSites.run { sites in
            for (number, requested) in [(1, nil), (2, PCITopology.rootPorts)] {
                let guest = try await sites.guest(number, starts: false) { $0.pciLayout = requested }
                var edited = try await sites.hq.client().machine(guest.name).machine.definition
                (edited.pciLayout, edited.vcpus) = (nil, 2)
                _ = try await sites.hq.client().changeMachine(guest.name, ChangeMachineRequest(definition: edited, basis: nil))
                try await sites.hq.apus("vm clone \(guest.name) clone\(number)")
                try await guest.replicate()
                for (site, name) in [(sites.hq, guest.name), (sites.hq, VMName(unchecked: "clone\(number)")), (sites.dr, guest.name)] {
                    let layout = try await site.client().machine(name).machine.definition.pciLayout
                    #expect(layout == (requested == nil ? .bridge : nil), "\(name) at \(site.name)")
                }
            }
        }
    }

    @Test("A guest boots, hot-plugs and migrates with the host's QEMU")
    func hostRelease() async throws { try await TwoSites.run(hq: 2, quota: nil) { try await hotPlug($0) } }

    @Test("A guest boots, hot-plugs and migrates with QEMU 10 of Debian 13")
    func debian13() async throws {
        try await TwoSites.run(hq: 2, quota: nil, system: LabTools.find().system(of: "trixie")) { try await hotPlug($0) }
    }

    private func hotPlug(_ sites: TwoSites) async throws {
        for (number, firmware) in [(1, Firmware.bios), (2, .uefi)] {
            let guest = try await sites.guest(number, type: .linux, firmware: firmware)
            let console = GuestMachine(sites.hq.stage, number: number)
            func expectDevices(_ count: Int, on node: NodeName) async throws {
                var found = ""
                _ = try await eventually(within: 120) {
                    found = try await console.run("ls /sys/block /sys/class/net | grep -cE '^(vd.|eth.)$'", on: node)
                    return found == "\(count)"
                }
                try #require(found == "\(count)", "\(firmware)")
            }
            let additions = (2..<16).map { "disk.d\($0)=1MiB" } + (1..<8).map { "network.net\($0)=br0" }
            try await sites.hq.apus("vm set \(guest.name) \(additions.joined(separator: " "))")
            let source = try #require(guest.node(at: sites.hq)).name
            let destination = source == ClusterStage.n1 ? ClusterStage.n2 : ClusterStage.n1
            try await expectDevices(24, on: source)
            try await sites.hq.apus("vm migrate \(guest.name) --to \(destination)")
            try await sites.hq.apus("vm set \(guest.name) disk.d15=none network.net0=none network.net7=none")
            try await expectDevices(21, on: destination)
            try await guest.waitForWrites(at: sites.hq)
            _ = try await sites.hq.client().stopMachine(guest.name, force: true)
        }
    }
}

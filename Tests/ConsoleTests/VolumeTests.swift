import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// The dialogs for volumes. They need a lab with Ceph or a share.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct VolumeTests {
    @Test("A local volume is added, grown, drained to Ceph and removed", .timeLimit(.minutes(10)))
    func lifeCycle() async throws {
        try await ConsoleStage.withCluster(nodes: 1, storage: .ceph, volume: nil) { stage, browser in
            try await add(stage, browser)
            try await change(stage, browser)
        }
    }

    @Test("A volume on NFS is added and grown, and the console explains the missing fence", .timeLimit(.minutes(10)))
    func nfs() async throws {
        try await ConsoleStage.withCluster(nodes: 2, storage: .nfs, volume: nil) { stage, browser in
            try await addNFS(stage, browser)
            try await browser.click(.link, "Grow…")
            try await browser.write("96M", into: "New size")
            try await browser.click(.button, "Grow")
            try await browser.see("96 MiB used", within: .seconds(60))
            try await browser.picture("nfs-storage")

            _ = try await stage.idleMachines(1)
            try await stage.open("")
            try await browser.see("idle1 would not fail over", within: .seconds(90))
            try await browser.see("watchdog")
            try await browser.picture("nfs-protection")
            try await stage.open("fencing")
            try await browser.see("NFS has no reservations.")
            try await browser.picture("nfs-fencing")
        }
    }

    private func addNFS(_ stage: ConsoleStage, _ browser: Browser) async throws {
        try await stage.visit("add-nfs-volume")
        try await browser.see("The cluster has no share for volumes.")
        try await browser.picture("nfs-no-share")
        try await browser.click(.link, "Mount an NFS share…")
        let fields: KeyValuePairs = ["Name": LabShare.name.rawValue, "Server": LabNetwork.sanAddress, "Export path": "/volumes"]
        for (name, text) in fields { try await browser.write(text, into: name) }
        try await browser.picture("nfs-share")
        try await browser.click(.button, "Mount share")
        try await browser.see("Share \(LabShare.name) was saved.", within: .seconds(60))
        try await browser.see("Add NFS volume…", within: .seconds(60))
        try await browser.click(.link, "Add NFS volume…")
        try await browser.write("64M", into: "Size")
        try await browser.write("data", into: "Volume name")
        try await browser.picture("nfs-volume")
        try await browser.click(.button, "Add volume")
        try await browser.see("Volume data was added.", within: .seconds(60))
        try await browser.click(.link, "Close")
        try await browser.click(.link, "data")
        try await browser.see("NFS file \(LabShare.name.mountPoint)/apus-volumes/data.img")
    }

    private func add(_ stage: ConsoleStage, _ browser: Browser) async throws {
        try await stage.visit("add-volume")
        try await browser.click(.link, "Add local volume…")
        try await browser.write(stage.lab.localVolumePath("data"), into: "Path")
        try await browser.write("64M", into: "Size")
        try await browser.write("data", into: "Volume name")
        try await browser.click(.button, "Add volume")
        try await browser.see("Volume data was added.", within: .seconds(60))
        _ = try await stage.idleMachines(1)

        let ceph = try stage.lab.ceph()
        try await stage.open("add-ceph-volume")
        let fields: KeyValuePairs = [
            "Monitors": ceph.monitors.joined(separator: " "), "Key": "mistyped", "Pool": ceph.pool, "Image": "ceph1", "Size": "1",
            "Volume name": "ceph1",
        ]
        for (name, text) in fields { try await browser.write(text, into: name) }
        try await browser.click(.button, "Add volume")
        try await browser.see("Invalid Ceph key.")
        #expect(try await browser.barriers(pictures: ".extents").isEmpty)
        try await browser.write(ceph.key, into: "Key")
        try await browser.click(.button, "Add volume")
        try await browser.see("Volume ceph1 was added.", within: .seconds(60))
        try await browser.click(.link, "Close")
        try await browser.click(.link, "ceph1")
        try await browser.see("Ceph image apus/ceph1")
        try await stage.open("storage/data")
    }

    private func change(_ stage: ConsoleStage, _ browser: Browser) async throws {
        try await browser.click(.link, "Grow…")
        try await browser.write("96M", into: "New size")
        try await browser.click(.button, "Grow")
        try await browser.see("96 MiB used", within: .seconds(60))
        try await browser.click(.link, "Drain…")
        try await browser.choose("ceph1", from: "Destination")
        try await browser.click(.button, "Drain")
        try await browser.see("It accepts no new VMs", within: .seconds(60))
        let client = try stage.client("n1")
        let destination = try await client.disks().first { $0.backend?.kind == .ceph }?.id
        #expect(try await eventually(within: 60) { try await client.machines().first?.machine.ownershipSlot.disk == destination })
        try await browser.picture("volumes")
        try await browser.click(.button, "Remove volume…")
        try await browser.click(.button, "Remove")
        try await browser.see("1 volume: ", within: .seconds(60))
    }
}

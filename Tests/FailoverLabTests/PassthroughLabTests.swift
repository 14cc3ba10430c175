import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: a device has one VM at a time, and such a VM moves only by a restart. Each node has one device of each mapping.
///
/// The devices are simulated. `Lab/hosts/passthrough.sh` tests VFIO and usbfs.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct PassthroughLabTests {
    private let gpu = DeviceMappingName(unchecked: "gpu")
    private let key = DeviceMappingName(unchecked: "key")
    private let nvme = DeviceMappingName(unchecked: "nvme")
    private let gpuFile = "dev/vfio/1"
    private let keyFile = "dev/bus/usb/001/002"

    @Test("VMs compete for devices, keep them over a service restart, and move by a drain or a failover", .timeLimit(.minutes(12)))
    func lifecycle() async throws {
        try await ClusterStage.run(nodes: 2, hasWitness: true) { stage in
            try await GuestMachine.prepare(stage)
            for node in stage.lab.nodes { try await node.installDevices() }
            for (name, address) in [(gpu, "0000:01:00.0"), (key, "serial:KEY1"), (nvme, "0000:03:00")] {
                try await map(name, to: address, stage)
            }
            let refusal = await #expect(throws: APIError.self) { try await map(DeviceMappingName("system"), to: "0000:04:00.0", stage) }
            #expect(refusal?.message.contains("sda is mounted on /") == true, "\(String(describing: refusal))")
            let report = try await stage.shell.run("apus validate --tests hypervisor/passthrough --yes || test $? = 1")
            #expect(report.contains("VMs with devices of mapping nvme do not fail over") && !report.contains("remapping, so"), "\(report)")

            let first = try await create(1, pci: gpu, usb: key, stage)
            let (second, third) = (try await create(2, pci: gpu, stage), try await create(3, pci: gpu, stage))
            try await compete(first, second, third)
            try await refuseMemoryTransfers(of: first)
            try await restartService(of: first, competitor: third)
            try await unplugUSB(from: first)
            try await drain(first, blocker: second)
            try await failOver(first, withAdapter: third)
        }
    }

    private func compete(_ first: GuestMachine, _ second: GuestMachine, _ third: GuestMachine) async throws {
        let status = try await first.client().startMachine(first.name)
        #expect(
            status.devices == [AssignedDevice(mapping: gpu, address: "0000:01:00.0"), AssignedDevice(mapping: key, address: "serial:KEY1")])
        try await first.awaitRecords(beyond: 0)
        try await requireOwner(of: [gpuFile, keyFile], is: first)
        #expect(try await second.client().startMachine(second.name).owner == n2)
        try await first.stage.shell.refuse("apus vm start \(third.name)", with: "n1 has no free device of mapping gpu")
    }

    private func refuseMemoryTransfers(of guest: GuestMachine) async throws {
        let name = guest.name
        for command in ["migrate \(name) --to n2", "save \(name)", "snapshot create \(name) s1 --memory"] {
            try await guest.stage.shell.refuse("apus vm \(command)", with: "uses PCI or USB passthrough")
        }
        try await guest.stage.shell.run("apus vm snapshot create \(name) s1")
    }

    private func restartService(of guest: GuestMachine, competitor: GuestMachine) async throws {
        let (stage, qemu, known) = (guest.stage, try guest.processes(on: n1), try await guest.stage.lastEvent(at: n2))
        try await stage.node(n1).restartService(with: SIGKILL)
        try await stage.settle()
        try await requireRunning(guest, on: n1)
        try await stage.shell.refuse("apus vm start \(competitor.name)", with: "n1 has no free device of mapping gpu")
        #expect(try guest.processes(on: n1) == qemu)
        try await requireOwner(of: [gpuFile, keyFile], is: guest)
        #expect(try await !guest.client().events(after: known).contains { $0.sentence.contains("USB") })
    }

    private func unplugUSB(from guest: GuestMachine) async throws {
        let (stage, known) = (guest.stage, try await guest.stage.lastEvent(at: n1))
        let root = "cd \(LabNode.deviceRoot); "
        try await stage.shell.run(root + "mv sys/bus/usb/devices/1-2 unplugged; rm \(keyFile)")
        _ = try await stage.event(at: n1, after: known, "the removal") { $0.sentence.contains("USB device of \(guest.name) was unplugged") }
        #expect(try await guest.client().machine(guest.name).devices?.map(\.isPresent) == [true, false])

        // QEMU opens the new file as the VM's user, and only then finds that it is no USB device.
        let newFile = "dev/bus/usb/001/003"
        try await stage.shell.run(
            root + "echo 3 >sys/devices/usb1/1-2/devnum; mv unplugged sys/bus/usb/devices/1-2; install -m 600 /dev/null \(newFile)")
        _ = try await stage.event(at: n1, after: known, "the attempt to attach") {
            $0.sentence.contains("failed to open host usb device \(LabNode.deviceRoot)/\(newFile)")
        }
        try await requireOwner(of: [newFile], is: guest)

        try await stage.shell.run("apus vm set \(guest.name) usbDevices=none")
        #expect(try await guest.client().machine(guest.name).devices?.map(\.mapping) == [gpu])
        try await requireOwner(of: [newFile], is: nil, stage)
        // A hot-add that QEMU rejects is rolled back.
        try await stage.shell.refuse("apus vm set \(guest.name) usbDevices=key", with: "failed to open host usb device")
        let status = try await guest.client().machine(guest.name)
        #expect(status.devices?.map(\.mapping) == [gpu] && !status.machine.definition.hostDevices.contains(key))
        try await requireOwner(of: [newFile], is: nil, stage)
    }

    /// The VM stays off while the device of n2 is in use, and restarts there when it is free.
    private func drain(_ guest: GuestMachine, blocker: GuestMachine) async throws {
        let shell = guest.stage.shell
        try await shell.refuse("apus node pause n1 --drain", with: "\(guest.name) stays off")
        try await shell.run("apus node pause n1 --drain --restart-vms")
        try await requireOwner(of: [gpuFile], is: nil, guest.stage)
        #expect(try guest.processes(on: n1).isEmpty && guest.processes(on: n2).isEmpty)
        try await shell.run("apus node resume n1")
        try await requireRunning(guest, on: n1)
        try await guest.awaitRecords(beyond: guest.lastRecord())

        try await shell.run("apus vm stop \(blocker.name) --force; apus node pause n1 --drain --restart-vms")
        try await requireRunning(guest, on: n2)
        try await shell.run("apus node resume n1")
    }

    /// Reservations release the VM with the GPU, but not the one with the storage adapter.
    private func failOver(_ guest: GuestMachine, withAdapter other: GuestMachine) async throws {
        let stage = guest.stage
        try await stage.shell.run("apus vm set \(other.name) pciDevices=nvme; apus vm start \(other.name) --on n2")
        try await requireRunning(guest, on: n2)
        let known = try await stage.lastEvent(at: n1)
        try await stage.powerOff([n2])
        try await requireRunning(guest, on: n1)
        _ = try await stage.event(at: n1, after: known, "the wait for a power fence") {
            $0.sentence.contains("only after it is powered off or reset: \(other.name)")
        }
        #expect(try other.processes(on: n1).isEmpty)
        try await stage.shell.run("apus node confirm-off n2")
        try await requireRunning(other, on: n1)
    }

    // MARK: Helpers

    private func map(_ name: DeviceMappingName, to address: String, _ stage: ClusterStage) async throws {
        let entries = stage.nodes.map { DeviceEntry(node: $0, address: address) }
        let mapping = DeviceMapping(name: name, kind: try #require(DeviceKind(address: address)), entries: entries)
        _ = try await stage.client(of: n1).waiting(.seconds(60)).call(Endpoints.setDeviceMapping, body: mapping)
    }

    private func create(
        _ number: Int, pci: DeviceMappingName, usb: DeviceMappingName? = nil, _ stage: ClusterStage
    ) async throws -> GuestMachine {
        var guest = GuestMachine(stage, number: number, isThin: true, memoryMiB: 64)
        guest.change = { ($0.pciDevices, $0.usbDevices, $0.usb) = ([pci], usb.map { [$0] }, true) }
        try await guest.create()
        return guest
    }

    private func requireRunning(_ guest: GuestMachine, on node: NodeName, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        try await guest.waitForStatus(from: node, within: 120, sourceLocation: sourceLocation) { $0.state == .running && $0.owner == node }
    }

    private func requireOwner(of files: [String], is guest: GuestMachine, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let qemu = try #require(try guest.processes(on: n1).first)
        try await requireOwner(of: files, is: qemu, guest.stage, sourceLocation: sourceLocation)
    }

    /// Requires that device files of n1 belong to the user of a QEMU process, or to root without one.
    private func requireOwner(
        of files: [String], is qemu: Int32?, _ stage: ClusterStage, sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        let user = try await stage.shell.run(qemu.map { "awk '/^Uid/ { print $2 }' /proc/\($0)/status" } ?? "echo 0")
        try #require((user == "0\n") == (qemu == nil))
        var owners = ""
        try await requireEventually(within: 30, every: 300, "\(files): \(owners)", sourceLocation: sourceLocation) {
            owners = try await stage.shell.run("cd \(LabNode.deviceRoot); stat -c %u \(files.joined(separator: " ")) | uniq")
            return owners == user
        }
    }
}

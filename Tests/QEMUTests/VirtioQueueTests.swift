import ClusterModel
import Foundation
import Logging
import QMP
import Testing

@testable import QEMU
@testable import VMProcess

@Suite("The sizes of virtio queues", .serialized, .timeLimit(.minutes(2)))
struct VirtioQueueTests {
    @Test("A VM has enlarged queues only on the versions that enlarge them, or with a device that has such a queue")
    func detection() async throws {
        let bed = try await TestBed()
        let (definition, folder) = (Sample.definition(disks: 0), bed.machineFolder("web1"))
        var line = try QEMUCommandLine(definition, layout: .generationID, on: Sample.settings(for: definition, folder: folder.path))
        line.arguments += [
            "-device", "virtio-net-pci,rx_queue_size=1024,romfile=,addr=0x18", "-device", "pcie-root-port,id=spare,chassis=200,addr=0x19",
        ]
        let process = try await MachineProcess.start(line, folder: folder, user: bed.user)
        defer { kill(process.processID, SIGKILL) }
        let monitor = try await QMPClient.connect(to: folder.controlSocket, within: .seconds(30), logger: Logger(label: "test"))
        let qemu = monitor.greeting.version
        let version = "\(qemu.major).\(qemu.minor).\(qemu.micro)"
        #expect(try await monitor.hasEnlargedQueues() == VirtioQueues.areEnlarged(byQEMU: version))
        _ = try TestMonitor(folder.eventSocket).execute(
            "device_add", ["driver": "virtio-scsi-pci", "bus": "spare", "virtqueue_size": 1_024])
        #expect(try await monitor.hasEnlargedQueues() != VirtioQueues.areRejected(byQEMU: version))
        await monitor.close()
    }

    @Test(arguments: [("7.2.22", false), ("10.0.12", false), ("10.0.13", true), ("11.0.3", false), ("11.0.4", true), ("11.1.4", false)])
    func versions(version: String, enlarges: Bool) { #expect(VirtioQueues.areEnlarged(byQEMU: version) == enlarges) }
}

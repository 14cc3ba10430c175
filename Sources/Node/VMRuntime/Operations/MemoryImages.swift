import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Foundation
import Logging
import MachineRules
import MigrationRules
import NodeContext
import NodeHost
import NodeStorage
import QEMU
import QMP
import VMMigration
import VMProcess

/// Transfers the memory of a guest between QEMU and a volume. QEMU treats the transfer as a migration through a local socket.
enum MemoryImages {
    /// Stops the guest and writes its memory to a new extent, which is freed again unless the caller commits the image.
    ///
    /// After a success, the guest is stopped and its disks are flushed and inactive. After a failure, it continues.
    /// - Parameter whileStopped: Runs after the guest has stopped, while its disks are still active.
    static func capture(
        _ vm: isolated some PowerHandle, _ local: LocalMachine, whileStopped: () async throws -> Void = {}
    ) async throws -> MemoryImage {
        let extent = try await vm.entryForPowerChange().nextMemoryExtent
        let capacity = MemoryImage.capacity(memoryMiB: local.machine.definition.memoryMiB)
        let machine = try await allocate(vm, extent, byteCount: capacity)
        try vm.update { $0.machine = machine }
        try await vm.followDefinition()
        await TPMTransfer.settleTPM(vm, local)
        let target = try await vm.storage.bytes(of: machine.extents(of: extent))
        // A failed migration can leave a paused guest in a state from which QEMU sends nothing.
        if try await local.monitor.execute(.queryStatus).status == .postMigrate { try await GuestControl.continueGuest(vm, local) }
        do {
            return try await transferring(vm, "Saving memory", of: local.touchedBytes) { progress in
                try await local.pause()
                try await local.requireSavableDevices()
                let savedAt = vm.clock.wallTime
                let hasEnlargedQueues = await local.poller.readQueues()
                try await whileStopped()
                guard let stream = try await vm.yielding({ () async throws in try await write(local, to: target, progress) }) else {
                    throw vm.error(.refused, "\(vm.name) was powered off while its memory was being saved.")
                }
                await vm.tools.departures.pausePoint.wait(at: "memory-written")
                let acceleration = local.process.acceleration
                var image = MemoryImage(
                    extent: extent, byteCount: stream.byteCount, checksum: stream.checksum, savedAt: savedAt,
                    hardware: local.machine.definition.hardware, layout: local.process.layout.rawValue, acceleration: acceleration,
                    cpuVendor: acceleration == .kvm ? vm.host.cpu.vendor : nil)
                image.hotAdded = local.machine.definition.hotAdded
                if hasEnlargedQueues, await vm.registry.state?.hasLevel(ClusterState.outcomeLevel) == true {
                    image.hasEnlargedQueues = true
                }
                return image
            }
        } catch {
            do {
                try await toItsEnd {
                    guard await vm.local === local else { return }
                    _ = try await outcome(of: local)
                    try await GuestControl.continueGuest(vm, local)
                }
            } catch { vm.log("failed to resume a guest after a failed save, will retry later", error) }
            throw error
        }
    }

    /// Loads an image into a QEMU that waits for a migration, and verifies it. The guest remains stopped.
    static func load(_ vm: isolated some VMHandle, _ image: MemoryImage, into local: LocalMachine) async throws {
        let source = try await vm.storage.bytes(of: local.machine.extents(of: image.extent))
        let isLoaded: Void? = try await transferring(vm, "Loading memory", of: image.byteCount) { progress in
            try await vm.yielding { () async throws in
                try await local.monitor.execute(.migrateIncoming(at: "unix:" + socket(of: local)))
                try await StoredStream(byteCount: image.byteCount, checksum: image.checksum)
                    .send(from: source, to: socket(of: local)) { progress.advance(to: $0) }
                let end = ContinuousClock.now + .seconds(60)
                while try await local.arrival() != .received {
                    guard ContinuousClock.now < end else { throw APIError(.timeout, "QEMU did not load the memory within 60 s.") }
                    try await Task.sleep(for: .milliseconds(10))
                }
            }
        }
        guard isLoaded != nil else { throw vm.error(.refused, "\(vm.name) was powered off while its memory was being loaded.") }
    }

    /// Frees the extents that no memory image or disk uses any more.
    static func freeUnused(_ vm: isolated some VMHandle) async {
        guard let entry = await vm.logEntry, entry.machine.moves == nil, entry.withoutLooseRoom != entry.machine else { return }
        do {
            if let machine = try await vm.allocator.change(.tidy(machine: vm.name)).machine { try vm.update { $0.machine = machine } }
        } catch { vm.log("failed to free unused extents, will retry later", error, .info) }
    }

    private static func allocate(_ vm: isolated some VMHandle, _ extent: String, byteCount: UInt64) async throws -> VirtualMachine {
        let failure = "Failed to allocate space for the memory of \(vm.name). The guest is not affected."
        do throws(APIError) {
            if let machine = try await vm.allocator.change(.extend(machine: vm.name, disks: [extent: byteCount])).machine { return machine }
        } catch { throw vm.error(error.code, "\(failure) \(error.message) See: apus disk list") }
        throw vm.error(.failed, failure)
    }

    private static func transferring<Value>(
        _ vm: isolated some VMHandle, _ title: String, of byteCount: UInt64, _ body: (DiskProgress) async throws -> Value
    ) async throws -> Value {
        let progress = DiskProgress()
        progress.begin(total: byteCount)
        vm.copies.memory = MemoryTransfer(title: title, progress: progress)
        defer { if vm.copies.memory?.progress === progress { vm.copies.memory = nil } }
        return try await body(progress)
    }

    private static func write(_ local: LocalMachine, to target: StoredBytes, _ progress: DiskProgress) async throws -> StoredStream {
        // Earlier migrations leave settings behind that need a QEMU at the other end.
        let unwanted: [QMPMigrationCapability] = [
            .returnPath, .pauseBeforeSwitchover, .multifd, .postcopyRAM, .postcopyPreempt, .dirtyBitmaps, .xbzrle, .autoConverge,
        ]
        try await local.monitor.execute(.migrateSetCapabilities(Dictionary(uniqueKeysWithValues: unwanted.map { ($0, false) })))
        try await local.monitor.execute(
            .migrateSetParameters(QMPMigrationParameters(maxBandwidthBytesPerSecond: 1 << 40, tlsCredentials: "")))
        let stream = try await StoredStream.receive(
            at: socket(of: local), from: local.process.user.userID, into: target, progress: { progress.advance(to: $0) },
            connect: { _ = try await local.monitor.execute(.migrate(to: "unix:" + socket(of: local))) })
        let result = try await outcome(of: local)
        guard result.status == .completed else {
            throw APIError(.failed, "QEMU failed to save the memory: \(result.errorText ?? "check the QEMU log").")
        }
        return stream
    }

    /// Waits until QEMU has ended a transfer whose socket is closed.
    private static func outcome(of local: LocalMachine) async throws -> QMPMigrationInfo {
        let end = ContinuousClock.now + .seconds(30)
        while true {
            let info = try await local.monitor.execute(.queryMigrate)
            if info.status.isFinal || info.status == .notStarted, try await local.condition() != .switchingOver { return info }
            guard ContinuousClock.now < end else { throw APIError(.timeout, "QEMU did not end the memory transfer within 30 s.") }
            try await Task.sleep(for: .milliseconds(10))
        }
    }

    private static func socket(of local: LocalMachine) -> String { local.process.folder.file("saved.sock") }
}

/// A transfer between a guest's memory and a volume. Nothing may resume the guest during it.
struct MemoryTransfer {
    var title: String
    var progress: DiskProgress

    var note: String { "\(title): \(Int((progress.fraction ?? 0) * 100))%." }
}

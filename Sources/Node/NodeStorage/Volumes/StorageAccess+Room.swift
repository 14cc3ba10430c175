import ClusterAPI
import ClusterModel
import ClusterRules
import DataPath
import DiskImages
import Foundation
import Logging
import NodeContext
import QEMU
import SharedDisks

/// Room for machines. Only the coordinator gives and takes it; a machine's owner writes what is in it.
extension StorageAccess {
    /// Gives a machine room and an ownership slot: first in the cluster's configuration, then on the disk.
    ///
    /// - Returns: The machine, incomplete: what was on the disk before is still there.
    func allocate(_ request: AllocationRequest, in registry: any MachineRegistry) async throws -> VirtualMachine {
        var payloads = request.definition.disks.map {
            let byteCount = $0.isThin == true ? request.thinRoom?[$0.name] ?? ThinRoom.first(for: $0.byteCount) : $0.byteCount
            return RoomRequest(name: VirtualMachine.extentName(request.definition.name, $0.name), byteCount: byteCount)
        }
        if request.definition.firmware == .uefi {
            let name = VirtualMachine.extentName(request.definition.name, VirtualMachine.firmwareVariablesName)
            payloads.append(RoomRequest(name: name, byteCount: UEFIFirmware().variablesByteCount))
        }
        return try await untilNotTaken { [payloads] in
            let volume = try await volume(labelled: request.volume, in: registry)
            let encryption = try await encryption(for: request, on: volume.disk.id, in: registry)
            let definition = request.definition.matching(encryption)
            let header = DiskLocation(extents: [], encryption: encryption).headerByteCount
            let requests = payloads.map { RoomRequest(name: $0.name, byteCount: header + $0.byteCount) }
            // Space is tracked by UUID, so a deleted VM with the same UUID would share blocks with the new VM.
            if let state = await registry.state, state.deletedMachine(withID: definition.id) != nil {
                if let obstacle = state.deletedVMObstacle(toUsing: definition.id) { throw APIError(.refused, obstacle, node: name) }
                // Its purge was interrupted.
                try await discard(definition.id, in: registry)
            }
            // A VM that replaces a purged one gets the same space, which limits fragmentation.
            await registry.awaitRelease(of: registry.state?.leasesOfFreedSpace(on: volume.disk.id) ?? [], within: .seconds(1))
            do {
                let allocation = Allocation(requests, on: volume, for: definition.id)
                let allotment = try await reclaiming(for: allocation, in: registry) {
                    try await volume.allot(requests, to: definition.id, owner: request.owner) {
                        try await admit(allocation, in: registry)
                    } commit: { allotment in
                        try await registry.add(
                            Self.machine(definition, encryption, allotment), allotment.record,
                            requiresUniqueIPAddresses: request.requiresUniqueIPAddresses == true)
                    }
                }
                let thick = zip(definition.disks, allotment.extents).filter { $0.0.isThin != true }.map(\.1.extent)
                do { try await createDiskFiles(for: thick, on: volume) } catch {
                    throw IncompleteAllotment(allotment: allotment, cause: error)
                }
                return Self.machine(definition, encryption, allotment)
            } catch let failure as IncompleteAllotment {
                do { try await release(Self.machine(definition, encryption, failure.allotment), in: registry) } catch {
                    logger.error("failed to free allocated space", metadata: ["vm": "\(definition.name)", "error": "\(error)"])
                }
                throw failure.cause
            }
        }
    }

    /// The format of a new VM; nil if it is not encrypted.
    private func encryption(
        for request: AllocationRequest, on volume: DiskID, in registry: any MachineRegistry
    ) async throws -> VMEncryption? {
        let state = try await registry.loadedState(on: name)
        if let given = request.encryption { return given }
        do { return try state.encryption(forNew: request.definition, on: volume, nonce: UUID()) } catch {
            throw APIError(.refused, "Cannot encrypt \(request.definition.name). \(error)", node: name)
        }
    }

    /// Looks for another volume, or another place, when the cluster gave the room to somebody else meanwhile.
    func untilNotTaken<Result>(_ body: () async throws -> Result) async throws -> Result {
        for _ in 1..<5 { do { return try await body() } catch is RoomWasTaken {} }
        return try await body()
    }

    private static func machine(_ definition: VMDefinition, _ encryption: VMEncryption?, _ allotment: Allotment) -> VirtualMachine {
        let extents = allotment.extents.map(\.extent)
        let disks = zip(definition.disks.map(\.name), extents)
        var machine = VirtualMachine(
            definition: definition, extents: Dictionary(disks) { first, _ in first },
            firmwareVariables: definition.firmware == .uefi ? extents.last : nil, ownershipSlot: allotment.slot, isIncomplete: true)
        machine.encryption = encryption
        return machine
    }

    /// - Parameter label: nil for the one with the most room.
    package func volume(labelled label: String?, in registry: any MachineRegistry) async throws -> ClusterSharedVolume {
        let state = await registry.state
        let (known, labels) = (state?.disks ?? [:], state?.volumes ?? [:])
        let surveys: [(link: PathConnection.Link, isStalled: Bool)]
        if let id = labels.first(where: { $0.value == label })?.key {
            let link = try await connection(of: id).surveyAgain(wanted: [id])
            surveys = [(link, false)]
        } else {
            // Only an error message needs the disks that are not volumes of the cluster.
            surveys = try await surveyAllPaths(wanted: label == nil && !labels.isEmpty ? Set(labels.keys) : nil) { link in
                link.volumes.contains { id, volume in
                    if let label { return volume.label == label }
                    return labels.isEmpty || labels[id] != nil && known[id]?.isDraining != true
                }
            }
        }
        let statuses = surveys.flatMap(\.link.inventory.statuses)
        var own: Set<DiskID> = []
        for status in statuses where await isOwnVolume(status, in: state) { own.insert(status.id) }
        let volumes = surveys.flatMap(\.link.volumes.values).filter { own.contains($0.disk.id) }
        let others = statuses.filter { !own.contains($0.id) }
        if let label {
            guard let volume = volumes.first(where: { $0.label == label }) else {
                if let other = others.first(where: { $0.content.volume == label }), let advice = other.takeOverAdvice {
                    throw APIError(.refused, "This cluster cannot store data on \(label). \(advice)", node: name)
                }
                if labels.values.contains(label) { throw noAccess(to: "the volume \(label)", seenThrough: surveys.map(\.link)) }
                let known = volumes.map(\.label).sorted().joined(separator: ", ")
                throw APIError(.notFound, "There is no volume \(label). Available volumes: \(known.isEmpty ? "none" : known).", node: name)
            }
            guard known[volume.disk.id]?.isDraining != true else {
                throw APIError(
                    .refused, "Volume \(label) is being drained. Choose another volume, or run: apus disk resume \(label)", node: name)
            }
            return volume
        }
        let draining = Set(known.filter { $0.value.isDraining }.keys)
        let hasOtherPaths = connections.count > 1 && !labels.isEmpty
        func best(_ links: [PathConnection.Link]) -> DiskID? {
            Self.roomiest(links.flatMap(\.inventory.statuses), among: own.subtracting(draining))
        }
        let id = best(surveys.filter { !$0.isStalled }.map(\.link)) ?? best(surveys.map(\.link))
        guard let volume = volumes.first(where: { $0.disk.id == id }) else {
            if let lost = others.first(where: { labels[$0.id] != nil && $0.owner != nil }), let advice = lost.takeOverAdvice {
                throw APIError(.refused, "The cluster has no volume that accepts new data. \(advice)", node: name)
            }
            if !draining.isSuperset(of: labels.keys) || labels.isEmpty && surveys.contains(where: \.link.inventory.hasSlowDisks) {
                throw noAccess(to: "a volume that accepts new data", seenThrough: surveys.map(\.link))
            }
            guard draining.isEmpty else {
                throw APIError(
                    .refused,
                    "All volumes are being drained. Add one with `apus disk init DISK --label LABEL` or "
                        + "`apus disk add local PATH --label LABEL`, or run `apus disk resume VOLUME`.",
                    node: name)
            }
            throw APIError(
                .refused,
                "The cluster has no volume yet. Add a local volume with `apus disk add local PATH --label LABEL`, or a Ceph "
                    + "volume with `apus disk add ceph POOL/IMAGE --label LABEL`. On a SAN, list the shared disks "
                    + "with `apus disk list`, then run: apus disk init DISK --label NAME"
                    + others.compactMap(\.takeOverAdvice).prefix(3).map { "\n" + $0 }.joined(),
                node: name)
        }
        if hasOtherPaths { try await waitForWriteAccess(onPathsOf: [volume.disk.id]) }
        return volume
    }

    /// The volume with the most free space.
    package static func roomiest(_ disks: [SharedDiskStatus], among candidates: Set<DiskID>) -> DiskID? {
        disks.filter { $0.freeByteCount != nil && candidates.contains($0.id) }
            .max { ($0.freeByteCount ?? 0, $1.id) < ($1.freeByteCount ?? 0, $0.id) }?.id
    }

    /// Takes back what a machine has, and nothing that another one has by now. Safe to repeat.
    func release(_ machine: VirtualMachine, in registry: any MachineRegistry) async throws {
        let extents = Dictionary(grouping: machine.namedExtents, by: \.extent.disk)
        for disk in Set(extents.keys).union([machine.ownershipSlot.disk]).sorted() {
            // The space on a volume that was taken over belongs to its new owner.
            guard try await connectedDisk(disk)?.foreignOwner() == nil else { continue }
            try await volume(disk).takeBack(extents[disk] ?? [], machine.ownershipSlot, of: machine.definition.id) {
                try await registry.use(of: disk, besides: machine.definition.id)
            }
        }
    }

    /// Opens extents as they are stored. It is internal, because the data of a VM must pass ``content(of:byteCount:through:)``.
    ///
    /// The space is not reused while the result or a copy of it exists, so do not keep it after the operation.
    ///
    /// - Parameter byteCount: nil for all that the extents have.
    func rawBytes(of extents: [Extent], byteCount: UInt64? = nil) async throws -> StoredBytes {
        guard let export = DataPathExport(extents, byteCount: byteCount) else {
            throw APIError(.failed, "The extents are on different shared disks.", node: name)
        }
        // The flush after a large copy can take much longer than a query.
        var disk = try await volume(export.disk, covering: extents).disk.patient
        disk.transport = ExtentTransport(base: disk.transport, handle: try await leases.open(extents))
        return StoredBytes(disk: disk, export: export)
    }

    /// Durably copies extents as they are stored. Encrypted data keeps its LUKS header, so the copy needs no key.
    package func copyRaw(_ source: [Extent], to target: [Extent], progress: @escaping @Sendable (UInt64) -> Void) async throws {
        try await rawBytes(of: target).copy(rawBytes(of: source), isBlank: false, progress: progress)
    }

    /// Reads from an extent of a VM that is migrating to this node, without the log entry of a lease.
    ///
    /// The result is valid only if this node then becomes the owner through that migration, during which the extent cannot move.
    package func readWithoutLease(_ extent: Extent, at offset: UInt64, count: Int) async throws -> [UInt8] {
        guard offset + UInt64(count) <= extent.byteCount else { throw APIError(.failed, "The read exceeds the extent.", node: name) }
        return try await volume(extent.disk, covering: [extent]).disk.read(byteOffset: extent.byteOffset + offset, count: count)
    }

    /// Flushes the write caches of volumes.
    package func flush(_ disks: [DiskID]) async throws { for disk in disks { try await volume(disk).disk.patient.synchronize() } }

    /// Opens an image of the library. The data stays readable if the image is removed or moved afterward.
    package func bytes(
        of image: LibraryImage, named imageName: ImageName, byteCount: UInt64? = nil, in registry: any MachineRegistry
    ) async throws -> StoredBytes {
        let bytes = try await rawBytes(of: [image.extent], byteCount: byteCount)
        // Another object may have received the same extent before the lease began.
        if let state = await registry.state, state.images?[imageName] != image {
            throw APIError(.refused, "The image \(imageName) was removed or moved to another volume. See: apus image list", node: name)
        }
        return bytes
    }
}

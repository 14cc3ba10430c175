import ClusterModel
import ClusterRules
import Executors
import NodeContext
import SharedDisks

/// Discards freed space under a lease, so that the space has no new user until the I/O has ended (decisions 0059 and 0097).
extension StorageAccess {
    /// The size of one command. An allocation waits for one command at most.
    private static let discardStepByteCount: UInt64 = 128 << 20

    /// Performs the next step of returning the freed space of a volume. Only the coordinator calls it.
    ///
    /// - Parameter mayContinue: Whether this node is still the coordinator.
    /// - Returns: false if there is nothing to do now.
    func discardFreedSpace(on id: DiskID, in registry: any MachineRegistry, while mayContinue: @Sendable () -> Bool) async throws -> Bool {
        guard let state = await registry.state, !state.discardableExtents(on: id).isEmpty else { return false }
        // A survey finds a volume that has grown.
        _ = try await findDisk(id)
        let volume = try await volume(id)
        let free = try await volume.freeExtents(besides: VolumeUse(extents: [], slots: []))
        switch state.nextDiscardStep(on: id, free: free) {
        case nil: return false
        case .skip(let extents): try await registry.endDiscard(of: extents)
        case .discard(let extent):
            guard allocationCounts[id] == nil, activeDiscards.insert(id).inserted else { return false }
            defer {
                activeDiscards.remove(id)
                discardEnds.signal()
            }
            do { try await discard(extent, in: registry, while: mayContinue) } catch is RoomWasTaken { return false }
        }
        return true
    }

    private func discard(_ extent: Extent, in registry: any MachineRegistry, while mayContinue: @Sendable () -> Bool) async throws {
        var disk = try await volume(extent.disk, covering: [extent]).disk.patient
        disk.transport = ExtentTransport(base: disk.transport, handle: try await leases.reserve(extent, isDiscard: true))
        var position = extent.byteOffset
        var failure: (any Error)?
        do {
            while extent.byteRange.contains(position), allocationCounts[extent.disk] == nil, mayContinue(),
                await registry.state?.isDiscardPending(for: extent) == true
            {
                // Aligned steps let Ceph delete whole objects.
                let end = min((position / Self.discardStepByteCount + 1) * Self.discardStepByteCount, extent.byteRange.upperBound)
                try await disk.zero(byteOffset: position, count: end - position)
                position = end
            }
        } catch { failure = error }
        if position > extent.byteOffset { try await registry.endDiscard(of: [Extent(disk: extent.disk, extent.byteOffset..<position)]) }
        // Without the lease, the space could be allocated and freed again before the log records this progress.
        withExtendedLifetime(disk) {}
        if let failure { throw failure }
    }

    /// Runs an allocation after this node has stopped discarding on the volume, so that all free space is available to it.
    ///
    /// - Parameter body: Its argument is false if the discard has not ended in time.
    func suspendingDiscards<Result>(
        on disk: DiskID, in registry: any MachineRegistry, _ body: (_ isSuspended: Bool) async throws -> Result
    ) async throws -> Result {
        allocationCounts[disk, default: 0] += 1
        defer { allocationCounts[disk] = allocationCounts[disk].flatMap { $0 > 1 ? $0 - 1 : nil } }
        let deadline = ContinuousClock.now + .seconds(20)
        await discardEnds.wait(within: deadline - .now) { !activeDiscards.contains(disk) }
        let own = await registry.state?.discardLeases(on: disk).filter { $0.node == registry.nodeID } ?? []
        let remaining = await registry.awaitRelease(of: own, within: deadline - .now)
        return try await body(remaining.isEmpty && !activeDiscards.contains(disk))
    }

    /// Stops returning the space of a volume that is about to be removed or formatted, and waits briefly for the I/O in progress.
    package func cancelDiscards(on disk: DiskID, in registry: any MachineRegistry) async throws {
        if let pending = await registry.state?.pendingDiscards?.filter({ $0.disk == disk }), !pending.isEmpty {
            try await registry.endDiscard(of: pending)
        }
        await registry.awaitRelease(of: registry.state?.discardLeases(on: disk) ?? [], within: .seconds(20))
    }
}

extension MachineRegistry {
    fileprivate func endDiscard(of extents: [Extent]) async throws {
        try await settle(.changeLeases(change: .endDiscard(extents: extents)), requestedBy: nil) {
            extents.excluding($0.pendingDiscards ?? []) == extents.merged
        }
    }
}

import ClusterModel
import Executors
import Foundation
import SCSI

extension ClusterSharedVolume {
    /// For one record: a guest may stand still meanwhile, and a write without an answer is cleared up by whoever reads the record next.
    public static let recordPatience = Duration.seconds(5)

    /// Reads who owns the machine of a slot, from the disk.
    ///
    /// - Returns: Nil when the slot is free.
    /// - Throws: ``VolumeError/recordUnreadable(_:_:)`` when neither copy can be trusted: that is never the same as free.
    public func readOwnership(_ slot: OwnershipSlot) async throws(VolumeError) -> OwnershipRecord? {
        switch try await copies(slot).meaning {
        case .owned(let record): return record
        case .free: return nil
        case .unreadable(let why): throw .recordUnreadable(slot, why)
        }
    }

    /// A slot that no machine has, what is in it, and the last epoch that was used there.
    ///
    /// - Parameter given: Slots that machines have by the configuration. A record of this very machine outside of them is what an
    ///   interrupted creation or deletion left.
    func freeSlot(
        for vmID: UUID, besides given: Set<Int>
    ) async throws(VolumeError) -> (slot: OwnershipSlot, copies: OwnershipCopies, lastEpoch: UInt64) {
        let slots = try await usedCopies(skipping: given)
        for (index, copies) in slots {
            guard case .owned(let record) = copies.meaning, record.vmID == vmID else { continue }
            let slot = OwnershipSlot(disk: disk.id, index: index)
            guard !given.contains(index) else { throw .alreadyOwned(vmID, slot) }
            return (slot, copies, record.epoch)
        }
        for (index, copies) in slots where !given.contains(index) {
            guard case .free(let epoch) = copies.meaning else { continue }
            return (OwnershipSlot(disk: disk.id, index: index), copies, epoch)
        }
        throw .noFreeSlot(volume: label)
    }

    /// Coordinator only: stores the record of a VM that moves here from another volume. The record keeps its epoch.
    ///
    /// - Parameters:
    ///   - record: The current ownership record.
    ///   - use: Reads the slots that the configuration has allocated.
    ///   - commit: Records the slot in the configuration. If the write after it fails, the owner of the VM restores the record.
    public func adopt(
        _ record: OwnershipRecord, besides use: @Sendable () async throws -> VolumeUse,
        commit: @Sendable (OwnershipSlot) async throws -> Void
    ) async throws {
        try await gate.run { () async throws in
            let allocated = try await use().slots
            for (index, copies) in try await self.allCopies().enumerated() where !allocated.contains(index) {
                // The epoch of a slot must only rise.
                guard case .free(let epoch) = copies.meaning, epoch < record.epoch else { continue }
                let slot = OwnershipSlot(disk: self.disk.id, index: index)
                try await commit(slot)
                return try await self.put(.owned(record), copies: copies, in: slot, within: DiskPatience.change)
            }
            throw VolumeError.noFreeSlot(volume: self.label)
        }
    }

    /// The machine whose record is in a slot; nil when it is free, or cannot be read.
    func owner(of slot: OwnershipSlot) async throws(VolumeError) -> UUID? {
        if case .owned(let record) = try await copies(slot).meaning { record.vmID } else { nil }
    }

    /// Frees a slot. Its epoch keeps rising, so that a late write of the previous owner is detected. The caller must hold the gate.
    func clearAlone(_ slot: OwnershipSlot) async throws(VolumeError) {
        let copies = try await copies(slot)
        switch copies.meaning {
        case .free: return
        case .owned(let record): try await put(.released(epoch: record.epoch + 1), copies: copies, in: slot, within: DiskPatience.change)
        case .unreadable(let why): throw .recordUnreadable(slot, why)
        }
    }

    /// Changes the record of a machine; the caller is its owner.
    ///
    /// Refused unless the slot belongs to the same machine and the epoch is higher than the one on the disk.
    /// - Throws: ``OwnershipWriteError/notWritten(_:)`` when the old record certainly stands; ``OwnershipWriteError/unknown(_:)`` when
    ///   the write may still arrive. That is harmless: the log was written first, and the owner updates a record that is behind.
    public func writeOwnership(
        _ slot: OwnershipSlot, _ record: OwnershipRecord, within limit: Duration = recordPatience
    ) async throws(OwnershipWriteError) {
        let deadline = ContinuousClock.now.advanced(by: limit)
        let copies: OwnershipCopies
        do throws(VolumeError) { copies = try await self.copies(slot, within: limit) } catch { throw .notWritten(error.description) }
        guard case .owned(let current) = copies.meaning else {
            throw .notWritten(VolumeError.notOwned(slot).description)
        }
        guard current.vmID == record.vmID else { throw .notWritten("the slot belongs to VM \(current.vmID).") }
        guard record.epoch > current.epoch else {
            throw .notWritten("the disk already has epoch \(current.epoch) of \(current.owner), which is not lower than \(record.epoch).")
        }
        try await write(.owned(record), copies: copies, in: slot, within: deadline - .now)
    }

    /// Writes the record that the configuration gives for a machine whose slot has none of it: a late write of another one undid it, or two
    /// machines had one slot and the other is gone.
    ///
    /// - Returns: Nil when it is written; else the epoch that it has to exceed.
    public func restore(
        _ record: OwnershipRecord, in slot: OwnershipSlot, within limit: Duration = recordPatience
    ) async throws(VolumeError) -> UInt64? {
        try await gate.run { () throws(VolumeError) in
            let copies = try await self.copies(slot)
            let last: UInt64
            switch copies.meaning {
            case .free(let epoch): last = epoch
            case .owned(let other): last = other.epoch
            case .unreadable(let why): throw .recordUnreadable(slot, why)
            }
            guard record.epoch > last else { return last }
            try await self.put(.owned(record), copies: copies, in: slot, within: limit)
            return nil
        }
    }

    // MARK: Slots

    func put(
        _ copy: OwnershipCopy, copies: OwnershipCopies, in slot: OwnershipSlot, within limit: Duration
    ) async throws(VolumeError) {
        do throws(OwnershipWriteError) {
            try await write(copy, copies: copies, in: slot, within: limit)
        } catch { throw .writeFailed(slot, error) }
    }

    /// One block, once.
    private func write(
        _ copy: OwnershipCopy, copies: OwnershipCopies, in slot: OwnershipSlot, within limit: Duration
    ) async throws(OwnershipWriteError) {
        guard slotsBeingWritten.insert(slot.index).inserted else { throw .notWritten("another write of this record is in progress.") }
        defer { slotsBeingWritten.remove(slot.index) }
        let offset = VolumeLayout.ownershipOffset(slot: slot.index, copy: copies.next)
        do throws(SharedDiskError) {
            try await disk.writeOnce(
                byteOffset: offset, block: disk.block(copy.encoded(volume: id, slot: slot.index)), within: limit)
        } catch {
            guard error.outcome == .unknown else { throw .notWritten(error.description) }
            throw .unknown(error.description)
        }
    }

    private func copies(_ slot: OwnershipSlot, within limit: Duration? = nil) async throws(VolumeError) -> OwnershipCopies {
        guard slot.disk == disk.id else { throw .wrongDisk(slot, volume: label) }
        guard (0..<VolumeLayout.ownershipSlotCount).contains(slot.index) else { throw .noSuchSlot(slot) }
        var disk = disk
        disk.commandLimit = limit ?? disk.commandLimit
        do throws(SharedDiskError) {
            let bytes = try await disk.read(
                byteOffset: VolumeLayout.ownershipOffset(slot: slot.index, copy: 0), count: Int(VolumeLayout.stride) * 2)
            return OwnershipCopies(parsing: bytes[...], volume: id, slot: slot.index)
        } catch { throw .disk(error) }
    }

    /// Reads the groups of slots that can have a free slot or an abandoned record. All slots together are 8 MiB.
    ///
    /// A VM gets the first free slot, so no record follows a whole group of slots that were never used.
    private func usedCopies(skipping given: Set<Int>) async throws(VolumeError) -> [(index: Int, copies: OwnershipCopies)] {
        let groupSize = 16
        var slots: [(index: Int, copies: OwnershipCopies)] = []
        for start in stride(from: 0, to: VolumeLayout.ownershipSlotCount, by: groupSize) {
            let indices = start..<start + groupSize
            if indices.allSatisfy(given.contains) { continue }
            let group = try await allCopies(in: indices)
            slots += zip(indices, group).map { (index: $0, copies: $1) }
            if !indices.contains(where: given.contains), group.allSatisfy({ $0.meaning == .free(lastEpoch: 0) }) { break }
        }
        return slots
    }

    func allCopies(in slots: Range<Int> = 0..<VolumeLayout.ownershipSlotCount) async throws(VolumeError) -> [OwnershipCopies] {
        let size = Int(VolumeLayout.stride) * 2
        do throws(SharedDiskError) {
            let bytes = try await disk.read(
                byteOffset: VolumeLayout.ownershipOffset(slot: slots.lowerBound, copy: 0), count: slots.count * size)
            return slots.enumerated().map { OwnershipCopies(parsing: bytes[$0 * size..<($0 + 1) * size], volume: id, slot: $1) }
        } catch { throw .disk(error) }
    }
}

extension OwnershipCopies {
    /// Needs two strides of bytes.
    init(parsing bytes: ArraySlice<UInt8>, volume: UUID, slot: Int) {
        let stride = Int(VolumeLayout.stride)
        copies = [bytes.prefix(stride), bytes.dropFirst(stride)].map { OwnershipCopy(parsing: $0, volume: volume, slot: slot) }
    }
}

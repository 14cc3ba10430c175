extension PartitionTable {
    /// Whether this is the table of a Cluster Shared Volume: its metadata partition is where it has to be, and every entry is one that
    /// we could have written. Anything else is somebody else's table, whatever types its entries claim.
    var isClusterSharedVolume: Bool {
        let block = UInt64(blockByteCount)
        let metadata = VolumeLayout.metadataOffset / block...(VolumeLayout.metadataOffset + VolumeLayout.metadataByteCount) / block - 1
        return partitions.contains {
            $0.type == VolumeLayout.metadataType && $0.firstBlock == metadata.lowerBound && $0.lastBlock == metadata.upperBound
        }
            && partitions.allSatisfy {
                $0.slot < Self.largeEntryCount && $0.firstBlock >= firstUsableBlock && $0.lastBlock <= lastUsableBlock
            }
    }

    /// Whether this is the table of a witness disk: its one partition is where it has to be.
    var isWitness: Bool {
        guard partitions.count == 1, let only = partitions.first, only.type == WitnessLayout.partitionType else { return false }
        let block = UInt64(blockByteCount)
        return only.firstBlock == WitnessLayout.partitionOffset / block
            && only.lastBlock + 1 >= (WitnessLayout.slotOffset + 2 * WitnessLayout.smallestSlot) / block
    }
}

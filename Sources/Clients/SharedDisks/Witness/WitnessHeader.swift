import Foundation
import SCSI

/// What a witness says about itself. Two slots; the valid one with the higher sequence counts.
struct WitnessHeader: Hashable, Sendable {
    static let version: UInt32 = 1
    private static let magic = Array("APUSWIT1".utf8)

    /// The disk is no witness while it is being prepared.
    var state: VolumeHeader.State
    /// Rises with every write.
    var sequence: UInt64
    var cluster: UUID
    var clusterName: String
    /// Of one configuration slot, its header included.
    var slotByteCount: UInt64
    /// Drawn at random when the witness was initialised: ``VoteTable/witnessID``.
    var number: UInt64

    func encoded() -> [UInt8] {
        var bytes = Self.magic
        bytes.append(bigEndian: Self.version)
        bytes.append(bigEndian: state.rawValue)
        bytes.append(bigEndian: sequence)
        bytes += cluster.bytes
        bytes.append(bigEndian: slotByteCount)
        bytes.append(bigEndian: number)
        bytes.append(text: clusterName, limit: VolumeHeader.clusterLimit)
        return bytes.sealed()
    }
}

extension WitnessHeader {
    init(parsing slot: ArraySlice<UInt8>, diskByteCount: UInt64) throws(MalformedData) {
        let reader = ByteReader(slot.prefix(VolumeLayout.structureByteCount), subject: "The witness header")
        try reader.checkStructure(magic: Self.magic, version: Self.version)
        let stateNumber: UInt32 = try reader.integer(at: 12)
        guard let state = VolumeHeader.State(rawValue: stateNumber) else { throw reader.malformed("unknown state \(stateNumber)") }
        self.state = state
        sequence = try reader.integer(at: 16)
        cluster = UUID(bytes: try reader.slice(at: 24, count: 16))
        slotByteCount = try reader.integer(at: 40)
        number = try reader.integer(at: 48)
        clusterName = try reader.text(at: 56, limit: VolumeHeader.clusterLimit)
        guard (WitnessLayout.smallestSlot...WitnessLayout.largestSlot).contains(slotByteCount),
            slotByteCount % WitnessLayout.mebibyte == 0, WitnessLayout.slotOffset + 2 * slotByteCount <= diskByteCount
        else { throw reader.malformed("invalid slot size of \(slotByteCount) bytes") }
    }
}

/// Both header slots as they were found.
struct WitnessHeaderSlots: Sendable {
    var slots: [Result<WitnessHeader, MalformedData>]

    init(parsing bytes: [UInt8], diskByteCount: UInt64) {
        let stride = Int(WitnessLayout.stride)
        slots = [bytes.prefix(stride), bytes.dropFirst(stride)].map { slot in
            Result { () throws(MalformedData) in try WitnessHeader(parsing: slot, diskByteCount: diskByteCount) }
        }
    }

    var header: WitnessHeader? { slots.compactMap { try? $0.get() }.max { $0.sequence < $1.sequence } }

    /// Why there is none.
    var problem: String {
        for slot in slots { if case .failure(let error) = slot { return error.problem } }
        return "it is missing"
    }
}

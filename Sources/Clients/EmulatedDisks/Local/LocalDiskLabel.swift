import ClusterModel
import Foundation
import SCSI

/// The label in the first MiB of a local disk. It is written once, and SCSI commands cannot reach it.
///
/// | Offset | Content |
/// |---|---|
/// | 0 | An MBR with one partition of type DAh, so that other tools do not consider the disk empty |
/// | 4096 | `APUSDSK1`, or `APUSDSK2` in a volume directory. Versions that would miss its disk files reject that value. |
/// | 4104 | The block size, as a big-endian 32-bit integer |
/// | 4108 | The UUID, as 36 characters |
struct LocalDiskLabel: Hashable {
    static let byteCount = 8_192
    private static func magic(isInDirectory: Bool) -> [UInt8] { Array((isInDirectory ? "APUSDSK2" : "APUSDSK1").utf8) }
    private static let partitionType: UInt8 = 0xda

    let uuid: UUID
    let blockByteCount: Int
    /// Whether this is the volume file of a ``VolumeDirectory``.
    let isInDirectory: Bool
    var id: DiskID { DiskID("uuid." + uuid.uuidString.lowercased()) }

    init(blockByteCount: Int, isInDirectory: Bool = false) {
        uuid = UUID()
        self.isInDirectory = isInDirectory
        self.blockByteCount = blockByteCount
    }

    /// Returns nil for other content. That includes a former Apus disk that was wiped or partitioned again.
    init?(parsing bytes: [UInt8]) {
        guard bytes.count >= Self.byteCount, bytes[450] == Self.partitionType, bytes[510..<512] == [0x55, 0xaa],
            let isInDirectory = [false, true].first(where: { bytes[4_096...].starts(with: Self.magic(isInDirectory: $0)) }),
            let uuid = UUID(uuidString: String(decoding: bytes[4_108..<4_144], as: UTF8.self))
        else { return nil }
        (self.uuid, self.isInDirectory) = (uuid, isInDirectory)
        blockByteCount = bytes[4_104..<4_108].reduce(0) { $0 << 8 | Int($1) }
        guard blockByteCount == 512 || blockByteCount == 4_096 else { return nil }
    }

    func encoded(dataByteCount: UInt64) -> [UInt8] {
        // INT 18h makes a BIOS continue with the next boot device.
        var bytes: [UInt8] = [0xcd, 0x18]
        func pad(to count: Int) { bytes += repeatElement(0, count: count - bytes.count) }
        pad(to: 446)
        bytes += [0, 0xfe, 0xff, 0xff, Self.partitionType, 0xfe, 0xff, 0xff]
        bytes.append(littleEndian: UInt32(LocalDiskStore.dataOffset / UInt64(blockByteCount)))
        bytes.append(littleEndian: UInt32(clamping: dataByteCount / UInt64(blockByteCount)))
        pad(to: 510)
        bytes += [0x55, 0xaa]
        pad(to: 4_096)
        bytes += Self.magic(isInDirectory: isInDirectory)
        bytes.append(bigEndian: UInt32(blockByteCount))
        bytes += uuid.uuidString.lowercased().utf8
        pad(to: Self.byteCount)
        return bytes
    }
}

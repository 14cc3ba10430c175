import ClusterAPI
import ClusterModel
import Foundation
import TestSupport
import Testing
import VMProcess

@Suite("Snapshots of a machine, from what its disks keep")
struct SnapshotTests {
    /// - Parameter seconds: Since an earlier moment.
    private static func piece(_ disk: String, _ snapshot: String, _ seconds: Double) -> SnapshotPiece {
        SnapshotPiece(disk: disk, snapshot: SnapshotName(unchecked: snapshot), takenAt: Date(timeIntervalSince1970: seconds))
    }

    static let cases: [(pieces: [SnapshotPiece], expected: [String])] = [
        ([], []),
        // A disk that came later hides nothing.
        ([piece("root", "pre", 100), piece("data", "post", 900), piece("root", "post", 901)], ["pre: root", "post: data, root"]),
        // One after the other, as on disks of a stopped machine.
        ([piece("a", "pre", 0), piece("b", "pre", 600), piece("c", "pre", 1_200)], ["pre: a, b, c"]),
        // The first was taken, the disk b was taken out, the snapshot was deleted and taken anew, and b came back.
        ([piece("a", "pre", 90_000), piece("b", "pre", 100)], ["pre: a"]),
        ([piece("a", "pre", 100), piece("a", "pre", 90_000), piece("b", "pre", 90_001)], ["pre: a, b"]),
    ]

    @Test("Each has the disks that there were then", arguments: cases.indices) func disks(index: Int) {
        let found = MachineSnapshot.all(of: Self.cases[index].pieces)
        #expect(found.map { "\($0.name): " + ($0.disks ?? []).joined(separator: ", ") } == Self.cases[index].expected)
    }

    @Test("What a revert leaves as it is is told") func remark() {
        func machine(_ disks: String...) -> VirtualMachine {
            let definition = VMDefinition.sample("web", disks: disks.map { VMDisk(name: $0, byteCount: 1 << 20, isThin: true) })
            return VirtualMachine.sample(definition)
        }
        let snapshot = MachineSnapshot(name: SnapshotName(unchecked: "pre"), takenAt: Date(), disks: ["old", "root"])
        #expect(snapshot.remark(for: machine("root", "old")) == nil)
        #expect(
            snapshot.remark(for: machine("root", "data"))
                == "Disks that are not in snapshot pre are not reverted: data. Disks that were detached from web are not reverted: old.")
        #expect(MachineSnapshot(name: snapshot.name, takenAt: Date()).remark(for: machine("root")) == nil)
    }
}

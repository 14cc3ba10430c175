import Foundation
import Testing

@testable import ClusterTesting

/// The operation storm is only as strict as its model.
struct DiskModelTests {
    private let model = DiskModel(image: "image1")

    private func disks(root: Int, data: Int) -> [String: Data] {
        [
            "root": model.content(of: "root", byteCount: DiskModel.rootMiB << 20, step: root),
            "data": model.content(of: "data", byteCount: DiskModel.dataMiB << 20, step: data),
        ]
    }

    @Test("The model accepts disks from one instant, also in the middle of a step", arguments: [0, 10, 5_000])
    func accepts(step: Int) throws {
        for data in step...step + 1 { #expect(try model.verify(disks(root: step, data: data), of: "vm", steps: 0...step) == step) }
    }

    @Test("The model rejects old copies, disks from two instants, missing disks and a changed byte")
    func rejects() {
        var changed = disks(root: 10, data: 10)
        changed["data"]?[5_000_000] = 1
        let rootOnly = changed.filter { $0.key == "root" }
        for wrong in [disks(root: 8, data: 8), disks(root: 10, data: 8), disks(root: 10, data: 13), rootOnly, changed] {
            #expect(throws: Unexpected.self) { try model.verify(wrong, of: "vm", steps: 9...20) }
        }
    }
}

import ClusterModel
import Foundation
import SharedDisks

extension ClusterSharedVolume {
    static let node = NodeName(unchecked: "n1")

    /// Room for one disk of a machine that has nothing else, and zeros in it.
    func allocate(name: String, byteCount: UInt64) async throws -> Extent {
        let allotment = try await allot([RoomRequest(name: name, byteCount: byteCount)], to: UUID(), owner: Self.node)
        let extent = allotment.extents[0].extent
        try await disk.patient.zero(byteOffset: extent.byteOffset, count: extent.byteCount)
        return extent
    }

    /// Takes back every extent of a name.
    func release(name: String) async throws {
        try await takeBack(try await extents().filter { $0.name == name }, nil, of: UUID())
    }

    func claimSlot(vmID: UUID, owner: NodeName) async throws -> OwnershipSlot { try await allot([], to: vmID, owner: owner).slot }
}

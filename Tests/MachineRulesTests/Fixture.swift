import ClusterModel
import Foundation
import TestSupport

/// A machine and the nodes around it.
enum Fixture {
    static let (here, there, third) = (node(1), node(2), node(3))
    static func node(_ number: UInt16) -> NodeID {
        guard let id = NodeID(rawValue: number) else { preconditionFailure("a number above zero") }
        return id
    }

    static let machine: VirtualMachine = {
        let disk = DiskID("t10.APUS-CSV1")
        return VirtualMachine(
            definition: VMDefinition.sample(
                "web", id: UUID(uuid: (0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1)), memoryMiB: 512,
                disks: [VMDisk(name: "root", byteCount: 1 << 30)]),
            extents: ["root": Extent(disk: disk, byteOffset: 4 << 20, byteCount: 1 << 30)], firmwareVariables: nil,
            ownershipSlot: OwnershipSlot(disk: disk, index: 0))
    }()

    static func inLog(_ owner: NodeID, _ epoch: UInt64 = 5, desired: DesiredState = .running) -> ClusterMachine {
        ClusterMachine(machine: machine, owner: owner, epoch: epoch, desired: desired)
    }
}

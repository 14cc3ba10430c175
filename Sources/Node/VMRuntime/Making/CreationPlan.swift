import ClusterModel
import DiskImages
import Foundation

/// What a new VM contains when ``MachineMaker`` has created it.
package enum CreationPlan: Sendable {
    /// Empty disks.
    case blank
    /// An image for some of the disks, by disk name. This includes imports from files.
    case images([String: DiskSource])
    /// A copy of a VM whose operation lock the caller holds.
    case clone([String: DiskSource], of: VirtualMachine, controller: any VMHandle)
    /// The disks and the UEFI variables of a backup. With an `origin`, the disks stay empty, and the running VM reads them from there.
    case backup([String: DiskSource], variables: [UInt8]?, origin: BackupOrigin?)
    /// A recovery point of the replica with the UUID `of`.
    case testCopy([String: DiskSource], variables: [UInt8]?, of: UUID, rehearsal: UUID?)
    /// Empty disks and zeroed UEFI variables, which replication fills.
    case replica
    /// Empty disks, which an import job fills. The VM stays incomplete until that job activates it (decision 0085).
    case importing(UUID)

    /// Whether the definition comes from another VM or a backup, and not from a user.
    var isCopy: Bool {
        switch self {
        case .blank, .images, .importing: false
        case .clone, .backup, .testCopy, .replica: true
        }
    }

    /// The content that determines the size of each disk, by disk name.
    var sources: [String: DiskSource] {
        switch self {
        case .blank, .replica, .importing: [:]
        case .images(let disks), .clone(let disks, _, _), .backup(let disks, _, _), .testCopy(let disks, _, _, _): disks
        }
    }

    /// The stored UEFI variables, with the TPM state.
    var variables: [UInt8]? {
        switch self {
        case .backup(_, let variables, _), .testCopy(_, let variables, _, _): variables
        case .replica: []
        case .blank, .images, .clone, .importing: nil
        }
    }

    var original: VirtualMachine? { if case .clone(_, let machine, _) = self { machine } else { nil } }
    var origin: BackupOrigin? { if case .backup(_, _, let origin) = self { origin } else { nil } }
    var importID: UUID? { if case .importing(let id) = self { id } else { nil } }

    /// The definition whose PCI addresses the guest expects; nil for a guest that has not run in Apus.
    func previousDefinition(of requested: VMDefinition) -> VMDefinition? {
        switch self {
        case .clone(_, let machine, _): machine.definition
        case .backup, .testCopy, .replica: requested
        case .blank, .images, .importing: nil
        }
    }
}

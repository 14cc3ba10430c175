import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

/// `apus volume`: the commands of `apus disk` under the name of the objects that most of them manage.
struct VolumeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "volume", abstract: "Manage volumes. Same as `apus disk`.",
        discussion: """
            A volume is a SAN LUN, Ceph image, file on NFS or local disk that Apus has formatted to store VM disks and images.

            EXAMPLES
              apus volume list
              apus volume init naa.6001405abcdef --label csv1
              apus volume grow csv1
              apus volume drain csv1 --to csv2
            """,
        subcommands: DiskCommand.configuration.subcommands)
}

struct DiskCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "disk", abstract: "Manage volumes on SAN LUNs, Ceph images, NFS shares and local disks.",
        discussion: """
            EXAMPLES
              apus disk list
              apus disk init naa.6001405abcdef --label csv1
              apus disk add ceph apus/ceph1 --size 2T --label ceph1
              apus disk grow csv1
              apus disk drain csv1 --to csv2
            """,
        subcommands: [
            List.self, ShowDisk.self, Initialize.self, AddVolume.self, SetVolume.self, GrowVolume.self, DrainVolume.self, ResumeVolume.self,
            RemoveVolume.self, TakeOverVolume.self, SetVolumeEncryption.self,
        ])

    struct List: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the shared disks with their contents and free space.",
            discussion: """
                EXAMPLES
                  apus disk list
                  apus disk list --extents     also show where each VM disk is stored
                """)
        @OptionGroup var connection: ConnectionOptions
        @Flag(help: "Show the extents that VMs use.") var extents = false

        func run(asking client: NodeClient) async throws {
            let disks = try await client.disks()
            try show(disks) { Self.text(disks) + (extents ? "\n\n" + Self.extentText(disks) : "") }
        }

        /// Says whether the values of a disk are outdated, and whether its volume is overcommitted.
        static func remarks(about disk: SharedDiskStatus) -> [String] {
            let outdated = disk.ageSeconds.map { "\(label(disk)) does not respond. Its values are at least \($0) s old." }
            let overcommitted = disk.provisionedByteCount.flatMap { provisioned in
                provisioned <= disk.byteCount
                    ? nil
                    : "\(label(disk)) is overcommitted: \(Units.bytes(provisioned)) are provisioned on \(Units.bytes(disk.byteCount)). "
                        + "A VM pauses when its thin disk cannot grow."
            }
            return [outdated, overcommitted].compactMap(\.self)
        }

        static func text(_ disks: [SharedDiskStatus]) -> String {
            var table = Table(">LUN", "DISK", ">SIZE", "CONTENT", ">FREE", ">ALLOCATED", ">PROVISIONED", "PRODUCT", "SERIAL")
            for disk in disks {
                table.add(
                    disk.backend == nil ? String(disk.lun) : nil, disk.id.rawValue, disk.byteCount == 0 ? nil : Units.bytes(disk.byteCount),
                    content(disk.content) + (state(disk).map { " (\($0))" } ?? ""),
                    disk.freeByteCount.map(Units.bytes), disk.allocatedByteCount.map(Units.bytes),
                    disk.provisionedByteCount.map(Units.bytes),
                    disk.backend?.description ?? "\(disk.vendor) \(disk.product)",
                    disk.backend == nil ? disk.serial : nil)
            }
            var text = table.text(
                none: "No shared disk is visible. Check the SAN settings in "
                    + "/etc/apus/node.yaml, or run: apus disk add local PATH --label LABEL")
            text += disks.flatMap(remarks).map { "\n\n" + $0 }.joined()
            for disk in disks where disk.freeByteCount != nil && disk.volumeState != .unused {
                guard let grown = disk.grownByteCount else { continue }
                text +=
                    "\n\nThe \(disk.backend == nil ? "LUN" : "disk") of \(label(disk)) has grown to \(Units.bytes(grown)). "
                    + "To use the new space, run: apus disk grow \(label(disk))"
            }
            for disk in disks {
                guard let pending = disk.pendingDiscardByteCount else { continue }
                text += "\n\nApus is returning \(Units.bytes(pending)) of free space on \(label(disk)) to Ceph."
            }
            let others = disks.filter { $0.volumeState == .unused && ($0.owner?.isReleased != true || !$0.extents.isEmpty) }
            for advice in others.compactMap(\.takeOverAdvice) { text += "\n\n" + advice }
            let encrypted = disks.filter { $0.requiresEncryption }.map(label)
            if !encrypted.isEmpty { text += "\n\nVolumes that require encryption: " + encrypted.joined(separator: ", ") }
            let reserved = disks.reduce(0) { $0 + ($1.reservedByteCount ?? 0) }
            if reserved > 0 { text += "\n\nAnother \(Units.bytes(reserved)) are reserved for the failover of replicas." }
            let deleted = disks.reduce(0) { $0 + ($1.deletedByteCount ?? 0) }
            guard deleted > 0 else { return text }
            return text + "\n\nDeleted VMs use another \(Units.bytes(deleted)). To free this space, purge them. "
                + "See: apus vm list --deleted"
        }

        /// nil for an active volume. A standalone node knows no state, and shows the owner of every volume.
        private static func state(_ disk: SharedDiskStatus) -> String? {
            guard disk.isForeign == true || disk.volumeState == nil, let owner = disk.owner else {
                return disk.volumeState.flatMap { $0 == .active ? nil : $0.rawValue }
            }
            return owner.isReleased == true ? "released" : "cluster \(owner.name)"
        }

        static func extentText(_ disks: [SharedDiskStatus]) -> String {
            var table = Table("EXTENT", "VOLUME", ">SIZE", ">OFFSET")
            for disk in disks {
                for extent in disk.extents.sorted(by: { $0.extent.byteOffset < $1.extent.byteOffset }) {
                    table.add(
                        extent.name + (disk.deletedExtents?.contains(extent.extent) == true ? " (deleted)" : ""), label(disk),
                        Units.bytes(extent.extent.byteCount), Units.bytes(extent.extent.byteOffset))
                }
            }
            return table.text(none: "No VM uses these disks.")
        }

        static func label(_ disk: SharedDiskStatus) -> String {
            if case .clusterSharedVolume(_, let label) = disk.content { label } else { disk.id.rawValue }
        }

        static func content(_ content: DiskContent) -> String {
            switch content {
            case .empty: "empty"
            case .clusterSharedVolume(_, let label): "volume \(label)"
            // A witness names its cluster; called foreign, the one of this cluster would look like somebody's data.
            case .foreign(let what): what.hasPrefix("witness disk") ? what : "foreign: \(what)"
            case .damaged(let what): what.contains(" is unreadable: ") ? what : "damaged: \(what)"
            }
        }
    }

    struct Initialize: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "init", abstract: "Format a shared disk as a volume for VM disks.",
            discussion: """
                A disk that contains other data is rejected. --force destroys that data, so check the disk ID with `apus disk list` first. \
                A disk to which another cluster still writes is always rejected.

                EXAMPLES
                  apus disk init naa.6001405abcdef --label csv1
                  apus disk init naa.6001405abcdef --label csv1 --force
                """)
        @Argument(help: "The disk ID from `apus disk list`.", completion: Completions.disks) var disk: String
        @Option(help: "Set the volume label, for example csv1.") var label: String
        @Flag(help: "Overwrite existing data on the disk.") var force = false
        @OptionGroup var connection: ConnectionOptions

        func validate() throws {
            if disk.isEmpty || label.isEmpty { throw ValidationError("The disk ID and the label must not be empty.") }
        }

        func run(asking client: NodeClient) async throws {
            let status = try await client.call(
                Endpoints.initializeDisk, body: InitializeDiskRequest(disk: DiskID(disk), label: label, force: force))
            try show(status) { "\(status.id) is now the volume \(label), \(Units.bytes(status.freeByteCount ?? 0)) free." }
        }
    }
}

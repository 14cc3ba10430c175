import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct GrowVolume: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "grow", abstract: "Extend a volume.",
        discussion: """
            For a local file, a file on NFS or a Ceph image, specify --size. Enlarge a LUN or block device yourself first. This command \
            rescans the disk on all nodes, then extends the volume. VMs keep running.

            EXAMPLES
              apus disk grow csv1
              apus disk grow ceph1 --size 4T
            """)
    @Argument(help: "The label or disk ID of the volume.") var volume: String
    @Option(help: "Enlarge the file or Ceph image to this size.", transform: AddVolume.parseSize) var size: UInt64?
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let status = try await client.call(Endpoints.growVolume, body: GrowVolumeRequest(volume: volume, byteCount: size))
        try show(status) {
            "Volume \(volume) uses its whole \(status.backend == nil ? "LUN" : "disk"): \(Units.bytes(status.byteCount)), \(Units.bytes(status.freeByteCount ?? 0)) free."
        }
    }
}

struct ShowDisk: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show a disk with its backend and extents.",
        discussion: """
            EXAMPLE
              apus disk show ceph1
            """)
    @Argument(help: "The label or disk ID of the volume.") var volume: String
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let matches = try await client.disks().filter {
            if case .damaged(let text) = $0.content, text.hasPrefix("volume \(volume) is unreadable: ") { return true }
            return $0.id.rawValue == volume || DiskCommand.List.label($0) == volume
        }
        guard let disk = matches.first else { throw APIError(.notFound, "The node sees no volume or disk \(volume). See: apus disk list") }
        guard matches.count == 1 else {
            throw APIError(.refused, "Several disks have the label \(volume). Use the disk ID from: apus disk list")
        }
        let fields: KeyValuePairs<String, String?> = [
            "Disk:     ": disk.id.rawValue, "Content:  ": DiskCommand.List.content(disk.content), "State:    ": disk.volumeState?.rawValue,
            "Size:     ": disk.byteCount == 0 ? nil : Units.bytes(disk.byteCount), "Free:     ": disk.freeByteCount.map(Units.bytes),
            "Usage:    ": disk.allocatedByteCount.map {
                "\(Units.bytes($0)) allocated, \(Units.bytes(disk.provisionedByteCount ?? $0)) provisioned"
            },
            "Backend:  ": disk.backend?.description ?? "LUN \(disk.lun), \(disk.vendor) \(disk.product)",
            "Monitors: ": disk.backend?.monitors?.joined(separator: " "), "User:     ": disk.backend?.user,
            "Owner:    ": disk.owner.map { $0.isReleased == true ? "none, released by \($0)" : "\($0)" },
            "Policy:   ": disk.requiresEncryption ? "encryption required" : nil,
        ]
        let lines = fields.compactMap { name, value in value.map { name + $0 } } + DiskCommand.List.remarks(about: disk)
        try show(disk) { lines.joined(separator: "\n") + (disk.byteCount == 0 ? "" : "\n\n" + DiskCommand.List.extentText([disk])) }
    }
}

struct SetVolume: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Change the monitors, user or key of a Ceph volume.",
        discussion: """
            The nodes test the new settings before they are saved. Settings that you omit keep their value.

            EXAMPLES
              apus disk set ceph1 --keyring new.keyring
              apus disk set ceph1 --monitors mon4,mon5,mon6
            """)
    @Argument(help: "The label or disk ID of the volume.") var volume: String
    @OptionGroup var ceph: CephOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if [ceph.config, ceph.monitors, ceph.keyring].allSatisfy({ $0 == nil }) {
            throw ValidationError("Specify --config, --monitors or --keyring.")
        }
    }

    func run(asking client: NodeClient) async throws {
        let credentials = try ceph.keyring.map(ceph.credentials(in:))
        let user = credentials?.user ?? ceph.user
        let monitors = try ceph.monitors.map { [$0] } ?? ceph.config.map { try CephOptions.monitors(in: $0, for: user) }
        let request = UpdateCephVolumeRequest(volume: volume, monitors: monitors, user: user, key: credentials?.key)
        try show(try await client.call(Endpoints.updateCephVolume, body: request)) { "The Ceph settings of \(volume) were changed." }
    }
}

struct DrainVolume: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "drain", abstract: "Move all VMs, images and deleted VMs to other volumes.",
        discussion: """
            VMs keep running. The volume accepts no new VMs or images until you run `apus disk resume`. If the drain is interrupted, \
            repeat the command to continue.

            EXAMPLES
              apus disk drain csv1
              apus disk drain csv1 --to csv2
            """)
    @Argument(help: "The label or disk ID of the volume.") var volume: String
    @Option(help: ArgumentHelp("Move the data to this volume. (default: the volume with the most free space)", valueName: "volume")) var to:
        String?
    @OptionGroup var detach: DetachOption
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let request = DrainVolumeRequest(volume: volume, destination: to)
        if detach.isSet { return try show(detached: await client.start(Endpoints.drainVolume, body: request)) }
        let farewell = "To see what remains, run: apus disk list --extents. To stop the drain, run: apus disk resume \(volume)"
        let note = { @Sendable in try await progress(client.waiting(.seconds(5))) }
        let status = try await OrderProgress.showing(note, farewell: farewell) {
            try await client.call(Endpoints.drainVolume, body: request)
        }
        try show(status) { "Volume \(volume) is empty. To remove it from the cluster, run: apus disk remove \(volume)" }
    }

    private func progress(_ client: NodeClient) async throws -> String? {
        guard let disk = try await client.disks().first(where: { $0.id.rawValue == volume || DiskCommand.List.label($0) == volume }) else {
            return nil
        }
        let moving = try await client.machines().first { $0.machine.moves != nil }
        return "\(Units.bytes(disk.extents.reduce(0) { $0 + $1.extent.byteCount })) remaining."
            + (moving.map { " \($0.machine.name): \($0.note ?? "moving")" } ?? "")
    }
}

struct ResumeVolume: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "resume", abstract: "Stop a drain, and let the volume accept VMs and images again.",
        discussion: """
            A drain in progress stops after the current VM or image. Nothing is moved back.

            EXAMPLE
              apus disk resume csv1
            """)
    @Argument(help: "The label or disk ID of the volume.") var volume: String
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        try show(try await client.call(Endpoints.resumeVolume, body: VolumeRequest(volume: volume))) {
            "Volume \(volume) accepts VMs and images."
        }
    }
}

struct TakeOverVolume: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "take-over", abstract: "Take over a volume from another cluster.",
        discussion: """
            The command watches the volume, and fails if the other cluster still writes to it. That cluster can no longer use the \
            volume afterward. No data is erased. To get the VMs on the volume too, use `apus cluster restore` instead.

            EXAMPLES
              apus disk take-over csv1 --from office
              apus disk take-over naa.6001405abcdef --from office --label copy1
            """)

    @Argument(help: "The label or disk ID of the volume.") var volume: String
    @Option(help: ArgumentHelp("Name the cluster that loses the volume, as `apus disk list` shows it.", valueName: "cluster"))
    var from: String
    @Option(help: "Change the label of the volume.") var label: String?
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let status = try await client.call(Endpoints.takeOverVolume, body: TakeOverVolumeRequest(volume: volume, from: from, label: label))
        try show(status) {
            "Volume \(DiskCommand.List.label(status)) belongs to this cluster: \(Units.bytes(status.freeByteCount ?? 0)) free."
        }
    }
}

struct RemoveVolume: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove an empty volume from the cluster.",
        discussion: """
            All nodes release their SCSI reservations and close the disk. The LUN, file or Ceph image is not erased. You can also \
            give the disk ID of a replaced witness.

            EXAMPLE
              apus disk remove csv1
            """)
    @Argument(help: "The label or disk ID of the volume.") var volume: String
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let request = VolumeRequest(volume: volume)
        try await client.call(Endpoints.removeVolume, body: request)
        try show(request) { "\(volume) was removed from the cluster. You can now unmap its LUN, or delete its file or image." }
    }
}

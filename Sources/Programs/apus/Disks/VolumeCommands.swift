import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct GrowVolume: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "grow", abstract: "Extend a volume after its LUN has grown.",
        discussion: """
            Enlarge the LUN on the array first. This command rescans its paths and multipath map on all nodes, then extends the volume. \
            VMs keep running.

            EXAMPLE
              apus disk grow csv1
            """)
    @Argument(help: "The label or disk ID of the volume.") var volume: String
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let status = try await client.call(Endpoints.growVolume, body: VolumeRequest(volume: volume))
        try show(status) {
            "Volume \(volume) uses its whole LUN: \(Units.bytes(status.byteCount)), \(Units.bytes(status.freeByteCount ?? 0)) free."
        }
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

struct RemoveVolume: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove an empty volume from the cluster, so that you can unmap its LUN.",
        discussion: """
            All nodes release their SCSI reservations and close the disk. The LUN is not erased. You can also give the disk ID of a \
            replaced witness.

            EXAMPLE
              apus disk remove csv1
            """)
    @Argument(help: "The label or disk ID of the volume.") var volume: String
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let request = VolumeRequest(volume: volume)
        try await client.call(Endpoints.removeVolume, body: request)
        try show(request) { "\(volume) was removed from the cluster. You can now unmap its LUN." }
    }
}

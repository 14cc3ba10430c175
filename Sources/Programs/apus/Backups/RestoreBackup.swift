import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

/// Which backup is meant.
struct BackupChoice: ParsableArguments {
    @Argument(help: "The current or former name of the VM.", completion: Completions.machines, transform: VMName.parse) var machine: VMName
    @Option(help: "Select the newest backup at or before this time. (default: the newest backup)", transform: Self.moment) var at: Date?
    @Option(help: "Select the backup with this ID, as `apus backup list` shows it.") var id: String?
    @Option(help: "Select the VM with this UUID, if several have had the name.", transform: Self.machineID) var uuid: UUID?

    func validate() throws {
        if id != nil, at != nil { throw ValidationError("--id and --at cannot be combined.") }
    }

    /// Finds the backup and reports it on standard error.
    func select(asking client: NodeClient, restoringAs name: VMName? = nil) async throws -> KeptBackup {
        var selection = BackupSelection(machine: machine, at: at, id: id, machineID: uuid)
        selection.restoreAs = name
        let backup = try await client.call(Endpoints.selectBackup, body: selection)
        let damage = backup.isDamaged == true ? " The last check found it damaged." : ""
        Console.progress(
            """
            Using backup \(backup.id.prefix(8)) of \(backup.machine) from \(Units.time(backup.date)) in \
            \(backup.repository ?? "-").\(damage)\n
            """
        )
        Console.warn(backup.warnings)
        return backup
    }

    static func machineID(_ text: String) throws -> UUID {
        guard let id = UUID(uuidString: text) else { throw ValidationError("\"\(text)\" is not a UUID. See: apus backup list NAME") }
        return id
    }

    static func moment(_ text: String) throws -> Date {
        guard let date = Moment.date(text, now: Date(), .current) else {
            throw ValidationError("Invalid time \"\(text)\". Use a value such as \"2026-12-24 18:00\", \"yesterday 18:00\" or 18:00.")
        }
        return date
    }
}

struct RestoreBackup: LossAcceptingCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Restore a VM or individual files from a backup.",
        discussion: """
            The VM starts immediately, and its disks are restored in the background as thin disks. With --stopped, the disks are restored \
            first and keep their original type (thin or thick).

            --in-place powers off an existing VM and replaces its disks and hardware. The VM keeps its UUID, tags and protection. The \
            replaced disks and their snapshots are kept as a deleted VM, so the volume needs space for both.

            Otherwise, the command creates a VM. Use --as to specify another name. If the \
            original VM still exists, the copy gets new MAC addresses and the isolated network restored-copies. Change the \
            addresses in its guest, then connect it with `apus vm set`.

            A VM that replaces its original gets the high availability policy, the backup plans and the replication back. The command \
            first warns about settings that it does not restore.

            --files restores files and creates no VM. It requires Debian's guestfish package on the node, which reads the disks in a \
            temporary helper VM. To find the paths, run `apus backup files web1`.

            EXAMPLES
              apus backup restore web1
              apus backup restore web1 --in-place
              apus backup restore web1 --as web1-old --at "yesterday 18:00" --stopped
              apus backup restore web1 --id 17bd3c92
              apus backup restore web1 --files /etc/nginx --files /var/www --to /root/web1
              apus backup restore dc1 --files 'C:\\Users\\anna' --to /root/anna
            """)
    @OptionGroup var backup: BackupChoice
    @Option(
        name: .customLong("as"), help: "Restore the VM under this name. (default: the original name)", transform: SpelledName<VMName>.parse)
    var new: SpelledName<VMName>?
    @Option(
        help: ArgumentHelp(
            "The volume for the disks. (default: the one with the most free space; with --in-place, the current one)", valueName: "label"))
    var volume: String?
    @Flag(help: "Replace the disks of the existing VM, and keep them as a deleted VM.") var inPlace = false
    @Flag(help: "Do not ask for confirmation of --in-place.") var yes = false
    @Flag(help: "Restore the disks completely, and do not start the VM.") var stopped = false
    @Flag(help: "Encrypt the new VM, even if the original was not encrypted.") var encrypted = false
    @Option(help: ArgumentHelp("Restore this file or directory of the guest. Can be repeated.", valueName: "path")) var files: [String] = []
    @Option(help: ArgumentHelp("An empty directory on the node for the restored files.", valueName: "directory"), completion: .directory)
    var to: String?
    @Option(
        help: ArgumentHelp(
            "The file system that contains the files, such as /dev/sdb1. (default: the file systems of the guest OS)", valueName: "device"))
    var fileSystem: String?
    @OptionGroup var detach: DetachOption
    @OptionGroup var losses: AcceptLossOption
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if inPlace, new != nil || !files.isEmpty { throw ValidationError("--in-place cannot be combined with --as or --files.") }
        if encrypted, inPlace || !files.isEmpty {
            throw ValidationError("--encrypted applies to a new VM, so it cannot be combined with --in-place or --files.")
        }
        guard files.isEmpty == (to == nil) else { throw ValidationError("--files and --to must be used together.") }
        if files.isEmpty, fileSystem != nil { throw ValidationError("--file-system requires --files.") }
        if !files.isEmpty, new != nil || volume != nil || stopped {
            throw ValidationError("--files creates no VM, so it cannot be combined with --as, --volume or --stopped.")
        }
    }

    func run(asking client: NodeClient) async throws {
        if inPlace { return try await restoreInPlace(client) }
        let name = new?.name ?? backup.machine
        let selected = try await backup.select(asking: client, restoringAs: to == nil ? name : nil)
        if let to { return try await copyFiles(of: selected, to: try connection.pathOnNode(to), client) }
        var choice = RestoreBackupRequest(machine: selected.machine, name: name, volume: volume, start: !stopped)
        (choice.id, choice.displayName) = (selected.id, new?.displayName)
        choice.isEncrypted = encrypted ? true : nil
        let request = choice
        if detach.isSet { return try show(detached: await client.start(Endpoints.restoreBackup, body: request)) }
        let status = try await CreateMachine.showingProgress(of: name, asking: client) {
            try await client.call(Endpoints.restoreBackup, body: request)
        }
        try show(status) {
            stopped
                ? "\(status.machine.definition.spelledName) was restored. \(status.nextStep)"
                : "\(name) is running on \(status.owner?.rawValue ?? "-"). Its disks are being restored in the background. "
                    + "To see the progress, run: apus vm show \(name)"
        }
    }

    private func restoreInPlace(_ client: NodeClient) async throws {
        let name = backup.machine
        let current = try await client.machine(name).machine.definition
        let selected = try await backup.select(asking: client)
        if let id = selected.machineID, id != current.id { Console.warn(["This backup belongs to a different VM (UUID \(id))."]) }
        if !yes { try Question(text: "Power off \(name) and replace its disks?", refusal: "\(name) was not restored.").confirm() }
        let request = InPlaceRestoreRequest(id: selected.id, volume: volume, start: !stopped)
        if detach.isSet { return try show(detached: await client.start(Endpoints.restoreInPlace, name, body: request)) }
        let status = try await OrderProgress.showingTask { try await client.call(Endpoints.restoreInPlace, name, body: request) }
        let result =
            status.state == .stopped
            ? "\(name) was restored and is stopped."
            : "\(name) is running. Its disks are being restored in the background."
        try show(status) { result + "\nThe replaced disks are kept until their space is needed. See: apus vm list --deleted" }
    }

    private func copyFiles(of selected: KeptBackup, to folder: String, _ client: NodeClient) async throws {
        if Console.isWatched { Console.progress("Starting a helper VM to read the disks. This takes a few seconds.\n") }
        var request = RestoreFilesRequest(machine: selected.machine, paths: files, folder: folder, fileSystem: fileSystem)
        request.id = selected.id
        if detach.isSet { return try show(detached: await client.start(Endpoints.restoreFiles, body: request)) }
        let done = try await client.call(Endpoints.restoreFiles, body: request)
        try show(done) { "Restored the files from the backup of \(Units.time(done.backup.date)) to \(done.folder) on \(done.node)." }
    }
}

import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

/// Which backup is meant.
struct BackupChoice: ParsableArguments {
    @Argument(help: "The machine, as it is called or was.", completion: Completions.machines, transform: VMName.parse) var machine: VMName
    @Option(help: "As it was then, or before that. (default: as in the newest backup)", transform: Self.moment) var at: Date?
    @Option(help: "Select the backup with this ID, as `apus backup list` shows it.") var id: String?
    @Option(help: "Select the VM with this UUID, if several have had the name.", transform: Self.machineID) var uuid: UUID?

    func validate() throws {
        if id != nil, at != nil { throw ValidationError("--id and --at cannot be combined.") }
    }

    /// Finds the backup and reports it on standard error.
    func select(asking client: NodeClient) async throws -> KeptBackup {
        let backup = try await client.selectBackup(BackupSelection(machine: machine, at: at, id: id, machineID: uuid))
        let damage = backup.isDamaged == true ? " The last check found it damaged." : ""
        Console.progress(
            "Using backup \(backup.id.prefix(8)) of \(backup.machine) from \(Units.time(backup.date)) in \(backup.repository ?? "-").\(damage)\n"
        )
        return backup
    }

    static func machineID(_ text: String) throws -> UUID {
        guard let id = UUID(uuidString: text) else { throw ValidationError("\"\(text)\" is not a UUID. See: apus backup list NAME") }
        return id
    }

    static func moment(_ text: String) throws -> Date {
        guard let date = Moment.date(text, now: Date(), .current) else {
            throw ValidationError("\"\(text)\" is no moment. Write \"2026-12-24 18:00\", \"yesterday 18:00\" or 18:00.")
        }
        return date
    }
}

struct RestoreBackup: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Start a machine from a backup, or get files out of one.",
        discussion: """
            The machine runs at once, and its disks come over meanwhile; they are thin afterwards. With --stopped they are copied first and are as \
            they were.

            A machine that is still there stays as it is: give the other one a name of its own with --as, or delete the old one first. A machine beside \
            its original gets other MAC addresses. If its guest has a fixed IP address, use --stopped and give it another bridge first.

            --files makes no machine. It needs Debian's guestfish on the node, which reads the disks in a guest of its own.

            EXAMPLES
              apus backup restore web1
              apus backup restore web1 --as web1-old --at "yesterday 18:00" --stopped
              apus backup restore web1 --id 17bd3c92
              apus backup restore web1 --files /etc/nginx --files /var/www --to /root/web1
              apus backup restore dc1 --files 'C:\\Users\\anna' --to /root/anna
            """)
    @OptionGroup var backup: BackupChoice
    @Option(name: .customLong("as"), help: "What it is to be called. (default: as before)", transform: VMName.parse) var new: VMName?
    @Option(help: ArgumentHelp("The volume to put its disks on; without it the one with the most room.", valueName: "label"))
    var volume: String?
    @Flag(help: "Copy its disks first, and do not start it.") var stopped = false
    @Option(help: ArgumentHelp("A file or folder in the guest to copy; once for each.", valueName: "path")) var files: [String] = []
    @Option(help: ArgumentHelp("An empty folder on the node for these files.", valueName: "folder"), completion: .directory) var to: String?
    @Option(help: ArgumentHelp("The one that has them, such as /dev/sdb1. (default: those of the guest's system)", valueName: "device"))
    var fileSystem: String?
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard files.isEmpty == (to == nil) else { throw ValidationError("--files and --to go together.") }
        if files.isEmpty, fileSystem != nil { throw ValidationError("--file-system goes with --files.") }
        if !files.isEmpty, new != nil || volume != nil || stopped {
            throw ValidationError("--files makes no machine: leave out --as, --volume and --stopped.")
        }
    }

    func run(asking client: NodeClient) async throws {
        let selected = try await backup.select(asking: client)
        if let to { return try await copyFiles(of: selected, to: try connection.pathOnNode(to), client) }
        let name = new ?? backup.machine
        var choice = RestoreBackupRequest(machine: selected.machine, name: name, volume: volume, start: !stopped)
        choice.id = selected.id
        let request = choice
        let status = try await CreateMachine.showingProgress(of: name, asking: client) { try await client.restoreBackup(request) }
        try show(status) {
            stopped
                ? "\(name) is there. Start it with: apus vm start \(name)"
                : "\(name) runs on \(status.owner?.rawValue ?? "-"), and its disks come over meanwhile. See how far that is with: apus vm show \(name)"
        }
    }

    private func copyFiles(of selected: KeptBackup, to folder: String, _ client: NodeClient) async throws {
        if Console.isWatched { Console.progress("A guest of its own reads the disks; it takes some seconds to start.\n") }
        var request = RestoreFilesRequest(machine: selected.machine, paths: files, folder: folder, fileSystem: fileSystem)
        request.id = selected.id
        let done = try await client.restoreFiles(request)
        try show(done) { "\(done.folder) on \(done.node) has the files as they were at \(Units.time(done.backup.date))." }
    }
}

import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient
import ValidationReport

struct ListBackupFiles: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "files", abstract: "List the files in a backup.",
        discussion: """
            The node reads the disks in a helper VM, which requires Debian's guestfish package. The helper VM stays open for five \
            minutes, so further listings are fast. To restore a listed path, pass it to the --files option of `apus backup restore`.

            EXAMPLES
              apus backup files web1
              apus backup files web1 /etc/nginx --at "yesterday 18:00"
              apus backup files dc1 'C:\\Users' --filter anna
            """)
    @OptionGroup var backup: BackupChoice
    @Argument(help: "The directory in the guest. (default: the root directory, and the list of file systems)") var path: String?
    @Option(
        help: ArgumentHelp(
            "The file system that contains the directory, such as /dev/sdb1. (default: the file systems of the guest OS)",
            valueName: "device"))
    var fileSystem: String?
    @Option(help: ArgumentHelp("List only the names that contain this text.", valueName: "text")) var filter: String?
    @Option(help: ArgumentHelp("The maximum number of entries to list.", valueName: "number")) var limit = 1_000
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard limit > 0 else { throw ValidationError("--limit must be at least 1.") }
    }

    func run(asking client: NodeClient) async throws {
        let selected = try await backup.select(asking: client)
        if Console.isWatched { Console.progress("Reading the backup. The first listing starts a helper VM, which takes a while.\n") }
        var request = ListBackupFilesRequest(machine: selected.machine, id: selected.id, path: path, fileSystem: fileSystem)
        request.filter = filter
        var listing = try await client.call(Endpoints.listBackupFiles, body: request)
        let pageSize = ListBackupFilesRequest.pageSize
        for offset in stride(from: pageSize, to: min(listing.totalCount, limit), by: pageSize) {
            request.offset = offset
            listing.entries += try await client.call(Endpoints.listBackupFiles, body: request).entries
        }
        listing.entries = Array(listing.entries.prefix(limit))
        if listing.totalCount > limit {
            Console.warn(["Only \(limit) of \(listing.totalCount) entries are listed. Use --filter or --limit."])
        }
        try show(listing) { text(of: listing) }
    }

    private func text(of listing: BackupListing) -> String {
        var sections: [String] = []
        if path == nil {
            var table = Table("FILE SYSTEM", "TYPE", "MOUNT POINT")
            for system in listing.fileSystems {
                table.add(visibleText(system.device), visibleText(system.type), system.mountPoint.map(visibleText))
            }
            sections.append(table.text(none: "The backup has no file systems."))
        }
        if fileSystem == nil, let device = listing.fileSystem {
            sections.append("To restore these files, specify --file-system \(visibleText(device)).")
        }
        var table = Table("TYPE", ">SIZE", "MODIFIED", "PATH")
        for entry in listing.entries {
            table.add(
                entry.kind.rawValue, entry.byteCount.map { Units.bytes($0) }, entry.modifiedAt.map { Units.time($0) },
                visibleText(entry.path + (entry.target.map { " -> " + $0 } ?? "")))
        }
        return (sections + [table.text(none: filter == nil ? "The directory is empty." : "No name matches the filter.")])
            .joined(separator: "\n\n")
    }
}

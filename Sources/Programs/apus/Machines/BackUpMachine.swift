import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct BackUpMachine: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup", abstract: "Back up a running or stopped VM with its backup plan, or to files.",
        discussion: """
            Without a directory, each backup plan that includes the VM backs it up now.

            With a directory, the command \
            writes the VM definition and a raw image of each disk to a directory on the node that owns the VM. The directory can be a \
            network share. The images are sparse, so unused blocks take no space. The backup of a running VM is crash-consistent: it \
            contains the disks as they were when you ran the command.

            The file names end in .incomplete until all files are written. A slow or failed directory stalls the guest once, for at most \
            4 seconds, and then the backup fails.

            To restore the VM from these files, use `apus vm create`. The exact command is at the top of the definition file.

            Ctrl-C cancels the backup and deletes its partial files. Press Ctrl-C again to exit without waiting. If this command exits \
            for any other reason, the backup continues.

            EXAMPLES
              apus vm backup web
              apus vm backup web /srv/backup/monday
              apus vm backup web --cancel
            """)
    @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
    @Argument(
        help: ArgumentHelp("The target directory. It must not already contain a backup of this VM.", valueName: "directory"),
        completion: .directory) var folder: String?
    @Option(help: "Use only this backup plan.", transform: BackupPlanName.parse) var plan: BackupPlanName?
    @Flag(help: "Cancel the running backup of this VM, even if another user started it.") var cancel = false
    @Flag(help: "Allow unencrypted image files for an encrypted VM.") var plaintext = false
    @OptionGroup var detach: DetachOption
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if cancel, folder != nil { throw ValidationError("--cancel cannot be combined with a directory.") }
        if plaintext, folder == nil { throw ValidationError("--plaintext requires a directory.") }
        if plan != nil, cancel || folder != nil { throw ValidationError("--plan cannot be combined with --cancel or a directory.") }
    }

    func run(asking client: NodeClient) async throws {
        guard !cancel else {
            try await client.call(Endpoints.cancelBackup, name)
            return try show(["cancelled": name.rawValue]) { "The backup of \(name) was canceled." }
        }
        let note = { @Sendable in try await client.waiting(.seconds(5)).machine(name).note }
        let end = { @Sendable in _ = try await client.call(Endpoints.cancelBackup, name) }
        guard let folder else {
            let request = BackUpNowRequest(plan: plan)
            if detach.isSet { return try show(detached: await client.start(Endpoints.backUpNow, name, body: request)) }
            _ = try await OrderProgress.showing(note, ending: "the backup", by: end) {
                try await client.call(Endpoints.backUpNow, name, body: request)
            }
            return try show(["backedUp": name.rawValue]) { "\(name) was backed up. See: apus backup list \(name)" }
        }
        var request = BackupRequest(folder: try connection.pathOnNode(folder))
        request.allowsPlaintext = plaintext ? true : nil
        if detach.isSet { return try show(detached: await client.start(Endpoints.backUpMachine, name, body: request)) }
        let backup = try await OrderProgress.showing(note, ending: "the backup", by: end) {
            try await client.call(Endpoints.backUpMachine, name, body: request)
        }
        try show(backup) {
            (["\(name) was backed up to these files on \(backup.node):", "  \(backup.definition)"]
                + backup.images.values.sorted().map { "  " + $0 }).joined(
                    separator: "\n")
        }
    }
}

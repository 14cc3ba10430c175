import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct ExportCommand: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "export", abstract: "Write the VMs, networks, rule sets, device mappings and backup plans as files for `apus apply`.",
        discussion: """
            The files contain no disk data, repository credentials, cloud-init password hashes or cloud-init user data. They do not \
            specify whether or where a VM runs.

            EXAMPLES
              apus export cluster/
              apus export --tag shop > shop.yaml
            """)
    @Argument(help: "The directory in which to write one file for each object. (default: standard output)", completion: .directory)
    var directory: String?
    @Option(help: "Export only the VMs with this tag.", transform: MachineTag.parse) var tag: MachineTag?
    @Flag(help: "Overwrite files that have different content.") var force = false
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        var files = try await client.call(Endpoints.export)
        if let tag {
            files.removeAll { $0.tags?.contains(tag) != true }
            if files.isEmpty { throw CommandFailure(message: "No VM has the tag \(tag). See: apus vm list") }
        }
        guard let directory, directory != "-" else { return try show(files) { files.map(\.text).joined(separator: "---\n") } }
        let urls = try files.map { try destination(of: $0, in: directory) }
        for (file, url) in zip(files, urls) {
            do {
                try FileManager.default.createDirectory(at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
                try Data(file.text.utf8).write(to: url, options: .atomic)
            } catch { throw CommandFailure(message: "Cannot write \(url.path): \(InputFile.reason(error))") }
        }
        try show(files) { "Exported \(counted(files.count, "file")) to \(directory)" }
    }

    private func destination(of file: ConfigurationFile, in directory: String) throws -> URL {
        guard file.name.wholeMatch(of: #/[a-z-]+/[a-z0-9-]+\.yaml/#) != nil else {
            throw CommandFailure(message: "The node sent an invalid file name. Export to standard output instead.")
        }
        let url = URL(fileURLWithPath: directory).appendingPathComponent(file.name)
        if !force, FileManager.default.fileExists(atPath: url.path), FileManager.default.contents(atPath: url.path) != Data(file.text.utf8)
        {
            throw CommandFailure(message: "\(url.path) has different content. Nothing was written. To overwrite it, use --force.")
        }
        return url
    }
}

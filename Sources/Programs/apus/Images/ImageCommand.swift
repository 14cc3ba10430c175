import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct ImageCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "image", abstract: "Manage the image library: installation media and source images for new disks.",
        discussion: """
            EXAMPLES
              apus image add debian-12.8.0-amd64-netinst.iso --name debian-12
              apus vm set web cdrom=debian-12
              apus vm create db.yaml --image debian-12-cloud
            """,
        subcommands: [List.self, Add.self, Remove.self])

    struct List: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the images in the library.",
            discussion: """
                EXAMPLE
                  apus image list
                """)
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            let images = try await client.images()
            try show(images) { Self.text(images) }
        }

        static func text(_ images: [ImageStatus]) -> String {
            var table = Table("NAME", ">SIZE", ">ALLOCATED", "VOLUME", "ADDED", "USED BY", "SHA-256", "NOTE")
            for image in images {
                table.add(
                    image.displayName?.description ?? image.name.rawValue, Units.bytes(image.byteCount),
                    image.allocatedByteCount.map(Units.bytes), image.volume, Units.time(image.addedAt),
                    image.usedBy.map(\.rawValue).joined(separator: ", "), image.digest.map { String($0.prefix(16)) }, image.note)
            }
            return table.text(none: "There are no images. Add one with: apus image add FILE")
        }
    }

    struct Add: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "add", abstract: "Add a disk image to the library, which is stored on the volumes.",
            discussion: """
                Supported formats are raw (including ISO), qcow2, VMDK, VHD, VHDX, VDI and QED. The file can be compressed. The command \
                prints the checksum of the disk contents. For an ISO file, this is the checksum that its vendor publishes.

                EXAMPLES
                  apus image add debian-12.8.0-amd64-netinst.iso --name debian-12
                  apus image add https://example.org/debian-12.iso      the node downloads it
                  apus --node n1 image add jammy-server-cloudimg-amd64.img --upload
                """)
        @Argument(
            help: """
                The image: a file on the node you are connected to, a URL, or - for standard input. Standard input is buffered in \
                /var/tmp until the image is added.
                """,
            completion: .file())
        var file: String
        @Flag(help: "Upload a local file to the node. To resume an interrupted upload, run the same command again.") var upload = false
        @Option(help: "The name of the image. (default: derived from the file name)", transform: SpelledName<ImageName>.parse)
        var name: SpelledName<ImageName>?
        @Option(help: ArgumentHelp("The volume for the image. (default: the volume with the most free space)", valueName: "label"))
        var volume: String?
        @OptionGroup var detach: DetachOption
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            guard file != "-" else {
                guard let name else { throw ValidationError("An image from standard input needs a name. Specify one with --name.") }
                guard connection.node == nil else {
                    throw ValidationError(
                        "With --node, the image cannot come from standard input. Copy the file to that node and specify its full path.")
                }
                guard !detach.isSet else { throw ValidationError("--detach cannot be used with an image from standard input.") }
                return try await StandardInputFile.use { path in try await add(path, named: name, asking: client) }
            }
            let name = try name ?? Self.name(of: file)
            if upload { return try await add(try await send(asking: client), named: name, asking: client) }
            let isAddress = ["http://", "https://"].contains { file.lowercased().hasPrefix($0) }
            try await add(isAddress ? file : try connection.pathOnNode(file), named: name, asking: client)
        }

        /// - Returns: Where it is on the node.
        private func send(asking client: NodeClient) async throws -> String {
            let handle: FileHandle
            let facts: [FileAttributeKey: Any]
            do {
                handle = try FileHandle(forReadingFrom: URL(fileURLWithPath: file))
                facts = try FileManager.default.attributesOfItem(atPath: file)
            } catch { throw InputFile.unreadable(file, error) }
            defer { try? handle.close() }
            let request = UploadRequest(
                fileName: URL(fileURLWithPath: file).lastPathComponent, byteCount: facts[.size] as? UInt64 ?? 0,
                changedAt: facts[.modificationDate] as? Date)
            var upload = try await client.call(Endpoints.beginUpload, body: request)
            try handle.seek(toOffset: upload.receivedByteCount)
            while upload.receivedByteCount < upload.byteCount, let piece = try handle.read(upToCount: 4 << 20), !piece.isEmpty {
                upload = try await client.call(Endpoints.addToUpload, upload.id, upload.receivedByteCount, body: BinaryContent(piece))
                let percent = upload.receivedByteCount * 100 / upload.byteCount
                ProgressOutput().setStatus("\(percent) % of \(file) uploaded.")
            }
            ProgressOutput().setStatus("")
            guard upload.receivedByteCount == upload.byteCount else {
                throw CommandFailure(message: "\(file) was truncated during the upload.")
            }
            return upload.path
        }

        private func add(_ path: String, named spelled: SpelledName<ImageName>, asking client: NodeClient) async throws {
            let name = spelled.name
            var request = AddImageRequest(name: name, path: path, volume: volume)
            request.displayName = spelled.displayName
            if detach.isSet { return try show(detached: await client.start(Endpoints.addImage, body: request)) }
            @Sendable func note() async throws -> String? {
                try await client.waiting(.seconds(5)).images().first { $0.name == name }?.note
            }
            let farewell = "The image \(name) is still being added in the background. To see the progress, run: apus image list"
            let image = try await OrderProgress.showing(note, farewell: farewell) { [request] in
                try await client.call(Endpoints.addImage, body: request)
            }
            try show(image) { "\(spelled) was added: \(Units.bytes(image.byteCount)), SHA-256 \(image.digest ?? "unknown")" }
        }

        /// The extensions of image files.
        static let endings = [".gz", ".xz", ".zst", ".bz2", ".iso", ".img", ".raw", ".qcow2", ".vmdk", ".vhd", ".vhdx", ".vdi", ".qed"]

        /// `debian-12.8.0-amd64-netinst.iso` gets the identifier `debian-12-8-0-amd64-netinst`, and keeps its spelling.
        static func name(of file: String) throws -> SpelledName<ImageName> {
            var stem = URL(fileURLWithPath: file).lastPathComponent
            while let ending = endings.first(where: { stem.lowercased().hasSuffix($0) }) { stem.removeLast(ending.count) }
            let words = stem.lowercased().split { !$0.isASCII || !($0.isLetter || $0.isNumber) }.joined(separator: "-")
            do { return SpelledName(try ImageName(words), as: DisplayName(stem)) } catch {
                throw ValidationError("Cannot derive an image name from \(file). Specify one with --name.")
            }
        }
    }

    struct Remove: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove", abstract: "Remove an image that is not in the CD-ROM drive of any VM.",
            discussion: """
                Disks that were created from the image are independent copies and are not affected.

                EXAMPLE
                  apus image remove debian-12
                """)
        @Argument(help: "The name of the image.", completion: Completions.images, transform: ImageName.parse) var name: ImageName
        @Flag(help: "Do not ask for confirmation.") var yes = false
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            if !yes { try Question(text: "Permanently delete the image \(name)?", refusal: "\(name) was not removed.").confirm() }
            try await client.call(Endpoints.removeImage, name)
            try show(["removed": name.rawValue]) { "\(name) was removed." }
        }
    }
}

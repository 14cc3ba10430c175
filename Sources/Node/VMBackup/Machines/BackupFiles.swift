import ClusterAPI
import ClusterModel
import DiskImages
import DurableFiles
import Foundation
import Synchronization
import VMDefinitions

/// The files of a machine's backup: a definition, and an image of each disk.
///
/// Until all of them are there they have ``NewImageFile/ending`` behind their names, and the definition loses it last: a backup is whole when its
/// definition has its name.
final class BackupFiles: Sendable {
    private struct State {
        var definition: NewImageFile?
        /// By the names of the disks.
        var images: [String: NewImageFile] = [:]
    }
    private let state = Mutex(State())
    private let machine: VMDefinition
    private let folder: String
    private let calls: FileCalls

    /// What was in its CD-ROM drives, which belongs to the cluster and not to the machine.
    private let media: [ImageName]

    /// Does nothing yet.
    init(of machine: VMDefinition, in folder: String) {
        var machine = machine
        media = (machine.cdroms ?? []).compactMap(\.image)
        machine.cdroms = machine.cdroms?.map { _ in CDROMDrive(image: nil) }
        self.machine = machine
        self.folder = folder
        calls = FileCalls(about: folder)
    }

    var images: [String: NewImageFile] { state.withLock { $0.images } }

    /// The final paths of the files. Call it after ``make()``.
    func backup(on node: NodeName) -> MachineBackup {
        MachineBackup(node: node, definition: path(of: nil), images: images.mapValues(\.path))
    }

    /// Makes them, and the folder if it is not there.
    ///
    /// - Throws: Also when it has a backup of this machine.
    func make() async throws {
        try await calls.run { [folder] in try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true) }
        let path = path(of: nil)
        guard try await calls.run({ access(path, F_OK) != 0 }) else {
            throw APIError(.refused, "\(folder) already contains a backup of \(machine.name). Choose another directory.")
        }
        let definition = try await NewImageFile.make(path: path, byteCount: 0, calls: calls)
        state.withLock { $0.definition = definition }
        for disk in machine.disks {
            let image = try await NewImageFile.make(path: self.path(of: disk), byteCount: disk.byteCount, calls: calls)
            state.withLock { $0.images[disk.name] = image }
        }
    }

    private func path(of disk: VMDisk?) -> String { "\(folder)/\(machine.name)" + (disk.map { "-\($0.name).img" } ?? ".yaml") }

    /// Gives all of them their names, once the images are written.
    ///
    /// - Parameter date: When the machine was as they have it.
    func complete(asOf date: Date) async throws {
        let (file, images) = state.withLock { ($0.definition, $0.images) }
        guard let definition = file else { preconditionFailure("the files in \(folder) were not made") }
        for image in images.values { try await image.settle() }
        let options = images.sorted { $0.key < $1.key }.map { "--image \($0.key)=\($0.value.path)" }.joined(separator: " ")
        let drives = media.isEmpty ? "" : "# The CD-ROM drives contained: \(media.map(\.rawValue).joined(separator: ", ")).\n"
        // The parser recognizes a backup by the first words.
        let text = """
            # Backup of \(machine.name) from \(date.formatted(.iso8601)). Restore it with:
            #   apus vm create \(definition.path) \(options)

            """
        try await definition.write(Array((text + drives + VMDefinitionFile.backupYAML(of: machine)).utf8), at: 0)
        try await definition.settle()
        for image in images.values { try await image.complete() }
        try await definition.complete()
        // Names are on the disk only when the folder is.
        try await calls.run { [folder] in try DurableFile.synchronize(folder: folder) }
    }

    /// Removes them. What cannot be removed keeps the ending that says what it is, and goes with the next backup in this folder.
    func discard() async {
        let files = state.withLock { [$0.definition].compactMap { $0 } + $0.images.values }
        // In a task of its own: one that is cancelled does nothing with files any more.
        await Task { for file in files { try? await file.discard() } }.value
    }

    /// Removes what a node service left that ended in the middle.
    ///
    /// - Returns: Whether the backup is whole.
    func clearAway() async throws -> Bool {
        let (definition, images) = (path(of: nil), machine.disks.map(path))
        return try await calls.run { () throws -> Bool in
            for path in [definition] + images { try NewImageFile.removeRemains(of: path) }
            return access(definition, F_OK) == 0
        }
    }
}

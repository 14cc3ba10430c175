import ClusterModel
import Executors
import Foundation
import Processes
import SourceHosts
import Synchronization
import VMImport

/// Copies the disks of a machine from its old host into files of this one, piece by piece; a later try goes on behind the last piece, unless
/// something was written there since, or nothing tells that.
final class DiskFetch: Sendable {
    private static let piece = 256 << 20
    /// A connection that is lost is made again for so long.
    private static let patience = Duration.seconds(600)

    let folder: String
    private let vm: SourceVM
    private let state = Mutex((disk: "", done: UInt64(0), all: UInt64(0)))

    /// - Parameter folder: Where the files are to be; made if it is not there.
    init(from vm: SourceVM, into folder: String) throws {
        self.vm = vm
        self.folder = folder
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    }

    /// The staging directory of a VM, unless the user specifies one.
    static func defaultDirectory(for vm: SourceVM) -> String {
        "/var/tmp/apus-import/" + String(vm.address.dropFirst(6).map { $0.isLetter || $0.isNumber || "-_.".contains($0) ? $0 : "-" })
    }

    /// For whoever watches.
    var note: String? {
        let (disk, done, all) = state.withLock { $0 }
        return all == 0 ? nil : "Disk \(disk): \(Units.bytes(done)) of \(Units.bytes(all)) copied."
    }

    /// What the same command does after an interruption.
    func next(_ source: SourceVM.Files.Entry) -> String {
        source.change.isEmpty
            ? "Run the same command again to copy this disk from the beginning" : "Run the same command again to resume the copy"
    }

    /// - Returns: Where the copy of a disk lies.
    func fetch(_ path: String, of disk: String, _ source: SourceVM.Files.Entry) async throws -> String {
        let file = folder + "/" + disk + "-" + (path.split(separator: "/").last.map(String.init) ?? "disk")
        var done: UInt64 = 0
        let notes = file + ".copied"
        // What was copied of another state of the disk is worth nothing.
        if !source.change.isEmpty, let words = try? String(contentsOfFile: notes, encoding: .utf8).split(separator: "\n"), words.count == 2,
            words[0] == source.stamp
        {
            done = UInt64(words[1]) ?? 0
        } else {
            try? FileManager.default.removeItem(atPath: file)
        }
        while done < source.byteCount {
            state.withLock { $0 = (disk, done, source.byteCount) }
            do { try await patiently { () async throws in try await copyPiece(of: path, to: file, from: done) } } catch let problem
                as SourceError
            {
                throw CommandFailure(
                    message: "The copy of disk \(disk) is incomplete: \(problem) \(next(source)). The partial copy is in \(folder).")
            }
            done = min(done + UInt64(Self.piece), source.byteCount)
            // The piece is durable by now.
            try Data("\(source.stamp)\n\(done)".utf8).write(to: URL(fileURLWithPath: notes), options: .atomic)
        }
        // Zeros at the end were left out.
        let handle = try FileHandle(forWritingTo: URL(fileURLWithPath: file))
        try handle.truncate(atOffset: source.byteCount)
        try handle.close()
        return file
    }

    /// - Throws: When disks are not as they were found before they were copied: the copies have a part of each state then.
    func requireUnchanged(_ paths: some Sequence<String>, since found: SourceVM.Description) async throws {
        let now = try await patiently { try await vm.describe() }
        guard now.state == .off else {
            throw CommandFailure(
                message:
                    """
                    \(vm.name) was started on the source host while its disks were being copied. Shut it down and run the command \
                    again.
                    """
            )
        }
        for path in paths where now.files.entries[path]?.stamp != found.files.entries[path]?.stamp {
            throw CommandFailure(
                message:
                    """
                    \(path) changed on the source host during the copy. Either \(vm.name) was started, or another program uses that \
                    disk. No VM was created. Keep the VM off and run the command again to copy the disk from the beginning.
                    """
            )
        }
    }

    private func patiently<Value>(_ body: () async throws -> Value) async throws -> Value {
        func isTransient(_ error: any Error) -> Bool { (error as? SourceError)?.isTransient == true }
        // The time limit begins at the first lost connection.
        do { return try await body() } catch  where isTransient(error) {
            return try await retry(within: Self.patience, every: .seconds(2), { try await body() }, if: isTransient)
        }
    }

    private func copyPiece(of path: String, to file: String, from offset: UInt64) async throws {
        let read = "dd if=\(shellWord(path)) bs=1M iflag=fullblock status=none skip=\(offset >> 20) count=\(Self.piece >> 20)"
        // `sparse` leaves out zeros: what an earlier try wrote behind `offset` must be gone.
        let write =
            "truncate -s \(offset) \(shellWord(file)) && dd of=\(shellWord(file)) bs=1M iflag=fullblock status=none seek=\(offset >> 20) conv=notrunc,sparse,fsync"
        let result = try await ChildProcess("bash", ["-o", "pipefail", "-c", "\(vm.host.shellCommand(running: read)) | { \(write); }"])
            .run()
        guard !result.isSuccess else { return }
        throw SourceError(result.errors.trimmingCharacters(in: .whitespacesAndNewlines), sshExitCode: result.exitCode)
    }

    /// Once a machine has its disks.
    func discard() { try? FileManager.default.removeItem(atPath: folder) }
}

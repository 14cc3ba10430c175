import ClusterAPI
import ClusterModel
import DiskImages
import Executors
import Foundation
import Logging
import NodeContext
import NodeHost
import NodeStorage
import Processes
import QEMU
import Restic

/// Opens the disks of a backup in a helper VM that has its own user and scratch directory.
struct BackupHelperVM: NodeComponent {
    let environment: NodeEnvironment
    let host: HostCapabilities
    /// The name in paths and sockets. Only one helper VM can use it at a time.
    let name: String

    /// Runs `body` while the helper VM is running.
    ///
    /// - Parameter output: An empty directory that receives copied files. They belong to root afterward.
    func open(
        _ found: FoundBackup, copyingTo output: String? = nil, _ body: @escaping @Sendable (GuestFileReader) async throws -> Void
    ) async throws {
        // The helper VM gets a user as a VM does. No VM name starts with a dot.
        let claim = MachineFolder(path: configuration.directories.runtime + "/machines/." + name)
        let scratch = configuration.directories.state + "/" + name
        let calls = FileCalls(about: output ?? scratch)
        let outcome = await Result { () async throws in
            let user = try await host.users.claim(claim, for: UUID())
            try await calls.run {
                try Self.remove(scratch)
                try FileManager.default.createDirectory(
                    atPath: scratch, withIntermediateDirectories: false, attributes: [.posixPermissions: 0o700])
                for path in [scratch, output].compactMap(\.self) where chown(path, user.userID, user.groupID) != 0 {
                    throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO)
                }
            }
            try await found.repository.reading(found.backup, at: configuration.directories.runtime + "/" + name) { open in
                let definition = try open.machine()
                try await ImageSocket.serve(open.disks(of: definition), at: configuration.socketPrefix(name), for: user.userID) { sockets in
                    let files = GuestFiles(
                        disks: definition.disks.compactMap { sockets[$0.name] }, scratch: scratch, user: user.userID, group: user.groupID,
                        groups: user.groups, hasKVM: host.hypervisor.status.isKVMWorking)
                    try await files.open(copyingTo: output, body)
                }
            }
            // The next VM can get the same user. chown(2) also clears the setuid and setgid bits.
            if let output { try await Self.run("chown", "--recursive", "-P", "--no-dereference", "0:0", output) }
        }
        try await toItsEnd { () async throws in
            try await calls.run(within: .seconds(3_600)) { try Self.remove(scratch) }
            try claim.remove()
        }
        if case .failure(let failure as GuestFiles.Failure) = outcome, let output = failure.lastOutput {
            logger.warning("the helper VM has failed", metadata: ["error": "\(failure)", "output": "\(output)"])
        }
        try outcome.get()
    }

    /// Removes a file or directory if it exists.
    static func remove(_ path: String) throws {
        if FileManager.default.fileExists(atPath: path) { try FileManager.default.removeItem(atPath: path) }
    }

    /// Runs a program on restored files. `FileManager` cannot handle names that are not UTF-8.
    static func run(_ program: String, _ arguments: String...) async throws {
        let result = try await withTimeout(.seconds(3_600), else: APIError(.timeout, "\(program) did not finish within an hour.")) {
            try await ChildProcess(program, arguments, environment: Program.systemEnvironment).run()
        }
        guard result.isSuccess else { throw APIError(.failed, "Cannot store the restored files: \(result.text)") }
    }
}

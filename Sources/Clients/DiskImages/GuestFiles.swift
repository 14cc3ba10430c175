import ByteStreams
import Executors
import Foundation
import Processes

/// Reads the files on a guest's disks in a libguestfs helper VM, so the host never mounts an untrusted file system.
///
/// It supports the file systems of Linux, including ext4, XFS, Btrfs, NTFS and LVM, and runs as an unprivileged user.
public struct GuestFiles: Sendable {
    private let sockets: [String]
    private let scratch: String
    private let hasKVM: Bool
    private let user: (id: UInt32, group: UInt32, groups: [UInt32])

    /// - Parameters:
    ///   - sockets: The NBD sockets of the disks, in the guest's order. They are only read.
    ///   - scratch: An empty directory that the user owns, with 1 GiB of free space.
    ///   - groups: Supplementary groups of the user, such as the group that can use KVM.
    ///   - hasKVM: Whether KVM is known to work. libguestfs uses any KVM device, and hangs if it does not work.
    public init(disks sockets: [String], scratch: String, user: UInt32, group: UInt32, groups: [UInt32], hasKVM: Bool) {
        self.hasKVM = hasKVM
        (self.sockets, self.scratch, self.user) = (sockets, scratch, (user, group, groups))
    }

    /// Why files cannot be read.
    public struct Failure: Error, CustomStringConvertible {
        public let description: String
        /// Whether the helper VM rejected one request, for example for a missing file.
        public let isRejection: Bool
        /// The last output of the helper VM's QEMU and kernel, if the helper VM has failed. The guest's disks can influence it.
        public fileprivate(set) var lastOutput: String?

        /// Removes control characters, because the guest chooses the names in the message.
        init(_ text: String, isRejection: Bool = false) {
            description = String(
                text.map { $0.unicodeScalars.contains { $0.properties.generalCategory == .control } ? " " : $0 }.prefix(1_200))
            self.isRejection = isRejection
        }
    }

    /// Starts the helper VM, and stops it when `body` returns.
    ///
    /// - Parameter directory: Receives copied files. The user must own it, but needs no access to its parents.
    public func open<Value: Sendable>(
        copyingTo directory: String? = nil, _ body: @escaping @Sendable (GuestFileReader) async throws -> Value
    ) async throws -> Value {
        var ends: [Int32] = [0, 0]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO)
        }
        let childEnd = ends[1]
        defer { close(childEnd) }
        let shell = GuestShell(stream: try await ByteStream.adopt(ends[0]))
        let directory = directory ?? scratch
        let session: @Sendable () async throws -> Value = {
            try await shell.keepOutput()
            do { try await shell.run("run", within: .seconds(900)) } catch let failure as Failure {
                throw await Self.explaining(failure, as: "Cannot start the helper VM", in: shell)
            }
            do { return try await body(GuestFileReader(shell: shell, directory: directory)) } catch let failure as Failure
                where !failure.isRejection
            {
                throw await Self.explaining(failure, as: "The helper VM has failed", in: shell)
            }
        }
        do {
            let value = try await race(session) {
                let ended = try await process(in: directory).run(
                    input: .shared(childEnd), output: .shared(childEnd), errors: .shared(childEnd))
                if ended.isMissing { throw Failure("guestfish is not installed on this node. Install it: apt install guestfish") }
                // The shell then reports the output of guestfish.
                shutdown(childEnd, Int32(SHUT_RDWR))
                return nil
            }
            await shell.stream.close()
            return value
        } catch {
            await shell.stream.close()
            throw error
        }
    }

    /// Adds the last output of the helper VM and a remedy to its failure.
    private static func explaining(_ failure: Failure, as subject: String, in shell: GuestShell) async -> Failure {
        var result = Failure(
            "\(subject): \(failure) Check the free memory and the load of the node, and try again. The log of apusd has the last output "
                + "of the helper VM.")
        do { result.lastOutput = try await shell.lastOutput() } catch { result.lastOutput = "(not available: \(error))" }
        return result
    }

    private func process(in directory: String) -> ChildProcess {
        let groups = user.groups.isEmpty ? "--clear-groups" : "--groups=" + user.groups.map(String.init).joined(separator: ",")
        let becoming = ["setpriv", "--reuid=\(user.id)", "--regid=\(user.group)", groups, "--no-new-privs", "--inh-caps=-all", "--"]
        let disks = sockets.flatMap { ["--format=raw", "--add", "nbd://?socket=" + $0] }
        var environment = ["PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C.UTF-8", "LIBGUESTFS_BACKEND": "direct"]
        for name in ["HOME", "TMPDIR", "XDG_RUNTIME_DIR"] { environment[name] = scratch }
        if !hasKVM { environment["LIBGUESTFS_BACKEND_SETTINGS"] = "force_tcg" }
        let arguments = ["--default-signal", "--chdir=" + directory] + becoming + ["guestfish", "--ro"] + disks
        // SIGTERM also stops the helper VM.
        return ChildProcess("env", arguments, environment: environment, cancellation: .terminate(grace: .seconds(5)))
    }
}

import Foundation
import Processes

/// The files on a guest's disks, read by a small guest of libguestfs: no file system that a stranger has written is ever mounted on the host.
///
/// It knows what Linux knows, among that ext4, XFS, Btrfs, NTFS and LVM, and runs as a user without privileges.
public struct GuestFiles: Sendable {
    private let sockets: [String]
    private let scratch: String
    private let hasKVM: Bool
    private let user: (id: UInt32, group: UInt32, groups: [UInt32])

    /// - Parameters:
    ///   - sockets: Where the disks are, by NBD, in the order in which their guest has them. Nothing is written there.
    ///   - scratch: An empty folder of the user's, with room for 1 GiB.
    ///   - groups: Further ones of the user, as the one that may use KVM.
    ///   - hasKVM: Whether that is known to work: libguestfs takes any that is there, and hangs in one that does not.
    public init(disks sockets: [String], scratch: String, user: UInt32, group: UInt32, groups: [UInt32], hasKVM: Bool) {
        self.hasKVM = hasKVM
        (self.sockets, self.scratch, self.user) = (sockets, scratch, (user, group, groups))
    }

    /// Whether it can be meant as a place in a guest: `/etc/nginx`, `C:\Users`.
    public static func isPath(_ text: String) -> Bool { text.hasPrefix("/") || text.prefixMatch(of: /[A-Za-z]:[\\\/]/) != nil }

    /// Copies files and folders, each under its last name. They belong to the user then.
    ///
    /// - Parameters:
    ///   - fileSystem: That the paths are in; nil for all that the guest's system would mount.
    ///   - folder: Of the user's, who need not be able to get there.
    /// - Throws: ``Failure``; when a path is not found it names the file systems.
    public func copy(_ paths: [String], in fileSystem: String?, to folder: String) async throws {
        // With `win:` letter case does not matter, as in Windows itself.
        let orders = paths.map { ["copy-out", $0.hasPrefix("/") ? $0 : "win:" + $0, "."] }.joined(separator: [":"])
        do { try await run((fileSystem.map { ["--mount", $0] } ?? ["--inspector"]) + ["--"] + orders, in: folder) } catch let failure
            as Failure
        {
            guard failure.isOfTheDisks else { throw failure }
            let known = try await run(["run", ":", "list-filesystems"], in: scratch).split(separator: "\n").joined(separator: ", ")
            throw Failure("\(failure) Select one of these file systems with --file-system: \(Self.plain(known))")
        }
    }

    /// What keeps files from being read.
    public struct Failure: Error, CustomStringConvertible {
        public let description: String
        fileprivate var isOfTheDisks = false
        fileprivate init(_ description: String) { self.description = description }
    }

    @discardableResult
    private func run(_ words: [String], in folder: String) async throws -> String {
        let groups = user.groups.isEmpty ? "--clear-groups" : "--groups=" + user.groups.map(String.init).joined(separator: ",")
        let becoming = ["setpriv", "--reuid=\(user.id)", "--regid=\(user.group)", groups, "--no-new-privs", "--inh-caps=-all", "--"]
        let disks = sockets.flatMap { ["--format=raw", "--add", "nbd://?socket=" + $0] }
        var environment = [
            "PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C.UTF-8", "LIBGUESTFS_BACKEND": "direct",
        ]
        for name in ["HOME", "TMPDIR", "XDG_RUNTIME_DIR"] { environment[name] = scratch }
        if !hasKVM { environment["LIBGUESTFS_BACKEND_SETTINGS"] = "force_tcg" }
        let arguments = ["--default-signal", "--chdir=" + folder] + becoming + ["guestfish", "--ro"] + disks + words
        // SIGTERM also stops the libguestfs guest.
        let ended = try await ChildProcess("env", arguments, environment: environment, cancellation: .terminate(grace: .seconds(5)))
            .run(output: .collected(limit: 1 << 20), errors: .collected(limit: 16 << 20))
        try Task.checkCancellation()
        if ended.isSuccess { return ended.output }
        if ended.isMissing {
            throw Failure("guestfish is not installed on this node. Install it: apt install guestfish")
        }
        let first = ended.errors.split(separator: "\n").first.map(String.init) ?? "guestfish exited with code \(ended.exitCode)"
        var failure = Failure(Self.plain(first.replacing(#/^(libguestfs: error|guestfish): /#, with: "")) + ".")
        failure.isOfTheDisks = ["operating system", "not a file or directory", "o such file", "mount"].contains(where: first.contains)
        throw failure
    }

    /// A guest chooses the names in it.
    private static func plain(_ text: String) -> String {
        String(text.filter { $0.unicodeScalars.allSatisfy { $0.properties.generalCategory != .control } }.prefix(600))
    }
}

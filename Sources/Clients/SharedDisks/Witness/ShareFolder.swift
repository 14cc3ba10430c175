import DurableFiles
import Foundation

/// The folder of a file share witness: small files, replaced whole. Every call blocks.
struct ShareFolder: Sendable {
    let path: String
    /// No file of ours is larger: a slot and its header.
    private static let largestFile = Int(WitnessLayout.largestSlot)

    func names() throws(WitnessError) -> [String] {
        do { return try FileManager.default.contentsOfDirectory(atPath: path).sorted() } catch {
            throw .share(path: path, "its files cannot be listed (\(error.localizedDescription)). Check that the share is mounted")
        }
    }

    /// Nil when there is no such file.
    func read(_ name: String) throws(WitnessError) -> [UInt8]? {
        let file = Self.openWithoutDelegation(path + "/" + name, flags: O_RDONLY)
        guard file >= 0 else {
            if errno == ENOENT { return nil }
            throw failure("\(name) cannot be opened")
        }
        defer { close(file) }
        guard let bytes = DurableFile.read(file, limit: Self.largestFile) else { throw failure("\(name) cannot be read") }
        guard bytes.count <= Self.largestFile else { throw .share(path: path, "\(name) exceeds the maximum size") }
        return bytes
    }

    /// After this the file is the new one, also after a loss of power; before, it is the old one.
    func replace(_ name: String, with bytes: [UInt8]) throws(WitnessError) {
        do throws(FileFailure) {
            try DurableFile.replace(path + "/" + name, with: bytes, temporary: path + "/." + name + ".new")
        } catch {
            let what =
                switch error.step {
                case .create: "\(name) cannot be created"
                case .write, .close, .changeMode, .changeGroup: "\(name) cannot be written"
                case .synchronize: "\(name) cannot be synced to disk"
                case .rename: "\(name) cannot be replaced"
                case .openFolder: "the directory cannot be opened"
                case .synchronizeFolder: "the directory cannot be synced to disk"
                }
            throw .share(path: path, "\(what): \(error.reason)")
        }
    }

    func remove(_ name: String) throws(WitnessError) {
        guard unlink(path + "/" + name) == 0 || errno == ENOENT else { throw failure("\(name) cannot be removed") }
    }

    /// Opens a file like open(2), and asks an NFS server not to delegate it to this node.
    ///
    /// The delegation of a failed node would block the other nodes until its lease has expired, which takes 90 s or more. With NFS 4.1
    /// or later, Linux declines delegations for a file that is opened with O_DIRECT. The returned descriptor uses buffered I/O.
    static func openWithoutDelegation(_ path: String, flags: Int32) -> Int32 {
        // O_DIRECT, which Foundation does not show.
        #if arch(arm64)
        let direct: Int32 = 0o200000
        #else
        let direct: Int32 = 0o40000
        #endif
        let file = open(path, flags | direct | O_CLOEXEC, 0o600)
        if file >= 0 {
            if fcntl(file, F_SETFL, 0) == 0 { return file }
            close(file)
        } else if errno != EINVAL {
            return file
        }
        // The file system has no direct I/O.
        return open(path, flags | O_CLOEXEC, 0o600)
    }

    private func failure(_ what: String) -> WitnessError { .share(path: path, "\(what): \(String(cString: strerror(errno)))") }
}

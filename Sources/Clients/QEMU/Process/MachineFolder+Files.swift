public import Foundation
import Glibc

extension MachineFolder {
    /// Makes the folder new and empty, with room for QEMU's sockets; parents that are missing too.
    ///
    /// - Precondition: no process of this machine runs.
    func create(for user: MachineUser) throws(MachineProcessError) {
        try claim(for: user)
        try empty()
        guard chmod(path, 0o1770) == 0 else { throw failure(path, "setting its permissions") }
    }

    /// Makes the folder, or takes the one that is there, as it is: from then on nobody else gets this user, who does not get in yet.
    ///
    /// - Precondition: no process of this machine runs.
    public func claim(for user: MachineUser) throws(MachineProcessError) {
        var parent = ""
        for part in path.split(separator: "/").dropLast() {
            parent += "/" + part
            // Anyone may pass through: QEMU must reach its folder. What is in it is guarded by the folder itself.
            guard mkdir(parent, 0o755) == 0 || errno == EEXIST else { throw failure(parent, "creating it") }
        }
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw failure(path, "creating it") }
        guard chmod(path, 0o700) == 0 else { throw failure(path, "setting its permissions") }
        guard chown(path, 0, user.groupID) == 0 else { throw failure(path, "changing its group to \(user.groupID)") }
    }

    /// Keeps what a machine left that has ended for root, so that another one may have its user. Nothing happens when the folder is not there.
    public func giveBack() throws(MachineProcessError) {
        if chmod(path, 0o700) != 0, errno == ENOENT { return }
        guard chown(path, 0, 0) == 0 else { throw failure(path, "changing its owner to root") }
    }

    /// Of the folders beside this one: each is claimed for a machine's user.
    func groupsOfOthers() -> Set<UInt32> {
        let parent = String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
        return ((try? FileManager.default.contentsOfDirectory(atPath: parent)) ?? []).reduce(into: []) { groups, name in
            var facts = stat()
            let other = parent + "/" + name
            if other != path, lstat(other, &facts) == 0 { groups.insert(facts.st_gid) }
        }
    }

    /// Removes the folder and the files in it; nothing happens when it is not there.
    public func remove() throws(MachineProcessError) {
        try empty()
        guard rmdir(path) == 0 || errno == ENOENT else { throw failure(path, "removing it") }
    }

    private func empty() throws(MachineProcessError) {
        // What a TPM left whose machine ended without this service.
        umount2(MachineTPM.stateFile(in: self), Int32(MNT_DETACH))
        guard let directory = opendir(path) else {
            if errno == ENOENT { return }
            throw failure(path, "opening it")
        }
        defer { closedir(directory) }
        while let entry = readdir(directory) {
            let name = withUnsafeBytes(of: &entry.pointee.d_name) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
            if name == "." || name == ".." { continue }
            // Never follows a link; a folder in here was not made by us and makes this fail.
            guard unlink(file(name)) == 0 || errno == ENOENT else { throw failure(file(name), "removing it") }
        }
    }

    /// Writes a file that only the machine's user may read.
    func write(_ bytes: [UInt8], to name: String, for user: MachineUser) throws(MachineProcessError) {
        let path = file(name)
        let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw failure(path, "creating it") }
        defer { close(descriptor) }
        // Belongs to the user only once it is complete.
        guard Glibc.write(descriptor, bytes, bytes.count) == bytes.count else { throw failure(path, "writing it") }
        guard fchown(descriptor, user.userID, user.groupID) == 0 else { throw failure(path, "changing its owner to \(user.name)") }
    }

    /// Appends to a file of the VM's user that has exactly `offset` bytes. Offset 0 replaces the file.
    public func append(_ bytes: Data, at offset: Int, to name: String, for user: MachineUser) throws(MachineProcessError) {
        let path = file(name)
        if offset == 0 {
            try remove(path)
            return try write([UInt8](bytes), to: name, for: user)
        }
        let descriptor = open(path, O_WRONLY | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
        guard descriptor >= 0 else { throw failure(path, "opening it") }
        defer { close(descriptor) }
        var facts = stat()
        guard fstat(descriptor, &facts) == 0, facts.st_uid == user.userID, facts.st_size == offset else {
            throw .file(path: path, operation: "appending at offset \(offset)", errno: EINVAL)
        }
        guard Glibc.write(descriptor, [UInt8](bytes), bytes.count) == bytes.count else { throw failure(path, "writing it") }
    }

    func remove(_ path: String) throws(MachineProcessError) {
        guard unlink(path) == 0 || errno == ENOENT else { throw failure(path, "removing it") }
    }

    /// Opens a new file that only root may write.
    func createForRoot(_ path: String) throws(MachineProcessError) -> Int32 {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0o640)
        guard descriptor >= 0 else { throw failure(path, "creating it") }
        return descriptor
    }

    /// The end of a file that QEMU may have written, so what it is and holds is not trusted: no link is followed, only a regular file
    /// is read, text that is no UTF-8 is repaired.
    ///
    /// - Returns: nil when there is no such file.
    public static func tail(of path: String, byteCount: Int = 65_536) -> String? {
        lastBytes(of: path, byteCount: byteCount).map { String(decoding: $0, as: UTF8.self) }
    }

    /// The same as it stands there.
    public static func lastBytes(of path: String, byteCount: Int) -> [UInt8]? {
        let descriptor = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var facts = stat()
        guard fstat(descriptor, &facts) == 0, facts.st_mode & S_IFMT == S_IFREG else { return nil }
        let wanted = max(0, min(byteCount, Int(facts.st_size)))
        var bytes = [UInt8](repeating: 0, count: wanted)
        let count = pread(descriptor, &bytes, wanted, facts.st_size - off_t(wanted))
        return Array(bytes.prefix(max(0, count)))
    }

    /// Keeps the end of the serial log when it has grown beyond `limit` bytes, so that a guest that prints without end cannot fill the
    /// node's memory. Lines that the guest prints while this runs may be lost.
    ///
    /// - Returns: whether it was shortened.
    public func shortenSerialLog(beyond limit: Int, keeping kept: Int) throws(MachineProcessError) -> Bool {
        try shorten(serialLog, beyond: limit, keeping: kept)
    }

    /// Like ``shortenSerialLog(beyond:keeping:)``, for QEMU's own log.
    public func shortenLog(beyond limit: Int, keeping kept: Int) throws(MachineProcessError) -> Bool {
        try shorten(log, beyond: limit, keeping: kept)
    }

    private func shorten(_ path: String, beyond limit: Int, keeping kept: Int) throws(MachineProcessError) -> Bool {
        let descriptor = open(path, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
        guard descriptor >= 0 else {
            if errno == ENOENT { return false }
            throw failure(path, "opening it")
        }
        defer { close(descriptor) }
        var facts = stat()
        guard fstat(descriptor, &facts) == 0, facts.st_mode & S_IFMT == S_IFREG, facts.st_size > limit else { return false }
        let wanted = max(0, min(kept, limit))
        var bytes = [UInt8](repeating: 0, count: wanted)
        let count = pread(descriptor, &bytes, wanted, facts.st_size - off_t(wanted))
        // QEMU appends (`logappend=on` opens with O_APPEND), so it goes on behind whatever is left here.
        guard count >= 0, ftruncate(descriptor, 0) == 0, pwrite(descriptor, bytes, count, 0) == count else {
            throw failure(path, "truncating it")
        }
        return true
    }

    private func failure(_ path: String, _ operation: String) -> MachineProcessError {
        .file(path: path, operation: operation, errno: errno)
    }
}

/// The words a program ended with, from the end of its log: the last lines, without QEMU's time stamps and program name. Warnings
/// are left out when something worse was said.
func lastWords(in log: String?, program: String) -> String {
    let name = program.split(separator: "/").last.map(String.init) ?? program
    let lines = (log ?? "").split(whereSeparator: \.isNewline).suffix(20).map { line in
        var line = line[...]
        if let colon = line.range(of: name + ": ") { line = line[colon.upperBound...] }
        return String(line.filter { !$0.unicodeScalars.contains { $0.value < 0x20 } }.prefix(500))
    }
    let errors = lines.filter { !$0.hasPrefix("warning: ") }
    return (errors.isEmpty ? lines : errors).suffix(4).joined(separator: "; ")
}

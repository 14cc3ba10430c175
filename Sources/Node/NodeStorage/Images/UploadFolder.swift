import ClusterAPI
import ClusterModel
import DurableFiles
import Executors
import Foundation

/// Files that were sent to this node, or fetched by it, until they are images.
///
/// They lie beside the node's copy of the configuration, which must never run out of room.
package actor UploadFolder {
    private let thread = ThreadExecutor(label: "uploads")
    package nonisolated var unownedExecutor: UnownedSerialExecutor { thread.asUnownedSerialExecutor() }

    private let path: String
    private let node: NodeName
    /// Left free for everything else.
    static let reserve: UInt64 = 1 << 30
    private static let life: TimeInterval = 86_400

    /// - Parameter state: The node's state folder.
    init(state: String, node: NodeName) {
        path = state + "/uploads"
        self.node = node
    }

    /// What is there of a file, or a new one that is empty.
    package func begin(_ request: UploadRequest) throws(APIError) -> FileUpload {
        guard request.byteCount > 0 else { throw error(.invalid, "\(quoted(request.fileName)) is empty.") }
        if let known = ids().lazy.compactMap({ self.read($0) }).first(where: { $0.request == request })?.upload {
            try requireRoom(for: known.byteCount - known.receivedByteCount)
            return known
        }
        try requireRoom(for: request.byteCount)
        return try makePlace(for: request)
    }

    /// A place for what is loaded from a web server. Its size is 0 when that is not known.
    func begin(loading request: UploadRequest) throws(APIError) -> FileUpload {
        try requireRoom(for: request.byteCount)
        return try makePlace(for: request)
    }

    private func makePlace(for request: UploadRequest) throws(APIError) -> FileUpload {
        let id = UUID()
        do {
            try FileManager.default.createDirectory(atPath: folder(of: id), withIntermediateDirectories: true)
            try Data().write(to: URL(filePath: file(request, id)))
            try DurableFile.replace(folder(of: id) + "/" + Self.about, with: Array(try JSONEncoder().encode(request)))
        } catch {
            try? FileManager.default.removeItem(atPath: folder(of: id))
            throw self.error(.failed, "Failed to start the upload: \(error)")
        }
        return FileUpload(id: id, path: file(request, id), byteCount: request.byteCount, receivedByteCount: 0)
    }

    package func add(_ id: UUID, from offset: UInt64, _ bytes: Data) throws(APIError) -> FileUpload {
        guard var upload = read(id)?.upload else { throw unknown }
        guard offset <= upload.receivedByteCount else {
            throw error(
                .refused, "Only \(upload.receivedByteCount) bytes of this file have been received. Resume the upload from that offset.")
        }
        guard UInt64(bytes.count) <= upload.byteCount, offset <= upload.byteCount - UInt64(bytes.count) else {
            throw error(.invalid, "The data exceeds the declared file size of \(upload.byteCount) bytes.")
        }
        try requireRoom(for: 0)
        do {
            let handle = try FileHandle(forUpdating: URL(filePath: upload.path))
            defer { try? handle.close() }
            try handle.seek(toOffset: offset)
            try handle.write(contentsOf: bytes)
        } catch { throw self.error(.failed, "The file cannot be written: \(error)") }
        upload.receivedByteCount = max(upload.receivedByteCount, offset + UInt64(bytes.count))
        return upload
    }

    package func end(_ id: UUID) throws(APIError) {
        guard read(id) != nil else { throw unknown }
        remove(id)
    }

    /// A file that came here: nil for any other.
    func upload(at path: String) -> FileUpload? { ids().lazy.compactMap { self.read($0)?.upload }.first { $0.path == path } }

    /// Removes a file that is an image now; any other one stays.
    package func finish(_ path: String) { if let upload = upload(at: path) { remove(upload.id) } }

    /// Removes what nobody goes on with.
    func tidy() {
        for id in ids() {
            let changes = [folder(of: id), read(id)?.upload.path].compactMap(\.self).compactMap { path in
                try? FileManager.default.attributesOfItem(atPath: path)[.modificationDate] as? Date
            }
            if (changes.max() ?? .distantPast).timeIntervalSinceNow < -Self.life { remove(id) }
        }
    }

    /// How much a file may grow. nil where that cannot be found out.
    func room() -> UInt64? {
        let folder = FileManager.default.fileExists(atPath: path) ? path : DurableFile.folder(of: path)
        guard let free = try? FileSystemSpace(at: folder).availableBytes else { return nil }
        return free > Self.reserve ? free - Self.reserve : 0
    }

    // MARK: Parts

    /// The request, as it was.
    private static let about = "about.json"
    private var unknown: APIError { error(.notFound, "The upload does not exist on \(node) or has expired. Start the upload again.") }

    private func ids() -> [UUID] {
        ((try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []).sorted().compactMap { UUID(uuidString: $0) }
    }
    private func folder(of id: UUID) -> String { "\(path)/\(id.uuidString)" }

    /// Called as where it comes from, because messages name it: letters and digits of any language, and little else.
    private func file(_ request: UploadRequest, _ id: UUID) -> String {
        let name = String(request.fileName.map { $0.isLetter || $0.isNumber || "-_.".contains($0) ? $0 : "_" }.suffix(60))
        return folder(of: id) + "/image-" + name
    }

    private func read(_ id: UUID) -> (request: UploadRequest, upload: FileUpload)? {
        guard let data = FileManager.default.contents(atPath: folder(of: id) + "/" + Self.about),
            let request = try? JSONDecoder().decode(UploadRequest.self, from: data)
        else { return nil }
        let path = file(request, id)
        guard let size = try? FileManager.default.attributesOfItem(atPath: path)[.size] as? UInt64 else { return nil }
        return (request, FileUpload(id: id, path: path, byteCount: request.byteCount, receivedByteCount: size))
    }

    private func remove(_ id: UUID) { try? FileManager.default.removeItem(atPath: folder(of: id)) }

    private func requireRoom(for byteCount: UInt64) throws(APIError) {
        guard let room = room(), room == 0 || room < byteCount else { return }
        let (needed, free) = (byteCount >> 20, room >> 20)
        throw error(
            .refused,
            "\(node) has \(free) MiB available for uploads in \(DurableFile.folder(of: path)), and "
                + (needed > 0 ? "\(needed) MiB are needed. " : "the file system is full. ")
                + "Free up space there, use another node, or copy the file to another directory on \(node) and specify its path.")
    }

    private func quoted(_ name: String) -> String { "\"\(name.prefix(60).filter { !$0.isNewline })\"" }
    private func error(_ code: APIError.Code, _ message: String) -> APIError { APIError(code, message, node: node) }
}

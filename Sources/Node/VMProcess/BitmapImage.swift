import ClusterModel
import DiskImages
import Foundation
import QEMU
import QMP

/// An empty qcow2 image that moves the dirty bitmaps of one disk to the destination of a migration (decision 0066).
///
/// The destination records the guest's writes in an interim bitmap from the start. A bitmap gets its name there only as the union of the
/// source's final bitmap and the interim one. A failed transfer therefore causes a full read, and never a missed block.
package struct BitmapImage: Sendable {
    static let interimPrefix = "incoming."
    static let nodePrefix = "bitmaps-"
    /// For a command that processes whole bitmaps. One bitmap of a 64 TiB disk has 128 MiB.
    private static let timeout = Duration.seconds(30)
    private static let maximumBytes = 1 << 30

    private let local: LocalMachine
    private let diskNode: String
    private let interimBitmap: String
    private var imageNode: String { Self.nodePrefix + diskNode }
    private var path: String { local.process.folder.file(imageNode) }

    package init(of disk: String, in local: LocalMachine, migration: UUID) throws {
        guard let node = ChangeTracker(local).nodes[disk] else { throw Failure("\(local.machine.name) has no disk \(disk).") }
        (self.local, diskNode, interimBitmap) = (local, node, Self.interimPrefix + migration.uuidString)
    }

    // MARK: Source

    /// Returns the image with the disk's recording bitmaps. The guest must never run in this QEMU again.
    package func export() async throws -> Data {
        let (folder, disk) = (local.process.folder, try await node(named: diskNode))
        let empty = try await ThinImage.empty(byteCount: disk.image.virtualSizeBytes, in: folder.path)
        defer { unlink(path) }
        try folder.append(empty, at: 0, to: imageNode, for: local.process.user)
        // QEMU writes persistent bitmaps when it closes the image.
        try await withImage(isReadOnly: false) { try await copyBitmaps(from: diskNode, to: imageNode) }
        guard let bytes = MachineFolder.lastBytes(of: path, byteCount: Self.maximumBytes), bytes.count < Self.maximumBytes else {
            throw Failure("\(path) is unreadable or too large.")
        }
        return Data(bytes)
    }

    // MARK: Destination

    /// Starts the interim bitmap. The guest must not have run in this QEMU yet.
    package func expect() async throws {
        guard try await !isExpected() else { return }
        try await local.monitor.execute(
            .bitmapAdd(interimBitmap, to: diskNode, granularity: ChangeTracker.Consumer.replication.granularity))
    }

    /// Stores the next chunk of the image, and installs the bitmaps after the last one.
    package func receive(_ chunk: Data, at offset: Int, isLast: Bool) async throws {
        var needsFile = false
        defer { if !needsFile { unlink(path) } }
        guard try await isExpected() else { throw Failure("\(local.machine.name) no longer expects these dirty bitmaps.") }
        guard offset < Self.maximumBytes - chunk.count else { throw Failure("The dirty bitmaps are too large.") }
        try local.process.folder.append(chunk, at: offset, to: imageNode, for: local.process.user)
        needsFile = !isLast
        guard isLast else { return }
        try await withImage(isReadOnly: true) { try await copyBitmaps(from: imageNode, to: diskNode) }
        try await local.monitor.execute(.bitmapRemove(interimBitmap, of: diskNode))
    }

    private func isExpected() async throws -> Bool {
        try await node(named: diskNode).bitmaps?.contains { $0.name == interimBitmap } == true
    }

    // MARK: Both

    private func copyBitmaps(from source: String, to target: String) async throws {
        for bitmap in try await node(named: source).bitmaps ?? [] where bitmap.isRecording {
            guard let name = bitmap.name, ChangeTracker(local).parse(name, on: diskNode) != nil else { continue }
            let parts = target == diskNode ? [source: name, diskNode: interimBitmap] : [source: name]
            try await local.monitor.execute(
                .bitmapUnion(parts, to: name, of: target, granularity: bitmap.granularity, isPersistent: target == imageNode),
                within: Self.timeout)
        }
    }

    private func withImage(isReadOnly: Bool, _ body: () async throws -> Void) async throws {
        // A service that was killed during an earlier transfer leaves the node open.
        if try await local.monitor.execute(.queryNamedBlockNodes).contains(where: { $0.nodeName == imageNode }) { try await close() }
        let options: [String: JSONValue] = [
            "driver": "qcow2", "node-name": .text(imageNode), "read-only": .boolean(isReadOnly), "backing": .null,
            "file": .object(["driver": "file", "filename": .text(path)]),
        ]
        try await local.monitor.execute(.blockdevAdd(options), within: Self.timeout)
        do { try await body() } catch {
            try await close()
            throw error
        }
        try await close()
    }

    private func close() async throws { try await local.monitor.execute(.blockdevDel(nodeName: imageNode), within: Self.timeout) }

    private func node(named name: String) async throws -> QMPBlockNode {
        guard let node = try await local.monitor.execute(.queryNamedBlockNodes).first(where: { $0.nodeName == name }) else {
            throw Failure("QEMU has no block node \(name).")
        }
        return node
    }

    struct Failure: Error, CustomStringConvertible {
        let description: String
        init(_ description: String) { self.description = description }
    }
}

import Checksums
import Foundation
import TarArchives

/// A disk image that somebody brings: raw, qcow2, VMDK, VHD, VHDX, VDI or QED, compressed or not, by itself or in an archive. What it is is
/// told by its content, whatever it is called.
public struct DiskImage: Sendable {
    /// As it was named.
    public var path: String { remedy.path }
    public let kind: ImageKind
    /// Of the disk that it holds.
    public let byteCount: UInt64
    private let file: FileBytes
    private let remedy: ImageRemedy
    /// Of the file, when it was whole; compared when a disk is made of it.
    private let checksum: FileChecksum?

    /// Finds out what an image is. What is compressed is unpacked for that.
    ///
    /// - Parameters:
    ///   - path: A file or a block device; of a file in an archive the archive's path, then its name there: `/srv/web.ova/disk1.vmdk`.
    ///   - checksum: Of the file, when it was whole. nil where that is not known; in an archive with a manifest that says it.
    ///   - folder: Where compressed images are unpacked, into files that are gone with this value.
    ///   - progress: Whenever a part of it is unpacked: how much, from 0 to 1.
    public static func open(
        _ path: String, checksum: FileChecksum? = nil, unpackingIn folder: String,
        progress: @escaping @Sendable (Double) -> Void = { _ in }
    ) async throws(ImageProblem) -> DiskImage {
        do {
            var (file, expected) = try await find(path)
            expected = checksum ?? expected
            guard file.fileByteCount > 0 else { throw ImageProblem(path, "is empty.") }
            // A compressed archive with a compressed image is the most that is seen.
            for layer in 0..<4 {
                let isPlainFile = layer == 0 && FileManager.default.fileExists(atPath: path)
                let kind = try await self.kind(of: file)
                if let unpacker = kind.unpacker {
                    let packed = file
                    file = try await Unpacking.unpack(packed, checksum: expected, with: unpacker, in: folder) {
                        progress(Double($0) / Double(packed.fileByteCount))
                    }
                    expected = nil
                } else if kind == .raw, let members = try await TarArchive.members(of: file) {
                    (file, expected) = try await disk(of: members, in: file)
                } else if kind == .vmdk,
                    let joined = try await PartedImage.join(file, isPlainFile: isPlainFile, in: folder, progress: progress)
                {
                    // Its parts have checksums of their own.
                    try await ReadFile(file, isOpenEnded: false).comparing(to: expected) {}
                    (file, expected) = joined
                } else {
                    return try await DiskImage(ImageRemedy(path: path, isPlainFile: isPlainFile), kind, file, expected)
                }
            }
            throw ImageProblem(path, "has too many layers of compression or archiving. Unpack it first.")
        } catch let problem as ImageProblem {
            throw problem
        } catch { throw ImageProblem(path, "cannot be read: \(error)") }
    }

    private init(_ remedy: ImageRemedy, _ kind: ImageKind, _ file: FileBytes, _ checksum: FileChecksum?) async throws {
        let path = remedy.path
        self.checksum = checksum
        self.remedy = remedy
        self.kind = kind
        self.file = file
        guard let driver = kind.driver else { throw ImageProblem(path, "is a ZIP archive. \(remedy.unzip)") }
        guard file.fileByteCount > 0 else { throw ImageProblem(path, "is empty.") }
        try await ImageHeader.check(file, kind, remedy)
        guard kind != .raw else {
            byteCount = file.fileByteCount
            return
        }
        do {
            byteCount = try await ImageTool.facts(of: file, driver).virtualByteCount
            guard try await ImageTool.isWhole(file, driver) else {
                throw ImageProblem(path, "is damaged or incomplete. \(remedy.check(driver))")
            }
        } catch let refusal as ImageTool.Refusal { throw Self.problem(remedy, kind, refusal) }
    }

    /// Copies the content durably to the beginning of an empty disk.
    ///
    /// - Parameters:
    ///   - format: The format of `disk`: `raw` or `qcow2`.
    ///   - progress: From 0 to 1.
    public func write(
        to disk: any ImageBytes, format: String = "raw", progress: @escaping @Sendable (Double) -> Void = { _ in }
    )
        async throws
    {
        let (total, driver) = (Double(file.fileByteCount), kind.driver ?? "raw")
        try await reading { file in
            if kind == .raw, format == "raw" { return try await disk.copy(file, isBlank: true) { progress(Double($0) / total) } }
            try await ImageTool.convert(file, driver, to: disk, format) { progress(Double($0) / total) }
        }
    }

    private func reading(_ body: (ReadFile) async throws -> Void) async throws {
        do {
            let read = ReadFile(file, isOpenEnded: try await ImageHeader.hasOpenEnd(file, kind))
            try await read.comparing(to: checksum) { try await body(read) }
        } catch let refusal as ImageTool.Refusal { throw Self.problem(remedy, kind, refusal) }
    }

    /// How much room a thin disk takes with what the image holds, in bytes.
    public func thinByteCount() async throws -> UInt64 {
        do { return try await ImageTool.thinByteCount(of: file, kind.driver ?? "raw", diskBytes: byteCount) } catch let refusal
            as ImageTool.Refusal
        {
            throw Self.problem(remedy, kind, refusal)
        }
    }

    /// Whether the file is a CD or DVD image: its first volume descriptor is one of ISO 9660 or UDF.
    public func isOpticalDisc() async throws -> Bool {
        guard kind == .raw, byteCount >= 36_864 else { return false }
        return ["CD001", "BEA01"].contains(String(decoding: try await file.read(at: 32_768, count: 4_096)[1...5], as: UTF8.self))
    }

    private static func problem(_ remedy: ImageRemedy, _ kind: ImageKind, _ refusal: ImageTool.Refusal) -> ImageProblem {
        let cure =
            if refusal.words.contains("needs to be replayed") {
                " The source VM was not shut down, or was running during the copy. \(remedy.replayLog)"
            } else if kind == .vhdx, refusal.words.contains("not supported") {
                " It may be a differencing image, such as the disk of a checkpoint. \(ImageRemedy.mergeInHyperV)"
            } else { "" }
        return ImageProblem(remedy.path, "cannot be read as \(kind): \(refusal.words).\(cure)")
    }

    // MARK: Finding it

    /// - Returns: The file, and its checksum if an archive says it, or a manifest beside the file.
    private static func find(_ path: String) async throws -> (FileBytes, FileChecksum?) {
        do throws(ImageProblem) { return (try FileBytes(path: path), ChecksumManifest.checksum(beside: path)) } catch {
            // A name behind that of a file is one in an archive.
            var archive = path
            while let slash = archive.lastIndex(of: "/"), slash > archive.startIndex {
                archive = String(archive[..<slash])
                guard let file = try? FileBytes(path: archive) else { continue }
                guard let members = try await TarArchive.members(of: file) else { break }
                let name = path.dropFirst(archive.count + 1)
                guard let member = members.first(where: { $0.name == name || $0.name == "./" + name }) else {
                    throw ImageProblem(path, "is not in \(archive), which contains: " + members.map(\.name).joined(separator: ", "))
                }
                return (file.part(member.run, path: path), try await manifest(of: members, in: file)?.checksum(of: member.name))
            }
            throw error
        }
    }

    /// The one disk in an archive, beside its description.
    private static func disk(
        of members: [TarArchive.Member], in archive: FileBytes
    ) async throws(ImageProblem) -> (FileBytes, FileChecksum?) {
        let descriptions = [".ovf", ".mf", ".cert", ".xml", ".txt", ".json"]
        let disks = members.filter { member in !descriptions.contains { member.name.lowercased().hasSuffix($0) } }
        guard disks.count == 1, let disk = disks.first else {
            let names = disks.map(\.name).joined(separator: ", ")
            throw ImageProblem(
                archive.path,
                disks.isEmpty
                    ? "is an archive that contains no disk image."
                    : "is an archive. Specify one of its files as \(archive.path)/FILE. Available files: \(names)")
        }
        let checksum = try await manifest(of: members, in: archive)?.checksum(of: disk.name)
        return (archive.part(disk.run, path: archive.path + "/" + disk.name), checksum)
    }

    /// What an OVA says of the files in it.
    private static func manifest(
        of members: [TarArchive.Member], in archive: FileBytes
    ) async throws(ImageProblem) -> ChecksumManifest? {
        guard let run = members.first(where: { $0.name.lowercased().hasSuffix(".mf") })?.run else { return nil }
        guard run.count <= ChecksumManifest.maximumByteCount else { return nil }
        return ChecksumManifest(Data(try await archive.read(at: run.lowerBound, count: run.count)))
    }

    private static func kind(of file: FileBytes) async throws(ImageProblem) -> ImageKind {
        let head = try await file.read(at: 0, count: min(ImageKind.headByteCount, Int(clamping: file.fileByteCount)))
        let tail = min(UInt64(ImageKind.tailByteCount), file.fileByteCount)
        return ImageKind(head: head, tail: try await file.read(at: file.fileByteCount - tail, count: Int(tail)))
    }
}

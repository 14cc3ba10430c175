import Checksums
import Foundation

/// A VMDK of which a short text names the files with the data, as VMware Workstation and exports write it: they are joined into one disk.
///
/// The form is that of VMware's Virtual Disk Format 5.0, "The Descriptor File" and "Hosted Sparse Extents". Only files that lie beside the text and
/// are called `*.vmdk` are opened: whoever wrote it must not choose which files of the node get into a machine.
enum PartedImage {
    private struct Part {
        var file: FileBytes
        /// In bytes, as all here.
        var byteCount: UInt64
        /// Where its data begins; nil for one with a table of its own.
        var flatOffset: UInt64?
    }

    /// - Returns: The disk, and its checksum where it is still to be compared; nil for any other image, and for a disk whose parts are of another kind.
    static func join(
        _ description: FileBytes, isPlainFile: Bool, in folder: String, progress: @escaping @Sendable (Double) -> Void
    ) async throws -> (FileBytes, FileChecksum?)? {
        let head = try await description.read(at: 0, count: min(VMDKDescriptor.maximumByteCount, Int(clamping: description.byteCount)))
        guard head.starts(with: "# Disk DescriptorFile".utf8) else { return nil }
        let descriptor = VMDKDescriptor(head)
        let (lines, remedy) = (descriptor.extents, ImageRemedy(path: description.path, isPlainFile: isPlainFile))
        guard !lines.isEmpty, descriptor.text.firstMatch(of: /(?mi)^ *parentCID *= *ffffffff/) != nil, descriptor.dependency(remedy) == nil
        else { return nil }
        var parts: [Part] = []
        for line in lines {
            guard
                let match = line.wholeMatch(of: /RW ([0-9]{1,12}) (SPARSE|FLAT|VMFS) "([^"\/]+\.vmdk)"(?: ([0-9]{1,12}))? */.ignoresCase()),
                let count = UInt64(match.1)
            else { return nil }
            let path = URL(filePath: description.path).deletingLastPathComponent().appending(path: String(match.3)).path
            let file: FileBytes
            do { file = try FileBytes(path: path) } catch {
                throw ImageProblem(
                    description.path,
                    "refers to \(match.3), which is not in the same directory. Copy all parts of the disk to one directory.")
            }
            let isFlat = match.2.uppercased() != "SPARSE"
            parts.append(Part(file: file, byteCount: count * 512, flatOffset: isFlat ? (match.4.flatMap { UInt64($0) } ?? 0) * 512 : nil))
        }
        // As on every datastore of ESXi: the one part is the disk.
        if parts.count == 1, parts[0].flatOffset == 0, parts[0].file.fileByteCount == parts[0].byteCount {
            return (parts[0].file, ChecksumManifest.checksum(beside: parts[0].file.path))
        }
        let (output, total) = (try TemporaryFile(in: folder, for: description.path), parts.reduce(0) { $0 + $1.byteCount })
        for part in parts {
            let start = output.byteCount
            let file = ReadFile(part.file, isOpenEnded: false)
            try await file.comparing(to: ChecksumManifest.checksum(beside: file.path)) {
                if let offset = part.flatOffset {
                    try await copy(part, file, from: offset, to: output) { progress(Double($0) / Double(total)) }
                } else {
                    try await copySparse(part, file, to: output, remedy) { progress(Double($0) / Double(total)) }
                }
            }
            guard output.byteCount == start + part.byteCount else {
                throw ImageProblem(
                    part.file.path, "does not have the size that \(description.path) specifies. Copy all parts of the disk again.")
            }
        }
        return (output.finished(description.path), nil)
    }

    private static func copy(
        _ part: Part, _ file: ReadFile, from offset: UInt64, to output: TemporaryFile, progress: (UInt64) -> Void
    ) async throws {
        guard offset + part.byteCount <= file.fileByteCount else { throw cutOff(file) }
        var done: UInt64 = 0
        while done < part.byteCount {
            let run = await file.run(at: offset + done)
            let left = part.byteCount - done
            if run.isZero, run.end > offset + done {
                let count = min(run.end - offset - done, left)
                output.skip(count)
                done += count
            } else {
                let count = min(1 << 20, left)
                try await output.append(try await file.read(at: offset + done, count: Int(count)))
                done += count
            }
            progress(output.byteCount)
        }
    }

    /// Its data lies in grains; a directory names tables, and they the place of each grain, in sectors. 0 stands for zeros, and so does 1 where the
    /// header says so.
    private static func copySparse(
        _ part: Part, _ file: ReadFile, to output: TemporaryFile, _ remedy: ImageRemedy, progress: (UInt64) -> Void
    ) async throws {
        let head = try await file.read(at: 0, count: 512)
        let (flags, grain) = (head.little(UInt32.self, at: 8), head.little(UInt64.self, at: 20) &* 512)
        let (perTable, directory) = (UInt64(head.little(UInt32.self, at: 44)), head.little(UInt64.self, at: 56))
        guard head.starts(with: "KDMV".utf8), flags & 1 << 16 == 0, (4_096...1 << 20).contains(grain), grain & (grain - 1) == 0,
            perTable == 512,
            head.little(UInt64.self, at: 12) &* 512 >= part.byteCount, directory < 1 << 40
        else {
            throw ImageProblem(remedy.path, "has a part in an unsupported format, \(file.path). \(remedy.merge("vmdk"))")
        }
        let span = grain * perTable
        let count = (part.byteCount + span - 1) / span
        guard directory * 512 + count * 4 <= file.fileByteCount else { throw cutOff(file) }
        let tables = try await file.read(at: directory * 512, count: Int((count * 4 + 511) / 512 * 512))
        let hasZeroGrains = flags & 4 != 0
        for index in 0..<count {
            let table = UInt64(tables.little(UInt32.self, at: Int(index * 4)))
            let end = min((index + 1) * span, part.byteCount)
            guard table > 0 else {
                output.skip(end - index * span)
                continue
            }
            guard table * 512 + 2_048 <= file.fileByteCount else { throw cutOff(file) }
            let grains = try await file.read(at: table * 512, count: 2_048)
            for number in 0..<perTable {
                let start = index * span + number * grain
                guard start < end else { break }
                let (length, place) = (min(grain, end - start), UInt64(grains.little(UInt32.self, at: Int(number * 4))))
                if place == 0 || place == 1 && hasZeroGrains {
                    output.skip(length)
                } else {
                    guard place * 512 + length <= file.byteCount else { throw cutOff(file) }
                    try await output.append(try await file.read(at: place * 512, count: Int(length)))
                }
            }
            progress(output.byteCount)
        }
    }

    private static func cutOff(_ file: ReadFile) -> ImageProblem {
        ImageProblem(file.path, "is truncated: part of its data is missing. Copy it again.")
    }
}

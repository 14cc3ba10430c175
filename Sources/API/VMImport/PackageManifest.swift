import Checksums
import ClusterModel
import Foundation

/// The manifest beside the description of an OVF package, `web.mf` of `web.ovf`. Disks are compared with it where they are read.
enum PackageManifest {
    /// Notes the checksums of a machine's disks, and what the manifest leaves open.
    ///
    /// - Parameters:
    ///   - description: The path of the description, and what is in it.
    ///   - files: What is beside it.
    /// - Throws: When the description is not what it was when the manifest was written.
    static func apply(
        to draft: inout MachineDraft, _ description: (path: String, content: Data), in files: any SourceFiles
    ) throws(ImportProblem) {
        guard let path = find(".mf", besides: description.path, in: files) else { return }
        let manifest = ChecksumManifest(try files.read(path, at: 0, count: ChecksumManifest.maximumByteCount))
        let name = fileName(path)
        let isPacked = files.byteCount(of: folderName(path)) != nil
        if let expected = manifest.checksum(of: fileName(description.path)) {
            let found = FileChecksum(expected.algorithm, of: description.content)
            guard found == expected else {
                throw ImportProblem(
                    description.path,
                    """
                    was damaged or changed: it has the \(found.short), but \(name) specifies \(expected.short). Copy or download the \
                    package again. If you changed the file yourself, \
                    \(isPacked ? "unpack the archive, delete \(name), and import the .ovf file" : "delete \(name)").
                    """
                )
            }
        }
        var open: [String] = []
        for index in draft.disks.indices {
            guard case .at(let image) = draft.disks[index].image else { continue }
            let relative = String(image.dropFirst(folderName(description.path).count + 1))
            draft.disks[index].checksum = manifest.checksum(of: relative)?.description
            if draft.disks[index].checksum == nil { open.append(relative) }
        }
        remark(on: manifest, name, open, &draft, beside: description.path, in: files)
    }

    private static func remark(
        on manifest: ChecksumManifest, _ name: String, _ open: [String], _ draft: inout MachineDraft, beside description: String,
        in files: any SourceFiles
    ) {
        let strange = open.filter { file in manifest.unknown.contains { ChecksumManifest.isSame($0.name, file) } }
        let unnamed = open.filter { !strange.contains($0) }
        if !strange.isEmpty {
            draft.report(
                .dropped,
                """
                \(name) uses an unsupported checksum algorithm (\(Remarks.list(manifest.unknown.map(\.algorithm)))), so the \
                integrity of \(Remarks.list(strange)) is not verified.
                """)
        }
        if !unnamed.isEmpty {
            draft.report(.dropped, "\(name) has no checksum for \(Remarks.list(unnamed)), so this data is not verified.")
        }
        let folder = folderName(description)
        let absent = manifest.files.map(\.name).filter { file in
            let isThere =
                files.byteCount(of: folder + "/" + file) != nil
                || (files.files(below: folder) ?? []).contains {
                    ChecksumManifest.isSame(String($0.dropFirst(folder.count + 1)), file)
                }
            return !isThere
        }
        if !absent.isEmpty {
            draft.report(.dropped, "\(name) also lists files that are missing: \(Remarks.list(absent)). They contain no disk of the VM.")
        }
        if let certificate = find(".cert", besides: description, in: files) {
            draft.report(.dropped, "The package is signed (\(fileName(certificate))). The signature is not verified.")
        }
    }

    /// A file that is called as another one, but for its ending.
    private static func find(_ ending: String, besides description: String, in files: any SourceFiles) -> String? {
        let stem = folderName(description) + "/" + baseName(description)
        return [ending, ending.uppercased()].map { stem + $0 }.first { files.byteCount(of: $0) != nil }
    }
}

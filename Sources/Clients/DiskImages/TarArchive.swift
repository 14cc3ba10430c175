import TarArchives

/// Lists a tar archive that contains disk images.
enum TarArchive {
    typealias Member = TarReader.Member

    /// - Returns: nil if the file is not an archive.
    static func members(of archive: FileBytes) async throws(ImageProblem) -> [Member]? {
        var reader = TarReader(byteCount: archive.fileByteCount)
        while let range = reader.nextRange {
            let bytes = try await archive.read(at: range.lowerBound, count: range.count)
            do { try reader.consume(bytes) } catch { throw ImageProblem(archive.path, explanation(of: error)) }
        }
        return reader.isArchive ? reader.members : nil
    }

    private static func explanation(of problem: TarReader.Problem) -> String {
        switch problem {
        case .damaged(let offset, _): "is an archive that is incomplete or damaged at byte \(offset). Copy it again."
        case .tooManyMembers: "is an archive with more than \(TarReader.maximumMembers) files. Unpack it, and specify the disk image."
        }
    }
}

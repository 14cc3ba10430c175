import ClusterModel
import VMDefinitions

/// Which file is the image of which disk, and whether it can be.
extension MachineDraft {
    struct Images {
        /// Paths, by the disk's name.
        var found: [String: String] = [:]
        var missing: [String: String] = [:]
        var originals: [String: OriginalDisk] = [:]
        /// Of those that hold more than their source says, or whose size it does not say, in bytes.
        var larger: [String: UInt64] = [:]
    }

    /// - Throws: When two disks would begin with one file, or one with less than it had.
    func images(
        of disks: [Disk], _ choices: ImportChoices, in files: any SourceFiles, _ notes: inout [ImportFinding]
    ) throws(ImportProblem) -> Images {
        if let stranger = choices.images.keys.sorted().first(where: { name in !disks.contains { $0.name == name } }) {
            let names = disks.isEmpty ? "none" : disks.map(\.name).joined(separator: ", ")
            throw ImportProblem(path, "has no disk \(quoted(stranger)) for --disk. Available disks: \(names)")
        }
        var images = Images(found: choices.images)
        for disk in disks where choices.images[disk.name] == nil {
            switch disk.image {
            case .at(let path): images.found[disk.name] = path
            case .missing(let hint): images.missing[disk.name] = hint
            case .blank: break
            }
        }
        for (name, image) in images.found where !(choices.imagesAreElsewhere && choices.images[name] != nil) {
            guard let need = try DiskFile.need(of: image, in: files) else { continue }
            images.found[name] = nil
            images.missing[name] = "\(image) \(need), then specify the path: --disk \(name)=PATH"
        }
        try requireOwnFiles(disks, images.found, choices, in: files, &notes)
        for disk in disks {
            guard let image = images.found[disk.name] else { continue }
            let isNamed = choices.images[disk.name] != nil
            let original = OriginalDisk(
                byteCount: disk.byteCount > 0 ? disk.byteCount : nil, checksum: isNamed ? nil : disk.checksum)
            if original != OriginalDisk() { images.originals[disk.name] = original }
            guard !(isNamed && choices.imagesAreElsewhere), let byteCount = try DiskFile.diskByteCount(of: image, in: files),
                byteCount != disk.byteCount
            else { continue }
            guard disk.byteCount > 0 else {
                images.larger[disk.name] = byteCount
                continue
            }
            let sizes = "\(Quantity.text(bytes: disk.byteCount)), but its image \(image) contains \(Quantity.text(bytes: byteCount))"
            guard byteCount > disk.byteCount else {
                throw ImportProblem(
                    path,
                    """
                    specifies that disk \(disk.name) has \(sizes). The image is incomplete or belongs to another disk. Copy it \
                    again, or specify the correct image: --disk \(disk.name)=PATH. If the source configuration is out of date, \
                    correct the size there.
                    """)
            }
            images.larger[disk.name] = byteCount
            notes.add(.changed, "According to the source, disk \(disk.name) has \(sizes). The disk gets the larger size.")
        }
        return images
    }

    /// Copies of two disks that are called alike at their source do not fit into one folder.
    private func requireOwnFiles(
        _ disks: [Disk], _ found: [String: String], _ choices: ImportChoices, in files: any SourceFiles, _ notes: inout [ImportFinding]
    ) throws(ImportProblem) {
        var users: [String: Disk] = [:]
        for disk in disks {
            guard let image = found[disk.name] else { continue }
            let identity = choices.imagesAreElsewhere && choices.images[disk.name] != nil ? image : files.identity(of: image)
            guard let other = users.updateValue(disk, forKey: identity) else { continue }
            let named = [disk, other].filter { choices.images[$0.name] != nil }
            // The operator says it, or the source itself does.
            guard named.count == 2 || named.isEmpty && disk.source != nil && disk.source == other.source else {
                let both = [other, disk].map { disk in disk.name + (disk.source.map { " (\(quoted($0)))" } ?? "") }
                let options = [other, disk].filter { choices.images[$0.name] == nil }.map { " --disk \($0.name)=PATH" }.joined()
                throw ImportProblem(
                    path,
                    """
                    has two disks that resolve to the same file, \(image): \(both[0]) and \(both[1]). Give their copies different \
                    names, then specify the file of each disk:\(options)
                    """)
            }
            notes.add(.changed, "Disks \(other.name) and \(disk.name) both use the source image \(image). Each gets its own copy.")
        }
    }
}

import Checksums
import ClusterAPI
import ClusterModel
import VMDefinitions

/// The images that the disks of a new machine begin with.
package enum MachineImages {
    /// The path of each disk's image, by the disk's name.
    ///
    /// - Throws: ``APIError`` for an image that no disk is there for.
    package static func paths(_ request: CreateMachineRequest, on node: NodeName) throws(APIError) -> [String: String] {
        var paths = request.images ?? [:]
        let disks = request.definition.disks.map(\.name)
        if let stranger = paths.keys.sorted().first(where: { !disks.contains($0) }) {
            throw APIError(
                .invalid,
                "\(request.definition.name) has no disk \(stranger) for the image \(paths[stranger] ?? ""). Available disks: "
                    + (disks.isEmpty ? "none" : disks.joined(separator: ", ")), node: node)
        }
        guard let image = request.image else { return paths }
        guard let first = disks.first else {
            throw APIError(
                .invalid, "\(request.definition.name) has no disk to write the image to. Add a disk to its definition.",
                node: node)
        }
        guard paths[first] == nil else {
            throw APIError(.invalid, "Two images are specified for disk \(first). Specify only one.", node: node)
        }
        paths[first] = image
        return paths
    }

    /// The definition with the size of every disk: one without a size gets its image's.
    ///
    /// - Parameter sizes: Of the disks that images hold, in bytes, by the name of the disk that each is for.
    /// - Throws: ``APIError`` when a disk is too small for its image.
    package static func fit(
        _ definition: VMDefinition, to sizes: [String: UInt64], on node: NodeName
    ) throws(APIError) -> VMDefinition {
        var definition = definition
        for (index, disk) in definition.disks.enumerated() {
            guard let size = sizes[disk.name] else { continue }
            let enough = size / (1 << 20) + (size.isMultiple(of: 1 << 20) ? 0 : 1)
            if disk.byteCount == 0 {
                definition.disks[index].byteCount = enough << 20
            } else if size > disk.byteCount {
                throw APIError(
                    .invalid,
                    "The image for disk \(disk.name) of \(definition.name) is \(exact(size)), but the disk is only "
                        + "\(exact(disk.byteCount)). Set size: \(enough) MiB or more in the definition, or omit the size.", node: node)
            }
        }
        do { try DefinitionRules.check(definition) } catch { throw APIError(.invalid, "\(error)", node: node) }
        return definition
    }

    /// `64 MiB and 512 bytes`: rounded, an image that is too large by a sector would look as large as its disk.
    fileprivate static func exact(_ byteCount: UInt64) -> String {
        let rest = byteCount % (1 << 20)
        if rest == 0 { return "\(byteCount >> 20) MiB" }
        return byteCount < 1 << 20 ? "\(rest) bytes" : "\(byteCount >> 20) MiB and \(rest) bytes"
    }
}

extension OriginalDisk {
    /// - Throws: ``APIError`` for a word that is none.
    package func fileChecksum(on node: NodeName) throws(APIError) -> FileChecksum? {
        guard let checksum else { return nil }
        guard let known = FileChecksum(checksum) else {
            throw APIError(
                .invalid, "\"\(checksum.prefix(80))\" is not a valid checksum. Use sha256: followed by the hexadecimal digest.", node: node)
        }
        return known
    }

    /// - Parameter found: What the image holds, in bytes.
    /// - Throws: ``APIError`` when that is less than the disk had.
    package func check(_ found: UInt64, of image: String, for disk: String, on node: NodeName) throws(APIError) {
        guard let byteCount, found < byteCount else { return }
        throw APIError(
            .invalid,
            "The image \(image) is \(MachineImages.exact(found)), but the original disk \(disk) was "
                + "\(MachineImages.exact(byteCount)). The image is incomplete or belongs to another disk. "
                + "Copy it again, or specify the correct image.", node: node)
    }
}

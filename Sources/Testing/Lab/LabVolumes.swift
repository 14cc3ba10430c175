import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

/// Reads the volumes of a lab from their backends, independently of Apus.
public struct LabVolumes: Sendable {
    /// The size of the label that precedes the data of a local disk or an NFS volume.
    private static let labelByteCount: UInt64 = 1 << 20

    private let lab: Lab
    private let volumes: [SharedDiskStatus]

    public init(_ lab: Lab, volumes: [SharedDiskStatus]) { (self.lab, self.volumes) = (lab, volumes) }

    /// Gets the list of volumes from the first running node.
    public init(_ lab: Lab) async throws { self.init(lab, volumes: try await lab.runningNode().client.disks()) }

    /// Returns the content of the extents, up to a total of `limit` bytes.
    public func read(_ extents: [Extent], limit: UInt64 = .max) async throws -> Data {
        var bytes = Data()
        for var extent in extents where bytes.count < limit {
            extent.byteCount = min(extent.byteCount, limit - UInt64(bytes.count))
            if cephImage(of: extent) != nil {
                let copy = try lab.scratchFolder() + "/\(UUID()).raw"
                try await export([extent], to: copy)
                bytes += try Data(contentsOf: URL(filePath: copy))
                try Files.remove(copy)
            } else {
                let place = try locate(extent)
                let file = try FileHandle(forReadingFrom: URL(filePath: place.name))
                try file.seek(toOffset: place.offset)
                bytes += try file.read(upToCount: Int(extent.byteCount)) ?? Data()
                try file.close()
            }
        }
        return bytes
    }

    /// Writes a disk or one of its snapshots to a sparse raw file, as the guest sees it.
    ///
    /// - Parameter keyFile: The recovery key, if the extents are a LUKS container.
    public func export(
        _ extents: [Extent], isThin: Bool = false, snapshot: SnapshotName? = nil, keyFile: String? = nil, to path: String
    ) async throws(LabError) {
        let descriptor = try writeDescriptor(of: extents)
        let (luks, stored) = keyFile == nil ? ("", "file") : (",file.driver=luks,file.key-secret=key", "file.file")
        var options = "driver=\(isThin ? "qcow2" : "raw")\(luks),\(stored).driver=vmdk,\(stored).file.filename=\(descriptor)"
        // A descriptor can only name files, so these options override its entries.
        for (index, extent) in extents.enumerated() {
            guard let name = cephImage(of: extent)?.split(separator: "/") else { continue }
            let ceph = try lab.ceph()
            let settings = ["driver=rbd", "pool=\(name[0])", "image=\(name[1])", "user=\(ceph.user)", "conf=\(ceph.configFile)"]
            options += settings.map { ",\(stored).extents.\(index).\($0)" }.joined()
        }
        let inStorageNetwork = ["nsenter", "--target", "\(try lab.keeper(.san).process())", "--net"]
        let selection = snapshot.map { ["-l", "snapshot.name=\($0)"] } ?? []
        let secret: [String] = keyFile.map { ["--object", "secret,id=key,file=\($0)"] } ?? []
        let command = ["qemu-img", "convert", "-U", "--image-opts"] + secret + selection + [options, path]
        try await Command.check(inStorageNetwork + command, shown: command, seconds: 300)
        try Files.remove(descriptor)
    }

    /// Returns a disk as an image that the host can open. Only a disk on Ceph is copied.
    func image(_ extents: [Extent], isThin: Bool) async throws(LabError) -> LabImage {
        if extents.contains(where: { cephImage(of: $0) != nil }) {
            let copy = try lab.scratchFolder() + "/\(UUID()).raw"
            try await export(extents, isThin: isThin, to: copy)
            return LabImage(#"json:{"driver":"raw","file":{"driver":"file","filename":"\#(copy)"}}"#)
        }
        let (path, format) = (try writeDescriptor(of: extents), isThin ? "qcow2" : "raw")
        return LabImage(#"json:{"driver":"\#(format)","file":{"driver":"vmdk","file":{"driver":"file","filename":"\#(path)"}}}"#)
    }

    /// Writes a VMDK descriptor that concatenates the extents, and returns its path.
    private func writeDescriptor(of extents: [Extent]) throws(LabError) -> String {
        var text = "# Disk DescriptorFile\nversion=1\nCID=0\nparentCID=ffffffff\ncreateType=\"monolithicFlat\"\n"
        for extent in extents {
            let place = try locate(extent)
            text += "RW \(extent.byteCount / 512) FLAT \"\(place.name)\" \(place.offset / 512)\n"
        }
        let path = try lab.scratchFolder() + "/\(UUID()).vmdk"
        try Files.write(Data(text.utf8), to: path)
        return path
    }

    /// Returns `POOL/IMAGE`, or nil if the extent is not on Ceph.
    private func cephImage(of extent: Extent) -> String? {
        volumes.first { $0.id == extent.disk && $0.backend?.kind == .ceph }?.backend?.location
    }

    /// Returns the file or Ceph image of an extent, and the offset in it.
    private func locate(_ extent: Extent) throws(LabError) -> (name: String, offset: UInt64) {
        guard let volume = volumes.first(where: { $0.id == extent.disk }) else {
            throw .refused("The cluster does not list the volume \(extent.disk).")
        }
        guard let backend = volume.backend else {
            let file = try lab.backingFile(lun: volume.lun)
            return (file, extent.byteOffset)
        }
        if backend.kind == .nfs { return (lab.hostPath(ofShareFile: backend.location), extent.byteOffset + Self.labelByteCount) }
        guard backend.kind == .local else { return (backend.location, extent.byteOffset) }
        guard let json = FileManager.default.contents(atPath: backend.location + "/disks.json") else {
            return (backend.location, extent.byteOffset + Self.labelByteCount)
        }
        guard let map = try? JSONDecoder().decode(DiskFileMap.self, from: json) else {
            throw .file(path: backend.location + "/disks.json", reason: "cannot decode the map")
        }
        for file in map.files {
            var position: UInt64 = 0
            for range in file.ranges {
                if range.contains(extent.byteOffset) {
                    return ("\(backend.location)/disks/\(file.id.lowercased()).raw", position + extent.byteOffset - range.lowerBound)
                }
                position += range.upperBound - range.lowerBound
            }
        }
        return (backend.location + "/volume.img", extent.byteOffset + Self.labelByteCount)
    }

    /// The ranges of a volume directory that are in the files of thick disks.
    private struct DiskFileMap: Decodable {
        struct File: Decodable {
            var id: String
            var ranges: [Range<UInt64>]
        }
        var files: [File]
    }
}

import CCeph
import ClusterModel
import Foundation

/// The identity, size and features of an RBD image.
public struct RBDImageInfo: Hashable, Sendable {
    public let byteCount: UInt64
    /// The feature names that `rbd info` shows.
    public let features: [String]
    /// The fsid of the Ceph cluster.
    public let clusterID: String
    public let poolID: Int64
    /// The internal ID that Ceph assigned to the image.
    let imageID: String
    /// The ID of the disk that this image has replaced, for example after a move to another pool.
    var adoptedID: DiskID?

    /// The disk ID. It survives a rename, and differs for a copy or clone.
    public var id: DiskID { adoptedID ?? ownID }

    /// The key of ``adoptedID`` in the metadata of the image. A copy inherits the entry, but looks for another key.
    var adoptedIDKey: String { "apus.disk-id.\(ownID)" }

    private var ownID: DiskID {
        // 128-bit FNV-1a. Clusters store the result, so it must never change.
        let basis: UInt128 = 0x6c62_272e_07bb_0142_62b8_2175_6295_c58d
        let prime: UInt128 = 0x100_0000_0000_0000_0000_013b
        let hash = "\(imageID)/\(poolID)/\(clusterID)".utf8.reduce(basis) { ($0 ^ UInt128($1)) &* prime }
        return DiskID("naa." + String(6 << 124 | hash >> 4, radix: 16))
    }

    /// The features that prevent use as a volume. Ceph sets `operations` automatically when an image is cloned.
    public var unsupportedFeatures: [String] { features.filter { $0 != "layering" && $0 != "operations" } }

    static func featureNames(_ bits: UInt64) -> [String] {
        let names = [
            "layering", "striping", "exclusive-lock", "object-map", "fast-diff", "deep-flatten", "journaling", "data-pool", "operations",
            "migrating", "non-primary", "dirty-cache",
        ]
        return (0..<64).filter { bits >> $0 & 1 == 1 }.map { $0 < names.count ? names[$0] : "bit-\($0)" }
    }
}

/// An open RBD image. All methods block. It is `Sendable` because librbd is thread-safe.
final class OpenImage: @unchecked Sendable {
    /// A cache acknowledges writes that Ceph has not received. A replica can serve a read before an earlier write, and librbd
    /// can use a zero-copy buffer after the write has completed.
    static let requiredOptions = ["rbd_cache": "false", "rbd_read_from_replica_policy": "default", "rbd_disable_zero_copy_writes": "true"]

    let connection: RADOSConnection
    private(set) var handle: rbd_image_t?
    private var library: CephLibrary { connection.library }
    private var name: String { connection.image.name }

    init(_ connection: RADOSConnection, isReadOnly: Bool = false) throws(CephError) {
        self.connection = connection
        try open(isReadOnly: isReadOnly)
    }

    deinit {
        guard handle != nil else { return }
        // Closing blocks, and would deadlock in a librbd callback. No other reference to the handle remains.
        nonisolated(unsafe) let handle = handle
        Thread.detachNewThread { [connection] in withExtendedLifetime(connection) { _ = connection.library.rbd_close(handle) } }
    }

    private func open(isReadOnly: Bool) throws(CephError) {
        var opened: rbd_image_t?
        let (pool, image) = (connection.pool, connection.image.image)
        try check(
            isReadOnly ? library.rbd_open_read_only(pool, image, &opened, nil) : library.rbd_open(pool, image, &opened, nil),
            "open the RBD image \(name)",
            remedies: [ENOENT: "List the images with `rbd ls \(connection.image.pool)`. \(CephError.renameRemedy)"])
        handle = opened
    }

    /// Closes the image now. The caller must be its only user. There is no cache, so an error loses no data.
    func close() { if let handle = handle.take() { _ = library.rbd_close(handle) } }

    func info() throws(CephError) -> RBDImageInfo {
        var features: UInt64 = 0
        try check(library.rbd_get_features(handle, &features), "read the features of \(name)")
        let clusterID = try readString("read the Ceph cluster ID") { library.rados_cluster_fsid(connection.cluster, $0, $1) }
        let imageID = try readString("read the ID of \(name)") { library.rbd_get_id(handle, $0, $1) }
        var info = RBDImageInfo(
            byteCount: try byteCount(), features: RBDImageInfo.featureNames(features), clusterID: clusterID,
            poolID: library.rados_ioctx_get_id(connection.pool), imageID: imageID)
        do {
            let text = try readString("read the metadata of \(name)") { buffer, count in
                var count = count
                return library.rbd_metadata_get(handle, info.adoptedIDKey, buffer, &count)
            }
            info.adoptedID = DiskID(text)
        } catch { guard error.code == ENOENT else { throw error } }
        return info
    }

    /// Makes `id` the disk ID of this image.
    func adopt(_ id: DiskID) throws(CephError) {
        try check(library.rbd_metadata_set(handle, try info().adoptedIDKey, id.rawValue), "write the metadata of \(name)")
    }

    func byteCount() throws(CephError) -> UInt64 {
        var byteCount: UInt64 = 0
        try check(library.rbd_get_size(handle, &byteCount), "read the size of \(name)")
        return byteCount / 512 * 512
    }

    func objectByteCount() throws(CephError) -> UInt64 {
        var status = rbd_image_info_t()
        try check(library.rbd_stat(handle, &status, MemoryLayout<rbd_image_info_t>.size), "read the object size of \(name)")
        return status.obj_size
    }

    func hasParent() throws(CephError) -> Bool {
        var overlap: UInt64 = 0
        try check(library.rbd_get_overlap(handle, &overlap), "read the parent of \(name)")
        return overlap > 0
    }

    /// Whether the image shares data with an RBD snapshot or a parent image.
    func sharesData() throws(CephError) -> Bool {
        // The list ends with an empty entry, so only an empty list fits.
        var (entry, count): (rbd_snap_info_t, Int32) = (rbd_snap_info_t(), 1)
        let status = library.rbd_snap_list(handle, &entry, &count)
        if status == -ERANGE { return true }
        try check(status, "list the snapshots of \(name)")
        return try hasParent()
    }

    /// Checks the features and enforces the required options. The caller must be the only user of this object.
    func prepareForSharing() throws(CephError) {
        let features = try info().unsupportedFeatures
        guard features.isEmpty else {
            let canDisable = Set(features).isSubset(of: ["exclusive-lock", "object-map", "fast-diff", "deep-flatten", "journaling"])
            throw CephError(
                ENOTSUP,
                "The RBD image \(name) has unsupported features: \(features.joined(separator: ", ")). "
                    + (canDisable
                        ? "Disable them with `rbd feature disable \(name) \(features.joined(separator: " "))`."
                        : "Use an image that has only the layering feature."))
        }
        let overridden = try overriddenOptions()
        if overridden.isEmpty { return }
        // Image settings take precedence over pool settings, which take precedence over the client's.
        for (option, value) in overridden {
            try check(library.rbd_metadata_set(handle, "conf_" + option, value), "set \(option) on \(name)")
        }
        close()
        try open(isReadOnly: false)
        if let (option, value) = try overriddenOptions().first {
            throw CephError(EINVAL, "The RBD image \(name) overrides \(option). Run `rbd config image set \(name) \(option) \(value)`.")
        }
    }

    /// The required options whose effective value differs.
    private func overriddenOptions() throws(CephError) -> [String: String] {
        var count: Int32 = 1_024
        var options = [rbd_config_option_t](repeating: rbd_config_option_t(), count: Int(count))
        try check(library.rbd_config_image_list(handle, &options, &count), "read the configuration of \(name)")
        defer { library.rbd_config_image_list_cleanup(&options, count) }
        return Self.requiredOptions.filter { name, value in
            options.prefix(Int(count)).contains { String(cString: $0.name) == name && String(cString: $0.value) != value }
        }
    }
}

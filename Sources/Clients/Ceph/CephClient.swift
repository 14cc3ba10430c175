import CCeph
import ClusterModel
import Executors
import Foundation

/// Manages one RBD image and queries its Ceph cluster. The connection closes when the client is released.
///
/// Each call runs on its own thread and has a deadline. A change that timed out or was canceled can still take effect.
public final class CephClient: Sendable {
    private let connection: RADOSConnection
    private let timeout: Duration

    private init(_ connection: RADOSConnection, timeout: Duration) { (self.connection, self.timeout) = (connection, timeout) }

    /// Throws if this host cannot load librados and librbd.
    public static func checkLibraries() throws(CephError) { _ = try CephLibrary.load() }

    /// Connects to the pool of an image. The image does not need to exist.
    ///
    /// - Parameter timeout: Applies to connecting, and to each later call.
    public static func connect(to image: RBDImage, within timeout: Duration = .seconds(15)) async throws(CephError) -> CephClient {
        try await runOnThread(for: image, within: timeout) { () throws(CephError) in
            CephClient(try RADOSConnection(to: image, timeout: timeout, carriesData: false), timeout: timeout)
        }
    }

    /// Creates the image with only the `layering` feature. Fails with `EEXIST` if it exists.
    public func createImage(byteCount: UInt64) async throws(CephError) -> RBDImageInfo {
        try await run { connection throws(CephError) in
            var objectSizeExponent: Int32 = 22
            let layering: UInt64 = 1
            try check(
                connection.library.rbd_create2(connection.pool, connection.image.image, byteCount, layering, &objectSizeExponent),
                "create the RBD image \(connection.image.name)",
                remedies: [EEXIST: "Choose another name, or omit --size to use the existing image.", ENOTSUP: "Use a replicated pool."])
        }
        do { return try await attachImage() } catch let failure {
            do { try await removeImage() } catch { throw CephError(failure.code, "\(failure) The new image was kept. \(error)") }
            throw failure
        }
    }

    /// Checks that the image is writable and has no unsupported features, and disables its cache.
    public func attachImage() async throws(CephError) -> RBDImageInfo {
        try await withImage { image throws(CephError) in
            try image.prepareForSharing()
            let info = try image.info()
            try ReservationStore(image.connection, of: info).createIfMissing()
            return info
        }
    }

    /// Describes the image without changing it.
    public func imageInfo() async throws(CephError) -> RBDImageInfo {
        try await withImage(isReadOnly: true) { image throws(CephError) in try image.info() }
    }

    /// Makes the image the disk `id`. The caller must have checked that it contains that disk, and that the original is gone.
    public func adopt(_ id: DiskID) async throws(CephError) { try await withImage { image throws(CephError) in try image.adopt(id) } }

    /// Grows the image. Fails with `EINVAL` if it is already larger.
    public func growImage(to byteCount: UInt64) async throws(CephError) {
        try await withImage { image throws(CephError) in
            try check(
                image.connection.library.rbd_resize2(image.handle, byteCount, false, { _, _, _ in 0 }, nil),
                "grow the RBD image \(image.connection.image.name)", remedies: [EINVAL: "Specify a size larger than the current size."])
        }
    }

    /// Deletes the image and its reservation table.
    public func removeImage() async throws(CephError) {
        let info = try await imageInfo()
        try await run { connection throws(CephError) in
            let name = connection.image.name
            try check(
                connection.library.rbd_remove(connection.pool, connection.image.image), "delete the RBD image \(name)",
                remedies: [EBUSY: "Wait until `rbd status \(name)` shows no watchers, and run `rbd rm \(name)`."])
            for object in [ReservationStore(connection, of: info).objectName, FullPoolMonitor.objectName(of: info)] {
                let status = connection.library.rados_remove(connection.pool, object)
                if status != -ENOENT { try check(status, "delete the Ceph object \(connection.image.pool)/\(object)") }
            }
        }
    }

    /// Deletes the image, and retries while a client has it open.
    public func removeImage(retryingFor limit: Duration, every interval: Duration) async throws(CephError) {
        try await retry(within: limit, every: interval, { () async throws(CephError) in try await removeImage() }, if: { $0.code == EBUSY })
    }

    /// Runs a monitor command, such as `osd dump`, and returns its JSON output.
    public func monitorCommand(_ prefix: String, _ arguments: [String: String] = [:]) async throws(CephError) -> Data {
        try await run { connection throws(CephError) in try connection.command(prefix, arguments) }
    }

    /// Checks that the user can fence, by blocklisting a temporary client for one second.
    public func verifyBlocklistPermission() async throws(CephError) {
        try await run { [timeout] connection throws(CephError) in
            let victim = try RADOSConnection(to: connection.image, timeout: timeout, carriesData: false)
            try connection.blocklist(try victim.address(), seconds: 1)
        }
    }

    private func withImage<Value: Sendable>(
        isReadOnly: Bool = false, _ work: @escaping @Sendable (OpenImage) throws(CephError) -> Value
    ) async throws(CephError) -> Value {
        try await run { connection throws(CephError) in
            let image = try OpenImage(connection, isReadOnly: isReadOnly)
            defer { image.close() }
            return try work(image)
        }
    }

    private func run<Value: Sendable>(
        _ work: @escaping @Sendable (RADOSConnection) throws(CephError) -> Value
    ) async throws(CephError) -> Value {
        try await Self.runOnThread(for: connection.image, within: timeout) { [connection] () throws(CephError) in try work(connection) }
    }

    /// An abandoned thread exits when the timeouts of librados expire.
    static func runOnThread<Value: Sendable>(
        for image: RBDImage, within timeout: Duration, _ work: @escaping @Sendable () throws(CephError) -> Value
    ) async throws(CephError) -> Value {
        if let value = try await runBlocking(within: timeout, work) { return value }
        if Task.isCancelled { throw CephError(ECANCELED, "The Ceph request for \(image.name) was canceled.") }
        throw CephError(
            ETIMEDOUT, action: "access \(image.name) through the Ceph monitors \(image.monitors.joined(separator: ", "))",
            remedy: "Check `ceph status`, and that this node can reach the monitors and OSDs.")
    }
}

import CCeph
import ClusterModel
import Foundation

/// One RADOS client and its pool. All methods block. It is `Sendable` because librados is thread-safe.
final class RADOSConnection: @unchecked Sendable {
    let library: CephLibrary
    let image: RBDImage
    let cluster: rados_t?
    let pool: rados_ioctx_t?

    /// - Parameters:
    ///   - timeout: The timeout for connecting and for monitor commands.
    ///   - carriesData: Disables the timeout for OSD requests, because a write that timed out could still reach the disk.
    init(to image: RBDImage, timeout: Duration, carriesData: Bool) throws(CephError) {
        // Without monitors, librados would search for them in DNS.
        guard !image.monitors.isEmpty, !image.monitors.contains("") else {
            throw CephError(EINVAL, "No Ceph monitor is specified for \(image.name). Use --monitors or --config.")
        }
        let library = try CephLibrary.load()
        var cluster: rados_t?
        var pool: rados_ioctx_t?
        try check(library.rados_create2(&cluster, "ceph", "client.\(image.user)", 0), "create a Ceph client")
        do throws(CephError) {
            for (name, value) in Self.options(for: image, timeout: timeout, carriesData: carriesData) {
                try check(library.rados_conf_set(cluster, name, value), "set the Ceph option \(name)")
            }
            let status = library.rados_connect(cluster)
            guard status >= 0 else {
                throw CephError(
                    -status, action: "connect to Ceph at \(image.monitors.joined(separator: ", ")) as client.\(image.user)",
                    remedy: Self.remedy(forConnectionError: -status, to: image))
            }
            try check(
                library.rados_ioctx_create(cluster, image.pool, &pool), "open the Ceph pool \(image.pool)",
                remedies: [ENOENT: "List the pools with `ceph osd pool ls`. \(CephError.renameRemedy)"])
        } catch {
            library.rados_shutdown(cluster)
            throw error
        }
        // Otherwise a full pool blocks all writes, and a blocked write delays every fence. The flag also exempts writes from the
        // failsafe of the OSDs, so `FullPoolMonitor` takes over that task.
        library.rados_set_pool_full_try(pool)
        self.library = library
        self.image = image
        self.cluster = cluster
        self.pool = pool
    }

    deinit {
        // Shutting down blocks. No other reference to these handles remains.
        nonisolated(unsafe) let handles = (library: library, cluster: cluster, pool: pool)
        Thread.detachNewThread {
            handles.library.rados_ioctx_destroy(handles.pool)
            handles.library.rados_shutdown(handles.cluster)
        }
    }

    /// The advice for a failure of `rados_connect`.
    static func remedy(forConnectionError code: Int32, to image: RBDImage) -> String {
        if code == ETIMEDOUT { return "Check that this node can reach the monitors, and that they have quorum." }
        let comparison = "Check the monitor addresses, and compare the key with `ceph auth get client.\(image.user)`."
        // A key starts with its type, as a little-endian 16-bit integer.
        let type = Data(base64Encoded: image.key.exposed)?.prefix(2).reversed().reduce(0) { $0 << 8 | Int($1) } ?? 0
        switch (type, code) {
        // librados rejects a type that it does not know before it connects.
        case (2..., EINVAL):
            let (name, versions) = type == 2 ? ("aes256k", "19.2.6, 20.2.4 or later") : ("number \(type)", "the version of the monitors")
            return "The key has the type \(name), which older Ceph libraries do not support. Install librbd1 in \(versions) on every "
                + "node and restart apusd, or use a key of the type aes, which the monitor setting auth_allowed_ciphers must allow. "
                + "If librbd1 is current, check the monitor addresses."
        case (1, EACCES), (1, EPERM):
            return comparison + " The key has the type aes, which Ceph 19.2.6 and later accept only if auth_allowed_ciphers includes it."
        default: return comparison
        }
    }

    /// These options override the configuration database of the monitors. The client reads no configuration file or keyring.
    private static func options(for image: RBDImage, timeout: Duration, carriesData: Bool) -> [(String, String)] {
        let seconds = "\(max(timeout.components.seconds, 1))"
        let options: KeyValuePairs = [
            // librados logs a malformed key.
            "log_to_stderr": "false", "err_to_stderr": "false", "log_to_syslog": "false", "err_to_syslog": "false", "log_file": "",
            "admin_socket": "", "keyring": "", "key": image.key.exposed, "mon_host": image.monitors.joined(separator: ","),
            "client_mount_timeout": seconds, "rados_mon_op_timeout": seconds, "rados_osd_op_timeout": carriesData ? "0" : seconds,
            // A fence needs a monitor, and the failed host may have run the current one. The default timeout is 30 s.
            "mon_client_ping_interval": "1", "mon_client_ping_timeout": "3", "mon_client_hunt_interval": "1",
            "rbd_io_scheduler": "none", "rbd_default_data_pool": "",
        ]
        return options.map { ($0.key, $0.value) } + OpenImage.requiredOptions.map { ($0.key, $0.value) }
    }

    /// The address that identifies this client in the blocklist, as `IP:0/NONCE`.
    func address() throws(CephError) -> String {
        var text: UnsafeMutablePointer<CChar>?
        try check(library.rados_getaddrs(cluster, &text), "read the address of the Ceph client")
        defer { free(text) }
        let address = text.map { String(cString: $0) } ?? ""
        try Self.requireNonce(in: address)
        return address
    }

    /// A blocklist entry without a nonce would apply to every client on the host.
    static func requireNonce(in address: String) throws(CephError) {
        let parts = address.split(separator: "/")
        guard parts.count == 2, let nonce = UInt32(parts[1]), nonce != 0 else {
            throw CephError(EINVAL, "The address '\(address)' does not identify a single Ceph client, so it cannot be fenced.")
        }
    }

    /// Adds one client to the blocklist. The OSDs enforce the entry later, when they receive the new map.
    func blocklist(_ address: String, seconds: Int) throws(CephError) {
        try Self.requireNonce(in: address)
        // The monitor rejects an expiry that is a JSON integer.
        let arguments: [String: Any] = ["blocklistop": "add", "addr": address, "expire": Double(seconds) + 0.5]
        do { _ = try command("osd blocklist", arguments) } catch {
            guard error.code == EACCES else { throw error }
            // A connection keeps the capabilities that the user had when it connected.
            _ = try RADOSConnection(to: image, timeout: .seconds(15), carriesData: false).command("osd blocklist", arguments)
        }
    }

    func awaitLatestMap() throws(CephError) { try check(library.rados_wait_for_latest_osdmap(cluster), "fetch the latest OSD map") }

    /// Runs a monitor command and returns its JSON output.
    func command(_ prefix: String, _ arguments: [String: Any]) throws(CephError) -> Data {
        let fields = arguments.merging(["prefix": prefix, "format": "json"]) { $1 }
        let request: Data
        do { request = try JSONSerialization.data(withJSONObject: fields) } catch {
            throw CephError(EINVAL, "Cannot encode the command `ceph \(prefix)`: \(error)")
        }
        var output: UnsafeMutablePointer<CChar>?
        var message: UnsafeMutablePointer<CChar>?
        var (outputCount, messageCount) = (0, 0)
        let status = String(decoding: request, as: UTF8.self).withCString { text in
            var commands: UnsafePointer<CChar>? = text
            return library.rados_mon_command(cluster, &commands, 1, nil, 0, &output, &outputCount, &message, &messageCount)
        }
        defer { for buffer in [output, message] { library.rados_buffer_free(buffer) } }
        let detail = String(decoding: UnsafeRawBufferPointer(start: message, count: messageCount), as: UTF8.self)
        try check(status, "run `ceph \(prefix)` as client.\(image.user)" + (detail.isEmpty ? "" : " (\(detail))"))
        return Data(UnsafeRawBufferPointer(start: output, count: outputCount))
    }

    /// Runs a monitor command and returns one field of its output.
    func query<Value>(_ field: String, of prefix: String, _ arguments: [String: Any]) throws(CephError) -> Value {
        let output = try command(prefix, arguments)
        guard let value = (try? JSONSerialization.jsonObject(with: CephJSON.repaired(output)) as? [String: Any])?[field] as? Value else {
            throw CephError(EBADMSG, "The output of `ceph \(prefix)` has no valid field \(field). Use a supported Ceph version.")
        }
        return value
    }
}

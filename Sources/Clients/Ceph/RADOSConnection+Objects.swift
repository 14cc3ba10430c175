import CCeph
import ClusterModel
import Foundation

extension RADOSConnection {
    /// Lets a write create or lengthen an object in a full pool. Only the few small objects that a failover needs use it.
    private static let ignoresFullPool = Int32(LIBRADOS_OPERATION_FULL_FORCE)

    /// Reads up to `limit` bytes of an object; nil if it does not exist.
    func read(_ name: String, limit: Int) throws(CephError) -> (data: Data, version: UInt64)? {
        let buffer = UnsafeMutablePointer<CChar>.allocate(capacity: limit)
        defer { buffer.deallocate() }
        // The synchronous API stores the version in the pool handle, which other threads share.
        let result = wait(for: start { library.rados_aio_read(pool, name, $0, buffer, limit, 0) })
        if result.status == -ENOENT { return nil }
        try check(result.status, "read the Ceph object \(image.pool)/\(name)")
        let data = Data(bytes: buffer, count: Int(result.status))
        return (data, result.version)
    }

    /// Replaces an object if it has the given version, or creates it if `version` is nil.
    ///
    /// - Returns: false if another client has changed the object.
    func compareAndSwap(_ name: String, version: UInt64?, to data: Data) throws(CephError) -> Bool {
        let operation = library.rados_create_write_op()
        defer { library.rados_release_write_op(operation) }
        if let version {
            library.rados_write_op_assert_version(operation, version)
        } else {
            library.rados_write_op_create(operation, LIBRADOS_CREATE_EXCLUSIVE, nil)
        }
        data.withUnsafeBytes { library.rados_write_op_write_full(operation, $0.bindMemory(to: CChar.self).baseAddress, $0.count) }
        let status = library.rados_write_op_operate(operation, pool, name, nil, Self.ignoresFullPool)
        if [ERANGE, EOVERFLOW, EEXIST].contains(-status) { return false }
        try check(status, "write the Ceph object \(image.pool)/\(name)")
        return true
    }

    /// Sets the length of an object, also in a full pool. The new range is a hole.
    ///
    /// - Parameters:
    ///   - byteCount: It must not be less than the current length.
    ///   - creates: Whether to create a missing object.
    func lengthen(_ name: String, to byteCount: UInt64, creates: Bool) throws(CephError) {
        let operation = library.rados_create_write_op()
        defer { library.rados_release_write_op(operation) }
        if creates { library.rados_write_op_create(operation, LIBRADOS_CREATE_IDEMPOTENT, nil) }
        library.rados_write_op_truncate(operation, byteCount)
        let status = library.rados_write_op_operate(operation, pool, name, nil, Self.ignoresFullPool)
        try check(status, "lengthen the Ceph object \(image.pool)/\(name)")
    }

    /// Returns when every placement group of the pool has the OSD map that is the latest now.
    func probePlacementGroups() throws(CephError) {
        // Confirms that the pool uses the hash function that the probes assume.
        let sample = PlacementProbes.name(0)
        let placement: String = try query("raw_pgid", of: "osd map", ["pool": image.pool, "object": sample])
        guard placement == "\(library.rados_ioctx_get_id(pool)).\(String(PlacementProbes.hash(sample), radix: 16))" else {
            throw CephError(ENOTSUP, "The Ceph pool \(image.pool) was replaced or does not use the rjenkins hash. Use another pool.")
        }
        var probedCount = 0
        // Repeats the probes if groups were split or merged meanwhile.
        while true {
            let count: Int = try query("pg_num", of: "osd pool get", ["pool": image.pool, "var": "pg_num"])
            if count == probedCount { return }
            try awaitLatestMap()
            let requests = PlacementProbes.names(groupCount: count).map { name in
                start { library.rados_aio_stat(pool, name, $0, nil, nil) }
            }
            for status in requests.map({ wait(for: $0).status }) where status != -ENOENT {
                try check(status, "read from every placement group of the Ceph pool \(image.pool)")
            }
            probedCount = count
        }
    }

    private struct Request {
        var completion: rados_completion_t?
        var status: Int32
    }

    private func start(_ send: (rados_completion_t?) -> Int32) -> Request {
        var completion: rados_completion_t?
        let status = library.rados_aio_create_completion2(nil, nil, &completion)
        return Request(completion: completion, status: status < 0 ? status : send(completion))
    }

    private func wait(for request: Request) -> (status: Int32, version: UInt64) {
        defer { if let completion = request.completion { library.rados_aio_release(completion) } }
        guard request.status >= 0 else { return (request.status, 0) }
        _ = library.rados_aio_wait_for_complete(request.completion)
        return (library.rados_aio_get_return_value(request.completion), library.rados_aio_get_version(request.completion))
    }
}

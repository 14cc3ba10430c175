import CCeph
import ClusterModel
import Foundation
import ReservationRules
import Synchronization

/// One RADOS client that reads and writes an image. A fence disables it permanently.
///
/// Ceph does not know the reservation table, so this class enforces it: it starts writes only while the table lists its address.
final class RBDClient: Sendable {
    let image: OpenImage
    let info: RBDImageInfo
    let address: String
    let store: ReservationStore
    /// The maximum length of the RADOS objects that hold the data.
    let objectByteCount: UInt64
    /// Whether the table listed this client when it was last read.
    private let isListed = Mutex(false)
    private let writes = DispatchGroup()

    /// Connects and opens the image. It blocks.
    init(_ location: RBDImage, id: DiskID) throws(CephError) {
        let connection = try RADOSConnection(to: location, timeout: .seconds(25), carriesData: true)
        let image = try OpenImage(connection)
        let info = try image.info()
        guard info.id == id else {
            throw CephError(
                ESTALE, "The RBD image \(location.name) is the disk \(info.id), not \(id). \(CephError.renameRemedy)")
        }
        try image.prepareForSharing()
        objectByteCount = try image.objectByteCount()
        address = try connection.address()
        store = ReservationStore(connection, of: info)
        self.image = image
        self.info = info
    }

    // MARK: Reservations
    // These methods block, and must not run concurrently with each other.

    /// Reads the table. Throws a blocklist error if this client has lost its entry.
    func loadTable() throws(CephError) -> (table: ReservationTable, version: UInt64?) {
        let stored = try store.load()
        let isPermitted = stored.table.permitsWrites(from: address)
        let wasListed = isListed.withLock { exchange(&$0, with: isPermitted) }
        if stored.table.revoked.contains(address) || wasListed && !isPermitted { throw store.revocation }
        return stored
    }

    /// Changes the table.
    ///
    /// - Returns: false for a reservation conflict.
    func apply(_ change: ReservationTable.Change) throws(CephError) -> Bool {
        while true {
            let (table, version) = try loadTable()
            guard let next = try? table.applying(change, from: address) else { return false }
            if next == table { return true }
            let isPermitted = next.permitsWrites(from: address)
            if !isPermitted {
                // A later fence cannot find this client.
                isListed.withLock { $0 = false }
                writes.wait()
            }
            guard try store.save(next, version: version) else { continue }
            isListed.withLock { $0 = isPermitted }
            return true
        }
    }

    // MARK: I/O

    /// Sends one asynchronous request to librbd.
    typealias Sender = (borrowing CephLibrary, rbd_image_t?, rbd_completion_t?) -> Int32

    private final class Request {
        /// Keeps the image open until the request completes.
        let image: OpenImage
        let completion: @Sendable (Int) -> Void

        init(_ image: OpenImage, _ completion: @escaping @Sendable (Int) -> Void) { (self.image, self.completion) = (image, completion) }
    }

    /// Starts a change of the image. The client stays in the table until all requests of the change have completed.
    ///
    /// - Returns: false, without calling `completion`, if the table does not list this client.
    func startWrite(_ start: (@escaping ImageWrite.Completion) -> Void, completion: @escaping ImageWrite.Completion) -> Bool {
        let isPermitted = isListed.withLock { isListed in
            if isListed { writes.enter() }
            return isListed
        }
        guard isPermitted else { return false }
        start { [writes] status in
            writes.leave()
            completion(status)
        }
        return true
    }

    /// Gives the objects of a range their maximum length. It changes no data, so other nodes can write meanwhile. It blocks.
    func lengthenObjects(of range: Range<UInt64>) throws(CephError) {
        // A new object would hide the data of the parent image.
        let creates = try !image.hasParent()
        for number in range.lowerBound / objectByteCount...(range.upperBound - 1) / objectByteCount {
            let name = "rbd_data.\(info.imageID)." + String(format: "%016llx", number)
            try image.connection.lengthen(name, to: objectByteCount, creates: creates)
        }
    }

    /// Starts a request. `completion` receives a negative `errno` value if it fails.
    func start(_ send: Sender, completion: @escaping @Sendable (Int) -> Void) {
        let callback: rbd_callback_t = { handle, context in
            guard let context else { preconditionFailure("librbd completed a request without its context") }
            let request = Unmanaged<Request>.fromOpaque(context).takeRetainedValue()
            let status = request.image.connection.library.rbd_aio_get_return_value(handle)
            request.image.connection.library.rbd_aio_release(handle)
            request.completion(status)
        }
        let library = image.connection.library
        let request = Unmanaged.passRetained(Request(image, completion))
        var handle: rbd_completion_t?
        var status = library.rbd_aio_create_completion(request.toOpaque(), callback, &handle)
        if status >= 0 { status = send(library, image.handle, handle) }
        guard status < 0 else { return }
        if let handle { library.rbd_aio_release(handle) }
        request.takeRetainedValue().completion(Int(status))
    }
}

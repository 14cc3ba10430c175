import ClusterModel
import Foundation
import ReservationRules
import Synchronization

/// Stores the reservation table of an image in a RADOS object, and runs fences. All methods block.
struct ReservationStore: Sendable {
    private let connection: RADOSConnection
    let objectName: String

    /// The object is padded to a multiple of this size, because a full pool rejects the writes of Apus 0.4 that grow it.
    private static let paddedByteCount = 8 << 10
    private static let maximumByteCount = 256 << 10
    /// Ten years. The queued writes of a client succeed after its entry expires, which takes one hour by default.
    private static let blocklistSeconds = 10 * 365 * 86_400

    init(_ connection: RADOSConnection, of image: RBDImageInfo) {
        self.connection = connection
        objectName = "apus_reservations." + image.imageID
    }

    /// The table, and the version of its object. The version is nil if the object does not exist.
    func load() throws(CephError) -> (table: ReservationTable, version: UInt64?) {
        guard let object = try connection.read(objectName, limit: Self.maximumByteCount) else { return (ReservationTable(), nil) }
        let table: ReservationTable
        do { table = try JSONDecoder().decode(ReservationTable.self, from: object.data) } catch { throw unusable("damaged") }
        return (table, object.version)
    }

    /// - Returns: false if another client has changed the table since `version`.
    func save(_ table: ReservationTable, version: UInt64?) throws(CephError) -> Bool {
        guard var data = try? JSONEncoder().encode(table), data.count < Self.maximumByteCount else { throw unusable("full") }
        data.append(Data(repeating: UInt8(ascii: " "), count: Self.paddedByteCount - data.count % Self.paddedByteCount))
        return try connection.compareAndSwap(objectName, version: version, to: data)
    }

    func createIfMissing() throws(CephError) { _ = try save(ReservationTable(), version: nil) }

    /// Returns when none of the clients that are revoked now can write.
    ///
    /// - Parameter address: The address of this client.
    func completeFences(from address: String, steps: [FenceStep]) throws(CephError) {
        let victims = try load().table.revoked
        if victims.isEmpty { return }
        guard !victims.contains(address) else { throw revocation }
        for step in steps {
            switch step {
            case .blocklist: try blocklist(victims)
            case .barrier: try connection.probePlacementGroups()
            case .retire: try retire(victims, from: address)
            }
        }
    }

    /// The error for a client that finds its own access revoked.
    var revocation: CephError { CephError(CephError.blocklisted, action: "access \(connection.image.name)") }

    /// Sends the commands concurrently, because the monitors commit only one OSD map per second.
    private func blocklist(_ addresses: [String]) throws(CephError) {
        let failure = Mutex<CephError?>(nil)
        let group = DispatchGroup()
        for address in addresses {
            group.enter()
            Thread.detachNewThread {
                defer { group.leave() }
                do throws(CephError) { try connection.blocklist(address, seconds: Self.blocklistSeconds) } catch {
                    failure.withLock { $0 = error }
                }
            }
        }
        group.wait()
        if let error = failure.withLock({ $0 }) { throw error }
    }

    private func retire(_ victims: [String], from address: String) throws(CephError) {
        while true {
            let (table, version) = try load()
            guard let next = try? table.applying(.retire(victims), from: address) else { throw revocation }
            if next == table { return }
            if try save(next, version: version) { return }
        }
    }

    private func unusable(_ state: String) -> CephError {
        CephError(
            EBADMSG,
            "The reservation table of \(connection.image.name) is \(state). Power off all nodes that are not up, "
                + "and run `rados -p \(connection.image.pool) rm \(objectName)`.")
    }
}

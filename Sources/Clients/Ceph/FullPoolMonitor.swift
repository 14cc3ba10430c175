import CCeph
import Foundation
import Synchronization

/// Detects that an OSD of the pool is full, and limits the writes of one backend meanwhile (decision 0097).
///
/// librados does not expose its OSD map. The monitor therefore appends a byte to an object of its own, which a full pool rejects.
final class FullPoolMonitor: Sendable {
    /// The writes that may reach the pool, besides those of volume metadata.
    enum Limit {
        case unlimited
        /// ``FullPoolRule`` decides.
        case overwrites
        /// The image has a snapshot or a parent, so an overwrite needs space too.
        case nothing
    }

    private struct State {
        var limit = Limit.unlimited
        var rule = FullPoolRule()
    }

    private let state = Mutex(State())

    static func objectName(of image: RBDImageInfo) -> String { "apus_space_probe." + image.imageID }

    var limit: Limit { state.withLock { $0.limit } }

    /// See ``FullPoolRule/admits(_:at:over:)``.
    func admits(_ data: UnsafeRawBufferPointer, at offset: Int, over current: UnsafeRawBufferPointer) -> Bool {
        state.withLock { $0.rule.admits(data, at: offset, over: current) }
    }

    /// Probes the pool on a separate thread until `client` returns nil. It waits up to two seconds for the first result.
    func start(client: @escaping @Sendable () -> RBDClient?) {
        let firstProbe = DispatchSemaphore(value: 0)
        let thread = Thread { [self] in
            var interval = client().map(probe)
            firstProbe.signal()
            while let seconds = interval {
                Thread.sleep(forTimeInterval: seconds)
                interval = client().map(probe)
            }
        }
        thread.name = "rbd-space-probe"
        thread.start()
        _ = firstProbe.wait(timeout: .now() + 2)
    }

    /// - Returns: The seconds until the next probe.
    private func probe(_ client: RBDClient) -> TimeInterval {
        let (connection, name) = (client.image.connection, Self.objectName(of: client.info))
        let status = connection.library.rados_append(connection.pool, name, "x", 1)
        do throws(CephError) {
            // A quota endangers no OSD, but its error hides that of a full OSD.
            let isFull = status == -EDQUOT ? try Self.hasFullOSD(connection) : status == -ENOSPC
            if isFull {
                let limit: Limit = try client.image.sharesData() ? .nothing : .overwrites
                state.withLock { $0.limit = limit }
            } else if status >= 0 || status == -EDQUOT {
                state.withLock { $0 = State() }
            }
        } catch {
            // The last result stays. The requests of the guests report why Ceph fails.
            return 5
        }
        // After a failure, the next probe removes the object.
        if status >= 0 { _ = connection.library.rados_remove(connection.pool, name) }
        return status == -EDQUOT ? 5 : 1
    }

    private static func hasFullOSD(_ connection: RADOSConnection) throws(CephError) -> Bool {
        let osds: [[String: Any]] = try connection.query("osds", of: "osd dump", [:])
        return osds.contains { ($0["state"] as? [String])?.contains("full") == true }
    }
}

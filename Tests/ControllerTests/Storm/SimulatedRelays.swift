import Glibc
import Synchronization

@testable import QEMU

/// Stands in for the sending `apus-relay` processes. ``MigrationLink`` simulates the memory that they would carry.
final class SimulatedRelays: RelayStarter {
    private let site: SharedSite
    private let connections = Mutex<[Int32]>([])

    init(site: SharedSite) { self.site = site }

    deinit { connections.withLock { for connection in $0 { close(connection) } } }

    /// Returns a relay whose confirmation is already in its control connection.
    func start(in folder: MachineFolder) throws(MachineProcessError) -> SendingRelay {
        let path = folder.leavingSocket(for: .memory)
        guard !site.current.link.isCut, let process = ProcessIdentity.current(getpid()) else {
            throw .endedAtStart(program: "apus-relay", words: "The destination does not respond.")
        }
        unlink(path)
        let listener = try ListeningSocket(path: path)
        let control = try SendingRelay.Connection(to: path)
        let connection = accept(listener.descriptor, nil, nil)
        connections.withLock { $0.append(connection) }
        guard write(connection, "\n", 1) == 1 else { throw .file(path: path, operation: "writing to it", errno: errno) }
        return SendingRelay(isMultifd: false, socket: path, control: control, program: "apus-relay", process: process, log: "/dev/null")
    }
}

import Executors
import KernelDisks
import Logging
import SCSI

/// Registers this host through paths that appear after it has registered at a volume or the witness.
///
/// Multipath uses a new path at once, and the array rejects writes through a path without a registration.
actor PathRegistrar {
    private let transport: KernelTransport
    private let logger: Logger
    private var busy: Set<LogicalUnitNumber> = []
    /// Paths whose failure was logged.
    private var failing: Set<String> = []

    init(transport: KernelTransport, logger: Logger) {
        self.transport = transport
        self.logger = logger
    }

    /// Runs until it is cancelled. A slow disk does not delay the others.
    func run() async {
        await withDiscardingTaskGroup { group in
            for await _ in ticks(every: .milliseconds(500), startsNow: true) {
                for (lun, registration) in transport.registrations where busy.insert(lun).inserted {
                    group.addTask { await self.extend(registration, at: lun) }
                }
            }
        }
    }

    private func extend(_ registration: PathRegistration, at lun: LogicalUnitNumber) async {
        defer { busy.remove(lun) }
        for path in transport.unregisteredPaths(of: lun).sorted() {
            var problem = "the registration of the host was removed"
            do {
                if try await registration.extend(to: transport.through(path), of: lun, host: transport) {
                    failing.remove(path)
                    logger.notice("registered through new paths", metadata: ["lun": "\(lun.number)", "paths": "\([path])"])
                    continue
                }
            } catch { problem = "\(error)" }
            guard failing.insert(path).inserted else { continue }
            logger.warning("a path is not registered yet", metadata: ["lun": "\(lun.number)", "path": "\(path)", "reason": "\(problem)"])
        }
    }
}

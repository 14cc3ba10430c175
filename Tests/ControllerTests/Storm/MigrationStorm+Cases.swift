import ClusterModel
import Foundation

extension MigrationStorm {
    /// When the fault occurs.
    enum Moment: Comparable, CaseIterable, Sendable {
        case preparing, firstPass, preSwitchover, committing
        /// The log has the new owner, and the destination is preparing its takeover.
        case accepting
        case resuming
        /// The guest runs on the destination, and the source still forwards frames.
        case after

        /// The phase that the source reports.
        var phase: MigrationPhase {
            switch self {
            case .preparing: .preparing
            case .firstPass: .transferring
            case .preSwitchover: .preSwitchover
            case .committing: .committing
            case .accepting, .resuming: .resuming
            case .after: .completed
            }
        }
    }

    /// The faults of `MigrationTests/Faults`. A cut of the cluster link can leave either node without quorum.
    enum Fault: CaseIterable, Sendable {
        case stopSourceQEMU, stopDestinationQEMU, cutMigrationLink, breakMigrationConnections
        case killSourceQEMU, killDestinationQEMU, killSourceService, killDestinationService
        case isolateSource, isolateDestination, fullDestinationDisk
        /// The destination returns the VM, and the source reads that in the log before it receives the reply.
        case killDestinationQEMUAndDelayReply

        /// Whether the fault can occur only after the destination has started QEMU.
        var needsDestinationQEMU: Bool {
            [.stopDestinationQEMU, .breakMigrationConnections, .killDestinationQEMU, .killDestinationQEMUAndDelayReply].contains(self)
        }
    }

    /// Where the guest runs afterward, and whether it has lost its memory.
    enum End: CaseIterable, Sendable { case onSource, onDestination, bootedOnSource, bootedOnDestination }

    struct Case: Hashable, Sendable, CustomStringConvertible {
        let moment: Moment
        let fault: Fault

        static let all = Moment.allCases.flatMap { moment in Fault.allCases.map { Case(moment: moment, fault: $0) } }

        /// The cases of `make test`, which have every moment, fault and end. `make test ALL=1` runs all cases.
        static let tested = all.filter { runsAll || standard[$0.moment]?.contains($0.fault) == true }
        private static let runsAll = ProcessInfo.processInfo.environment["ALL"]?.isEmpty == false
        private static let standard: [Moment: [Fault]] = [
            .preparing: [.cutMigrationLink, .fullDestinationDisk],
            .firstPass: [.killSourceQEMU, .killSourceService],
            .preSwitchover: [.stopDestinationQEMU, .breakMigrationConnections],
            .committing: [.stopSourceQEMU, .killSourceService, .isolateSource],
            .accepting: [.killDestinationQEMU, .killDestinationService],
            .resuming: [.killDestinationQEMUAndDelayReply, .isolateDestination],
            .after: [.killDestinationQEMU],
        ]

        var description: String { "\(fault) at \(moment)" }

        var allowedEnds: Set<End> {
            let isReceived = moment >= .committing
            return switch fault {
            case .killSourceQEMU: isReceived ? [.onDestination] : [.bootedOnSource]
            case .killDestinationQEMU, .killDestinationQEMUAndDelayReply: moment == .after ? [.bootedOnDestination] : [.onSource]
            case .stopDestinationQEMU, .cutMigrationLink, .breakMigrationConnections: isReceived ? [.onDestination] : [.onSource]
            case .stopSourceQEMU: isReceived ? [.onDestination] : [.onSource, .onDestination]
            case .killSourceService where !isReceived: [.onSource]
            case .killSourceService, .killDestinationService, .isolateSource, .isolateDestination:
                moment > .committing ? [.onDestination] : [.onSource, .onDestination]
            case .fullDestinationDisk: moment == .preparing ? [.onSource] : [.onDestination]
            }
        }

        /// The real time for which the fault lasts, unless the migration ends earlier; nil if it lasts for some steps of the storm.
        ///
        /// The source measures its timeouts in real time. These durations outlast the one that the fault should cause.
        var duration: Duration? {
            switch fault {
            case .stopSourceQEMU where moment < .committing: .seconds(12)
            case .stopDestinationQEMU where moment < .committing, .cutMigrationLink, .breakMigrationConnections, .fullDestinationDisk:
                .seconds(120)
            case .stopSourceQEMU, .stopDestinationQEMU: .milliseconds(300)
            case .killDestinationQEMUAndDelayReply: .seconds(1)
            default: nil
            }
        }
    }
}

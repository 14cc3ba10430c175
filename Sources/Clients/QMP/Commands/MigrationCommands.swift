/// A switch of `migrate-set-capabilities` (`MigrationCapability` in qapi/migration.json).
///
/// Both ends must agree on ``multifd``, ``postcopyRAM``, ``postcopyPreempt``, ``returnPath`` and the like; set the destination's
/// before `migrate-incoming`.
public struct QMPMigrationCapability: QMPNamedValue {
    public let name: String
    public init(name: String) { self.name = name }

    /// Sends ``QMPEvent/Kind/migration(_:)`` and ``QMPEvent/Kind/migrationPass(_:)``.
    public static let events = Self(name: "events")
    /// Slows the vCPUs down when copying does not keep up.
    public static let autoConverge = Self(name: "auto-converge")
    /// Of a page that was sent before and is still in a cache, only what has changed is sent. The destination need not be told.
    public static let xbzrle = Self(name: "xbzrle")
    /// Named bitmaps of block nodes go along, to the nodes of the same names.
    public static let dirtyBitmaps = Self(name: "dirty-bitmaps")
    /// Waits in ``QMPMigrationStatus/preSwitchover``, guest paused, for `migrate-continue`.
    public static let pauseBeforeSwitchover = Self(name: "pause-before-switchover")
    /// Sends memory over several connections.
    public static let multifd = Self(name: "multifd")
    public static let postcopyRAM = Self(name: "postcopy-ram")
    /// Sends requested pages over a connection of their own. New in 7.2.
    public static let postcopyPreempt = Self(name: "postcopy-preempt")
    /// Lets the destination answer the source.
    public static let returnPath = Self(name: "return-path")
    /// The destination takes its disks only when it resumes.
    public static let lateBlockActivate = Self(name: "late-block-activate")
    /// Skips shared memory, which the destination must have mapped too. It changes the format of the stream.
    public static let ignoreShared = Self(name: "x-ignore-shared")
}

/// A capability and whether it is on.
public struct QMPMigrationCapabilityState: Hashable, Sendable, Codable {
    public var capability: QMPMigrationCapability
    public var state: Bool
    public init(capability: QMPMigrationCapability, state: Bool) {
        self.capability = capability
        self.state = state
    }
}

extension QMPCommands {
    public struct Migrate: QMPCommand {
        public static let name = "migrate"
        public var uri: String
        /// Resumes a post-copy migration that is paused; absent otherwise.
        public var resume: Bool?
    }
    public struct MigrateIncoming: QMPCommand {
        public static let name = "migrate-incoming"
        public var uri: String
    }
    public struct MigrateCancel: QMPCommand { public static let name = "migrate_cancel" }
    public struct MigrateContinue: QMPCommand {
        public static let name = "migrate-continue"
        public var state: QMPMigrationStatus
    }
    public struct MigrateStartPostcopy: QMPCommand { public static let name = "migrate-start-postcopy" }
    public struct MigrateRecover: QMPCommand {
        public static let name = "migrate-recover"
        // The main loop of a destination in post-copy may wait for memory that only this command makes come.
        public static let isOutOfBand = true
        public var uri: String
    }
    public struct MigrateSetCapabilities: QMPCommand {
        public static let name = "migrate-set-capabilities"
        public var capabilities: [QMPMigrationCapabilityState]
    }
    public struct QueryMigrateCapabilities: QMPCommand {
        public typealias Reply = [QMPMigrationCapabilityState]
        public static let name = "query-migrate-capabilities"
    }
    public struct MigrateSetParameters: QMPCommand {
        public static let name = "migrate-set-parameters"
        public var parameters: QMPMigrationParameters
        public func encode(to encoder: any Encoder) throws { try parameters.encode(to: encoder) }
    }
    public struct YankMigration: QMPCommand {
        public static let name = "yank"
        public static let isOutOfBand = true
        public func encode(to encoder: any Encoder) throws { try Instances().encode(to: encoder) }
        private struct Instances: Encodable {
            var instances = [["type": "migration"]]
        }
    }
    public struct QueryMigrate: QMPCommand {
        public typealias Reply = QMPMigrationInfo
        public static let name = "query-migrate"
    }
}

extension QMPCommand where Self == QMPCommands.Migrate {
    /// Starts sending to `uri`, for example "tcp:10.0.0.2:4444" or "unix:/run/x.sock". The reply means that it started.
    ///
    /// When QEMU refuses the URI, `queryMigrate` says ``QMPMigrationStatus/failed`` although nothing was tried (seen with 7.2).
    public static func migrate(to uri: String) -> Self { Self(uri: uri, resume: nil) }
    /// Goes on with a post-copy migration in ``QMPMigrationStatus/postcopyPaused``, after the destination's `migrateRecover`.
    public static func resumePostcopy(to uri: String) -> Self { Self(uri: uri, resume: true) }
}
extension QMPCommand where Self == QMPCommands.MigrateIncoming {
    /// Listens at `uri`, in a QEMU started with `-incoming defer`. With port 0 ``QMPMigrationInfo/socketAddresses`` tells the port.
    public static func migrateIncoming(at uri: String) -> Self { Self(uri: uri) }
}
extension QMPCommand where Self == QMPCommands.MigrateCancel {
    /// Without effect when nothing is being sent. The source runs on; see ``QMPMigrationStatus/cancelled`` for when it is done.
    public static var migrateCancel: Self { Self() }
}
extension QMPCommand where Self == QMPCommands.YankMigration {
    /// Shuts down every connection of a migration, which frees threads that hang in them (yank.json). A cancelled migration shuts down
    /// the main one alone, and with multifd waits for the others until TCP gives up. Also works while QEMU's main loop hangs. Refused when no migration has a connection.
    public static var yankMigration: Self { Self() }
}
extension QMPCommand where Self == QMPCommands.MigrateContinue {
    /// Leaves `state`; only ``QMPMigrationStatus/preSwitchover`` is useful. Refused in another one.
    public static func migrateContinue(from state: QMPMigrationStatus = .preSwitchover) -> Self { Self(state: state) }
}
extension QMPCommand where Self == QMPCommands.MigrateStartPostcopy { public static var migrateStartPostcopy: Self { Self() } }
extension QMPCommand where Self == QMPCommands.MigrateRecover {
    /// On the destination of a paused post-copy migration: listens at `uri` for the source's new attempt.
    public static func migrateRecover(at uri: String) -> Self { Self(uri: uri) }
}
extension QMPCommand where Self == QMPCommands.MigrateSetCapabilities {
    /// Those not named stay as they are.
    public static func migrateSetCapabilities(_ states: [QMPMigrationCapability: Bool]) -> Self {
        // In a defined order, so that logs and transcripts compare.
        let sorted = states.sorted { $0.key.name < $1.key.name }
        return Self(capabilities: sorted.map { QMPMigrationCapabilityState(capability: $0.key, state: $0.value) })
    }
}
extension QMPCommand where Self == QMPCommands.QueryMigrateCapabilities {
    public static var queryMigrateCapabilities: Self { Self() }
}
extension QMPCommand where Self == QMPCommands.MigrateSetParameters {
    /// Those that are nil stay as they are.
    public static func migrateSetParameters(_ parameters: QMPMigrationParameters) -> Self { Self(parameters: parameters) }
}
extension QMPCommand where Self == QMPCommands.QueryMigrate { public static var queryMigrate: Self { Self() } }

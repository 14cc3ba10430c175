import QMP

// Commands that only the tests send.

/// An out-of-band command without arguments.
struct MigratePause: QMPCommand {
    static let name = "migrate-pause"
    static let isOutOfBand = true
}
extension QMPCommand where Self == MigratePause { static var migratePause: Self { Self() } }

struct QueryMigrateParameters: QMPCommand {
    typealias Reply = QMPMigrationParameters
    static let name = "query-migrate-parameters"
}
extension QMPCommand where Self == QueryMigrateParameters { static var queryMigrateParameters: Self { Self() } }

import ClusterModel

extension MigrationKind: Described {}
extension MigrationPhase: Described {}
extension MigrationOutcome: Described {}

extension MigrationOrder: Described {
    public static var notes: [String: Note] {
        ["maxBlackoutMilliseconds": .init(.integer(minimum: 1)), "bandwidthBitsPerSecond": .init(.integer(minimum: 1))]
    }
}

extension MigrationProgress: Described {}
extension MigrationRecord: Described {}
extension MigrationPlan: Described {}
extension MigrationStatus: Described {}

extension SiteMoveRequest: Described {
    public static var notes: [String: Note] {
        ["maxBlackoutMilliseconds": .init(.integer(minimum: 1)), "bandwidthBitsPerSecond": .init(.integer(minimum: 1))]
    }
}

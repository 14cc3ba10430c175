extension ClusterBackupFile: Described {
    /// Programs hand the configuration on as it is.
    public static var schema: Schema {
        .object([
            .init("format", .choice([ClusterBackupFile.format])), .init("version", .integer(minimum: 1)),
            .init("apusVersion", .text(), "Version of Apus that created the backup."), .init("madeAt", .date),
            .init("configuration", .anyObject, "Cluster configuration for POST /v1/cluster/restore. It contains secrets."),
            .init("checksum", .text(pattern: "^[0-9a-f]{16}$"), "Checksum of all other fields."),
        ])
    }
}

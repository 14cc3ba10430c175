import ClusterModel

extension Endpoints {
    /// `apus audit`.
    public static let auditLog = Endpoint<AuditQuery, AuditReport>(
        .post, "/v1/audit/search", "Search the audit logs of all nodes, newest first", for: .operators, role: .administrator,
        deadline: .seconds(45), isRepeatable: true, maxRequestBytes: 4 << 10)
    /// One node's part of ``auditLog``.
    public static let ownAuditLog = Endpoint<AuditQuery, AuditReport>(
        .post, "/v1/peer/audit/search", "Search the audit log of this node", for: .peers, deadline: .seconds(30), isRepeatable: true)

    /// The server discards input, so the audit log can distinguish a preview from the use of the console.
    public static let screenPreview = Endpoint<NoContent, NoContent>(
        .get, "/v1/machines/{name}/screen-preview", "Preview the screen of a VM, without keyboard and mouse (VNC protocol)",
        for: .operators, role: .operator, allowsTagLimitedUsers: true, deadline: .seconds(10), replies: .webSocket)

    /// GET requests that return guest data or secrets.
    fileprivate static let auditedReads: [EndpointDescription] = [
        screen.description, serial.description, downloadFiles.description, lastVerification.description, backUpCluster.description,
        backupKey.description, export.description, evidence.description, screenPreview.description,
    ]
    /// POST requests that change nothing, and the chunks of an upload, whose start is recorded.
    fileprivate static let unauditedPosts: [EndpointDescription] = [
        planMigration.description, planMigrations.description, planSiteMove.description, planSiteFailover.description, whatIf.description,
        protectionImpact.description, previewBackupPlan.description, selectBackup.description, auditLog.description,
        addToUpload.description, startOutlook.description, hashGuestPassword.description, traceFirewall.description,
        searchEvents.description, previewChange.description,
    ]
}

extension EndpointDescription {
    /// Whether the audit log records the requests. It records a new POST or DELETE endpoint by default.
    public var isAudited: Bool {
        switch method {
        case .get: Endpoints.auditedReads.contains { $0.path == path }
        case .post: !Endpoints.unauditedPosts.contains { $0.path == path }
        case .delete: true
        }
    }
}

import ClusterAPI

extension MonitoringService {
    /// The endpoints that this component handles.
    package static let routes: [Route<MonitoringService>] = taskRoutes + reportRoutes

    private static let reportRoutes: [Route<MonitoringService>] = [
        Route(Endpoints.load) { service, _ in try await service.load() },
        Route(Endpoints.loads) { service, _ in try await service.loads() },
        Route(Endpoints.loadHistory) { try await $0.loadHistory(of: $1.text("subject"), hours: $1.number("hours")) },
        Route(Endpoints.ownLoadHistory) { try await $0.ownLoadHistory(of: $1.uuid("id"), hours: $1.number("hours")) },
        Route(Endpoints.capacity) { service, _ in try await service.capacity() },
        Route(Endpoints.ownTasks) { service, _ in try await service.ownTasks() },
        Route(Endpoints.tasks) { service, _ in try await service.tasks() },
        Route(Endpoints.ownTaskHistory) { service, _ in await service.ownTaskHistory() },
        Route(Endpoints.taskHistory) { service, _ in try await service.taskHistory() },
        Route(Endpoints.auditLog) { try await $0.searchAuditLogs($1.body) },
        Route(Endpoints.ownAuditLog) { await $0.auditLog.search($1.body) },
        Route(Endpoints.metrics) { service, _ in try await service.metrics() },
    ]
}

import ClusterAPI

extension ValidationService {
    /// The endpoints that this component handles.
    package static let routes: [Route<ValidationService>] = [
        Route(Endpoints.validationOffer) { service, _ in try await service.validationOffer() },
        Route(Endpoints.startValidation) { try await $0.startValidation($1.body) },
        Route(Endpoints.cancelValidation) { try await $0.cancelValidation($1.uuid("id")) },
        Route(Endpoints.validationReport) { try await $0.validationReport($1.uuid("id")) },
        Route(Endpoints.keptReports) { service, _ in try await service.keptReports() },
        Route(Endpoints.fetchReports) { try await $0.fetchReports($1.body) },
        Route(Endpoints.probe) { try await $0.probe($1.body) },
        Route(Endpoints.probeFree) { try await $0.probeFree($1.body) },
        Route(streaming: Endpoints.followValidation) { try await $0.followValidation($1.uuid("id")) },
    ]
}

import ApplyRules
import ClusterAPI
import ClusterModel

extension ApplyPlan.Action {
    /// Whether the action can overlap with its neighbors of the same kind. The creation of an empty VM mostly waits for the log.
    var isIndependent: Bool {
        if case .createVM(_, _, let images, let template) = self { images.isEmpty && template == nil } else { false }
    }

    /// The revision of the settings that the plan was computed from; nil if the action needs none, or if an earlier action changes them.
    func revision(after earlier: some Sequence<ApplyPlan.Action>) -> Revision? {
        // Renaming or deleting a VM updates the settings that refer to it.
        func isUpdated(_ names: [VMName]?) -> Bool {
            guard let names else { return false }
            return earlier.contains { action in
                switch action {
                case .changeVM(let new, let old, _): new.name != old.name && names.contains(old.name)
                case .deleteVM(let old): names.contains(old.name)
                default: false
                }
            }
        }
        if let old = change(of: BackupPlan.self)?.old { return isUpdated(old.machines) ? nil : old.withoutS3Settings.revision }
        switch self {
        case .setObject(_, let old): return old?.base.revision ?? .absent
        case .setPolicy(_, _, let old): return isUpdated(old.startAfter) ? nil : Revision(of: old)
        default: return nil
        }
    }

    /// The API request that performs the action.
    func call(by user: APIUser?) -> APICall<any Sendable> {
        func request<Body, Reply>(_ endpoint: Endpoint<Body, Reply>, _ name: (any OperatorName)?, _ body: Body) -> APICall<any Sendable> {
            APICall(endpoint.description, name.map { [$0.rawValue] } ?? [], body: body, user: user)
        }
        return switch self {
        case .setObject(let new, _): new.apiObject.setCall(by: user)
        case .removeObject(let old): old.apiObject.removeCall(by: user)
        case .stopVM(let name, let force): request(Endpoints.stopMachine, name, .init(force: force))
        case .changeVM(let new, let old, _): request(Endpoints.changeMachine, old.name, .init(definition: new, basis: old))
        case .createVM(let new, let volume, let images, let template):
            request(
                Endpoints.createMachine, nil,
                .init(definition: new, volume: volume, images: images, copyOf: template, startsOnBestNode: true))
        case .setPolicy(let name, let policy, _): request(Endpoints.setPolicy, name, policy)
        case .startVM(let name): request(Endpoints.startMachine, name, NoContent())
        case .resumeVM(let name): request(Endpoints.resumeMachine, name, NoContent())
        case .restartVM(let name): request(Endpoints.restartMachine, name, .init(force: false))
        case .deleteVM(let old): request(Endpoints.deleteMachine, old.name, NoContent())
        }
    }
}

extension AnyConfigurationObject {
    fileprivate var apiObject: any APIObject {
        guard let object = base as? any APIObject else { preconditionFailure("\(type(of: base)) must conform to APIObject") }
        return object
    }
}

extension APIObject {
    fileprivate func setCall(by user: APIUser?) -> APICall<any Sendable> {
        APICall(Self.setEndpoint.description, [], body: setRequest, user: user)
    }

    fileprivate func removeCall(by user: APIUser?) -> APICall<any Sendable> {
        APICall(Self.removeEndpoint.description, [name.rawValue], body: NoContent(), user: user)
    }
}

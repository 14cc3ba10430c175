import ApplyRules
import ClusterAPI
import ClusterModel

extension ApplyPlan.Action {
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
        switch self {
        case .setNetwork(_, let old): return Revision(of: old)
        case .setRuleSet(_, let old): return Revision(of: old)
        case .setDeviceMapping(_, let old): return Revision(of: old)
        case .setPolicy(_, _, let old): return isUpdated(old.startAfter) ? nil : Revision(of: old)
        case .setBackupPlan(_, let old): return isUpdated(old?.machines) ? nil : Revision(of: old?.withoutS3Settings)
        default: return nil
        }
    }

    /// The API request that performs the action.
    func call(by user: APIUser?) -> APICall<any Sendable> {
        func request<Body, Reply>(_ endpoint: Endpoint<Body, Reply>, _ name: (any OperatorName)?, _ body: Body) -> APICall<any Sendable> {
            APICall(endpoint.description, name.map { [$0.rawValue] } ?? [], body: body, user: user)
        }
        return switch self {
        case .setNetwork(let network, _): request(Endpoints.setNetwork, nil, network)
        case .setRuleSet(let ruleSet, _): request(Endpoints.setRuleSet, nil, ruleSet)
        case .setDeviceMapping(let mapping, _): request(Endpoints.setDeviceMapping, nil, mapping)
        case .stopVM(let name, let force): request(Endpoints.stopMachine, name, .init(force: force))
        case .changeVM(let new, let old, _): request(Endpoints.changeMachine, old.name, .init(definition: new, basis: old))
        case .createVM(let new, let volume, let images, let template):
            request(
                Endpoints.createMachine, nil,
                .init(definition: new, volume: volume, images: images, copyOf: template, startsOnBestNode: true))
        case .setPolicy(let name, let policy, _): request(Endpoints.setPolicy, name, policy)
        case .setBackupPlan(let plan, _): request(Endpoints.setBackupPlan, nil, .init(plan: plan))
        case .startVM(let name): request(Endpoints.startMachine, name, NoContent())
        case .resumeVM(let name): request(Endpoints.resumeMachine, name, NoContent())
        case .restartVM(let name): request(Endpoints.restartMachine, name, .init(force: false))
        case .deleteVM(let old): request(Endpoints.deleteMachine, old.name, NoContent())
        case .removeBackupPlan(let plan): request(Endpoints.removeBackupPlan, plan.name, NoContent())
        case .removeRuleSet(let ruleSet): request(Endpoints.removeRuleSet, ruleSet.name, NoContent())
        case .removeDeviceMapping(let mapping): request(Endpoints.removeDeviceMapping, mapping.name, NoContent())
        case .removeNetwork(let network): request(Endpoints.removeNetwork, network.name, NoContent())
        }
    }
}

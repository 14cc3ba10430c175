import ClusterAPI
import ClusterModel
import Foundation
import Hummingbird

/// The one place that says what of an answer a caller gets, and which machines there are for him.
extension Caller {
    /// nil for who sees all machines.
    var sight: MachineSight? { if case .user(_, _, let sight) = self { sight } else { nil } }

    /// An answer without what is not for this caller; nil when nothing of it is.
    func part<Answer>(of answer: Answer) -> Answer? {
        guard case .user(_, let role, let sight) = self else { return answer }
        let answer = (answer as? any Guarded)?.visible(to: role) as? Answer ?? answer
        guard let sight else { return answer }
        return (answer as? any Narrowed)?.narrowed(to: sight) as? Answer
    }

    /// - Throws: ``APIError/Code/notFound`` when nothing of it is for this caller.
    func visible<Answer>(_ answer: Answer) throws(APIError) -> Answer {
        guard let part = part(of: answer) else { throw APIError(.notFound, "The object does not exist, or you do not have access to it.") }
        return part
    }

    /// Errors name what stands in the way, which may be another's machine.
    func visible(_ error: any Error, answering request: String = "") -> any Error {
        guard let sight, !sight.mayRead("\(error)", answering: request) else { return error }
        return APIError((error as? APIError)?.code ?? .failed, MachineSight.withheld)
    }

    /// A machine that is out of sight is as one that is not there.
    func requireSight(of endpoint: EndpointDescription, _ parameters: Parameters) throws(APIError) {
        guard let sight, let subject = endpoint.machineParameter else { return }
        let text = parameters.value(of: subject, in: endpoint)
        let isSeen =
            subject == "name" ? sight.sees(VMName(unchecked: text)) : sight.machines.values.contains { $0 == UUID(uuidString: text) }
        if !isSeen { throw APIError(.notFound, "There is no VM \(text). See: apus vm list") }
    }

    static func closed(to name: UserName, _ sight: MachineSight) -> APIError {
        let tags = sight.tags.map(\.rawValue).joined(separator: " or ")
        return APIError(
            .forbidden,
            "Permission denied: this operation is not specific to one VM, and the role of \(name) is limited to VMs with the tag \(tags).")
    }
}

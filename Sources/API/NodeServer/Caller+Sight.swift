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
        let text = parameters.get(subject) ?? ""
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

/// What machines may be told to be.
extension PathValues {
    /// Some users see the machines with a tag, so it is for administrators to say which those are.
    func requireMayTag(_ tags: Set<MachineTag>, knownFrom accounts: any UserOperations) async throws {
        guard !tags.isEmpty, case .user(_, let role, _) = caller, role < .administrator else { return }
        // Of people who have been here, and of those who may come.
        let (users, groups) = (try await accounts.users(), try await accounts.signOn().provider?.groups ?? [])
        let decisive = Set((users.map(\.tags) + groups.map(\.tags)).flatMap { $0 ?? [] }).intersection(tags).sorted()
        if let tag = decisive.first { try requireAdministrator(to: "add or remove the tag \(tag), because it controls access to VMs") }
    }

    /// A change as the caller may ask for it.
    ///
    /// Whoever sees some machines only leaves their tags as they are, and names nothing of the cluster that they do not have already. What he is not
    /// told stays.
    func permitted(_ request: ChangeMachineRequest, knownFrom node: NodeParts) async throws -> ChangeMachineRequest {
        guard case .user(let user, let role, let sight) = caller, role < .administrator else { return request }
        let status = try await node.machines.machine(name())
        let now = status.planned ?? status.machine.definition
        let changed = Set(now.tags ?? []).symmetricDifference(request.definition.tags ?? [])
        guard let sight else {
            try await requireMayTag(changed, knownFrom: node.replicated.users)
            return request
        }
        if !changed.isEmpty { throw Self.refusal(of: "change the tags of a VM", to: user) }
        for adapter in request.definition.interfaces {
            if !sight.links.contains(adapter.link) {
                throw Self.refusal(
                    of: "connect a VM to \(adapter.network.map { "network \($0)" } ?? "bridge \(adapter.bridge)")", to: user)
            }
            if adapter.vlans != nil, !now.interfaces.contains(where: { $0.place == adapter.place }) {
                throw Self.refusal(of: "change the VLANs of a VM", to: user)
            }
        }
        if request.definition.widensSenders(of: now) { throw Self.refusal(of: "allow a VM to send from more addresses", to: user) }
        let images = Set((request.definition.cdroms ?? []).compactMap(\.image)).subtracting(sight.images).sorted()
        if let image = images.first { throw Self.refusal(of: "insert the image \(image) into a CD-ROM drive", to: user) }
        var request = request
        request.definition.keepSecrets(of: now)
        request.basis?.keepSecrets(of: now)
        // An administrator who takes the tag away meanwhile has the last word.
        request.basis = request.basis ?? now
        return request
    }

    private static func refusal(of act: String, to user: UserName) -> APIError {
        APIError(.forbidden, "\(user) is not allowed to \(act). This requires a role that is not limited by tags.")
    }
}

extension VMDefinition {
    /// Whether its guest could send from addresses that were closed to it. Where only some IP addresses are open, another adapter or bridge would be
    /// a way around that.
    fileprivate func widensSenders(of known: VMDefinition) -> Bool {
        let isLimited = known.interfaces.contains { $0.addresses != nil }
        return interfaces.contains { adapter in
            let old = known.interfaces.first { $0.name == adapter.name }
            if adapter.hasMACFilter != true, old.map({ $0.hasMACFilter == true }) ?? true { return true }
            return isLimited && (old?.link != adapter.link || old?.addresses != adapter.addresses)
        }
    }

    /// What ``visible(to:)`` leaves out for readers.
    fileprivate mutating func keepSecrets(of known: VMDefinition) {
        guard var mine = cloudInit else { return }
        mine.passwordHash = mine.passwordHash ?? known.cloudInit?.passwordHash
        mine.userData = mine.userData ?? known.cloudInit?.userData
        cloudInit = mine
    }
}

import ClusterAPI
import ClusterModel
import Foundation

extension Routes {
    /// Records a request in the audit log, if its endpoint requires that.
    ///
    /// - Parameters:
    ///   - isForwarded: Whether another node sends it for the cluster, or has already recorded it.
    ///   - title: The title of its task.
    ///   - object: The result of ``auditObject(of:)``, if the body was decoded.
    ///   - outcome: The HTTP status or the error.
    func audit(
        _ endpoint: EndpointDescription, _ context: APIContext, by caller: Caller, isForwarded: Bool, title: String? = nil,
        object: String? = nil, outcome: Result<Int, any Error>
    ) {
        if case .node = caller, isForwarded || endpoint.callers != .operators { return }
        guard caller.isKnown, endpoint.isAudited else { return }
        let result: String
        switch outcome {
        case .success(let status): result = status == 202 ? "accepted" : "done"
        case .failure(let error):
            let known = error as? APIError ?? (error as? RefusedRequest)?.error
            result = (known?.code ?? .failed).rawValue
        }
        let (address, parameters) = (context.address.description, context.call(endpoint, by: caller).parameters)
        let user = caller.requester ?? caller.description
        var record = AuditRecord(
            time: Date(), user: user, address: address.isEmpty ? nil : address,
            request: "\(endpoint.method.rawValue) \(Self.shortened(endpoint.path(parameters)))",
            action: Self.shortened(title ?? endpoint.summary), result: result)
        let named = endpoint.callers == .browsers ? "user \(user)" : object ?? endpoint.auditObject(parameters, body: nil)
        record.object = named.map(Self.shortened)
        node.audit?(record)
    }

    /// Names the object of a call. It looks up an ID before the handler runs, because the object may not exist afterward.
    func auditObject(of call: APICall<any Sendable>) async -> String? {
        guard node.audit != nil, call.endpoint.isAudited else { return nil }
        var values = call.parameters
        if call.endpoint.callers == .operators, let id = values.first.flatMap(UUID.init(uuidString:)) {
            // If the lookup fails, the record has only the ID, and the handler reports the cause.
            if let name = try? await name(of: id, in: call.endpoint.path) { values[0] = "\(name) (\(values[0]))" }
        }
        return call.endpoint.auditObject(values, body: call.body)
    }

    private func name(of id: UUID, in path: String) async throws -> String? {
        switch path.split(separator: "/").dropFirst().first {
        case "deleted-machines": try await node.call(Endpoints.deletedMachines).first { $0.definition.id == id }?.definition.name.rawValue
        case "restored-files":
            try await node.call(Endpoints.preparedDownloads).first { $0.id == id }.map { "\($0.fileName) of VM \($0.machine)" }
        case "tasks": if let job = jobs[id] { await job.status().title } else { try await node.call(Endpoints.task, id).task.title }
        default: nil
        }
    }

    private static func shortened(_ text: String) -> String { String(decoding: text.utf8.prefix(256), as: UTF8.self) }
}

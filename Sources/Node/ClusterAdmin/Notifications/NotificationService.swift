import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import Membership
import NodeContext
import Notifications

/// Manages and tests notification receivers. ``Notifier`` delivers the notifications.
package struct NotificationService: ClusterComponent {
    package let environment: NodeEnvironment
    package let context: ClusterContext

    package init(environment: NodeEnvironment, context: ClusterContext) {
        self.environment = environment
        self.context = context
    }

    public func receivers() async throws(APIError) -> [ReceiverStatus] {
        let records = try await memberView().state.receivers ?? [:]
        return records.values.sorted { $0.receiver.name < $1.receiver.name }.map { ReceiverStatus($0) }
    }

    public func setReceiver(_ request: SetReceiverRequest, expecting revision: Revision?) async throws(APIError) -> [ReceiverStatus] {
        var receiver = request.receiver
        var preconditions = SettingsKey.receiver(name: receiver.name).expecting(revision)
        if request.keepsSecret == true {
            guard let former = try await memberView().state.receivers?[receiver.name]?.receiver, former.sharesSecret(with: receiver) else {
                throw error(
                    .invalid, "The stored secret or password of \(receiver.name) belongs to a different destination. Specify it again.")
            }
            receiver.secret = former.secret
            preconditions += SettingsKey.receiverSecret(name: receiver.name).expecting(Revision(of: former))
        }
        if let mistake = receiver.mistake { throw error(.invalid, mistake) }
        try await change([.setReceiver(receiver: receiver)], if: preconditions)
        return try await receivers()
    }

    public func removeReceiver(_ name: ReceiverName) async throws(APIError) -> [ReceiverStatus] {
        _ = try await receiver(name)
        try await change(.removeReceiver(receiver: name))
        return try await receivers()
    }

    public func testReceiver(_ name: ReceiverName) async throws(APIError) -> [ReceiverAnswer] {
        _ = try await receiver(name)
        let nodes = try await memberView().state.nodes.values.filter { $0.presence == .up }.map(\.name)
        let replies = await peers.ask(nodes, waiting: .seconds(60), local: RouteTable(Self.routes, of: self)) {
            (peer) async throws(APIError) in try await peer.call(Endpoints.tryReceiver, name)
        }
        return replies.sorted { $0.key < $1.key }.map { node, reply in
            do throws(APIError) { return try reply.get() } catch { return ReceiverAnswer(node: node, answer: nil, problem: error.message) }
        }
    }

    public func tryReceiver(_ name: ReceiverName) async throws(APIError) -> ReceiverAnswer {
        let (receiver, state) = (try await receiver(name), try await memberView().state)
        let event = ClusterEvent(
            id: 0, time: WallTime(Date()), node: member?.nodeID, kind: .noted, severity: .information, cause: nil,
            sentence: "This is a test notification from \(node) to the receiver \(name).")
        guard let test = state.notification(of: event) else {
            throw error(.refused, "The cluster configuration is not available on \(node) yet. Try again.")
        }
        do throws(DeliveryError) {
            let answer = try await NotificationSender(folder: configuration.directories.runtime).send(test, to: receiver)
            return ReceiverAnswer(node: node, answer: answer, problem: nil)
        } catch { return ReceiverAnswer(node: node, answer: nil, problem: "\(error)") }
    }

    private func receiver(_ name: ReceiverName) async throws(APIError) -> NotificationReceiver {
        guard let record = try await memberView().state.receivers?[name] else {
            throw error(.notFound, "There is no notification receiver \(name). See: apus events notify")
        }
        return record.receiver
    }
}

extension NotificationService {
    /// The endpoints that this component handles.
    package static let routes: [Route<NotificationService>] = [
        Route(Endpoints.receivers) { service, _ in try await service.receivers() },
        Route(Endpoints.setReceiver) { try await $0.setReceiver($1.body, expecting: $1.revision) },
        Route(Endpoints.removeReceiver) { try await $0.removeReceiver($1.name()) },
        Route(Endpoints.testReceiver) { try await $0.testReceiver($1.name()) },
        Route(Endpoints.tryReceiver) { try await $0.tryReceiver($1.name()) },
    ]
}

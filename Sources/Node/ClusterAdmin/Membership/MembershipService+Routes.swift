import ClusterAPI
import ClusterModel
import Membership
import NodeContext

extension MembershipService {
    /// The endpoints that this component handles.
    package static let routes: [Route<MembershipService>] = [
        Route(Endpoints.makeToken) { try await $0.makeToken($1.body) },
        Route(Endpoints.createCluster) { try await $0.createCluster($1.body) },
        Route(Endpoints.addNode) { try await $0.addNode($1.body) },
        Route(Endpoints.evictNode) { try await $0.evictNode($1.name(), $1.body) },
        Route(Endpoints.stopNode) { try await $0.stopNode($1.name(), $1.body) },
        Route(Endpoints.startNode) { try await $0.startNode($1.name()) },
        Route(Endpoints.pauseNode) { try await $0.pauseNode($1.name(), $1.body) },
        Route(Endpoints.resumeNode) { try await $0.resumeNode($1.name(), $1.body) },
        Route(Endpoints.fenceNode) { try await $0.fenceNode($1.name()) },
        Route(Endpoints.confirmNodeOff) { try await $0.confirmNodeOff($1.name()) },
        Route(Endpoints.saveCluster) { service, _ in try await service.shutDownCluster(savesVMs: true) },
        Route(Endpoints.shutDownCluster) { service, _ in try await service.shutDownCluster() },
        Route(Endpoints.updateCluster) { try await $0.updateCluster($1.body) },
        Route(Endpoints.updateStatus) { service, _ in try await service.updateStatus() },
        Route(Endpoints.cancelUpdate) { service, _ in try await service.cancelUpdate() },
        Route(Endpoints.destroyCluster) { try await $0.destroyCluster($1.body) },
        Route(Endpoints.corosyncFiles) { service, _ in try await service.corosyncFiles() },
        Route(Endpoints.changeMembership) { try await $0.changeMembership($1.body) },
        Route(streaming: Endpoints.followChange) { try await $0.followChange($1.uuid("id")) },
        Route(Endpoints.clusterStatus) { service, _ in try await service.clusterStatus() },
        Route(Endpoints.setQuorum) { try await $0.setQuorum($1.body, expecting: $1.revision) },
        Route(Endpoints.setMemory) { try await $0.setMemory($1.body, expecting: $1.revision) },
        Route(Endpoints.setRetention) { try await $0.setRetention($1.body) },
        Route(Endpoints.setWitness) { try await $0.setWitness($1.body) },
        Route(Endpoints.forceQuorum) { try await $0.forceQuorum($1.body) },
        Route(Endpoints.noteEvent) { try await $0.noteEvent($1.body) },
        Route(Endpoints.protection) { service, _ in try await service.protectionReport() },
        Route(Endpoints.acknowledgeWarning) { service, call in
            try await service.protection.acknowledge(call.text("name"), reason: call.body.reason)
            return try await service.protectionReport()
        },
        Route(Endpoints.withdrawAcknowledgment) { service, call in
            try await service.protection.withdrawAcknowledgment(call.text("name"))
            return try await service.protectionReport()
        },
        Route(Endpoints.searchEvents) { try await $0.searchEvents($1.body) },
        Route(Endpoints.events) { try await $0.events(after: $1.number("after")) },
        Route(Endpoints.earlierEvents) { try await $0.events(before: $1.number("event")) },
        Route(streaming: Endpoints.followEvents) { try await $0.followEvents(after: $1.number("after")) },
        Route(Endpoints.fencing) { service, _ in try await service.fencing() },
        Route(Endpoints.setFencingOrder) { try await $0.setFencingOrder($1.body, expecting: $1.revision) },
        Route(Endpoints.setFenceDevice) { try await $0.setFenceDevice(of: $1.name(), $1.body, expecting: $1.revision) },
        Route(Endpoints.testFenceDevice) { try await $0.testFenceDevice(of: $1.name()) },
        Route(Endpoints.fenceAgent) { try await $0.fenceAgent($1.text("agent")) },
        Route(Endpoints.askFenceDevice) { try await $0.askFenceDevice(of: $1.name()) },
        Route(Endpoints.grantPeerLease) { try await $0.context.engine.grantLease($1.body) },
        Route(Endpoints.prepareJoin) { try await $0.context.joinHandler.prepareJoin($1.body) },
        Route(Endpoints.deliverMembership) { try await $0.context.joinHandler.deliverMembership($1.body) },
        Route(Endpoints.activateMembership) { try await $0.context.joinHandler.activateMembership($1.body) },
        Route(Endpoints.joinState) { try await $0.context.joinHandler.joinState($1.body) },
        Route(Endpoints.abortJoin) { try await $0.context.joinHandler.abortJoin($1.body) },
    ]
}

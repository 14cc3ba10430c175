import ClusterAPI
import ClusterModel
import Foundation
import Synchronization

/// Endpoints for which the server does more than call the node's handler.
extension Routes {
    /// Endpoints that need the state of the server or its reply filter.
    var serverRoutes: [Route<RequestScope>] {
        // Generating the document is slow, so it is cached on first use.
        let document = Mutex<OpenAPIDocument?>(nil)
        return [
            Route(Endpoints.openAPI) { _, _ in
                document.withLock { cached in
                    let document = cached ?? OpenAPIDocument(version: version, endpoints: served.all)
                    cached = document
                    return document
                }
            },
            Route(Endpoints.ping) { _, _ in },
            Route(Endpoints.vmSettings) { _, _ in VMSettings.table },
            Route(streaming: Endpoints.followCluster) { scope, _ in await feed.follow(within: scope.caller.sight) },
            Route(Endpoints.earlierEvents) { scope, call in
                var (events, last): ([ClusterEvent], UInt64) = ([], try call.number("event"))
                // Skip pages with only hidden events, because an empty reply means that the log starts here.
                repeat {
                    events = try await node.call(Endpoints.earlierEvents, last)
                    guard let first = events.first, first.id < last else { break }
                    last = first.id
                } while scope.caller.part(of: events)?.isEmpty == true
                return events
            },
            Route(Endpoints.searchEvents) { scope, call in try await searchEvents(call.body, for: scope.caller) },
            after(Endpoints.prepareJoin) { joiners.add($0.address) },
        ]
    }

    /// Repeats the test on what the caller can see, so that a search reveals nothing about hidden text.
    private func searchEvents(_ query: EventQuery, for caller: Caller) async throws(APIError) -> [ClusterEvent] {
        var (found, page): ([ClusterEvent], EventQuery) = ([], query)
        repeat {
            let events = try await node.call(Endpoints.searchEvents, body: page)
            found += caller.part(of: events)?.filter(query.predicate) ?? []
            guard events.count == page.limit else { break }
            (page.before, page.limit) = (events.last?.id, EventQuery.limits.upperBound)
        } while found.count < query.limit
        return Array(found.prefix(query.limit))
    }

    /// Checks that run on the node that receives a request, before it is handled or forwarded.
    var requestChecks: [Route<RequestScope>] {
        [
            before(Endpoints.createMachine) { scope, call in
                try await scope.requireMayName(call.body.hostFiles)
                try scope.requireMayAssignDevices(call.body.definition)
                try await scope.requireMayTag(Set(call.body.definition.tags ?? []))
            },
            before(Endpoints.deployTemplate) { try await $0.requireMayDeploy($1.body) },
            Route(Endpoints.changeMachine) { scope, call in
                try await scope.requireMayName(call.body.definition.hostFiles)
                return try await node.handle(call.with(body: scope.permitted(call.body)))
            },
            Route(Endpoints.previewChange) { scope, call in
                try await scope.requireMayName(call.body.definition.hostFiles)
                return try await node.handle(call.with(body: scope.permitted(call.body)))
            },
            before(Endpoints.startValidation) { scope, call in
                // Validation writes files there as root.
                if !call.body.shares.isEmpty { try scope.requireAdministrator(to: "specify a directory on the nodes") }
            },
            before(Endpoints.planMigration) { try Self.requireSameVM($1) },
            before(Endpoints.startMigration) { try Self.requireSameVM($1) },
            before(Endpoints.resumeIncoming) { try Self.requireSameMigration($1.uuid("migration"), $1.body.migration) },
            before(Endpoints.deliverBitmaps) { try Self.requireSameMigration($1.uuid("migration"), $1.body.migration) },
            before(Endpoints.deliverFrames) { try Self.requireSameMigration($1.uuid("migration"), $1.body.migration) },
            before(Endpoints.noteEvent) { try $1.body.check() },
            before(Endpoints.fenceAgent) { _, call in
                let name = call.text("agent")
                guard FenceDevice.isAgent(name) else {
                    throw APIError(.invalid, "\"\(name)\" is not a fence agent. Fence agent names start with fence_.")
                }
            },
        ]
    }

    /// Downloads of secrets, which are recorded with the client's address.
    var auditRoutes: [Route<RequestScope>] {
        [
            after(Endpoints.backUpCluster) { await trail.tookBackup($0.caller, from: $0.address, $0.logger) },
            after(Endpoints.backupKey) { await trail.tookBackupKey($0.caller, from: $0.address, $0.logger) },
        ]
    }

    private func before<Body, Reply>(
        _ endpoint: Endpoint<Body, Reply>, _ check: @escaping @Sendable (RequestScope, APICall<Body>) async throws -> Void
    ) -> Route<RequestScope> {
        Route(endpoint) { scope, call -> Reply in
            try await check(scope, call)
            return try await node.handle(call)
        }
    }

    private func after<Body, Reply>(
        _ endpoint: Endpoint<Body, Reply>, _ onSuccess: @escaping @Sendable (RequestScope) async -> Void
    ) -> Route<RequestScope> {
        Route(endpoint) { scope, call -> Reply in
            let reply: Reply = try await node.handle(call)
            await onSuccess(scope)
            return reply
        }
    }

    /// The access check covers the VM in the path, so the body must not name another one.
    private static func requireSameVM(_ call: APICall<MigrationOrder>) throws(APIError) {
        let name: VMName = try call.name()
        guard call.body.vm == name else {
            throw APIError(.invalid, "The path specifies VM \(name), but the body specifies \(call.body.vm). Use the same VM in both.")
        }
    }

    private static func requireSameMigration(_ inPath: UUID, _ inBody: UUID) throws(APIError) {
        guard inPath == inBody else {
            throw APIError(
                .invalid, "The path specifies the migration \(inPath), but the body specifies \(inBody). Use the same value in both.")
        }
    }
}

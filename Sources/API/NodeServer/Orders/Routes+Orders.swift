import ClusterAPI
import ClusterModel
import HTTPTypes
import Hummingbird

/// What machines and images are told to do. It stands among the tasks while it goes on, and need not be waited for.
extension Routes {
    func addOrderRoutes(to router: Router<APIContext>) {
        let (node, operations) = (node, node.machines)
        order(Endpoints.createMachine, router) { request, path in
            try await path.requireMayName(request.hostFiles, knownFrom: operations)
            try await path.requireMayTag(Set(request.definition.tags ?? []), knownFrom: node.replicated.users)
            return try await operations.createMachine(request)
        } title: { request, _ in
            "\(request.copyOf == nil ? "Creating" : "Cloning") \(request.copyOf ?? request.definition.name)"
        } subject: { request, _ in
            request.definition.name.rawValue
        }
        order(Endpoints.deleteMachine, router) { _, path in
            try await operations.deleteMachine(path.name())
            return NoContent()
        } title: {
            "Deleting \($1)"
        }
        order(Endpoints.changeMachine, router) { request, path in
            try await path.requireMayName(request.definition.hostFiles, knownFrom: operations)
            return try await operations.changeMachine(path.name(), path.permitted(request, knownFrom: node))
        } title: {
            "Changing \($1)"
        }
        order(Endpoints.backUpMachine, router) { request, path in
            try await operations.backUpMachine(path.name(), request)
        } title: {
            "Backing up \($1) to \($0.folder)"
        }
        order(Endpoints.moveDisks, router) { request, path in
            try await operations.moveDisks(of: path.name(), request)
        } title: {
            "Moving disks of \($1) to \($0.volume)"
        }
        order(Endpoints.takeSnapshot, router) { request, path in
            try await operations.takeSnapshot(of: path.name(), request)
        } title: {
            "Taking the snapshot \($0.name) of \($1)"
        }
        order(Endpoints.deleteSnapshot, router) { _, path in
            try await operations.deleteSnapshot(path.name("snapshot"), of: path.name())
            return NoContent()
        } title: {
            "Deleting a snapshot of \($1)"
        }
        order(Endpoints.revertMachine, router) { _, path in
            try await operations.revertMachine(path.name(), to: path.name("snapshot"))
        } title: {
            "Reverting \($1)"
        }
        order(Endpoints.restoreMachine, router) { request, path in
            try await operations.restoreMachine(path.uuid("id"), request)
        } title: { request, _ in
            "Restoring \(request.name.map { "\($0)" } ?? "a VM")"
        }
        order(Endpoints.discardMachine, router) { _, path in
            try await operations.discardMachine(path.uuid("id"))
            return NoContent()
        } title: { _, _ in
            "Permanently deleting a VM"
        }
        order(Endpoints.addImage, router) { request, _ in
            try await operations.addImage(request)
        } title: { request, _ in
            "Adding the image \(request.name)"
        } subject: { request, _ in
            "\(request.name)"
        }
        order(Endpoints.startMachine, router) { _, path in
            try await operations.startMachine(path.name())
        } title: {
            "Starting \($1)"
        }
        order(Endpoints.stopMachine, router) { request, path in
            try await operations.stopMachine(path.name(), force: request.force)
        } title: {
            "\($0.force ? "Powering off" : "Shutting down") \($1)"
        }
    }

    /// - Parameters:
    ///   - title: How the list of tasks calls it; given the request, and what the path names.
    ///   - subject: Who it is about, where the path does not say it.
    func order<Body: Described, Reply: Described>(
        _ endpoint: Endpoint<Body, Reply>, _ router: Router<APIContext>,
        answer: @escaping @Sendable (Body, PathValues) async throws -> Reply,
        title: @escaping @Sendable (Body, String) -> String,
        subject: @escaping @Sendable (Body, String) -> String = { $1 }
    ) {
        let orders = orders
        register(endpoint.description, router) { request, path in
            let body: Body = try await self.body(of: request, for: endpoint.description, from: path)
            let named = endpoint.description.parameters.first.map(path.text) ?? ""
            let title = OrderBook.Title(subject: subject(body, named), text: title(body, named))
            // The node that was asked has it in its list.
            if case .node = path.caller { return try .reply(await answer(body, path), to: path.caller) }
            guard Self.isLeft(request) else {
                return try .reply(await orders.carryOut(title) { try await answer(body, path) }, to: path.caller)
            }
            switch try await orders.leave(title, { try await answer(body, path) }) {
            case .ended(let reply): return try .reply(reply, to: path.caller)
            case .goesOn(let task):
                var response = try Response.reply(task, to: path.caller)
                response.status = .accepted
                return response
            }
        }
    }

    /// RFC 7240, section 4.1.
    private static func isLeft(_ request: Request) -> Bool {
        guard let name = HTTPField.Name("Prefer") else { return false }
        return request.headers[values: name].contains { value in
            value.split { ",;".contains($0) }.contains { $0.trimmingPrefix(" ").lowercased() == "respond-async" }
        }
    }
}

import ClusterAPI
import ClusterModel
import Foundation
import HTTPTypes
import Hummingbird
import HummingbirdCore
import Logging
import NIOCore
import Synchronization

/// Joins every line of ``Endpoints`` with the operation that answers it.
struct Routes {
    let node: NodeParts
    let validation: any ValidationOperations
    let version: String
    let limits: ServerLimits
    let callers: any CallerFinder
    /// nil but at the console.
    let sessions: ConsoleSessions?
    /// nil where only root can connect.
    let roster: ConnectionRoster?
    let feed: ClusterFeed
    let orders: OrderBook
    let deadlines: RequestDeadlines
    let trail: AccessTrail
    let joiners = KnownJoiners()
    let served = ServedEndpoints()

    init(
        node: NodeParts, validation: any ValidationOperations, version: String, limits: ServerLimits,
        callers: any CallerFinder, roster: ConnectionRoster?, sessions: ConsoleSessions? = nil, orders: OrderBook = OrderBook()
    ) {
        self.roster = roster
        self.node = node
        self.validation = validation
        self.version = version
        self.limits = limits
        self.callers = callers
        self.sessions = sessions
        self.orders = orders
        feed = ClusterFeed(node)
        deadlines = RequestDeadlines()
        trail = AccessTrail(node.replicated.cluster, deadlines)
    }

    /// - Parameter pages: Asked before all routes.
    func router(pages: WebPages? = nil) -> Router<APIContext> {
        let router = Router(context: APIContext.self, options: .autoGenerateHeadEndpoints)
        router.add(middleware: HeadReplies())
        router.add(middleware: RefusedUpgrades())
        if let pages { router.add(middleware: pages) }
        router.add(middleware: ErrorReplies(served: served))
        addOperatorRoutes(to: router)
        addOrderRoutes(to: router)
        addUploadRoutes(to: router)
        addPeerRoutes(to: router)
        addFormingRoutes(to: router)
        addClusterRoutes(to: router)
        addFencingRoutes(to: router)
        addMonitoringRoutes(to: router)
        addNotificationRoutes(to: router)
        addBackupRoutes(to: router)
        addNetworkRoutes(to: router)
        addVolumeRoutes(to: router)
        addJoinRoutes(to: router)
        addUserRoutes(to: router)
        addChangeRoutes(to: router)
        addSessionRoutes(to: router)
        addSignOnRoutes(to: router)
        addValidationRoutes(to: router)
        addChannelRoutes(to: router)
        return router
    }

    private func addOperatorRoutes(to router: Router<APIContext>) {
        let operations = node.machines
        let (version, served) = (version, served)
        // Written once, and only when somebody asks: it takes a while.
        let document = Mutex<OpenAPIDocument?>(nil)
        on(Endpoints.openAPI, router) { _, _ in
            document.withLock { written in
                let document = written ?? OpenAPIDocument(version: version, endpoints: served.all)
                written = document
                return document
            }
        }
        on(Endpoints.ping, router) { _, _ in }
        on(Endpoints.nodes, router) { _, _ in try await operations.nodes() }
        on(Endpoints.machines, router) { _, _ in try await operations.machines() }
        on(Endpoints.machine, router) { _, path in try await operations.machine(path.name()) }
        on(Endpoints.cancelBackup, router) { _, path in try await operations.cancelBackup(of: path.name()) }
        on(Endpoints.snapshots, router) { _, path in try await operations.snapshots(of: path.name()) }
        on(Endpoints.deletedMachines, router) { _, _ in try await operations.deletedMachines() }
        on(Endpoints.images, router) { _, _ in try await operations.images() }
        on(Endpoints.removeImage, router) { _, path in try await operations.removeImage(path.name()) }
        on(Endpoints.setPolicy, router) { policy, path in try await operations.setPolicy(of: path.name(), policy) }
        on(Endpoints.balance, router) { _, _ in try await operations.balance() }
        on(Endpoints.planMigration, router) { order, path in
            try await operations.planMigration(path.checked(order))
        }
        on(Endpoints.planMigrations, router) { request, path in try await operations.planMigrations(of: path.name(), request) }
        on(Endpoints.startMigration, router) { order, path in
            try await operations.startMigration(path.checked(order))
        }
        on(Endpoints.cancelMigration, router) { _, path in try await operations.cancelMigration(of: path.name()) }
        on(Endpoints.migrations, router) { _, _ in try await operations.migrations() }
        on(Endpoints.disks, router) { _, _ in try await operations.disks() }
        on(Endpoints.initializeDisk, router) { request, _ in try await operations.initializeDisk(request) }
        follow(Endpoints.followMigration, router) { path in try await operations.followMigration(path.uuid("id")) }
    }

    private func addPeerRoutes(to router: Router<APIContext>) {
        let operations = node.machines
        on(Endpoints.facts, router) { _, _ in try await operations.facts() }
        on(Endpoints.ownMachines, router) { _, _ in try await operations.ownMachines() }
        on(Endpoints.ownMigrations, router) { _, _ in try await operations.ownMigrations() }
        on(Endpoints.allocate, router) { request, _ in try await operations.allocate(request) }
        on(Endpoints.release, router) { machine, _ in try await operations.release(machine) }
        on(Endpoints.changeRoom, router) { order, _ in try await operations.changeRoom(order) }
        on(Endpoints.checkIncoming, router) { offer, _ in try await operations.checkIncoming(offer) }
        on(Endpoints.prepareIncoming, router) { offer, _ in try await operations.prepareIncoming(offer) }
        on(Endpoints.incomingState, router) { _, path in
            try await operations.incomingState(path.uuid("migration"))
        }
        on(Endpoints.resumeIncoming, router) { request, path in
            try path.check(request.migration, is: "migration")
            return try await operations.resumeIncoming(request)
        }
        on(Endpoints.deliverFrames, router) { request, path in
            try path.check(request.migration, is: "migration")
            return try await operations.deliverFrames(request)
        }
        on(Endpoints.recoverIncoming, router) { _, path in
            try await operations.recoverIncoming(path.uuid("migration"))
        }
        on(Endpoints.discardIncoming, router) { request, path in
            try await operations.discardIncoming(path.uuid("migration"), reason: request.reason)
        }
        on(Endpoints.fence, router) { order, _ in try await operations.fence(order) }
        on(Endpoints.openLinkTest, router) { _, _ in try await operations.openLinkTest() }
    }

    /// Answers an endpoint with JSON.
    func on<Body: Described, Reply: Described>(
        _ endpoint: Endpoint<Body, Reply>, _ router: Router<APIContext>, logged success: Logger.Level? = nil,
        answer: @escaping @Sendable (Body, PathValues) async throws -> Reply
    ) {
        let description = endpoint.description
        register(description, router, logged: success) { request, path in
            try .reply(await answer(try await body(of: request, for: description, from: path), path), to: path.caller)
        }
    }

    func body<Body: Described>(of request: Request, for endpoint: EndpointDescription, from path: PathValues) async throws -> Body {
        if let none = NoContent() as? Body { return none }
        let most = Self.mostBytes(of: endpoint, isKnown: path.caller.isKnown || joiners.contains(path.address))
        path.body.text.withLock { $0 = nil }
        let body = try await request.decode(
            Body.self, upTo: (most, limits.body), deadlines, isStrict: !path.caller.mayGoBeyondDescription)
        let text = path.caller.sight == nil ? "" : String(decoding: try APICoding.encoder.encode(body), as: UTF8.self)
        path.body.text.withLock { $0 = text }
        return body
    }

    /// Answers an endpoint with nothing but that it is done.
    func on<Body: Described>(
        _ endpoint: Endpoint<Body, NoContent>, _ router: Router<APIContext>, logged success: Logger.Level? = nil,
        answer: @escaping @Sendable (Body, PathValues) async throws -> Void
    ) {
        on(endpoint, router, logged: success) { body, path -> NoContent in
            try await answer(body, path)
            return NoContent()
        }
    }

    /// Answers an endpoint with a line for each value, as they come.
    func follow<Value: Described>(
        _ endpoint: Endpoint<NoContent, Value>, _ router: Router<APIContext>, losesOld: Bool = true,
        values: @escaping @Sendable (PathValues) async throws -> AsyncThrowingStream<Value, any Error>
    ) {
        let limits = limits
        register(endpoint.description, router) { request, path in
            let caller = path.caller
            return .lines(
                of: try await values(path), to: request, heartbeat: limits.heartbeat, losesOld: losesOld,
                admission: (limits.admission, { () async throws(APIError) in _ = try await path.stillAdmitted() }),
                // What becomes of other machines is not known beforehand, so it is looked at anew for every line.
                showing: { value in try await (caller.sight == nil ? caller : path.stillAdmitted()).part(of: value) },
                hiding: { caller.visible($0) })
        }
    }

    /// Reading a request takes many times its size in memory, which is not for strangers to use up.
    static func mostBytes(of endpoint: EndpointDescription, isKnown: Bool) -> Int {
        isKnown ? endpoint.maxRequestBytes : min(endpoint.maxRequestBytes, 64 << 10)
    }

    /// Decides for every request, also for one that becomes a WebSocket, who makes it and whether that one may.
    func admit(_ request: HTTPRequest, _ context: APIContext, to endpoint: EndpointDescription) async throws(APIError) -> Caller {
        let caller: Caller
        do throws(APIError) { caller = try await callers.caller(of: request, on: context.channel) } catch {
            if sessions != nil, request.headerFields[.authorization] != nil { trail.refused(nil, from: context.address, context.logger) }
            throw error
        }
        if caller.isKnown { roster?.welcome(context.channel) }
        guard caller.may(call: endpoint) else { throw caller.refusal(of: endpoint) }
        try caller.requireSight(of: endpoint, context.parameters)
        return caller
    }

    /// - Parameter success: How the log tells a request that succeeded; nil: as one that fails.
    func register(
        _ endpoint: EndpointDescription, _ router: Router<APIContext>, logged success: Logger.Level? = nil,
        answer: @escaping @Sendable (Request, PathValues) async throws -> Response
    ) {
        served.add(endpoint)
        let method = HTTPRequest.Method(endpoint.method)
        // What changes something is worth a line in the log, and who asked for it.
        let level: Logger.Level = endpoint.method == .get ? .debug : .info
        router.on(RouterPath(endpoint.path), method: method) { request, context in
            let head = request.head
            let caller = try await admit(head, context, to: endpoint)
            let requester = caller.requester ?? Self.requester(of: request, from: caller)
            let start = ContinuousClock.now
            func entry(_ key: String, _ value: String) -> Logger.Metadata {
                ["caller": "\(caller)", "path": "\(request.uri.path)", key: "\(value)"]
            }
            let path = PathValues(context, caller) { () async throws(APIError) in
                let now = try await admit(head, context, to: endpoint)
                guard now == caller else { throw APIError(.signedOut, "Your permissions have changed. Send the request again.") }
                return now
            }
            do {
                let response = try await Requester.$name.withValue(requester) { try await answer(request, path) }
                context.logger.log(
                    level: success ?? level, "\(endpoint.summary)", metadata: entry("took", "\(ContinuousClock.now - start)"))
                return response
            } catch {
                context.logger.log(level: level, "\(endpoint.summary): rejected or failed", metadata: entry("error", "\(error)"))
                // An invalid request has reached no VM, so its error can only repeat the request.
                guard let body = path.body.text.withLock({ $0 }) else { throw error }
                throw caller.visible(error, answering: request.uri.path + " " + body)
            }
        }
    }
}

extension Routes {
    /// For whom another node asks.
    private static func requester(of request: Request, from caller: Caller) -> String? {
        guard case .node = caller, let name = HTTPField.Name(Requester.header).flatMap({ request.headers[$0] }) else { return nil }
        return name.utf8.count > 256 ? nil : name
    }
}

extension HTTPRequest.Method {
    init(_ method: EndpointDescription.Method) {
        switch method {
        case .get: self = .get
        case .post: self = .post
        case .delete: self = .delete
        }
    }
}

/// A request's surroundings: the connection tells who asks.
struct APIContext: RequestContext {
    var coreContext: CoreRequestContextStorage
    let channel: any Channel
    init(source: ApplicationRequestContextSource) {
        coreContext = .init(source: source)
        channel = source.channel
    }
    var address: CallerAddress { CallerAddress(channel.remoteAddress) }
}

/// The body that a user with a tag-limited role has sent; nil while it is not decoded.
final class RequestText: Sendable {
    let text = Mutex<String?>("")
}

/// The values that stand in a path where its endpoint has braces.
struct PathValues: Sendable {
    let parameters: Parameters
    let caller: Caller
    let address: CallerAddress
    let logger: Logger
    let body = RequestText()
    /// Throws when the caller may not ask this any more: sessions end, roles change, and nodes are evicted while somebody follows something.
    let stillAdmitted: @Sendable () async throws(APIError) -> Caller

    init(_ context: APIContext, _ caller: Caller, _ stillAdmitted: @escaping @Sendable () async throws(APIError) -> Caller) {
        parameters = context.parameters
        address = context.address
        logger = context.logger
        self.caller = caller
        self.stillAdmitted = stillAdmitted
    }

    /// For what only an administrator may do, in a call that is for others, too.
    func requireAdministrator(to act: String) throws(APIError) {
        guard case .user(let name, let role, _) = caller, role < .administrator else { return }
        throw APIError(.forbidden, "Only administrators can \(act). \(name) has the role \(role.rawValue).")
    }

    /// The host's files are read as root or by QEMU, whatever is in them, and a guest shows them. So an administrator names them. What a machine
    /// has already was named by one, and others may keep it.
    func requireMayName(_ files: Set<String>, knownFrom operations: any OperatorOperations) async throws(APIError) {
        guard !files.isEmpty, case .user(_, let role, let sight) = caller, role < .administrator else { return }
        let machines = try await operations.machines().filter { sight?.sees($0.machine.name) ?? true }
        let known = machines.flatMap { $0.machine.definition.hostFiles.union($0.planned?.hostFiles ?? []) }
        if !files.isSubset(of: known) { try requireAdministrator(to: "specify a file on a node") }
    }

    /// Of a machine, a node, a user: whatever the operation asks for.
    func name<Name: OperatorName>(_ place: String = "name") throws(APIError) -> Name {
        do { return try Name(text(place)) } catch { throw APIError(.invalid, error.description) }
    }

    func fenceAgent() throws(APIError) -> String {
        let name = text("agent")
        guard FenceDevice.isAgent(name) else {
            throw APIError(.invalid, "\"\(name)\" is not a fence agent. Fence agent names start with fence_.")
        }
        return name
    }

    func uuid(_ name: String) throws(APIError) -> UUID {
        let text = text(name)
        guard let value = UUID(uuidString: text) else { throw APIError(.invalid, "\"\(text)\" is not a valid UUID.") }
        return value
    }

    func number(_ name: String) throws(APIError) -> UInt64 {
        let text = text(name)
        guard let value = UInt64(text) else { throw APIError(.invalid, "\"\(text)\" is not a valid number. Use an integer of 0 or more.") }
        return value
    }

    /// An order names its machine in the path and in the body; they must agree, or a slip would move another machine.
    func checked(_ order: MigrationOrder) throws(APIError) -> MigrationOrder {
        let name: VMName = try self.name()
        guard order.vm == name else {
            throw APIError(.invalid, "The path specifies VM \(name), but the body specifies \(order.vm). Use the same VM in both.")
        }
        return order
    }

    func check(_ value: UUID, is name: String) throws(APIError) {
        let expected = try uuid(name)
        guard value == expected else {
            throw APIError(
                .invalid, "The path specifies the \(name) \(expected), but the body specifies \(value). Use the same value in both.")
        }
    }

    /// Percent escapes are left as they are: no name or UUID contains one, so it is refused with the text that was sent.
    func text(_ name: String) -> String { parameters.get(name) ?? "" }
}

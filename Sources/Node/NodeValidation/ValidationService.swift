import ClusterAPI
import ClusterModel
import Foundation
import Logging
import Membership
import NodeContext
import NodeStorage
import ServiceLifecycle
import Validation
import ValidationReport

/// Tests the configuration of this node and others, and is what other nodes ask when they do.
///
/// It owns the resources that validation runs hold on this node.
public actor ValidationService: Service {
    private nonisolated let service: NodeResources
    private nonisolated let logger: Logger
    private nonisolated let probeResources: ProbeResources
    private nonisolated let traces: ProbeTraces
    private nonisolated let probeGuests: ProbeGuests
    nonisolated let reports: ReportKeeper

    /// Ends guests of tests that an earlier service left running.
    package init(of service: NodeResources) async {
        let logger = service.logger
        self.service = service
        self.logger = logger
        let directories = service.configuration.directories
        probeResources = ProbeResources(logger: logger)
        traces = ProbeTraces(state: directories.state, storage: service.storage, logger: logger)
        probeGuests = ProbeGuests(runtime: directories.runtime)
        reports = Self.reportKeeper(service, logger)
        await ProbeGuests.sweep(runtime: directories.runtime, logger: logger)
    }

    /// Takes back what an earlier service left on disks and shares, and what tests leave there, until cancelled.
    public func run() async {
        await cancelWhenGracefulShutdown { [traces, reports] in
            await withTaskGroup(of: Void.self) { group in
                group.addTask { await traces.keepClean() }
                group.addTask { await reports.keepComplete() }
                await group.waitForAll()
            }
        }
        await service.jobs.stop(.validation)
        await probeResources.close()
    }

    public func validationOffer() async throws(APIError) -> ValidationOffer {
        var disks: [SharedDiskStatus] = []
        var problem: String?
        do { disks = try await service.machines.disks().filter { service.storage.backend(of: $0.id) == nil } } catch {
            problem = error.message
        }
        return ValidationOffer(
            node: node, nodes: service.peers.nodes.map(\.name), cluster: clusterName,
            tests: ValidationCatalogue.tests.map(\.id), disks: disks, diskProblem: problem)
    }

    public func startValidation(_ request: StartValidationRequest) async throws(APIError) -> ValidationStatus {
        let cluster = clusterName
        var order = try order(request, of: cluster)
        if let state = await service.context.engine.view?.state { order.hasWitness = state.witness.witness != .none }
        let targets = try targets(request, in: cluster)
        // A recent report may cover only the ring.
        if order.pairing == .ring, let seconds = request.unlessWithinSeconds,
            let recent = recentReport(for: targets.map(\.node), withinSeconds: seconds)
        {
            for target in targets { await target.close() }
            return recent
        }
        let reports = reports
        let runner = ValidationRunner(order: order, targets: targets, logger: logger) { run in
            let page = try await reports.keep(run).html
            // Once the run has ended every member that answers has its report.
            await reports.tell()
            return page
        }
        if let status = ValidationJob.start(runner, in: service.jobs) { return status }
        for target in targets { await target.close() }
        throw error(.busy, "A validation is already in progress on \(node). Wait for it to finish, or cancel it.")
    }

    public func followValidation(_ id: UUID) async throws(APIError) -> AsyncThrowingStream<ValidationStatus, any Error> {
        guard let stream = feed(of: id)?.follow() else { throw unknown(id) }
        return stream
    }

    public func cancelValidation(_ id: UUID) async throws(APIError) -> ValidationStatus {
        guard let feed = feed(of: id) else { throw unknown(id) }
        service.jobs[id]?.cancel(by: Requester.name ?? Requester.root)
        return feed.status
    }

    private func feed(of id: UUID) -> StatusFeed<ValidationStatus>? { service.jobs[id]?.detail as? StatusFeed<ValidationStatus> }

    public func validationReport(_ id: UUID) async throws(APIError) -> ValidationRun {
        if case .success(let run as ValidationRun)? = service.jobs[id]?.result { return run }
        // Members fetch a report before its run has quite ended: it ends once they have it.
        do { return try reports.folder.load(id.uuidString).run } catch {
            guard case .unknown = error else { throw self.error(.failed, error.description) }
            guard feed(of: id) == nil else { throw self.error(.refused, "This validation is still in progress.") }
            throw unknown(id)
        }
    }

    public nonisolated func probe(_ request: ProbeRequest) async throws(APIError) -> ProbeReply {
        let context = ProbeContext(
            run: request.run, node: configuration.node, configuration: configuration, addresses: service.context.settings.addresses,
            host: service.host,
            storage: service.storage, held: probeResources, traces: traces, guests: probeGuests,
            machines: { [service] in try await service.machines.ownMachines() },
            nodes: { [service] in try await service.machines.nodes() }, peers: service.peers, cluster: service.context,
            networks: service.networks, backendHealth: service.environment.backendHealth, logger: logger)
        do { return try await TestFamilies.answer(request, context) } catch {
            throw error as? APIError ?? APIError(.failed, "\(error)", node: configuration.node)
        }
    }

    public nonisolated func probeFree(_ request: FreeProbeRequest) async throws(APIError) -> ProbeReply {
        if await !probeGuests.admits(request.secret, request.request) {
            try await service.context.joinHandler.check(secret: request.secret)
        }
        return try await probe(request.request)
    }

    /// The newest report of all tests for exactly these nodes, as a validation that has ended.
    ///
    /// Tests of a running cluster do not have to be in it.
    private func recentReport(for nodes: [NodeName], withinSeconds seconds: Int) -> ValidationStatus? {
        let now = WallTime(Date())
        let (age, overflow) = Int64(clamping: seconds).multipliedReportingOverflow(by: 1_000)
        // A folder that cannot be read holds nothing that could stand for a validation.
        let recent = try? reports.folder.recent(for: nodes, now: now, maximumAge: overflow ? .max : age) { test in
            test.category != .cluster && ValidationCatalogue.test(test) != nil
        }
        return recent.map { ValidationStatus(of: $0.run, report: $0.report.html) }
    }

    // MARK: What is asked for

    private func unknown(_ id: UUID) -> APIError {
        error(.notFound, "Validation \(id) was not found on \(node). It was started on another node, or its report was deleted.")
    }

    private nonisolated var configuration: NodeSettings { service.configuration }
    private nonisolated var node: NodeName { configuration.node }

    private func error(_ code: APIError.Code, _ message: String) -> APIError { APIError(code, message, node: node) }

    /// nil on a standalone node.
    private var clusterName: ClusterName? { service.context.member?.cluster }

    private func order(_ request: StartValidationRequest, of cluster: ClusterName?) throws(APIError) -> ValidationOrder {
        var chosen: TestSelection
        do { chosen = try TestSelection(request.tests, excluding: request.skip) } catch { throw self.error(.invalid, error.description) }
        // What a cluster as a whole must be cannot be asked of nodes that are not in it yet.
        if cluster != nil, !request.tokens.isEmpty, chosen.tests.contains(where: { $0.category != .cluster }) {
            let skip = request.skip + [ValidationCategory.cluster.rawValue]
            do { chosen = try TestSelection(request.tests, excluding: skip) } catch { throw self.error(.invalid, error.description) }
        }
        for share in request.shares where !share.hasPrefix("/") {
            throw error(.invalid, "\"\(share)\" is not a mount point. Specify an absolute path.")
        }
        return ValidationOrder(
            terms: chosen.terms, selection: chosen, disks: request.disks,
            allEmptyDisks: request.allEmptyDisks ?? false, shares: request.shares, cluster: cluster, hasWitness: false,
            requestedBy: service.requester, pairing: request.allPairs == true ? .all : .ring)
    }

    private func targets(_ request: StartValidationRequest, in cluster: ClusterName?) throws(APIError) -> [ValidationTarget] {
        let own = ValidationTarget(
            own: node, address: configuration.ownAddress.cluster, socketPath: configuration.directories.apiSocket,
            isMember: cluster != nil)
        var others: [ValidationTarget] = []
        for peer in service.peers.nodes where peer.name != node {
            others.append(try ValidationTarget(member: peer, port: configuration.apiPort, identity: configuration.directories.identity))
        }
        for token in request.tokens {
            let target = try ValidationTarget(token: token)
            guard target.node != node else {
                throw error(
                    .invalid, "One of the join tokens belongs to \(node), which runs the validation and needs no token. Omit that token.")
            }
            guard !others.contains(where: { $0.node == target.node }) else {
                throw error(.invalid, "Two of the join tokens belong to \(target.node). Specify one token per node.")
            }
            others.append(target)
        }
        let all = [own] + others.sorted { $0.node < $1.node }
        guard all.count <= Self.mostValidatedNodes else {
            throw error(.invalid, "You can validate at most \(Self.mostValidatedNodes) nodes at a time.")
        }
        guard !request.nodes.isEmpty else { return all }
        guard Set(request.nodes).count == request.nodes.count else {
            throw error(.invalid, "A node is specified twice. Specify each node once.")
        }
        var chosen: [ValidationTarget] = []
        for name in request.nodes {
            guard let target = all.first(where: { $0.node == name }) else {
                throw error(
                    .invalid,
                    cluster == nil
                        ? "The join token of \(name) is missing. Run `apus node token` on \(name) and pass the token with --token."
                        : "\(name) is not a member of \(service.peers.cluster).")
            }
            chosen.append(target)
        }
        return chosen
    }
    private static let mostValidatedNodes = 32
}

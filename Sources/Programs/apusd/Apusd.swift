import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import ISCSI
import Logging
import Membership
import NodeContext
import NodeIdentity
import NodeServer
import NodeService
import NodeValidation
import ServiceLifecycle
import UnixSignals

@main
struct Apusd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "apusd",
        abstract: "Run the Apus node service, which manages and migrates this node's VMs and serves the API.",
        discussion: """
            Runs in the foreground until it receives SIGTERM or SIGINT. VMs keep running when apusd exits, and apusd reconnects to them \
            when it starts again. The log goes to standard error.

            Example: apusd --config /etc/apus/node.yaml
            """,
        version: ApusVersion.current)

    @Option(help: "The configuration file of the node.")
    var config = "/etc/apus/node.yaml"

    @Option(help: "The lowest severity to log.")
    var logLevel = LogLevel.info

    @Flag(help: "Check the configuration file, report the first error, and exit.")
    var check = false

    @Flag(help: "Convert a configuration file with a fixed list of nodes, keep the VMs of this node for a new cluster, and exit.")
    var convertFixedList = false

    func validate() throws {
        if check, convertFixedList { throw ValidationError("--check cannot be combined with --convert-fixed-list.") }
    }

    func run() async throws {
        HeapTrimmer.configure()
        LoggingSystem.bootstrap { label in StructuredLogHandler(label: label) }
        // A child process can exit without reading its input.
        signal(SIGPIPE, SIG_IGN)
        var logger = Logger(label: "apusd")
        logger.logLevel = logLevel.level
        let settings: NodeSettings
        do {
            if convertFixedList { return print(try FixedListConversion.run(configuration: config)) }
            let mistake: NodeConfigurationError?
            (settings, mistake) = try check ? (NodeConfigurationFile.load(config), nil) : NodeConfigurationFile.loadForService(config)
            if let mistake {
                logger.error("ignoring invalid web console settings", metadata: ["reason": "\(mistake)"])
            }
            // Before anything is started anew that serves machines.
            if settings.san != nil { try ISCSILibrary.check() }
            try UnsupportedProcesses.requireNone(on: settings)
        } catch {
            FileHandle.standardError.write(Data("apusd: \(error)\n".utf8))
            throw ExitCode(2)
        }
        if check { return }
        do { try await serve(settings, logger) } catch let refusal as UpgradeRefusal {
            logger.critical("apusd cannot run", metadata: ["reason": "\(refusal)"])
            // systemd does not restart the service after this status.
            throw ExitCode(2)
        } catch {
            logger.critical("apusd is exiting because of an error", metadata: ["reason": "\(error)"])
            throw ExitCode(1)
        }
    }

    private func serve(_ settings: NodeSettings, _ unnamed: Logger) async throws {
        var logger = unnamed
        let identity = ListenerIdentity()
        let (configuration, context) = try Self.context(settings, showing: identity, logger)
        logger[metadataKey: "node"] = "\(configuration.node)"
        let node = try await NodeService(configuration: configuration, context: context, logger: logger)
        let validation = await ValidationService(
            of: NodeResources(
                environment: node.environment, context: context, host: node.host, networks: node.networks, storage: node.storage,
                machines: node.machineOperations))
        var routes = RouteTable(NodeService.routes, of: node)
        routes.add(ValidationService.routes, of: validation)
        routes.audit = { [node] in node.audit($0) }
        let fallbacks = [settings.addresses.cluster2, configuration.ownAddress.migration].compactMap(\.self)
        let server = NodeServer(
            routes: routes, socketPath: configuration.directories.apiSocket,
            cluster: .init(
                address: configuration.ownAddress.cluster, fallbackAddresses: fallbacks, port: configuration.apiPort, identity: identity),
            version: ApusVersion.current, logger: logger, jobs: node.environment.jobs,
            refusal: { holder in context.refusal(of: holder) },
            onListening: { [logger] _ in logger.notice("ready", metadata: ["socket": "\(configuration.directories.apiSocket)"]) })
        var services: [ServiceGroupConfiguration.ServiceConfiguration] = [
            .init(service: node), .init(service: validation), .init(service: server), .init(service: HeapTrimmer()),
        ]
        if let console = try Self.console(of: node, routes, settings, showing: identity, logger) {
            services.append(.init(service: console))
        }
        let group = ServiceGroup(
            configuration: .init(
                services: services,
                gracefulShutdownSignals: [.sigterm, .sigint], logger: logger))
        try await group.run()
    }

    /// nil where node.yaml wants none.
    private static func console(
        of node: NodeService, _ routes: RouteTable, _ settings: NodeSettings,
        showing shared: ListenerIdentity, _ logger: Logger
    ) throws -> ConsoleServer? {
        let console = settings.console
        guard console.port > 0 else { return nil }
        var (identity, own) = (shared, nil as OwnCertificate?)
        if let certificate = console.certificate, let key = console.key {
            let (ours, files) = (ListenerIdentity(), OwnCertificate(certificate: certificate, key: key))
            do {
                try files.show(on: ours)
                (identity, own) = (ours, files)
            } catch {
                logger.error(
                    "cannot load the custom web console certificate, using the node certificate instead", metadata: ["reason": "\(error)"])
            }
        }
        return ConsoleServer(
            node: settings.node, routes: routes, authority: node.signInAuthority,
            key: try SessionKey.loadOrCreate(in: settings.directories.state), endedSessions: settings.directories.state + "/ended-sessions",
            listener: .init(
                address: console.address, port: console.port, files: console.files, identity: identity, own: own,
                consoleURLs: console.urls?.values.sorted() ?? []),
            version: ApusVersion.current, logger: logger, jobs: node.environment.jobs)
    }

    /// A node that may be a member: its state folder says so.
    ///
    /// - Returns: The settings with the addresses and certificates of the member, and the context of its cluster.
    private static func context(
        _ settings: NodeSettings, showing identity: ListenerIdentity, _ logger: Logger
    ) throws -> (NodeSettings, ClusterContext) {
        let folder = ClusterFolder(state: settings.directories.state)
        if try folder.tidy() { logger.notice("discarded the data of an incomplete cluster join") }
        let member = try folder.member()
        if let member, member.node != settings.node {
            throw NodeConfigurationError(
                file: "node.yaml",
                problem: "the node setting is \(settings.node), but this node is the member \(member.node) of cluster \(member.cluster). "
                    + "Correct the name. A cluster member cannot be renamed.")
        }
        var configuration = settings
        configuration.directories.identity = folder.identity
        let own = settings.ownAddress
        if let known = member?.nodes.first(where: { $0.name == own.name }), known != own {
            logger.warning(
                """
                the addresses in node.yaml differ from those in the cluster configuration, which take precedence; correct node.yaml, or \
                evict the node and add it again to change its addresses
                """,
                metadata: [
                    "node.yaml": "\(own.cluster) \(own.migration)", "cluster": "\(known.cluster) \(known.migration)",
                ])
            (configuration.addresses.cluster, configuration.addresses.migration) = (known.cluster, known.migration)
        }
        let context = ClusterContext(
            settings: settings, folder: folder, shown: Shown(identity: identity), logger: logger)
        return (configuration, context)
    }

    private struct Shown: ShownIdentity {
        let identity: ListenerIdentity
        func showFree(_ free: FreeNodeIdentity) throws { try identity.showFree(free) }
        func showMember(folder: String, isRenewal: Bool) throws { try identity.showMember(folder: folder, isRenewal: isRenewal) }
    }
}

/// The log levels by the names that swift-log gives them.
enum LogLevel: String, ExpressibleByArgument, CaseIterable {
    case trace, debug, info, notice, warning, error
    var level: Logger.Level { Logger.Level(rawValue: rawValue) ?? .info }
}

import ClusterModel
import Foundation

/// Builds labs and takes them down.
public struct LabBuilder: Sendable {
    private let description: LabDescription
    private let tools: LabTools
    private let nodes: LabNodes
    private let serviceSeconds: Int

    /// - Parameters:
    ///   - nodes: What the nodes are at first. Those that belong to no cluster become one by ``Lab/formCluster(witness:progress:)``.
    ///   - serviceSeconds: How long `apusd` may take to answer.
    public init(_ description: LabDescription, tools: LabTools, nodes: LabNodes, serviceSeconds: Int = 120) {
        self.description = description
        self.tools = tools
        self.nodes = nodes
        self.serviceSeconds = serviceSeconds
    }

    /// Builds the lab and waits until every node's service answers. On failure nothing is left, unless only the services were late.
    ///
    /// - Parameter progress: Told in a few words what has been reached.
    public func up(progress: @Sendable (String) -> Void = { _ in }) async throws(LabError) -> Lab {
        guard geteuid() == 0 else {
            throw .refused("A lab requires root to create network namespaces, mounts and control groups. Use sudo.")
        }
        for program in ["ip", "bridge", "tc", "nsenter", "unshare", "setsid", "socat", "tgtd", "tgtadm"] where !Self.isInstalled(program) {
            throw .refused(
                "The program \(program) is missing. Install the package apus-lab, or run `make setup` in a source checkout.")
        }
        guard !nodes.startsService || access(tools.apusd, X_OK) == 0 else {
            throw .file(path: tools.apusd, reason: "not an executable file. Build apusd, or specify its path with --apusd")
        }
        let lab = try await lockedBuild(progress)
        if nodes.startsService {
            for node in lab.nodes {
                try await node.waitForService(seconds: serviceSeconds)
                progress("\(node.name): apusd is ready")
            }
        }
        return lab
    }

    private func lockedBuild(_ progress: @Sendable (String) -> Void) async throws(LabError) -> Lab {
        let prefix = description.prefix
        let lock = try await LabLock.hold(prefix: prefix)
        let folder = LabFolder(prefix: prefix)
        guard !Files.exists(folder.path), !Files.exists(folder.disks) else {
            let state = (try? LabRecord.read(folder).isComplete) == true ? "already up" : "incomplete"
            throw .refused(
                "Lab \(prefix) is \(state). Remove it with `apus lab down --prefix \(prefix)`, or use another --prefix.")
        }
        do throws(LabError) {
            let lab = try await build(in: folder, progress)
            _ = consume lock
            return lab
        } catch {
            // Cleaning up must also be done when what failed was a cancellation, so it runs in a task that nobody cancels.
            let cleaning = Task { () async -> LabError? in
                do throws(LabError) { try await Self.takeDown(folder) } catch { return error }
                return nil
            }
            if let second = await cleaning.value {
                throw .refused("\(error) Run `apus lab down --prefix \(prefix)`, because the cleanup also failed: \(second)")
            }
            throw error
        }
    }

    private func build(in folder: LabFolder, _ progress: @Sendable (String) -> Void) async throws(LabError) -> Lab {
        var description = description
        let cephSystem = try await CephDaemons.findSystem(for: description, tools: tools)
        // The nodes get the client library of the same release.
        if let cephSystem { description = description.using(cephSystem) }
        try Files.makeFolder(folder.path)
        var record = LabRecord(
            description: description, tools: tools, credentials: .random(), nodes: nodes, isComplete: false)
        try record.write(to: folder)
        var lab = Lab(folder: folder, groups: try await ControlGroups.open(folder: folder), record: record)

        for member in [Member.switches, .san, .client] {
            try await lab.keeper(member).start()
            try await NodeMounts.mount(lab.keeper(member), in: folder)
        }
        try await lab.networks.makeSwitches()
        try await lab.networks.connect(lab.keeper(.san), number: nil, limit: nil)
        try await lab.networks.connect(lab.keeper(.client), number: nil, limit: nil)
        // By default, Linux drops its own datagrams to a neighbor that ignores three probes. A paused guest does that.
        try await lab.keeper(.client).script("for file in /proc/sys/net/ipv?/neigh/*/ucast_solicit; do echo 30 >$file; done")
        let limit = description.migrationLimit.map { ", migration limited to \($0)" } ?? ""
        progress("networks: \(description.networks.map(\.rawValue).joined(separator: ", "))\(limit)")

        try Files.makeFolder(folder.disks, mode: 0o700)
        if LabStorage.createsDirectories {
            // The users of VMs must reach their disk files. The overlay of a node would miss a later change of these modes.
            try Files.makeFolder(folder.backends)
            for path in [LabFolder.diskRoot, folder.disks] where chmod(path, 0o711) != 0 {
                throw .file(path: path, reason: "cannot change the mode: \(String(cString: strerror(errno)))")
            }
        }
        if description.storage == .nfs { try Files.makeFolder(folder.share) }
        if description.storage.hasSAN {
            let san = SAN(keeper: lab.keeper(.san), folder: folder, description: description, credentials: record.credentials)
            try await san.makeDisks()
            try await san.start()
            progress("SAN: \(description.disks.count) disks at \(SAN.portal), \(lab.sanTarget)")
        }

        try NodeFiles(lab: lab).write()
        for node in lab.nodes {
            try await node.boot(limit: description.migrationLimit)
            progress("\(node.name): cluster \(node.address(on: .cluster) ?? ""), API \(node.apiSocket)")
        }
        if description.storage.hasCeph {
            try await CephDaemons(lab: lab).create(system: cephSystem)
            progress("Ceph: pool \(try lab.ceph().pool), configuration \(try lab.ceph().configFile)")
        }
        record.isComplete = true
        try record.write(to: folder)
        lab = Lab(folder: folder, groups: lab.groups, record: record)
        return lab
    }

    /// Ends a lab, whatever state it is in, and leaves nothing of it. Fine when there is none. This includes its second site.
    ///
    /// - Returns: Whether there was anything.
    @discardableResult
    public static func down(prefix: String) async throws(LabError) -> Bool {
        let folder = try LabFolder.validating(prefix)
        guard geteuid() == 0 else { throw .refused("Removing a lab requires root. Use sudo.") }
        let lock = try await LabLock.hold(prefix: prefix)
        // The second site goes first: `prefixes()` would not find it without the first site.
        let hadSecondSite = prefix == LabSite.basePrefix(of: prefix) ? try await down(prefix: prefix + LabSite.dr.suffix) : false
        let wasThere = try await takeDown(folder)
        _ = consume lock
        return wasThere || hadSecondSite
    }

    @discardableResult
    private static func takeDown(_ folder: LabFolder) async throws(LabError) -> Bool {
        var wasThere = Files.exists(folder.path) || Files.exists(folder.disks)
        let groups = try await ControlGroups.open(folder: folder)
        wasThere = wasThere || groups.exists
        // Processes first: while one lives, it may make what we remove.
        try await groups.killAll()
        for name in namespaces(of: folder.prefix) {
            wasThere = true
            try await Keeper.forget(namespace: name)
        }
        try Files.remove(folder.path)
        try Files.remove(folder.disks)
        Files.removeIfEmpty(LabFolder.root)
        Files.removeIfEmpty(LabFolder.diskRoot)
        return wasThere
    }

    /// Names that this lab can have given, whoever remembers them.
    private static func namespaces(of prefix: String) -> [String] {
        let members =
            [Member.switches, .san, .client] + (1...LabDescription.maximumNodes).map { Member.node(NodeName(unchecked: "n\($0)")) }
        return members.map { $0.namespace(prefix: prefix) }.filter { Files.exists(Keeper.namespaces + "/" + $0) }
    }

    /// Prefixes of all labs on this machine, sorted.
    public static func prefixes() -> [String] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: LabFolder.root)) ?? []
        return names.filter { (try? LabDescription(prefix: $0)) != nil }.sorted()
    }

    /// Ends the labs whose owner (``LabDescription/owner``) is gone. Labs that somebody else keeps are left alone, whatever their names.
    public static func takeDownOrphans() async throws(LabError) {
        for prefix in prefixes() where isOrphan(prefix) { try await down(prefix: prefix) }
    }

    /// The prefixes of the labs whose owner process has exited.
    public static func orphans() -> [String] { prefixes().filter(isOrphan) }

    private static func isOrphan(_ prefix: String) -> Bool { owner(of: prefix).map { kill($0, 0) != 0 && errno == ESRCH } ?? false }

    /// The process that a lab, finished or half built, is for; nil when it is for nobody in particular, or gone meanwhile.
    static func owner(of prefix: String) -> Int32? { (try? LabRecord.read(LabFolder(prefix: prefix)))?.description.owner }

    static func isInstalled(_ program: String) -> Bool {
        let path = ProcessInfo.processInfo.environment["PATH"] ?? "/usr/sbin:/usr/bin:/sbin:/bin"
        return path.split(separator: ":").contains { access("\($0)/\(program)", X_OK) == 0 }
    }
}

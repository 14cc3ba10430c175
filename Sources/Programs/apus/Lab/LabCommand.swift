import ArgumentParser
import ClusterModel
import Foundation
import Lab

/// `apus lab ...`: a whole data centre on one machine.
struct LabCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lab",
        abstract: "Run a test lab on this host: nodes, a SAN, networks and a client in Linux namespaces.",
        discussion: """
            The lab commands require root.

            EXAMPLES
              apus lab up --nodes 3 --migration-limit 1Gbit
              apus lab exec n1 -- ip address
              apus lab down
            """,
        subcommands: [
            LabUp.self, LabDown.self, LabStatusCommand.self, LabExec.self, LabCut.self, LabRestore.self, LabSplit.self,
            LabJoin.self, LabKill.self, LabPowerOn.self, LabLimit.self, LabLinkCommand.self, LabPath.self, LabGuestImage.self,
        ])
}

/// What every lab command is told.
struct LabOptions: ParsableArguments {
    @Option(help: ArgumentHelp("The name of the lab: 1 to 6 lowercase letters. Append -dr for its second site.", valueName: "prefix"))
    var prefix = Self.usualPrefix
    static let usualPrefix = "lab"

    func open() async throws -> Lab { try await Lab.open(prefix: prefix) }
}

struct LabUp: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "up", abstract: "Create a lab with a cluster, a witness disk and a volume for VMs.",
        discussion: """
            With two or more nodes, LUN 1 becomes the witness, as with `apus cluster create`. LUN 2 becomes the volume csv1. A lab \
            without a SAN has no witness, and csv1 is a Ceph image or a file.

            EXAMPLES
              apus lab up --nodes 2                   a running cluster named lab
              apus lab up --nodes 3 --witness none    three nodes without a witness
              apus lab up --nodes 2 --links 2         two networks for Corosync
              apus lab up --sites 2                   two clusters named hq and dr, each with its own SAN
              apus lab up --storage ceph              three nodes with a volume on Ceph
              apus lab up --storage local             a single server with a volume in a file
              apus lab up --nodes 3 --unjoined        three standalone nodes
              apus lab up --nodes 2 --migration-limit 1Gbit
            """)

    /// What the nodes are in the end.
    enum Kind: String, EnumerableFlag {
        case cluster, unjoined, bare

        static func help(for kind: Kind) -> ArgumentHelp? {
            switch kind {
            case .cluster: "Create a cluster named lab from the nodes."
            case .unjoined: "Start standalone nodes and create no cluster."
            case .bare: "Start bare hosts without the node service."
            }
        }
    }

    enum WitnessKind: String, ExpressibleByArgument, CaseIterable { case auto, disk, none }

    @OptionGroup var lab: LabOptions
    @Option(help: "The number of nodes, 1 to 32. (default: 2; 3 with Ceph alone, 1 with local storage)") var nodes: Int?
    @Option(help: "The storage for volumes. A mixed lab has csv1 on the SAN and csv2 on Ceph.") var storage = LabStorage.iscsi
    @Flag(help: "Run a Ceph monitor and an OSD on each node instead of on a separate host.") var hyperconverged = false
    @Flag(help: "Also run a Ceph manager, which reports usage and recovery.") var cephManager = false
    @Option(help: "The number of sites, 1 or 2. Each site has its own nodes and SAN.") var sites = 1
    @Option(help: "The number of Corosync links, 1 or 2. The second link uses the network cluster2.") var links = 1
    @Option(help: ArgumentHelp("Limit the bandwidth of each node on the migration network, for example to 1Gbit.", valueName: "rate"))
    var migrationLimit: String?
    @Option(name: .customLong("csv-gib"), help: "The size of each disk for volumes, in GiB.", transform: parseGibibytes)
    var csvGiB = 8
    @Option(help: ArgumentHelp("The apusd executable. (default: the one installed with this program)", valueName: "path")) var apusd:
        String?
    @Flag(exclusivity: .exclusive) var kind = Kind.cluster
    @Option(help: "The witness: auto (LUN 1 if there are two or more nodes), disk (always LUN 1) or none.") var witness: WitnessKind?
    @Flag(help: "Print the status of the new lab as JSON.") var json = false
    @Option(help: ArgumentHelp("The ID of the owning process. Tests remove a lab whose owner has exited.", visibility: .hidden)) var owner:
        Int32?

    func validate() throws {
        guard (1...2).contains(sites) else { throw ValidationError("--sites must be 1 or 2.") }
        if hyperconverged || cephManager, !storage.hasCeph {
            throw ValidationError("--hyperconverged and --ceph-manager require --storage ceph or --storage mixed.")
        }
        if witness == .disk, !storage.hasSAN {
            throw ValidationError("--witness disk requires a SAN. Use --storage iscsi or --storage mixed.")
        }
        if storage == .local, kind == .cluster, nodes ?? 1 > 1 {
            throw ValidationError("A cluster with local storage has one node. Omit --nodes, or use --sites 2 for two servers.")
        }
        if kind != .cluster, witness != nil {
            throw ValidationError("--witness requires a cluster and cannot be combined with --\(kind.rawValue).")
        }
    }

    func run() async throws {
        let limit = try migrationLimit.flatMap { try parseRate($0, option: "--migration-limit") }
        guard (1...16_384).contains(csvGiB) else { throw ValidationError("--csv-gib must be 1 to 16384.") }
        var disks = LabDisk.standard
        for index in disks.indices where disks[index].product == "CSV" { disks[index].byteCount = UInt64(csvGiB) << 30 }
        var tools = try LabTools.find()
        if let apusd { tools.apusd = URL(fileURLWithPath: apusd).standardizedFileURL.path }
        let description = try LabDescription(
            prefix: lab.prefix, nodeCount: nodes ?? storage.usualNodeCount, migrationLimit: limit, disks: disks, clusterLinks: links,
            owner: owner,
            storage: storage, ceph: .init(hasManager: cephManager, isHyperconverged: hyperconverged))

        let first: LabNodes = kind == .bare ? .bare : .unjoined
        let isQuiet = json
        let start = ContinuousClock.now
        // Line by line also into a pipe: whoever reads it wants to see how far we are.
        let progress: @Sendable (String) -> Void = { if !isQuiet { Console.print($0) } }
        let labs: [Lab] = try await cancelledByInterrupt { [tools, sites] in
            if sites == 1 { return [try await LabBuilder(description, tools: tools, nodes: first).up(progress: progress)] }
            return try await TwoSiteLab.up(hq: description, dr: description, tools: tools, nodes: first, progress: progress).sites
        }
        for built in labs {
            let label = built.description.site.map { "\($0.rawValue): " } ?? ""
            if kind != .bare { try await built.makeConsoleUser(onAllNodes: kind == .unjoined) }
            if kind == .cluster { try await form(built) { progress(label + $0) } }
        }
        if json {
            try Console.print(json: try await labs[0].status())
        } else {
            let took = (ContinuousClock.now - start) / Duration.milliseconds(100)
            let which = lab.prefix == LabOptions.usualPrefix ? "" : " --prefix \(lab.prefix)"
            print("Lab \(lab.prefix) is up after \((took).rounded() / 10) s. Remove it with: apus lab down\(which)")
            for built in labs {
                if let site = built.description.site {
                    let addresses = built.clusterAddresses.joined(separator: ",")
                    print(
                        "Site \(site.rawValue): \(addresses). Open a shell with: apus lab exec --prefix \(built.description.prefix) n1 -- bash"
                    )
                }
                if let line = LabConsoleText.line(of: built) { print(line) }
            }
        }
    }

    private func form(_ lab: Lab, progress: (String) -> Void) async throws {
        let choice: WitnessChoice =
            switch witness ?? .auto {
            case .auto: .auto
            case .disk: .disk(try await lab.diskID(lun: 1))
            case .none: .none
            }
        try await lab.formCluster(witness: choice, progress: progress)
        guard lab.description.disks.count > 1 else { return }
        let byteCount = UInt64(csvGiB) << 30
        if storage == .nfs {
            try await lab.makeNFSVolume(label: "csv1", byteCount: byteCount)
            progress("share \(LabShare.name): volume csv1")
        } else if storage.hasSAN {
            try await lab.makeVolume()
            progress("LUN 2: volume csv1")
        }
        if storage.hasCeph {
            let label = storage.hasSAN ? "csv2" : "csv1"
            try await lab.makeCephVolume(label: label, byteCount: byteCount)
            progress("Ceph image \(try lab.ceph().image(label).name): volume \(label)")
        }
        if storage == .local {
            try await lab.makeLocalVolume(label: "csv1", byteCount: byteCount)
            progress("\(lab.localVolumePath("csv1")): volume csv1")
        }
    }
}

extension LabStorage: ExpressibleByArgument {}

struct LabDown: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "down", abstract: "Stop a lab and delete all its data, even if the lab is broken or incomplete.",
        discussion: "Example: apus lab down --prefix lab")

    @OptionGroup var lab: LabOptions
    @Flag(help: "Print the result as JSON.") var json = false

    func run() async throws {
        let wasThere = try await LabBuilder.down(prefix: lab.prefix)
        if json { return try Console.print(json: ["wasThere": wasThere]) }
        print(wasThere ? "Lab \(lab.prefix) was removed." : "There is no lab \(lab.prefix).")
    }
}

struct LabStatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show the status of a lab.", discussion: "Example: apus lab status --json")

    @OptionGroup var lab: LabOptions
    @Flag(help: "Print JSON.") var json = false

    func run() async throws {
        let lab = try await self.lab.open()
        let status = try await lab.status()
        if json { return try Console.print(json: status) }
        var nodes = Table("NODE", "POWER", "APUSD", "CLUSTER", "MIGRATION", "CUT", "PROCESSES")
        for node in status.nodes {
            nodes.add(
                node.name.rawValue, node.isRunning ? "on" : "off", node.serviceAnswers ? "responding" : "unresponsive", node.clusterAddress,
                node.migrationAddress, node.cut.map(\.rawValue).joined(separator: ","), String(node.processes))
        }
        print(nodes.text(none: "") + "\n")
        if lab.description.storage.hasSAN {
            let rows = status.disks.map { [String($0.lun), $0.product, $0.serial, String($0.byteCount >> 20), $0.file] }
            print(Table.text(["LUN", "PRODUCT", "SERIAL", "MIB", "FILE"], rows))
            let state = (status.sanIsRunning ? "on" : "OFF") + (status.sanIsCut ? ", DISCONNECTED," : "")
            print("\nSAN \(state) at \(status.sanPortal), \(status.sanTarget)")
        }
        if let file = status.cephConfiguration {
            let place = lab.description.ceph.isHyperconverged ? "the nodes" : status.sanIsCut ? "san, DISCONNECTED" : "san"
            print("Ceph on \(place), configuration \(file)")
        }
        print("Migration network: \(status.migrationLimit.map { "limited to \($0)" } ?? "not limited")")
        if let site = lab.description.site {
            print("Site \(site.rawValue). Show the other site with: apus lab status --prefix \(site.peer.prefix(in: status.prefix))")
        }
        if let line = LabConsoleText.line(of: lab) { print(line) }
    }
}

/// How to get into the console of a lab.
enum LabConsoleText {
    /// nil where no node has one that a browser reaches.
    static func line(of lab: Lab) -> String? {
        guard let url = lab.nodes.lazy.compactMap(\.consoleURL).first else { return nil }
        return "Console: \(url) (user \(Lab.consoleUser), password \(lab.consolePassword.exposed))"
    }
}

struct LabPath: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "path", abstract: "Print the path of a node's API socket, a node's log or a LUN's backing file.",
        discussion: """
            EXAMPLES
              apus vm list --socket $(apus lab path n1)
              apus lab path --lun 2
            """)

    @OptionGroup var lab: LabOptions
    @Argument(help: "The node: n1, n2, ...") var node: String?
    @Flag(help: "Print the path of the apusd log instead of the API socket.") var log = false
    @Option(help: "Print the path of the backing file of this LUN.") var lun: Int?

    func validate() throws {
        guard (node == nil) != (lun == nil) else { throw ValidationError("Specify either a node or --lun.") }
    }

    func run() async throws {
        let lab = try await lab.open()
        if let lun {
            print(try lab.backingFile(lun: lun))
            return
        }
        guard let name = node else { return }
        let node = try lab.node(name)
        print(log ? node.serviceLog : node.apiSocket)
    }
}

struct LabGuestImage: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "guest", abstract: "Create a disk image with a small Linux guest that boots in seconds, even under emulation.",
        discussion: """
            The guest writes a counter to its disk ten times per second and continues from the last value after each start. Its serial \
            console shows the counter. Its IP address is 10.77.X.Y, where X and Y are the last two bytes of its MAC address. The first \
            run downloads a kernel with apt.

            EXAMPLES
              apus lab guest guest.img
              apus vm create web1.yaml --image guest.img
            """)

    @Argument(help: "The image file to create.") var file: String

    func run() async throws {
        let path = URL(fileURLWithPath: file).standardizedFileURL.path
        try await LabGuest.build(try .find()).makeImage(at: path, options: ["apus.journal=100"])
        print("\(file) was created. Create a VM from it with: apus vm create FILE --image \(file)")
    }
}

/// Runs work that Ctrl-C cancels instead of ending the process, so that it can clean up; so does a reader that goes away.
func cancelledByInterrupt<Result: Sendable>(_ work: @escaping @Sendable () async throws -> Result) async throws -> Result {
    let task = Task { try await work() }
    let interrupts = await InterruptSignal { _ in task.cancel() }
    let watch = Task {
        let isGone = await Reader.gone()
        if isGone { task.cancel() }
        return isGone
    }
    defer { interrupts.stop() }
    let result = await task.result
    watch.cancel()
    if await watch.value { Reader.leave() }
    return try result.get()
}

private func parseGibibytes(_ text: String) throws -> Int {
    if let count = Int(text) { return count }
    guard let mebibytes = Quantity.mebibytes(text), mebibytes.isMultiple(of: 1_024) else {
        throw ValidationError("\"\(text)\" is not a whole number of GiB. Use a number, or a size such as 16G.")
    }
    return Int(mebibytes / 1_024)
}

func parseRate(_ text: String, option: String) throws -> BitRate {
    guard let rate = BitRate(text) else {
        throw ValidationError("\(option): invalid rate \"\(text)\". Use a value such as 1Gbit or 500Mbit.")
    }
    return rate
}

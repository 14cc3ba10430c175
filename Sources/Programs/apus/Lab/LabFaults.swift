import ArgumentParser
import ClusterModel
import Foundation
import Lab

struct LabExec: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "exec", abstract: "Run a program in this terminal on a node, the SAN or the client.",
        discussion: """
            The program runs in your working directory and is killed when the node is powered off. It can also see the processes of other \
            nodes, so be careful with pkill.

            EXAMPLES
              apus lab exec n1 -- bash
              apus lab exec client -- ping -c 1 10.77.1.10
            """)

    @OptionGroup var lab: LabOptions
    @Argument(help: "Where to run the program: n1, n2, ..., san, client or switches.") var member: String
    @Argument(parsing: .postTerminator, help: "The program and its arguments, after --.") var command: [String]

    func validate() throws {
        if command.isEmpty { throw ValidationError("Specify a program after --, for example: apus lab exec n1 -- ip address") }
    }

    func run() async throws {
        let member = try await lab.open().member(self.member)
        // The member sees most of this machine's files, though not all folders: then it is in the root folder.
        let words = try member.entering(
            ["sh", "-c", #"cd "$0" 2>/dev/null; exec "$@""#, FileManager.default.currentDirectoryPath] + command)
        // `apus` is this program there, too, wherever it was built.
        if let program = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe") {
            let path = ProcessInfo.processInfo.environment["PATH"] ?? "/usr/sbin:/usr/bin:/sbin:/bin"
            setenv("PATH", (program as NSString).deletingLastPathComponent + ":" + path, 1)
        }
        var pointers: [UnsafeMutablePointer<CChar>?] = words.map { strdup($0) } + [nil]
        // Become the program, so that its terminal, signals and exit code are its own. Returns only when that fails.
        signal(SIGPIPE, SIG_DFL)
        // Swift's worker threads block most signals, and the program would inherit that mask.
        var noSignals = sigset_t()
        sigemptyset(&noSignals)
        pthread_sigmask(SIG_SETMASK, &noSignals, nil)
        execvp(words[0], &pointers)
        throw LabError.command(words: command, output: String(cString: strerror(errno)))
    }
}

struct LabCut: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cut", abstract: "Disconnect a node or the SAN from one network.",
        discussion: """
            EXAMPLES
              apus lab cut n1 storage
              apus lab cut san storage
            """)

    @OptionGroup var lab: LabOptions
    @Argument(help: "A node (n1, n2, ...) or san.") var node: String
    @Argument(help: "The network: cluster, cluster2, storage, migration or machine (the VM network).") var network: LabNetwork
    @Flag(help: "Keep the link up but drop all traffic, as a failed switch does.") var silent = false

    func validate() throws { try checkPlug(of: node, in: network) }

    func run() async throws {
        let lab = try await lab.open()
        if node == "san" {
            try await lab.cutSAN(isSilent: silent)
        } else {
            try await lab.node(node).cut(network, isSilent: silent)
        }
        print("\(node) is disconnected from the \(network.rawValue) network.")
    }
}

struct LabRestore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Reconnect a node or the SAN to a network.", discussion: "Example: apus lab restore n1 storage")

    @OptionGroup var lab: LabOptions
    @Argument(help: "A node (n1, n2, ...) or san.") var node: String
    @Argument(help: "The network: cluster, cluster2, storage, migration or machine (the VM network).") var network: LabNetwork

    func validate() throws { try checkPlug(of: node, in: network) }

    func run() async throws {
        let lab = try await lab.open()
        if node == "san" {
            try await lab.restoreSAN()
        } else {
            try await lab.node(node).restore(network)
        }
        print("\(node) is reconnected to the \(network.rawValue) network.")
    }
}

private func checkPlug(of member: String, in network: LabNetwork) throws {
    guard member != "san" || network == .storage else { throw ValidationError("The SAN is connected only to the storage network.") }
}

struct LabSplit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "split", abstract: "Split a network into partitions that cannot reach each other.",
        discussion: "Example: apus lab split cluster n1,n2 n3,n4      and later: apus lab join cluster")

    @OptionGroup var lab: LabOptions
    @Argument(help: "The network: cluster, cluster2, storage, migration or machine (the VM network).") var network: LabNetwork
    @Argument(
        help: "The nodes of each partition, separated by commas. Nodes that you omit join the first partition.", transform: parseNodeNames)
    var parts: [[NodeName]]

    func run() async throws {
        try await lab.open().split(network, into: parts)
        print("The \(network.rawValue) network is split into \(parts.count) partitions.")
    }
}

struct LabJoin: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "join", abstract: "Rejoin the partitions of a split network.", discussion: "Example: apus lab join cluster")

    @OptionGroup var lab: LabOptions
    @Argument(help: "The network: cluster, cluster2, storage, migration or machine (the VM network).") var network: LabNetwork

    func run() async throws {
        try await lab.open().join(network)
        print("The \(network.rawValue) network is no longer split.")
    }
}

struct LabKill: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kill", abstract: "Power off a node without warning, or send a signal to one of its programs.",
        discussion: """
            EXAMPLES
              apus lab kill n1
              apus lab kill n1 --program corosync
              apus lab kill n1 --program apusd --signal STOP      and later: --signal CONT
              apus lab kill san          kill the iSCSI target; later: apus lab power-on san
            """)

    @OptionGroup var lab: LabOptions
    @Argument(help: "A node (n1, n2, ...) or san.") var node: String
    @Option(help: ArgumentHelp("Signal only this program, for example corosync or apusd.", valueName: "name")) var program: String?
    @Option(
        help: ArgumentHelp("With --program, send this signal instead of KILL, for example STOP, CONT or TERM.", valueName: "signal"),
        transform: parseSignal)
    var signal: Int32?

    func validate() throws {
        if signal != nil, program == nil { throw ValidationError("--signal requires --program.") }
        if node == "san", program != nil { throw ValidationError("The SAN runs only one program. Omit --program.") }
    }

    func run() async throws {
        let lab = try await lab.open()
        if node == "san" {
            try await lab.stopSAN()
            print("The iSCSI target of the SAN was stopped.")
            return
        }
        let node = try lab.node(self.node)
        guard let program else {
            try await node.powerOff()
            print("\(node.name) is off.")
            return
        }
        let count = node.signal(signal ?? SIGKILL, processesNamed: program)
        guard count > 0 else { throw LabError.refused("No process on \(node.name) is named \"\(program)\".") }
        print("Sent the signal to \(program) on \(node.name)\(count > 1 ? " (\(count) processes)" : "").")
    }
}

struct LabPowerOn: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "power-on", abstract: "Power on a node or the SAN.", discussion: "Example: apus lab power-on n1")

    @OptionGroup var lab: LabOptions
    @Argument(help: "A node (n1, n2, ...) or san.") var node: String
    @Flag(help: "Do not wait until apusd responds.") var noWait = false

    func run() async throws {
        let lab = try await lab.open()
        if node == "san" {
            try await lab.startSAN()
            print("The SAN is on.")
            return
        }
        let node = try lab.node(self.node)
        try await node.powerOn()
        if lab.startsService && !noWait { try await node.waitForService() }
        print("\(node.name) is on.")
    }
}

struct LabLimit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "limit", abstract: "Limit the bandwidth of each node on the migration network.",
        discussion: "Example: apus lab limit 1Gbit")

    @OptionGroup var lab: LabOptions
    @Argument(help: "A rate such as 1Gbit or 500Mbit, or none.") var rate: String

    func validate() throws { _ = try limit() }

    private func limit() throws -> BitRate? { rate == "none" ? nil : try parseRate(rate, option: "limit") }

    func run() async throws {
        let limit = try limit()
        try await lab.open().limit(to: limit)
        print("Migration network: \(limit.map { "limited to \($0)" } ?? "not limited")")
    }
}

extension LabNetwork: ExpressibleByArgument {}

/// `STOP`, `SIGSTOP` or `19`.
func parseSignal(_ text: String) throws -> Int32 {
    let known: [String: Int32] = [
        "HUP": SIGHUP, "INT": SIGINT, "QUIT": SIGQUIT, "ABRT": SIGABRT, "KILL": SIGKILL, "USR1": SIGUSR1, "USR2": SIGUSR2,
        "TERM": SIGTERM, "CONT": SIGCONT, "STOP": SIGSTOP,
    ]
    let upper = text.uppercased()
    if let signal = known[upper.hasPrefix("SIG") ? String(upper.dropFirst(3)) : upper] { return signal }
    guard let number = Int32(text), (1...64).contains(number) else {
        throw ValidationError("\"\(text)\" is not a valid signal. Use a number or one of \(known.keys.sorted().joined(separator: ", ")).")
    }
    return number
}

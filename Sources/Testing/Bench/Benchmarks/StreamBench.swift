import Executors
import Foundation
import Logging
import NodeIdentity
import QEMU
import QMP

/// The memory of one machine from QEMU to QEMU on this host, by relays and by QEMU's own TLS.
///
/// The guest never runs, and its memory is full of random words: what is measured is the way alone, by what it takes of a processor.
struct StreamBench: Sendable {
    private static let memoryMiB = 4_096
    private let folder = "/dev/shm/apus-bench-\(getpid())"
    private let user: MachineUser
    private let identityFolder: String
    var runs: Int
    var progress: @Sendable (String) -> Void

    init(runs: Int, progress: @escaping @Sendable (String) -> Void) throws {
        (self.runs, self.progress) = (runs, progress)
        user = try MachineUser(named: "apus-qemu")
        identityFolder = folder + "/identity/qemu"
    }

    func rows(_ benchmark: Benchmark) async throws -> [Row] {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        let authority = try CertificateAuthority.create(cluster: "bench", now: Date())
        try authority.issueNodeCertificate(node: "bench", addresses: [], now: Date()).write(
            to: folder + "/identity", machineGroup: user.groupID)
        var (one, two, theirs, multifd): ([Rate], [Rate], [Rate], [Rate]) = ([], [], [], [])
        for run in 1...runs {
            one.append(try await send(connections: 1))
            two.append(try await send(connections: 2))
            theirs.append(try await send(connections: nil))
            multifd.append(try await send(connections: nil, isMultifd: true))
            progress(
                "\(benchmark.rawValue) \(run)/\(runs)  relays: \(one[run - 1]), by two connections: \(two[run - 1]), "
                    + "QEMU's TLS: \(theirs[run - 1]), with multifd: \(multifd[run - 1])")
        }
        return [
            try Row(
                benchmark.rawValue, unit: "Gbit/s a core", ours: one.map(\.ofCore), peer: "QEMU's own TLS", peers: theirs.map(\.ofCore),
                goal: .ratioAtLeast(1.5)),
            // What it adds depends on how many processors are free.
            try Row(
                benchmark.rawValue + "-by-two", unit: "Gbit/s", ours: two.map(\.ofLink), peer: "one connection", peers: one.map(\.ofLink)),
            try Row(
                benchmark.rawValue + "-multifd", unit: "Gbit/s a core", ours: two.map(\.ofCore), peer: "QEMU's TLS, two channels",
                peers: multifd.map(\.ofCore)),
        ]
    }

    /// In Gbit/s.
    private struct Rate: CustomStringConvertible {
        /// By the time that passed.
        var ofLink: Double
        /// By what all processes took of a processor.
        var ofCore: Double
        var description: String { "\(shortNumber(ofLink)) Gbit/s, \(shortNumber(ofCore)) for each core" }
    }

    /// - Parameter connections: nil for QEMU's own TLS, which has two channels with `isMultifd`.
    private func send(connections: Int?, isMultifd: Bool = false) async throws -> Rate {
        let source = try await StillMachine(folder + "/source", memoryMiB: Self.memoryMiB, isFull: true, as: user)
        defer { source.end() }
        let destination = try await StillMachine(folder + "/destination", memoryMiB: Self.memoryMiB, isFull: false, as: user)
        defer { destination.end() }
        for (machine, endpoint) in [(source, QMPTLSEndpoint.client), (destination, .server)] {
            try await machine.monitor.execute(
                .tlsCredentialsX509(id: "tls", directory: identityFolder, endpoint: endpoint, priority: NodeIdentity.streamPriority)
            )
            try await machine.monitor.execute(
                .migrateSetParameters(
                    QMPMigrationParameters(
                        maxBandwidthBytesPerSecond: 1 << 40, tlsCredentials: connections == nil ? "tls" : "", tlsHostname: "bench")))
            try await machine.monitor.execute(.migrateSetCapabilities([.returnPath: true, .multifd: isMultifd]))
        }
        var way = "unix:" + destination.folder.arrivingSocket(for: .memory)
        try await destination.monitor.execute(.migrateIncoming(at: way))
        if let connections {
            let migration = UUID()
            let streams = MemoryStreams(identityFolder: identityFolder, user: user, connections: connections)
            let port = try await streams.receive(of: migration, into: destination.folder, from: "bench", on: "127.0.0.1")
            way = "unix:" + (try await streams.send(of: migration, from: source.folder, to: "bench", at: "127.0.0.1", port: port))
        }
        let began = ContinuousClock.now
        try await source.monitor.execute(.migrate(to: way))
        let timeout = BenchError("QEMU did not send its memory within 300 s.")
        let state = try await poll(
            within: .seconds(300), every: .milliseconds(20), else: timeout,
            for: {
                let state = try await source.monitor.execute(.queryMigrate)
                return state.status.isFinal ? state : nil
            })
        guard state.status == .completed, let bytes = state.memory?.transferredBytes else {
            throw BenchError("QEMU did not send its memory: \(state.status.name) \(state.errorText ?? "")")
        }
        let seconds = (ContinuousClock.now - began) / .seconds(1)
        // The relays say what they took when they are done.
        var milliseconds = 0.0
        if connections != nil {
            for machine in [source, destination] {
                let report = await poll(within: .seconds(300), every: .milliseconds(5)) { MemoryStreams.words(in: machine.folder) }
                let words = report?.split(separator: " ") ?? []
                guard let taken = words.dropLast().last.flatMap({ Double($0) }) else {
                    throw BenchError("A relay did not report its measurement.")
                }
                milliseconds += taken
            }
        }
        milliseconds += try source.processorMilliseconds() + destination.processorMilliseconds()
        return Rate(ofLink: Double(bytes) * 8 / seconds / 1e9, ofCore: Double(bytes) * 8 / milliseconds / 1e6)
    }
}

/// A QEMU whose guest never runs.
private final class StillMachine: Sendable {
    let folder: MachineFolder
    let monitor: QMPClient
    private let process: Process
    private let before: Double

    init(_ path: String, memoryMiB: Int, isFull: Bool, as user: MachineUser) async throws {
        folder = MachineFolder(path: path)
        try? FileManager.default.removeItem(atPath: path)
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o777])
        let memory = path + "/memory"
        try Data().write(to: URL(filePath: memory))
        let file = try FileHandle(forWritingTo: URL(filePath: memory))
        if isFull {
            // Pages of the same block differ from zero, which is all that QEMU looks for.
            var generator = SystemRandomNumberGenerator()
            let block = Data((0..<1 << 17).flatMap { _ in withUnsafeBytes(of: generator.next()) { Array($0) } })
            for _ in 0..<memoryMiB { try file.write(contentsOf: block) }
        }
        try file.truncate(atOffset: UInt64(memoryMiB) << 20)
        try file.close()
        try FileManager.default.setAttributes([.ownerAccountID: user.userID], ofItemAtPath: memory)
        process = Process()
        process.executableURL = URL(filePath: "/usr/bin/setpriv")
        process.arguments =
            [
                "--reuid", "\(user.userID)", "--regid", "\(user.groupID)", "--clear-groups", "qemu-system-x86_64",
                "-nodefaults", "-display", "none", "-S", "-accel", "tcg", "-m", "\(memoryMiB)", "-machine",
                "q35,memory-backend=memory",
                "-object", "memory-backend-file,id=memory,size=\(memoryMiB)M,mem-path=\(memory),share=on", "-qmp",
                "unix:\(folder.controlSocket),server=on,wait=off",
            ] + (isFull ? [] : ["-incoming", "defer"])
        try process.run()
        do {
            monitor = try await QMPClient.connect(to: folder.controlSocket, within: .seconds(20), logger: Logger(label: "bench"))
        } catch {
            process.terminate()
            throw error
        }
        before = try Self.processorMilliseconds(of: process)
    }

    func end() {
        kill(process.processIdentifier, SIGKILL)
        process.waitUntilExit()
        try? FileManager.default.removeItem(atPath: folder.path)
    }

    /// Since it was ready.
    func processorMilliseconds() throws -> Double { try Self.processorMilliseconds(of: process) - before }

    /// What all its threads have taken, those that have ended too (proc(5), `stat`, fields 14 and 15).
    private static func processorMilliseconds(of process: Process) throws -> Double {
        let text = try String(contentsOfFile: "/proc/\(process.processIdentifier)/stat", encoding: .utf8)
        let fields = text[(text.lastIndex(of: ")") ?? text.startIndex)...].split(separator: " ")
        guard fields.count > 13, let user = Double(fields[12]), let system = Double(fields[13]) else {
            throw BenchError("/proc/\(process.processIdentifier)/stat cannot be read.")
        }
        return (user + system) * 1_000 / Double(sysconf(Int32(_SC_CLK_TCK)))
    }
}

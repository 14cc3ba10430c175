import Checkpoints
import Foundation
import Lab
import Logging
import Processes
import QMP
import TestSupport

/// One Linux guest on QEMU 11.1 that moves from relay to relay, in a private network namespace. The test takes the role of the cluster.
final class RelayBed {
    /// How the relays reach the volume, and what QEMU stores on it.
    enum Storage: Sendable, CaseIterable {
        case rawFile, rawExport, qcow2, luks
    }

    /// A QEMU and its relay.
    struct Node: Sendable {
        let relay: TestRelay
        let qemu: TestProcess
        let monitor: QMPClient

        func send(_ signal: Int32) { for process in [relay.process, qemu] { process.send(signal) } }

        /// The fence: the node has no write in progress afterward.
        func end() async throws {
            send(SIGKILL)
            for process in [relay.process, qemu] { try await process.end() }
            await monitor.close()
        }

        func execute<Command: QMPCommand>(_ command: Command) async throws { _ = try await monitor.execute(command, within: .seconds(60)) }

        var migrationStatus: String { get async throws { try await monitor.execute(.queryMigrate, within: .seconds(60)).status.name } }
        var runState: QMPRunState { get async throws { try await monitor.execute(.queryStatus, within: .seconds(60)).status } }
    }

    /// A standby and its link.
    struct Protection {
        let standby: Node
        let proxy: LinkProxy
        let generation: UInt64
    }

    /// Not a multiple of 256 KiB, which avoids lost writes under TCG (decision 0016).
    private static let memoryKiB = 256 * 1_024 - 64

    private let directory: TemporaryPath
    private let storage: Storage
    private let guest: LabGuest
    private let qemuCommand: [String]
    private let namespaceHolder: TestProcess
    private var exportServer: TestProcess?
    private var nodes: [Node] = []
    private var generation: UInt64 = 0

    var volume: String { directory.path + "/volume" }
    private var namespace: String { "/proc/\(namespaceHolder.id)/ns/net" }
    private var inNamespace: [String] { ["nsenter", "--net=" + namespace] }
    private var disks: [CheckpointDisk] {
        [CheckpointDisk(name: "disk", location: storage == .rawExport ? .nbd(socket: volume + ".sock", export: "") : .file(path: volume))]
    }

    /// Boots the guest, and connects the clients. After a failure, it prints the logs.
    static func run(_ storage: Storage, _ body: (RelayBed, Node, GuestClients) async throws -> Void) async throws {
        let bed = try await RelayBed(storage)
        do {
            try await bed.prepare()
            let source = try await bed.boot()
            let clients = GuestClients(namespace: bed.namespace, rawVolume: [.rawFile, .rawExport].contains(storage) ? bed.volume : nil)
            defer { clients.close() }
            try await clients.awaitProgress()
            try await body(bed, source, clients)
        } catch {
            let logs = try await runProgram(["sh", "-c", #"cd "$0" && tail -n 15 serial.log */*.log"#, bed.directory.path])
            print(logs.text)
            try await bed.end()
            throw error
        }
        try await bed.end()
    }

    private init(_ storage: Storage) async throws {
        let tools = try LabTools.find()
        let directory = try TemporaryPath.directory("relays", in: "/var/tmp")
        guest = try await LabGuest.build(tools)
        qemuCommand = try await Self.findQEMU(tools)
        namespaceHolder = try TestProcess(
            ["unshare", "--net", "sh", "-c", "echo ready; exec sleep 3600"], log: directory.path + "/namespace")
        self.directory = directory
        self.storage = storage
    }

    /// `APUS_QEMU` names a program of QEMU 11.1 or later. Without it, the QEMU of another Debian system runs with that system's libraries.
    private static func findQEMU(_ tools: LabTools) async throws -> [String] {
        if let program = ProcessInfo.processInfo.environment["APUS_QEMU"] { return [program] }
        let usr = try await tools.system(of: LabTools.faultToleranceRelease) + "/usr"
        let libraries = usr + "/lib/x86_64-linux-gnu"
        return [
            "env", "QEMU_MODULE_DIR=\(libraries)/qemu", libraries + "/ld-linux-x86-64.so.2", "--library-path", libraries,
            usr + "/bin/qemu-system-x86_64", "-L", usr + "/share/qemu", "-L", usr + "/share/seabios",
        ]
    }

    private func prepare() async throws {
        // Before this, the holder's namespace is the host's.
        try await awaitText("ready", in: "namespace")
        try await ip("link add br0 address 02:00:00:00:00:01 type bridge", "address add 10.77.0.1/16 dev br0", "link set br0 up")
        if storage == .qcow2 { try await checkProgram(["qemu-img", "create", "-q", "-f", "qcow2", volume, "16M"]) }
        try await checkProgram(["truncate", "--size=64M", volume])
        if storage == .luks {
            let options = ["--batch-mode", "--type=luks1", "--pbkdf-force-iterations=1000", "--key-file=-"]
            try await checkProgram(["cryptsetup", "luksFormat"] + options + [volume], input: "secret")
        }
        guard storage == .rawExport else { return }
        // In place of `apus-diskd`.
        let options = ["--format=raw", "--persistent", "--shared=0", "--socket=\(volume).sock", "--pid-file=\(volume).pid"]
        exportServer = try TestProcess(["qemu-nbd"] + options + [volume], log: volume + ".log")
        try await awaitText("\n", in: "volume.pid")
    }

    private func end() async throws {
        for node in nodes { try await node.end() }
        try await exportServer?.end()
        try await namespaceHolder.end()
    }

    private func ip(_ commands: String...) async throws {
        try await checkProgram(inNamespace + ["ip", "-batch", "-"], input: commands.joined(separator: "\n") + "\n")
    }

    private func awaitText(_ text: String, in file: String) async throws {
        let path = directory.path + "/" + file
        let isThere = try await eventually(within: 300, every: 20) {
            String(decoding: FileManager.default.contents(atPath: path) ?? Data(), as: UTF8.self).contains(text)
        }
        guard isThere else { throw MissedDeadline("\(file) does not contain \"\(text)\"") }
    }

    private func boot() async throws -> Node {
        let node = try await startNode(isStandby: false)
        try await awaitText("CONTINUITY ready", in: "serial.log")
        return node
    }

    private func startNode(isStandby: Bool) async throws -> Node {
        let name = "n\(nodes.count + 1)"
        let folder = directory.path + "/" + name
        try await ip("tuntap add \(name) mode tap", "link set \(name) master br0 up")
        let devices = CheckpointDevices(disks: disks, adapters: [CheckpointAdapter(port: 0, tap: name, mac: [0x52, 0x54, 0, 0, 0, 2])])
        let relay = try await TestRelay(directory: folder, isStandby: isStandby, devices: devices, prefix: inNamespace)
        let paths = relay.paths
        let format =
            switch storage {
            case .rawFile, .rawExport: "raw"
            case .qcow2: "qcow2"
            case .luks: "luks,key-secret=key"
            }
        let kernelOptions = "console=ttyS0 quiet cryptomgr.notests mitigations=off init_on_alloc=0 no_timer_check apus.continuity=/dev/vda"
        let frames = "local.type=unix,local.path=\(paths.qemuFrames(port: 0)),remote.type=unix,remote.path=\(paths.relayFrames(port: 0))"
        var options: [String] = [
            "-nodefaults", "-no-reboot", "-display", "none", "-machine", "q35,suppress-vmdesc=on,usb=off,vmport=off,smm=off",
            "-accel", "tcg,thread=multi,tb-size=256", "-m", "\(Self.memoryKiB)K",
            "-kernel", guest.kernel, "-initrd", guest.initrd, "-append", kernelOptions,
            "-chardev", "file,id=serial,path=\(directory.path)/serial.log,append=on", "-serial", "chardev:serial",
            "-object", "secret,id=key,data=secret",
            "-blockdev", "nbd,node-name=volume,export=disk,server.type=unix,server.path=\(paths.disks)",
            "-blockdev", "\(format),node-name=disk,file=volume", "-device", "virtio-blk-pci,drive=disk",
            "-netdev", "dgram,id=net,\(frames)", "-device", "virtio-net-pci,netdev=net,mac=52:54:00:00:00:02,romfile=",
            "-qmp", "unix:\(folder)/qmp.sock,server=on,wait=off",
        ]
        if isStandby { options += ["-S", "-incoming", "defer"] }
        let qemu = try TestProcess(inNamespace + qemuCommand + options, log: folder + "/qemu.log")
        let monitor = try await QMPClient.connect(to: folder + "/qmp.sock", within: .seconds(60), logger: Logger(label: name))
        let node = Node(relay: relay, qemu: qemu, monitor: monitor)
        nodes.append(node)
        return node
    }

    /// Starts a standby and the initial copy.
    ///
    /// - Parameter trigger: See ``LinkProxy/interrupt(at:)``.
    func beginProtection(
        of source: Node, failureTimeout: Duration = .seconds(60), interruptingAt trigger: (@Sendable (LinkMessage) -> Bool)? = nil
    ) async throws -> Protection {
        generation += 1
        let standby = try await startNode(isStandby: true)
        let folder = standby.relay.paths.directory
        try await standby.execute(.migrateIncoming(at: "unix:" + standby.relay.paths.incomingStream))
        try await standby.relay.client.receive(generation: generation, link: folder + "/link.sock")
        let proxy = try LinkProxy(path: folder + "/proxy.sock", standby: folder + "/link.sock")
        if let trigger { proxy.interrupt(at: trigger) }
        try await source.relay.client.protect(generation: generation, link: folder + "/proxy.sock", failureTimeout: failureTimeout)
        try await source.execute(.migrateSetCapabilities([.returnPath: true, .colo: true]))
        var parameters = QMPMigrationParameters(maxBandwidthBytesPerSecond: 1 << 32)
        parameters.checkpointDelayMilliseconds = 10
        try await source.execute(.migrateSetParameters(parameters))
        // Under TCG, QEMU can miss writes of a guest that runs during the initial copy (decision 0124).
        try await source.execute(.stop)
        try await source.execute(.migrate(to: "unix:" + source.relay.paths.outgoingStream))
        return Protection(standby: standby, proxy: proxy, generation: generation)
    }

    /// Builds a synchronized standby.
    func protect(_ source: Node, failureTimeout: Duration = .seconds(60)) async throws -> Protection {
        let protection = try await beginProtection(of: source, failureTimeout: failureTimeout)
        try await awaitState("the status colo") { try await source.migrationStatus == "colo" }
        try await source.relay.client.confirmCOLO(generation: protection.generation)
        try await source.relay.awaitStatus("its first checkpoint") { $0.phase == .synchronized }
        return protection
    }

    /// Loads the last checkpoint into the standby's QEMU, which stays paused. The source must be fenced.
    func takeOver(_ protection: Protection) async throws {
        try await protection.standby.relay.client.takeOver(generation: protection.generation, disks: disks)
        try await awaitState("the end of the incoming migration") { try await protection.standby.runState != .incomingMigration }
    }

    /// Continues the source, as the node service does after the log has dropped the standby.
    func drop(_ protection: Protection, of source: Node) async throws {
        try await source.relay.client.continueAlone(generation: protection.generation)
        // An aborted initial copy can still reach the status colo.
        try await awaitState("the end of the initial copy") { try await ["colo", "failed"].contains(source.migrationStatus) }
        if try await source.migrationStatus == "colo" { try await source.execute(.endCheckpoints) }
        try await awaitState("the end of the migration") { try await ["completed", "failed"].contains(source.migrationStatus) }
        try await awaitState("the end of the checkpoints") { try await [.running, .paused].contains(source.runState) }
        try await source.execute(.cont)
        try await protection.standby.end()
    }

    /// Saves the memory of a paused guest, and returns the path of the file.
    func saveMemory(of node: Node) async throws -> String {
        let path = node.relay.paths.directory + "/memory"
        try await node.execute(SaveMemory(size: Self.memoryKiB * 1_024, filename: path))
        return path
    }

    private func awaitState(_ goal: String, _ isReached: () async throws -> Bool) async throws {
        guard try await eventually(within: 120, every: 10, { try await isReached() }) else {
            throw MissedDeadline("QEMU did not reach \(goal)")
        }
    }
}

private struct SaveMemory: QMPCommand {
    static let name = "pmemsave"
    var val = 0
    var size: Int
    var filename: String
}

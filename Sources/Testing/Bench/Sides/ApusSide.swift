import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient

/// Apus in a lab: a cluster of two nodes with a witness disk, machines on the SAN, memory over mutual TLS.
struct ApusSide: Side {
    static let prefix = "bapus"
    /// The lab of an earlier commit.
    static let baselinePrefix = "bbase"
    let lab: Lab
    let guest: LabGuest
    /// The command line tool that is measured.
    let command: String
    var name = "apus \(ApusVersion.current)"
    var isLossless = true
    var identity = GuestIdentity()
    /// Further options of `apus vm migrate`.
    var migrationOptions: [String] = []

    /// Builds the lab and makes the first volume. A lab with local storage has one node.
    ///
    /// - Parameter system: The directory of another Debian release for the nodes.
    static func up(_ tools: LabTools, storage: LabStorage = .iscsi, system: String? = nil, prefix: String = prefix) async throws -> ApusSide
    {
        let command = (tools.apusd as NSString).deletingLastPathComponent + "/apus"
        guard access(command, X_OK) == 0 else { throw BenchError("\(command) is missing; `make bench` builds it.") }
        let guest = try await LabGuest.build(tools)
        // Room for the largest machine; only what is written takes any.
        let disks = LabDisk.standard.map { $0.byteCount < 1 << 30 ? $0 : LabDisk(product: $0.product, byteCount: 24 << 30) }
        let description = try LabDescription(prefix: prefix, nodeCount: storage == .local ? 1 : 2, disks: disks, storage: storage)
        let lab = try await LabBuilder(description.using(system), tools: tools, nodes: .unjoined).up()
        let side = ApusSide(lab: lab, guest: guest, command: command)
        try await lab.formCluster()
        try await lab.makeVolume()
        return side
    }

    /// A node's operations, for everything that is not measured.
    func client(_ node: String) throws -> NodeClient { try lab.node(node).client }

    func definition(_ name: String, _ shape: GuestShape, mac: String = GuestShape.mac) throws -> VMDefinition {
        guard let address = MACAddress(mac) else { throw BenchError("\(mac) is not a MAC address.") }
        var adapter = VMInterface(name: "net0", mac: address, bridge: "br0", hasMACFilter: true)
        adapter.effectiveModel = shape.adapterModel
        if shape.queues > 1 { adapter.queues = shape.queues }
        return VMDefinition(
            name: try VMName(name), id: UUID(), memoryMiB: shape.memoryMiB, vcpus: shape.queues, cpuModel: GuestShape.cpuModel,
            machineType: GuestShape.machineType,
            firmware: .kernel(
                path: shape.echoKernel ?? guest.kernel, initrd: shape.echoKernel == nil ? shape.databaseInitrd ?? guest.initrd : nil,
                commandLine: LabGuest.commandLine(options: shape.options)),
            disks: [VMDisk(name: "root", byteCount: UInt64(GuestShape.diskMiB) << 20)],
            interfaces: [adapter])
    }

    func boot(_ shape: GuestShape) async throws {
        let client = try client("n1")
        var definition = try definition(identity.name, shape, mac: identity.mac)
        if shape.hasSharedMemory { definition.hasSharedMemory = true }
        if shape.isEncrypted {
            let key = AddEncryptionKeyRequest(key: Secret(GuestShape.diskKey), isCurrent: true)
            _ = try await client.call(Endpoints.addEncryptionKey, body: key)
            definition.isEncrypted = true
        }
        _ = try await client.createMachine(CreateMachineRequest(definition: definition))
        _ = try await client.startMachine(definition.name)
        let console = GuestConsole(try lab.node("n1").runtimeFolder + "/machines/\(identity.name)/serial.log")
        try await console.wait(for: shape.readySign, seconds: 300)
        guard shape.adapterModel != .virtio else { return }
        // An emulated adapter negotiates its link for some seconds.
        try await waitUntil("the guest responds") { try await lab.guestResponds(at: identity.address) }
    }

    func scanMemory(_ route: Route) async throws {
        try await waitUntilReleased(identity.name, by: route.destination)
        let (client, name) = (try client(route.source), try VMName(identity.name))
        let order = MigrationOrder(vm: name, destination: try NodeName(route.destination), kind: .live, bandwidthBitsPerSecond: 8_000_000)
        let id = try await client.startMigration(order).id
        var progress: MigrationProgress? { get async throws { try await client.migrations().first { $0.id == id }?.progress } }
        try await waitUntil("the warm-up migration of Apus sends memory") { try await progress?.transferredBytes ?? 0 > 0 }
        _ = try await client.cancelMigration(of: name)
        try await waitUntil("the warm-up migration of Apus is cancelled") { try await progress?.phase == .cancelled }
        try await waitUntilReleased(identity.name, by: route.destination)
    }

    /// Waits until a node has cleaned up after a VM that left it. Until then, the node rejects that VM.
    func waitUntilReleased(_ vm: String, by node: String) async throws {
        let client = try client(node)
        try await waitUntil("\(node) has released \(vm)") { try await !client.ownMachines().contains { $0.machine.name.rawValue == vm } }
    }

    func move(_ guest: GuestShape, _ route: Route) async throws -> Move {
        let kind = guest.migratesQuickly ? ["--quick"] : ["--max-downtime", "\(guest.maxDowntimeMilliseconds)ms"]
        return try await move(identity.name, from: route.source, to: route.destination, kind + migrationOptions)
    }

    func move(_ vm: String, from source: String, to destination: String, _ options: [String]) async throws -> Move {
        let words = [command, "vm", "migrate", vm, "--to", destination, "--json"] + options
        let start = ContinuousClock.now
        let result = try await lab.node(source).exec(words, seconds: 120)
        let took = ContinuousClock.now - start
        let status: MigrationStatus = try decode(result, "apus vm migrate")
        let pause = try await timestamp("resumedAt", of: status.id, on: destination) - timestamp("stoppedAt", of: status.id, on: source)
        return Move(
            seconds: took / .seconds(1), blackoutMilliseconds: pause / 1_000, transferredBytes: status.record?.transferredBytes,
            uncompressedBytes: status.record?.uncompressedBytes)
    }

    /// Reads the time of a QEMU event, in microseconds, from the log of a node. The nodes of a lab share one clock.
    private func timestamp(_ field: String, of migration: UUID, on node: String) async throws -> Double {
        var time: Double?
        try await waitUntil("the log of \(node) has \(field) for migration \(migration)", seconds: 10) {
            let log = try String(contentsOfFile: lab.node(node).serviceLog, encoding: .utf8)
            let lines = log.utf8.split(separator: UInt8(ascii: "\n")).reversed().lazy.map { String(decoding: $0, as: UTF8.self) }
            let line = lines.first { $0.contains(field + "=") && $0.contains(migration.uuidString) }
            time = line?.split(separator: " ").first { $0.hasPrefix(field + "=") }.flatMap { Double($0.dropFirst(field.count + 1)) }
            return time != nil
        }
        return time ?? .nan
    }

    func setPaused(_ isPaused: Bool, on node: String) async throws {
        try await run(["vm", isPaused ? "pause" : "resume", identity.name], on: node)
    }

    /// Runs `apus` on a node.
    func run(_ arguments: [String], on node: String = "n1") async throws {
        try await lab.node(node).member.check([command] + arguments, seconds: 120)
    }

    func remove() async throws {
        let client = try client("n1")
        let name = try VMName(identity.name)
        if try await client.machine(name).state != .stopped { _ = try await client.stopMachine(name, force: true) }
        try await client.call(Endpoints.purgeMachine, name)
    }
}

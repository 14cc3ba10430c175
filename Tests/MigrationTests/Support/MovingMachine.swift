import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import Logging
import NodeClient
import QMP
import Testing

/// A VM of a ``Stage``.
typealias MovingMachine = LabMachine<Stage>

extension Stage: MachineStage {
    static let macPrefix = "52:54:00:77:01"
    static let operationTimeout: Duration? = nil
}

extension MovingMachine {
    /// A VM in the lab of the running suite.
    init(number: Int, guest: LabGuestType = .minimal, onCrash: CrashPolicy = .restart) throws {
        self.init(try Stage.get(), number: number, guest: guest, onCrash: onCrash)
    }

    /// The addresses that the guest derives from its MAC address.
    var address: (v4: String, v6: String) { LabGuest.addresses(mac: mac) ?? ("", "") }

    /// - Parameter image: A disk image to boot from. Without it, ``guest`` boots directly, unless ``change`` sets the firmware.
    func create(image: String? = nil) async throws {
        var definition = try definition
        if image == nil, definition.firmware == .bios { definition.firmware = try await directBoot() }
        _ = try await client().createMachine(CreateMachineRequest(definition: definition, image: image ?? Stage.image))
    }

    /// Creates the VM with an empty disk, for tests that need only its QEMU process.
    func createWithoutGuest() async throws {
        _ = try await client().createMachine(CreateMachineRequest(definition: definition))
    }

    /// The time limit for a boot on a busy host. Linux usually takes about 4 s.
    static let bootSeconds = 90.0

    /// Runs a test with it, created and booted. It is gone afterwards, whatever happened.
    func whileThere(image: String? = nil, _ body: ((node: NodeName, epoch: UInt64)) async throws -> Void) async throws {
        try await create(image: image)
        do { try await body(boot()) } catch {
            try? await delete()
            throw error
        }
        try await delete()
    }

    /// Starts the VM, and returns where it runs when its guest responds.
    @discardableResult
    func boot() async throws -> (node: NodeName, epoch: UInt64) {
        _ = try await client().startMachine(name)
        return try await settle(within: Self.bootSeconds)
    }

    func delete() async throws {
        if try await client().machine(name).state != .stopped { _ = try await client().stopMachine(name, force: true) }
        try await client().call(Endpoints.purgeMachine, name)
    }

    // MARK: Looking

    /// Whether its guest answers a peer, at its IPv4 address unless told otherwise.
    func answers(at address: String? = nil, within seconds: Double = 0.3) async throws -> Bool {
        let words = [
            lab.tools.client, "udp", address ?? self.address.v4, "--seconds", "0.05", "--interval-ms", "10", "--linger-ms",
            "\(seconds * 1_000)",
        ]
        let result = try await lab.client.exec(words)
        guard result.isSuccess else { return false }
        return try JSONDecoder().decode(CounterReport.self, from: Data(result.output.utf8)).answered > 0
    }

    /// Where it runs, when all is at rest: one QEMU over all nodes, the node that runs it is the one that the record names, and its
    /// guest answers. nil otherwise.
    func restingPlace() async throws -> (node: NodeName, epoch: UInt64)? {
        var place: (NodeName, UInt64)?
        for node in Stage.nodes {
            let processes = try processes(on: node)
            guard let status = await status(on: node) else {
                if processes.isEmpty { continue }
                return nil
            }
            guard status.state == .running, status.owner == node, processes.count == 1, processes.first == status.processID, place == nil
            else { return nil }
            place = (node, status.epoch)
        }
        guard let place, try await answers() else { return nil }
        return place
    }

    /// Whether a node says that it runs here, and the guest answers.
    func runs(on node: NodeName) async throws -> Bool {
        guard let status = await status(on: node), status.state == .running, status.owner == node else { return false }
        return try await answers()
    }

    /// Waits until it is at rest.
    func settle(within seconds: Double) async throws -> (node: NodeName, epoch: UInt64) {
        if let place = try await waitForValue(within: seconds, every: 100, restingPlace) { return place }
        throw MissedDeadline("It does not come to rest: \(await story())")
    }

    // MARK: Acting

    /// Sees to it that it runs on a node, whatever the test before left.
    func bring(to node: NodeName) async throws {
        if try await ready().node != node {
            let record = try await migrate(to: node)
            try #require(record.outcome == .completed, "\(record.message)")
            _ = try await settle(within: 10)
        }
    }

    /// Sees to it that it runs somewhere, whatever the test before left, and that nothing else goes on.
    func ready() async throws -> (node: NodeName, epoch: UInt64) {
        try await quiet()
        if let place = try await restingPlace() { return place }
        let found = try await client().machine(name)
        if [.stopped, .lost, .crashed].contains(found.state) { _ = try await client().startMachine(name) }
        return try await settle(within: Self.bootSeconds)
    }

    /// Waits until both node services answer, see each other, have quorum with all votes, and no migration is under way.
    ///
    /// A node that the tests before have cut off three times gets no machines until somebody agrees.
    func quiet() async throws {
        try await requireEventually(within: 60, every: 100, "The nodes do not come to rest.") {
            for node in Stage.nodes {
                guard let nodes = try? await client(node).nodes(), nodes.allSatisfy({ $0.facts?.disks.isEmpty == false }),
                    let migrations = try? await client(node).ownMigrations(), migrations.allSatisfy({ $0.record != nil }),
                    await hasAllVotes(node)
                else { return false }
            }
            return true
        }
        for node in try await client().nodes() where node.state == .quarantined {
            try await client().call(Endpoints.resumeNode, node.name, body: ResumeNodeRequest(failback: false))
        }
    }

    private func hasAllVotes(_ node: NodeName) async -> Bool {
        guard let status = try? await client(node).clusterStatus() else { return false }
        return status.isOpen && status.votesPresent == status.votesTotal && status.votesTotal > Stage.nodes.count
    }

    /// Waits until some of its memory has been sent.
    func waitForMemory(of migration: MigrationStatus) async throws {
        try await requireEventually(within: 60, every: 20, "No memory of \(name) moves.") {
            let now = try await client(migration.source).ownMigrations().first { $0.id == migration.id }
            return (now?.progress.transferredBytes ?? 0) > 4 << 20
        }
    }

    /// Whether a QEMU was started to receive a machine, not to boot it.
    static func isReceived(_ process: Int32) -> Bool { arguments(of: process).contains("-incoming") }

    static func arguments(of process: Int32) -> [String] {
        let arguments = FileManager.default.contents(atPath: "/proc/\(process)/cmdline") ?? Data()
        return String(decoding: arguments, as: UTF8.self).split(separator: "\0").map(String.init)
    }

    func order(
        to node: NodeName, _ kind: MigrationKind = .live, maxBlackout: Int = 300, bandwidth: UInt64? = nil, autoConverge: Bool = true,
        postCopy: Bool = false, compression: Bool? = nil
    ) -> MigrationOrder {
        var order = MigrationOrder(
            vm: name, destination: node, kind: kind, maxBlackoutMilliseconds: maxBlackout, bandwidthBitsPerSecond: bandwidth,
            autoConverge: autoConverge, postCopy: postCopy)
        order.compression = compression
        return order
    }

    /// Orders a migration at the node it leaves.
    func start(_ order: MigrationOrder) async throws -> MigrationStatus { try await client(other(order.destination)).startMigration(order) }

    /// Moves it and waits for the end.
    func migrate(to node: NodeName, _ kind: MigrationKind = .live) async throws -> MigrationRecord {
        try await record(of: start(order(to: node, kind)), within: 60)
    }

    /// Runs a command on the second monitor of the VM's QEMU on a node.
    func execute<Request: QMPCommand>(_ command: Request, on node: NodeName) async throws -> Request.Reply {
        let monitor = try await QMPClient.connect(
            to: folder(on: node) + "/qmp-events.sock", within: .seconds(30), logger: Logger(label: "test"))
        let reply = try await monitor.execute(command)
        await monitor.close()
        return reply
    }

    /// Lets the guest switch itself off, as somebody at its console would.
    func powerItselfOff(on node: NodeName) async throws { try await type("poweroff -f", on: node, times: 3) }

    // MARK: Its disk

    /// Reads the guest's journal until this many boots have written to it.
    func journal(boots: Int) async throws -> JournalReport {
        var report = try await journal()
        _ = try await eventually(within: 60, every: 200) {
            report = try await journal()
            return report.boots >= boots
        }
        return report
    }
}

import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// A VM of a ``ClusterStage``.
typealias GuestMachine = LabMachine<ClusterStage>

extension ClusterStage: MachineStage {
    static let macPrefix = "52:54:00:00:00"
    static let operationTimeout: Duration? = .seconds(60)
}

extension GuestMachine {
    /// The image of the minimal guest, as the nodes see it. It survives a power cut.
    static let image = "/var/lib/apus/guest.img"

    /// Creates ``image`` and a volume for VMs. Call it once for each lab.
    static func prepare(_ stage: ClusterStage) async throws {
        let guest = try await MinimalGuest.build(stage.lab.tools)
        for node in ClusterStage.nodes {
            try await guest.makeImage(at: stage.node(node).stateFolder + "/guest.img", options: [journalOption])
        }
        try await stage.lab.makeVolume()
    }

    /// Returns the path of an image that boots ``guest``, as the nodes see it. The first call for Linux creates that image.
    func bootImage() async throws -> String {
        guard guest == .linux else { return Self.image }
        for node in ClusterStage.nodes {
            let path = try stage.node(node).stateFolder + "/linux.img"
            if FileManager.default.fileExists(atPath: path) { continue }
            try await guest.makeImage(at: path, options: [Self.journalOption], tools: stage.lab.tools)
        }
        return "/var/lib/apus/linux.img"
    }

    /// - Parameter bootsFromDisk: Pass false to save CPU time, unless the boot is to prove that the disk is intact.
    func create(on node: NodeName = ClusterStage.n1, bootsFromDisk: Bool = true) async throws {
        var definition = try definition
        if !bootsFromDisk { definition.firmware = try await directBoot() }
        let image = bootsFromDisk ? try await bootImage() : Self.image
        _ = try await client(node).createMachine(CreateMachineRequest(definition: definition, image: image))
    }

    /// Runs `body` with another VM in the same cluster that has booted Linux, and deletes that VM afterward.
    func withLinuxVM(number: Int, _ body: (GuestMachine) async throws -> Void) async throws {
        try await makeWhole()
        let linux = GuestMachine(stage, number: number, guest: .linux)
        try await linux.create(bootsFromDisk: false)
        do {
            _ = try await linux.client(ClusterStage.n1).startMachine(linux.name)
            try await linux.waitForGuest()
            try await body(linux)
        } catch {
            try? await makeWhole()
            try? await linux.delete()
            throw error
        }
        try await linux.delete()
    }

    func delete() async throws {
        try await stage.settle()
        // A node that has just met the others compares first what runs where, and refuses everything until then.
        var refusal: APIError?
        let isDeleted = try await eventually(within: 60, every: 200) {
            do {
                let place = try await client(ClusterStage.n1).machine(name)
                if place.state != .stopped { _ = try await client(ClusterStage.n1).stopMachine(name, force: true) }
                try await client(ClusterStage.n1).call(Endpoints.purgeMachine, name)
                return true
            } catch let error as APIError where error.code == .refused {
                refusal = error
                return false
            }
        }
        if !isDeleted { throw MissedDeadline("It is not deleted: \(refusal.map { "\($0)" } ?? "no reason")") }
    }

    // MARK: Looking

    /// Where it runs when all is at rest: both nodes agree on owner and epoch, one QEMU is there, on the owner, and no migration goes on.
    private func restingPlace() async throws -> (node: NodeName, epoch: UInt64)? {
        guard let first = await seen(from: ClusterStage.n1), let second = await seen(from: ClusterStage.n2),
            let owner = first.owner, second.owner == owner, first.epoch == second.epoch, first.state == .running, second.state == .running,
            try processes(on: owner).count == 1, try processes(on: other(owner)).isEmpty
        else { return nil }
        for node in ClusterStage.nodes {
            guard let all = try? await stage.client(of: node).ownMigrations(), all.allSatisfy({ $0.record != nil }) else { return nil }
        }
        return (owner, first.epoch)
    }

    /// Waits until it is at rest in a whole cluster.
    func settle(within seconds: Double = 60) async throws -> (node: NodeName, epoch: UInt64) {
        if let place = try await waitForValue(within: seconds, restingPlace) { return place }
        throw MissedDeadline("It does not come to rest: \(await story())")
    }

    /// Waits until the status that a node reports for the VM satisfies a condition.
    func waitForStatus(
        from node: NodeName = n1, within seconds: Double, sourceLocation: SourceLocation = #_sourceLocation, _ condition: (VMStatus) -> Bool
    ) async throws {
        var status: VMStatus?
        try await requireEventually(within: seconds, every: 500, "\(String(describing: status))", sourceLocation: sourceLocation) {
            status = await seen(from: node)
            return status.map(condition) ?? false
        }
    }

    // MARK: Acting

    /// Mends its cluster: a test that failed may have left the network cut.
    func makeWhole() async throws {
        try await stage.heal()
        try await stage.settle()
    }

    /// Sees to it that it runs on a node of a whole cluster, whatever the test before left.
    func bring(to node: NodeName) async throws {
        try await makeWhole()
        if await seen(from: node)?.state == .stopped { _ = try await client(node).startMachine(name) }
        guard try await settle().node != node else { return }
        let record = try await record(of: start(to: node))
        try #require(record.outcome == .completed, "\(record.message)")
        _ = try await settle()
    }

    func start(to node: NodeName, _ kind: MigrationKind = .live, bandwidth: UInt64? = nil) async throws -> MigrationStatus {
        try await client(other(node)).startMigration(
            MigrationOrder(
                vm: name, destination: node, kind: kind, maxBlackoutMilliseconds: 1_000, bandwidthBitsPerSecond: bandwidth))
    }

    /// Migrates the VM from the other node, and expects that the migration completes.
    func migrate(to node: NodeName, _ kind: MigrationKind = .live, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let record = try await record(of: start(to: node, kind))
        #expect(record.outcome == .completed, "\(record.message)", sourceLocation: sourceLocation)
    }

    /// Starts a migration and returns when it is held in this phase.
    func hold(_ phase: HeldMoment, movingTo node: NodeName) async throws -> (migration: MigrationStatus, held: HeldPhase) {
        let held = try stage.node(other(node)).hold(phase.rawValue)
        let migration = try await start(to: node)
        try await wait(for: phase.phase, of: migration, within: 40)
        return (migration, held)
    }

    /// Runs a command on the console of a Linux guest, and returns its output.
    func run(_ command: String, on node: NodeName, within seconds: Double = 120) async throws -> String {
        let mark = UUID().uuidString.prefix(8)
        // The console shows the line itself, too. The space keeps a subshell from being parsed as arithmetic.
        let line = "echo \"<\"\(mark):$( \(command)):\(mark)"
        try await type(line, on: node)
        let path = try folder(on: node) + "/serial.log"
        let words = try await waitForValue(within: seconds, every: 200) { () -> String? in
            let text = String(decoding: try Data(contentsOf: URL(filePath: path)), as: UTF8.self)
            guard let start = text.range(of: "<\(mark):")?.upperBound else { return nil }
            return text[start...].range(of: ":\(mark)").map { String(text[start..<$0.lowerBound]) }
        }
        return try #require(words, "The guest does not answer: \(command)")
    }

    // MARK: Its disk

    /// Waits until its guest has booted: on a machine with much else to do that takes a minute.
    func waitForGuest() async throws {
        try await waitUntil(within: 120, every: 500, "Its guest does not write.") { try await journal().records > 0 }
    }

    /// Waits until the journal on the SAN has a record after `record`. The default limit allows for a boot.
    ///
    /// Each read stops the guest and verifies the whole journal, so frequent polling would delay the boot that the caller waits for.
    func awaitJournal(beyond record: UInt64, within seconds: Double = 120, for caller: String = #function) async throws {
        let writes = try await eventually(within: seconds, every: 500, for: caller) { try await journal().last > record }
        if !writes { throw await silence(since: record) }
    }

    /// How often the guest said that it had booted, to the QEMU on this node.
    func bootCount(on node: NodeName) throws -> Int {
        let text = try String(contentsOfFile: folder(on: node) + "/serial.log", encoding: .utf8)
        return text.split(whereSeparator: \.isNewline).count { $0.hasPrefix("BOOTED") }
    }

    /// The last record that its guest has said to be on the disk, on whichever node.
    func lastRecord() -> UInt64 {
        ClusterStage.nodes.reduce(0) { last, node in
            // It said so there, or has never been there.
            let text =
                (try? Data(contentsOf: URL(filePath: folder(on: node) + "/serial.log"))).map { String(decoding: $0, as: UTF8.self) } ?? ""
            let numbers = text.split(whereSeparator: \.isNewline).compactMap { $0.hasPrefix("JOURNAL ") ? UInt64($0.dropFirst(8)) : nil }
            return max(last, numbers.last ?? 0)
        }
    }

    func awaitRecords(beyond last: UInt64) async throws {
        let writes = try await eventually(within: 120, every: 500) { lastRecord() > last }
        if !writes { throw await silence(since: last) }
    }

    /// The failure of a guest that does not write, with the ends of its console and of the data path's log.
    private func silence(since last: UInt64) async -> MissedDeadline {
        let said = ClusterStage.nodes.map { node in
            let text = (try? String(contentsOfFile: folder(on: node) + "/serial.log", encoding: .utf8)) ?? "nothing"
            let log = (try? String(contentsOfFile: folder(on: node) + "/../../diskd/apus-diskd.log", encoding: .utf8)) ?? "nothing"
            return "Its guest on \(node) said last: \(text.suffix(300))\nIts data path: \(log.suffix(2_000))"
        }
        return MissedDeadline("\(name)'s guest has not written since record \(last). \(await story()) \(said.joined(separator: "\n"))")
    }

    /// Ends the machine, and looks whether the image of its thin disk is whole, and the journal in it.
    func checkImage() async throws {
        let client = try client(ClusterStage.n1)
        _ = try await client.stopMachine(name, force: true)
        let volumes = LabVolumes(stage.lab, volumes: try await client.disks())
        let image = try stage.lab.scratchFolder() + "/thin"
        try await volumes.read(client.machine(name).machine.extents(of: "root")).write(to: URL(filePath: image))
        let journal = try await stage.lab.journalReport(image: image, byteCount: Self.journalByteCount)
        try #require(journal.good, "\(journal)")
    }
}

/// The moments around the commit at which a migration can be held.
enum HeldMoment: String, CaseIterable, Sendable, CustomTestStringConvertible {
    case preSwitchover = "pre-switchover"
    case committing, resuming

    /// The cases of this test run.
    static let tested = TestPart.of(allCases, standard: { $0 == .committing })

    var testDescription: String { rawValue }
    var phase: MigrationPhase {
        switch self {
        case .preSwitchover: .preSwitchover
        case .committing: .committing
        case .resuming: .resuming
        }
    }
}

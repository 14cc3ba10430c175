import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// A virtual machine of the cluster, with a guest that writes a journal to its disk, and what the tests do to it and want to know of it.
struct GuestMachine: Sendable {
    /// In the lab's clusters; small rings, so that reading one takes no time.
    static let journalByteCount: UInt64 = 4 << 20
    /// The image of the minimal guest, as the nodes see it. It survives a power cut.
    static let image = "/var/lib/apus/guest.img"
    private static let journalOption = "apus.journal=40:/dev/vda:\(LabGuest.journalOffset):\(journalByteCount)"

    let stage: ClusterStage
    let name: VMName
    var id = UUID()
    /// The disk that ``journal()`` reads.
    var journalDisk = "root"
    let guest: LabGuestType
    let mac: String
    let onCrash: CrashPolicy
    let isThin: Bool
    let memoryMiB: Int
    /// Gives a directly booted minimal guest a second disk, on which it transfers 16 MiB in each period of so many milliseconds.
    var bulkPeriod: Int?

    /// - Parameter number: 1 to 9; makes its name and its addresses.
    init(
        _ stage: ClusterStage, number: Int, guest: LabGuestType = .minimal, onCrash: CrashPolicy = .restart, isThin: Bool = false,
        memoryMiB: Int = 256
    ) {
        self.guest = guest
        self.memoryMiB = memoryMiB
        self.isThin = isThin
        self.stage = stage
        name = VMName(unchecked: "web\(number)")
        mac = "52:54:00:00:00:0\(number)"
        self.onCrash = onCrash
    }

    /// Creates ``image`` and a volume for VMs. Call it once for each lab.
    static func prepare(_ stage: ClusterStage) async throws {
        let guest = try await MinimalGuest.build(stage.lab.tools)
        for node in ClusterStage.nodes {
            try await guest.makeImage(at: stage.node(node).stateFolder + "/guest.img", options: [journalOption])
        }
        try await stage.lab.makeVolume()
    }

    /// Each operation may take as long as an operator would wait.
    func client(_ node: NodeName) throws -> NodeClient { try stage.client(of: node).waiting(.seconds(60)) }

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

    /// Firmware that boots the same guest as ``bootImage()``, but faster.
    func directBoot() async throws -> Firmware {
        let bulk = bulkPeriod.map { ["apus.bulk=\($0)"] } ?? []
        return try await guest.directBoot(options: [Self.journalOption] + bulk, tools: stage.lab.tools)
    }

    /// - Parameter bootsFromDisk: Pass false to save CPU time, unless the boot is to prove that the disk is intact.
    func create(on node: NodeName = ClusterStage.n1, bootsFromDisk: Bool = true) async throws {
        let firmware = bootsFromDisk ? .bios : try await directBoot()
        let definition = VMDefinition(
            name: name, id: id, memoryMiB: memoryMiB, vcpus: 1, cpuModel: "Nehalem", machineType: "pc-q35-7.2", firmware: firmware,
            disks: [VMDisk(name: "root", byteCount: 64 << 20, isThin: isThin ? true : nil)]
                + (bulkPeriod == nil ? [] : [VMDisk(name: "bulk", byteCount: 32 << 20)]),
            interfaces: [VMInterface(name: "net0", mac: try #require(MACAddress(mac)), bridge: "br0", hasMACFilter: true)],
            onCrash: onCrash)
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
                try await client(ClusterStage.n1).deleteMachine(name)
                return true
            } catch let error as APIError where error.code == .refused {
                refusal = error
                return false
            }
        }
        if !isDeleted { throw MissedDeadline("It is not deleted: \(refusal.map { "\($0)" } ?? "no reason")") }
    }

    // MARK: Looking

    /// What a node shows of it; nil when its service does not answer, or shows no such machine.
    func seen(from node: NodeName) async -> VMStatus? {
        let all = try? await stage.client(of: node).waiting(.seconds(5)).machines()
        return all?.first { $0.machine.name == name }
    }

    /// Its QEMU processes on a node.
    func processes(on node: NodeName) throws -> [Int32] { try stage.node(node).processes(of: id) }
    func folder(on node: NodeName) throws -> String { try stage.node(node).folder(of: name) }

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
        var place: (node: NodeName, epoch: UInt64)?
        let isSettled = try await eventually(within: seconds) {
            place = try await restingPlace()
            return place != nil
        }
        if !isSettled { throw MissedDeadline("It does not come to rest: \(await story())") }
        return try #require(place)
    }

    /// What the nodes say of it, for the message of a test that fails.
    func story() async -> String {
        var parts: [String] = []
        for node in ClusterStage.nodes {
            let status = await seen(from: node)
            let processes = (try? processes(on: node)) ?? []
            let words = status.map { "\($0.state.rawValue) on \($0.owner?.rawValue ?? "-") epoch \($0.epoch) \($0.note ?? "")" }
            parts.append("\(node) says \(words ?? "nothing"), has QEMU \(processes)")
        }
        return parts.joined(separator: "; ")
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
        let record = try await record(of: start(to: node), on: other(node))
        try #require(record.outcome == .completed, "\(record.message)")
        _ = try await settle()
    }

    func start(to node: NodeName, _ kind: MigrationKind = .live, bandwidth: UInt64? = nil) async throws -> MigrationStatus {
        try await client(other(node)).startMigration(
            MigrationOrder(
                vm: name, destination: node, kind: kind, maxBlackoutMilliseconds: 1_000, bandwidthBitsPerSecond: bandwidth))
    }

    /// Waits for what the source says at the end.
    func record(of migration: MigrationStatus, on node: NodeName, within seconds: Double = 60) async throws -> MigrationRecord {
        var record: MigrationRecord?
        let hasEnded = try await eventually(within: seconds) {
            record = try? await stage.client(of: node).ownMigrations().first { $0.id == migration.id }?.record
            return record != nil
        }
        if !hasEnded { throw MissedDeadline("The migration does not end. \(await story())") }
        return try #require(record)
    }

    /// Starts a migration and returns when it is held in this phase.
    func hold(_ phase: HeldMoment, movingTo node: NodeName) async throws -> (migration: MigrationStatus, held: HeldPhase) {
        let held = try stage.node(other(node)).hold(phase.rawValue)
        let migration = try await start(to: node)
        var last: MigrationStatus?
        let isThere = try await eventually(within: 40, every: 5) {
            last = try? await stage.client(of: other(node)).ownMigrations().first { $0.id == migration.id }
            return last?.progress.phase == phase.phase || last?.record != nil
        }
        try #require(isThere && last?.progress.phase == phase.phase, "It is not \(phase): \(String(describing: last))")
        return (migration, held)
    }

    /// Runs a command on the console of a Linux guest, and returns its output.
    func run(_ command: String, on node: NodeName, within seconds: Double = 120) async throws -> String {
        let typing = #"""
            my $console = IO::Socket::UNIX->new($ARGV[0]) or die "console: $!";
            print $console "\n$ARGV[1]\n"; $console->flush; sleep 1
            """#
        let mark = UUID().uuidString.prefix(8)
        // The console shows the line itself, too.
        let line = "echo \"<\"\(mark):$(\(command)):\(mark)"
        _ = try await stage.node(node).exec(
            ["perl", "-MIO::Socket::UNIX", "-e", typing, "/run/apus/machines/\(name)/serial.sock", line])
        var words: String?
        let path = try folder(on: node) + "/serial.log"
        _ = try await eventually(within: seconds, every: 200) {
            let text = String(decoding: try Data(contentsOf: URL(filePath: path)), as: UTF8.self)
            guard let start = text.range(of: "<\(mark):")?.upperBound, let end = text[start...].range(of: ":\(mark)")?.lowerBound else {
                return false
            }
            words = String(text[start..<end])
            return true
        }
        return try #require(words, "The guest does not answer: \(command)")
    }

    // MARK: Its disk

    /// Waits until its guest has booted: on a machine with much else to do that takes a minute.
    func waitForGuest() async throws {
        let writes = try await eventually(within: 120, every: 500) { try await journal().records > 0 }
        if !writes { throw MissedDeadline("Its guest does not write. \(await story())") }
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

    /// Reads the guest's journal on its volume at one moment.
    func journal() async throws -> JournalReport {
        let client = try client(ClusterStage.n1)
        var extent = try #require(try await client.machine(name).machine.extents[journalDisk])
        extent.byteOffset += LabGuest.journalOffset
        var disks: [SharedDiskStatus] = []
        // A node whose SAN has just come back logs in first.
        _ = try await eventually(within: 60) {
            disks = try await client.disks()
            return disks.contains { $0.id == extent.disk }
        }
        let copy = try stage.lab.scratchFolder() + "/journal"
        // A guest that writes while it is read would look as if records were missing.
        let stopped = try ClusterStage.nodes.flatMap { try processes(on: $0) }
        for process in stopped { kill(process, SIGSTOP) }
        defer { for process in stopped { kill(process, SIGCONT) } }
        try await Task.sleep(for: .milliseconds(20))
        let bytes = try await LabVolumes(stage.lab, volumes: disks).read([extent], limit: Self.journalByteCount)
        for process in stopped { kill(process, SIGCONT) }
        try bytes.write(to: URL(filePath: copy))
        return try await stage.lab.journalReport(copy, offset: 0, byteCount: Self.journalByteCount)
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

// The static standard library of release builds does not include Testing.
#if canImport(Testing)
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

/// A stage whose tests run VMs on n1 and n2.
public protocol MachineStage: LabStage {
    /// The first five bytes of the MAC addresses of its VMs.
    static var macPrefix: String { get }
    /// The timeout of an operation on a VM. nil keeps the timeout of the stage's clients.
    static var operationTimeout: Duration? { get }
}

/// A VM in a lab. Its guest writes a journal to its disk.
///
/// Each stage adds how the VM is created and deleted, and when it counts as settled.
public struct LabMachine<Base: MachineStage>: Sendable {
    /// The journal is a small ring, so that it is read quickly. It holds the last minute.
    public static var journalByteCount: UInt64 { 4 << 20 }
    /// The kernel option with which the guest writes the journal.
    public static var journalOption: String { "apus.journal=40:/dev/vda:\(LabGuest.journalOffset):\(journalByteCount)" }

    public let stage: Base
    public let name: VMName
    public var id = UUID()
    public let guest: LabGuestType
    public let mac: String
    public let onCrash: CrashPolicy
    public let isThin: Bool
    public var memoryMiB: Int
    /// The disk that ``journal()`` reads.
    public var journalDisk = "root"
    /// Gives a directly booted minimal guest a second disk, on which it transfers 16 MiB in each period of so many milliseconds.
    public var bulkPeriod: Int?
    /// Changes ``definition``.
    public var change: @Sendable (inout VMDefinition) -> Void = { _ in }

    /// - Parameter number: 1 to 99. It determines the name and the addresses.
    public init(
        _ stage: Base, number: Int, guest: LabGuestType = .minimal, onCrash: CrashPolicy = .restart, isThin: Bool = false,
        memoryMiB: Int = 256
    ) {
        (self.stage, self.guest, self.onCrash, self.isThin, self.memoryMiB) = (stage, guest, onCrash, isThin, memoryMiB)
        name = VMName(unchecked: "web\(number)")
        mac = Base.macPrefix + (number < 10 ? ":0" : ":") + "\(number)"
    }

    public var lab: Lab { stage.lab }

    public var definition: VMDefinition {
        get throws {
            var definition = VMDefinition.sample(
                name, id: id, memoryMiB: memoryMiB, disks: [VMDisk(name: "root", byteCount: 64 << 20, isThin: isThin ? true : nil)],
                interfaces: [VMInterface(name: "net0", mac: try #require(MACAddress(mac)), bridge: "br0", hasMACFilter: true)])
            definition.onCrash = onCrash
            if bulkPeriod != nil { definition.disks.append(VMDisk(name: "bulk", byteCount: 32 << 20)) }
            change(&definition)
            return definition
        }
    }

    /// Firmware that boots the kernel of ``guest`` directly, which is faster than a boot from the disk.
    public func directBoot() async throws -> Firmware {
        let bulk = bulkPeriod.map { ["apus.bulk=\($0)"] } ?? []
        return try await guest.directBoot(options: [Self.journalOption] + bulk, tools: lab.tools)
    }

    /// Returns a client for operations on the VM.
    public func client(_ node: NodeName = n1) throws -> NodeClient {
        let client = try stage.client(of: node)
        return Base.operationTimeout.map(client.waiting) ?? client
    }

    // MARK: State

    /// The status in a node's list of all VMs. nil if the node does not respond, or lists no such VM.
    public func seen(from node: NodeName) async -> VMStatus? {
        try? await stage.client(of: node).waiting(.seconds(5)).machines().first { $0.machine.name == name }
    }

    /// The node's own status of the VM. nil if the node neither owns nor receives it, or does not respond.
    public func status(on node: NodeName) async -> VMStatus? {
        try? await stage.client(of: node).waiting(.seconds(3)).ownMachines().first { $0.machine.name == name }
    }

    /// The VM's QEMU processes on a node, including those that a signal has stopped.
    public func processes(on node: NodeName) throws -> [Int32] { try stage.node(node).processes(of: id) }
    public func folder(on node: NodeName) throws -> String { try stage.node(node).folder(of: name) }
    public func console(on node: NodeName) throws -> GuestConsole { GuestConsole(try folder(on: node) + "/serial.log") }

    /// Describes the VM's state on both nodes, for a failure message.
    public func story() async -> String {
        var parts: [String] = []
        for node in Base.nodes {
            var status = await status(on: node)
            if status == nil { status = await seen(from: node) }
            let text = status.map { "\($0.state.rawValue) on \($0.owner?.rawValue ?? "-") epoch \($0.epoch) \($0.note ?? "")" }
            parts.append("\(node) reports \(text ?? "nothing"), has QEMU \((try? processes(on: node)) ?? [])")
        }
        return parts.joined(separator: "; ")
    }

    /// Waits for a condition. Throws a ``MissedDeadline`` with the VM's state if it stays false.
    public func waitUntil(
        within seconds: Double, every milliseconds: Int = 50, _ problem: String? = nil, for caller: String = #function,
        _ isTrue: () async throws -> Bool
    ) async throws {
        if try await eventually(within: seconds, every: milliseconds, for: caller, isTrue) { return }
        throw MissedDeadline((problem.map { $0 + " " } ?? "") + (await story()))
    }

    /// Types a line on the guest's console. Repeat it if the guest may not listen yet.
    public func type(_ line: String, on node: NodeName, times: Int = 1) async throws {
        // The socket holds 278 unread bytes. QEMU then retries each byte, and writes it to the log again.
        let typing = #"""
            my $console = IO::Socket::UNIX->new($ARGV[0]) or die "console: $!";
            defined(my $reader = fork) or die "fork: $!";
            if (!$reader) { 1 while sysread($console, my $output, 4096); exit }
            for (1..$ARGV[1]) { print $console "\n$ARGV[2]\n"; $console->flush; sleep 1 }
            shutdown $console, 2;
            waitpid $reader, 0;
            """#
        _ = try await stage.node(node).exec(
            ["perl", "-MIO::Socket::UNIX", "-e", typing, "/run/apus/machines/\(name)/serial.sock", "\(times)", line])
    }

    // MARK: Migrations

    /// The status on the source node. nil if that node does not respond.
    private func status(of migration: MigrationStatus) async -> MigrationStatus? {
        try? await stage.client(of: migration.source).waiting(.seconds(3)).ownMigrations().first { $0.id == migration.id }
    }

    /// Waits until a migration is in a phase. Fails if the migration ends first.
    public func wait(for phase: MigrationPhase, of migration: MigrationStatus, within seconds: Double = 10) async throws {
        var last: MigrationStatus?
        let isThere = try await eventually(within: seconds, every: 5) {
            last = await status(of: migration)
            return last?.progress.phase == phase || last?.record != nil
        }
        try #require(isThere && last?.progress.phase == phase, "It is not \(phase): \(String(describing: last))")
    }

    /// Waits for the source node's record of a migration.
    public func record(of migration: MigrationStatus, within seconds: Double = 60) async throws -> MigrationRecord {
        if let record = try await waitForValue(within: seconds, { await status(of: migration)?.record }) { return record }
        let progress = await status(of: migration).map { "\($0.progress)" } ?? "its node does not report it"
        throw MissedDeadline("The migration does not end: \(progress). \(await story())")
    }

    // MARK: Journal

    /// Reads the guest's journal from its volume, at one instant.
    public func journal() async throws -> JournalReport {
        var extent = try #require(try await client().machine(name).machine.extents[journalDisk])
        extent.byteOffset += LabGuest.journalOffset
        var disks: [SharedDiskStatus] = []
        // A node whose SAN has just come back logs in first.
        _ = try await eventually(within: 60) {
            disks = try await client().disks()
            return disks.contains { $0.id == extent.disk }
        }
        let copy = try lab.scratchFolder() + "/journal"
        // A guest that writes during the read would appear to have lost records.
        let stopped = try Base.nodes.flatMap { try processes(on: $0) }
        for process in stopped { kill(process, SIGSTOP) }
        defer { for process in stopped { kill(process, SIGCONT) } }
        try await Task.sleep(for: .milliseconds(20))
        let bytes = try await LabVolumes(lab, volumes: disks).read([extent], limit: Self.journalByteCount)
        for process in stopped { kill(process, SIGCONT) }
        try bytes.write(to: URL(filePath: copy))
        return try await lab.journalReport(copy, offset: 0, byteCount: Self.journalByteCount)
    }

    /// Expects that the journal has no missing, duplicate or damaged record.
    public func checkJournal(sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let journal = try await journal()
        #expect(journal.good, "\(journal)", sourceLocation: sourceLocation)
    }
}
#endif

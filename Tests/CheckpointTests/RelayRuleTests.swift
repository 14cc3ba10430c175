import Checkpoints
import Foundation
import NBDClient
import SeededRandom
import TestSupport
import Testing
import UnixSockets

/// Tests the guarantees for disk writes and frames with two real relays. The test plays both QEMUs, so it controls every step.
@Suite(.serialized) struct RelayRuleTests {
    @Test("Writes wait for the acknowledgment, and a takeover replays them")
    func takeover() async throws {
        let pair = try await RelayPair()
        try pair.write(1, to: 0)
        #expect(try pair.volume == [1, 0, 0])
        try pair.checkpoint()
        try await pair.source.awaitStatus("checkpoint 1") { $0.checkpoint == 1 && $0.phase == .synchronized }

        try pair.write(2, to: 0)
        try pair.write(3, to: 1)
        pair.proxy.interrupt { if case .acknowledgment = $0 { true } else { false } }
        let state = try pair.checkpoint()
        try await pair.proxy.awaitInterruption()
        try pair.write(4, to: 2)
        #expect(try pair.guestView == [2, 3, 4])
        #expect(try pair.volume == [1, 0, 0])

        try await pair.takeOver(expecting: state)
        #expect(try pair.volume == [2, 3, 0])
    }

    @Test("An incomplete checkpoint reaches neither the standby's QEMU nor the volume")
    func incompleteCheckpoint() async throws {
        let pair = try await RelayPair()
        let state = try pair.checkpoint()
        try await pair.source.awaitStatus("checkpoint 1") { $0.checkpoint == 1 }
        try pair.write(1, to: 0)
        pair.proxy.interrupt { if case .commit = $0 { true } else { false } }
        try pair.checkpoint(arrives: false)
        try await pair.proxy.awaitInterruption()
        try await pair.takeOver(expecting: state)
        #expect(try pair.volume == [0, 0, 0])
    }

    @Test("The source overwrites a block of a checkpoint only after the standby knows its progress")
    func progress() async throws {
        let pair = try await RelayPair()
        try pair.checkpoint()
        try await pair.source.awaitStatus("checkpoint 1") { $0.checkpoint == 1 }
        for (value, block) in [(1, 0), (2, 1), (3, 0), (4, 2)] as [(UInt8, Int)] { try pair.write(value, to: block) }
        pair.proxy.interrupt { if case .acknowledgment(_, let index) = $0 { index > 0 } else { false } }
        let state = try pair.checkpoint()
        try await pair.proxy.awaitInterruption()
        #expect(try pair.volume == [1, 2, 0])

        // A replay of the first run would remove this marker.
        let file = try FileHandle(forWritingTo: URL(filePath: pair.volumePath))
        try file.seek(toOffset: UInt64(RelayPair.blockSize))
        try file.write(contentsOf: [9] as [UInt8])
        try file.synchronize()
        try await pair.takeOver(expecting: state)
        #expect(try pair.volume == [3, 9, 4])
    }

    @Test("Without its link, the source holds all writes until the drop")
    func drop() async throws {
        let pair = try await RelayPair()
        try pair.checkpoint()
        try await pair.source.awaitStatus("checkpoint 1") { $0.checkpoint == 1 }
        try pair.write(1, to: 0)
        pair.proxy.close()
        let failed = try await pair.source.awaitStatus("a failure") { $0.phase == .awaitingDrop }
        #expect(failed.failure?.kind == .linkLost)
        try pair.write(2, to: 0)
        await #expect(throws: CheckpointError.self) { try await pair.source.client.continueAlone(generation: RelayPair.generation - 1) }
        #expect(try pair.volume == [0, 0, 0])

        for _ in 0..<2 { try await pair.source.client.continueAlone(generation: RelayPair.generation) }
        #expect(try pair.volume == [2, 0, 0])
        try pair.write(3, to: 1)
        #expect(try pair.volume == [2, 3, 0])
        await #expect(throws: CheckpointError.rejected("generation \(RelayPair.generation) is dropped")) {
            try await pair.source.client.protect(generation: RelayPair.generation, link: "/nonexistent", failureTimeout: .seconds(1))
        }
    }

    @Test("A standby rejects writes, and rejects a takeover after the source has dropped it")
    func droppedStandby() async throws {
        let pair = try await RelayPair()
        try pair.checkpoint()
        try await pair.source.awaitStatus("checkpoint 1") { $0.checkpoint == 1 }
        let disk = try NBDBlockClient(path: pair.standby.paths.disks, export: "disk", user: getuid(), timeoutSeconds: 60)
        #expect(throws: NBDReaderError.self) { try disk.perform([.zero(0..<4_096, keepsSpace: true)]) }
        try await pair.source.client.continueAlone(generation: RelayPair.generation)
        try await pair.standby.awaitStatus("the end of the link") { $0.failure != nil }
        await #expect(throws: CheckpointError.rejected("the standby has no usable checkpoint")) {
            try await pair.standby.client.takeOver(generation: RelayPair.generation, disks: pair.disks)
        }
    }

    @Test("A paused guest is not resumed, and its output is released")
    func pause() async throws {
        let pair = try await RelayPair()
        try pair.checkpoint()
        try pair.write(1, to: 0)
        let client = pair.source.client
        let pausing = Task { try await client.setPaused(true) }
        try await pair.source.awaitStatus("the pause") { $0.isPaused }
        try pair.checkpoint(resumes: false)
        try await pausing.value
        try await pair.source.awaitStatus("checkpoint 2") { $0.checkpoint == 2 }
        #expect(try pair.volume == [1, 0, 0])
        #expect(!pair.outgoing.isReadable(within: .milliseconds(100)))
        try await client.setPaused(false)
        try pair.awaitResume()
    }

    @Test(
        "A standby attracts the frames of a silent source, and delivers them only at the takeover",
        .enabled(if: geteuid() == 0, "creating a network namespace needs root"))
    func bufferedFrames() async throws {
        let network = try await TapNetwork()
        let pair = try await RelayPair(standbyNetwork: network)
        let qemu = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        let frames = StreamSocket(descriptor: qemu)
        let isBound = UnixSocket.bind(qemu, to: pair.standby.paths.qemuFrames(port: TapNetwork.adapter.port))
        try #require(isBound)
        try await network.send("before-the-failure")
        let state = try pair.checkpoint()
        try await pair.source.awaitStatus("checkpoint 1") { $0.checkpoint == 1 }

        let announcements = try await network.sentFrameCount
        try await pair.source.process.end()
        let hasAnnounced = try await eventually(within: 60) { try await network.sentFrameCount > announcements }
        try #require(hasAnnounced, "The standby did not announce the guest's MAC address.")
        try await network.send("during-the-failure")
        let isDeliveredEarly = frames.isReadable(within: .milliseconds(200))
        #expect(!isDeliveredEarly)

        try await pair.takeOver(expecting: state)
        frames.setTimeout(.seconds(60))
        let buffer = SharedBytes(count: 2_048)
        var delivered = ""
        while !delivered.contains("during-the-failure") {
            let count = try buffer.withBuffer { (bytes) throws(CheckpointError) -> Int in try frames.readSome(into: bytes) }
            delivered += String(decoding: buffer[0..<count].array.filter { $0 > 32 && $0 < 127 }, as: UTF8.self)
        }
        #expect(!delivered.contains("before-the-failure"))
    }
}

/// A private network namespace with one tap, behind which the guest has the address 10.77.0.2.
private struct TapNetwork {
    static let adapter = CheckpointAdapter(port: 0, tap: "tap0", mac: [0x52, 0x54, 0, 0, 0, 2])

    /// The command that runs a program in the namespace.
    let prefix: [String]
    private let holder: TestProcess
    private let directory: TemporaryPath

    init() async throws {
        let directory = try TemporaryPath.directory("tap")
        let log = directory.path + "/log"
        let script = "ip tuntap add tap0 mode tap && ip address add 10.77.0.1/24 dev tap0 && echo ready && exec sleep 600"
        let holder = try TestProcess(["unshare", "--net", "sh", "-c", script], log: log)
        let isReady = try await eventually(within: 60, every: 5) { try String(contentsOfFile: log, encoding: .utf8).contains("ready\n") }
        guard isReady else { throw MissedDeadline("the namespace has no tap") }
        prefix = ["nsenter", "--net=/proc/\(holder.id)/ns/net"]
        self.holder = holder
        self.directory = directory
    }

    /// Enables the tap. Call it after the relay has attached to the tap, so that the link has a carrier at once.
    func enable() async throws {
        let commands = "link set tap0 up\nneighbor add 10.77.0.2 lladdr 52:54:00:00:00:02 dev tap0\n"
        try await checkProgram(prefix + ["ip", "-batch", "-"], input: commands)
    }

    /// Sends a datagram to the guest.
    func send(_ text: String) async throws { try await checkProgram(prefix + ["bash", "-c", "echo \(text) >/dev/udp/10.77.0.2/9"]) }

    /// The number of frames that the relay has written to the tap.
    var sentFrameCount: Int {
        get async throws {
            let line = try await checkProgram(["grep", "tap0:", "/proc/\(holder.id)/net/dev"])
            // The name, the received bytes and the received frames.
            let fields = line.split { $0 == " " || $0 == ":" }
            guard fields.count > 2, let count = Int(fields[2]) else { throw Unexpected("unknown counters: \(line)") }
            return count
        }
    }
}

/// A source and a standby after the initial copy, with one disk of three blocks.
private final class RelayPair {
    static let generation: UInt64 = 7
    static let blockSize = 4_096

    let source: TestRelay
    let standby: TestRelay
    let proxy: LinkProxy
    let volumePath: String
    let disks: [CheckpointDisk]
    /// The migration connection of the source's QEMU.
    let outgoing: StreamSocket
    private let incoming: StreamSocket
    private let disk: NBDBlockClient
    private let directory: TemporaryPath
    private var random = SeededGenerator(seed: 1)
    /// What the standby's QEMU must have received.
    private var expectedMemory: [UInt8]

    /// - Parameter standbyNetwork: Gives the standby a network adapter.
    init(standbyNetwork: TapNetwork? = nil) async throws {
        // Direct I/O needs a real file system.
        let directory = try TemporaryPath.directory("relays", in: "/var/tmp")
        let (root, generation) = (directory.path, Self.generation)
        try Data(count: 3 * Self.blockSize).write(to: URL(filePath: root + "/volume"))
        let devices = CheckpointDevices(disks: [CheckpointDisk(name: "disk", location: .file(path: root + "/volume"))], adapters: [])
        let source = try await TestRelay(directory: root + "/source", isStandby: false, devices: devices)
        let standbyDevices = CheckpointDevices(disks: devices.disks, adapters: standbyNetwork == nil ? [] : [TapNetwork.adapter])
        let standby = try await TestRelay(
            directory: root + "/standby", isStandby: true, devices: standbyDevices, prefix: standbyNetwork?.prefix ?? [])
        try await standbyNetwork?.enable()

        let listener = try StreamListener(path: standby.paths.incomingStream)
        try await standby.client.receive(generation: generation, link: root + "/standby.sock")
        let incoming = try listener.accept()
        proxy = try LinkProxy(path: root + "/proxy.sock", standby: root + "/standby.sock")
        try await source.client.protect(generation: generation, link: root + "/proxy.sock", failureTimeout: .seconds(120))
        let outgoing = try StreamSocket(connectingTo: source.paths.outgoingStream)
        for socket in [incoming, outgoing] { socket.setTimeout(.seconds(60)) }

        var random = SeededGenerator(seed: 0)
        let sections = QEMUStream.setup + QEMUStream.section(pages: 2, &random)
        try outgoing.write(QEMUStream.header + QEMUStream.commands + sections + QEMUStream.discardedState)
        let shutMessage = try outgoing.read(count: 8)
        try await source.client.confirmCOLO(generation: generation)
        let readyMessage = try outgoing.read(count: 4)
        try #require(shutMessage == [0, 1, 0, 4, 0, 0, 0, 0] && readyMessage == [0, 0, 0, 0])

        disk = try NBDBlockClient(path: source.paths.disks, export: "disk", user: getuid(), timeoutSeconds: 60)
        expectedMemory = QEMUStream.header + sections
        volumePath = root + "/volume"
        disks = devices.disks
        self.directory = directory
        self.source = source
        self.standby = standby
        self.incoming = incoming
        self.outgoing = outgoing
    }

    /// The first byte of each block on the volume.
    var volume: [UInt8] { get throws { try (0..<3).flatMap { try readFile(volumePath, at: $0 * Self.blockSize, count: 1) } } }

    /// The first byte of each block, as the source's QEMU reads it.
    var guestView: [UInt8] {
        get throws {
            let bytes = SharedBytes(count: 3 * Self.blockSize)
            try disk.perform([.read(offset: 0, into: bytes.start, count: bytes.count)])
            return (0..<3).map { bytes.array[$0 * Self.blockSize] }
        }
    }

    /// Fills a block, and flushes the disk.
    func write(_ value: UInt8, to block: Int) throws {
        let bytes = SharedBytes([UInt8](repeating: value, count: Self.blockSize))
        defer { withExtendedLifetime(bytes) {} }
        try disk.perform([.write(offset: UInt64(block * Self.blockSize), from: bytes.start, count: bytes.count)])
        try disk.perform([.flush])
    }

    /// Sends a checkpoint, and returns its device state.
    @discardableResult
    func checkpoint(arrives: Bool = true, resumes: Bool = true) throws -> [UInt8] {
        let memory = QEMUStream.section(pages: 2, &random)
        let state = bigEndian(random.next())
        try outgoing.write(QEMUStream.request)
        let reply = try outgoing.read(count: 4)
        try #require(reply == [0, 0, 0, 2])
        try outgoing.write(QEMUStream.checkpoint(memory: memory, deviceState: state))
        if resumes { try awaitResume() }
        if arrives { expectedMemory += memory }
        return state
    }

    func awaitResume() throws {
        let messages = try outgoing.read(count: 8)
        try #require(messages == [0, 0, 0, 5, 0, 0, 0, 6])
    }

    /// Fences the source, and checks the stream that the standby's QEMU has received.
    func takeOver(expecting deviceState: [UInt8]) async throws {
        try await source.process.end()
        for _ in 0..<2 { try await standby.client.takeOver(generation: Self.generation, disks: disks) }
        let stream = try incoming.read(count: expectedMemory.count + deviceState.count)
        #expect(Data(stream) == Data(expectedMemory + deviceState))
        let status = try await standby.client.status()
        #expect(status.phase == .unprotected && status.resumedGeneration == Self.generation)
    }
}

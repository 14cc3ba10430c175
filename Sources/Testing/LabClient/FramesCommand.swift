import ArgumentParser

struct FramesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "frames",
        abstract: "Send numbered unicast, broadcast and VLAN-tagged Ethernet frames to a VM in turn.",
        discussion: """
            The guest responds to each frame (EtherType 0x88B5, IEEE 802 local experimental). Prints {"unicast", "broadcast", "tagged",
            "taggedBroadcast"}, each with the numbers that `udp` prints. Example:
            apus lab exec client -- apus-lab-client frames --interface machine0 --mac 52:54:00:77:01:0a --seconds 10
            """)

    @Option(help: "The interface to send from.") var interface: String
    @Option(help: "The VM's MAC address.") var mac: String
    @Option(help: "VLAN of the tagged frames.") var vlan: UInt16 = 5
    @OptionGroup var schedule: RequestSchedule

    func validate() throws {
        guard (1...4_094).contains(vlan) else { throw ValidationError("--vlan must be 1 to 4094") }
        guard machineAddress != nil else { throw ValidationError("--mac must be a MAC address such as 52:54:00:77:01:0a") }
    }

    private var machineAddress: [UInt8]? {
        let pairs = mac.split(separator: ":", omittingEmptySubsequences: false)
        let bytes = pairs.compactMap { $0.utf8.count == 2 ? UInt8($0, radix: 16) : nil }
        // A sign would pass as a digit.
        return pairs.count == 6 && bytes.count == 6 && mac.allSatisfy { $0.isHexDigit || $0 == ":" } ? bytes : nil
    }

    func run() throws {
        Stop.onSignals()
        let socket = try PacketSocket(interface: interface)
        var probe = FrameProbe(machine: machineAddress ?? [], source: socket.address, vlan: vlan)
        var turn = 0
        let end = schedule.run(
            pending: { probe.pending }, unanswered: { probe.unanswered },
            send: { now in
                if !socket.send(probe.question(FrameKind.allCases[turn % FrameKind.allCases.count], at: now)) { probe.sendErrors += 1 }
                turn += 1
            },
            receive: { timeout in
                guard socket.isReadable(withinNanoseconds: timeout) else { return }
                while let frame = socket.receive() { probe.take(frame, at: Clock.monotonic()) }
            })
        try printJSON(probe.result(at: end))
    }
}

enum FrameKind: Int, CaseIterable {
    case unicast, broadcast, tagged, taggedBroadcast

    static let etherType: UInt16 = 0x88b5
    var isTagged: Bool { self == .tagged || self == .taggedBroadcast }
    var isBroadcast: Bool { self == .broadcast || self == .taggedBroadcast }
}

/// Builds the questions and counts the answers, a tally for each kind.
private struct FrameProbe {
    let machine: [UInt8]
    let source: [UInt8]
    let vlan: UInt16
    var sendErrors = 0
    private var tallies = [Tally](repeating: Tally(), count: FrameKind.allCases.count)
    private var gaps = [Gaps](repeating: Gaps(), count: FrameKind.allCases.count)

    init(machine: [UInt8], source: [UInt8], vlan: UInt16) {
        self.machine = machine
        self.source = source
        self.vlan = vlan
    }

    var unanswered: Int { tallies.reduce(0) { $0 + $1.unanswered } }
    var pending: Int { tallies.reduce(0) { $0 + $1.pending } }

    /// The payload is that of the guest's `frames` program; the kind of the question hides in the counter's top byte.
    mutating func question(_ kind: FrameKind, at time: UInt64) -> [UInt8] {
        gaps[kind.rawValue].start(at: time)
        var frame = (kind.isBroadcast ? [UInt8](repeating: 0xff, count: 6) : machine) + source
        if kind.isTagged { frame += [0x81, 0x00, UInt8(vlan >> 8), UInt8(vlan & 0xff)] }
        frame += [UInt8(FrameKind.etherType >> 8), UInt8(FrameKind.etherType & 0xff)] + Array("APUF".utf8) + [1, 0, 0, 0]
        let counter = frame.count
        frame += [UInt8](repeating: 0, count: Probe.byteCount)
        Probe.write(tallies[kind.rawValue].ask() | UInt64(kind.rawValue) << 56, time, to: &frame, at: counter)
        // The shortest frame that Ethernet knows, without its checksum (IEEE 802.3 clause 3.2.8).
        if frame.count < 60 { frame += [UInt8](repeating: 0, count: 60 - frame.count) }
        return frame
    }

    mutating func take(_ frame: ReceivedFrame, at time: UInt64) {
        let bytes = frame.bytes
        guard bytes.count >= 38, bytes[0..<6].elementsEqual(source), bytes[12] == UInt8(FrameKind.etherType >> 8),
            bytes[13] == UInt8(FrameKind.etherType & 0xff), bytes[14..<18].elementsEqual("APUF".utf8), bytes[18] == 2
        else { return }
        let (number, sentAt) = Probe.read(bytes, at: 22)
        guard let kind = FrameKind(rawValue: Int(number >> 56)) else { return }
        // An answer that lost its tag on the way is no answer.
        guard kind.isTagged == (frame.tag != nil), !kind.isTagged || frame.tag.map({ $0 & 0xfff }) == vlan else { return }
        if tallies[kind.rawValue].answer(number & 0xff_ffff_ffff_ffff, sentAt: sentAt, now: time) {
            gaps[kind.rawValue].answered(at: time)
        }
    }

    mutating func result(at end: UInt64) -> Result {
        func summary(_ kind: FrameKind) -> TallySummary {
            let tally = tallies[kind.rawValue]
            if tally.answered < tally.sent { gaps[kind.rawValue].end(at: end) }
            return tally.summary(gaps[kind.rawValue].summary())
        }
        return Result(
            unicast: summary(.unicast), broadcast: summary(.broadcast), tagged: summary(.tagged),
            taggedBroadcast: summary(.taggedBroadcast), sendErrors: sendErrors)
    }

    struct Result: Encodable {
        var unicast: TallySummary
        var broadcast: TallySummary
        var tagged: TallySummary
        var taggedBroadcast: TallySummary
        var sendErrors: Int
    }
}

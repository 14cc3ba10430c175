import ArgumentParser
import Glibc

struct UDPCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "udp",
        abstract: "Send numbered datagrams to the UDP echo service of a VM at a constant rate.",
        discussion: """
            Prints {"sent", "answered", "lost", "firstLost", "lostAtEnd", "late", "duplicated", "reordered", "roundTripMaxMs", "gapMaxMs",
            "gap2Ms", "gapMedianMs", "sendErrors"}. Datagrams are not retransmitted, so a loss in either direction counts.
            """)

    @Argument(help: "IPv4 or IPv6 address.") var address: String
    @Option(help: "UDP port.") var port: UInt16 = 7
    @OptionGroup var schedule: RequestSchedule

    func run() throws {
        Stop.onSignals()
        let socket = try Socket.connected(SOCK_DGRAM, to: address, port: port, timeoutSeconds: 1)
        socket.setReceiveBuffer(byteCount: 4 << 20)
        // Answers to an earlier run from the same port must not count.
        let run = UInt64.random(in: .min ... .max)
        var tally = Tally()
        var gaps = Gaps()
        var sendErrors = 0
        var datagram = [UInt8](repeating: 0, count: 8 + Probe.byteCount)

        gaps.start(at: Clock.monotonic())
        let end = schedule.run(
            pending: { tally.pending }, unanswered: { tally.unanswered },
            send: { now in
                Probe.write(run, 0, to: &datagram, at: 0)
                Probe.write(tally.ask(), now, to: &datagram, at: 8)
                // A refused or unreachable peer is reported with the next call; the datagram then counts as lost.
                if send(socket.descriptor, datagram, datagram.count, 0) < 0 { sendErrors += 1 }
            }, receive: { receive(from: socket, withinNanoseconds: $0, run, &tally, &gaps) })
        if tally.answered < tally.sent { gaps.end(at: end) }
        try printJSON(Result(summary: tally.summary(gaps.summary()), sendErrors: sendErrors))
    }

    private func receive(
        from socket: borrowing Socket, withinNanoseconds wait: UInt64, _ run: UInt64, _ tally: inout Tally, _ gaps: inout Gaps
    ) {
        guard socket.isReadable(withinNanoseconds: wait) else { return }
        var buffer = [UInt8](repeating: 0, count: 64)
        while true {
            let count = recv(socket.descriptor, &buffer, buffer.count, Int32(MSG_DONTWAIT))
            guard count >= 0 else { return }
            let now = Clock.monotonic()
            guard count == 8 + Probe.byteCount, Probe.read(buffer, at: 0).number == run else { continue }
            let (number, time) = Probe.read(buffer, at: 8)
            if tally.answer(number, sentAt: time, now: now) { gaps.answered(at: now) }
        }
    }

    struct Result: Encodable {
        var summary: TallySummary
        var sendErrors: Int
        enum Keys: CodingKey { case sendErrors }
        func encode(to encoder: any Encoder) throws {
            try summary.encode(to: encoder)
            var container = encoder.container(keyedBy: Keys.self)
            try container.encode(sendErrors, forKey: .sendErrors)
        }
    }
}

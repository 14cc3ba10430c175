import ClusterModel
import Foundation
import NIOCore
import NIOPosix
import Synchronization

enum EchoTransport: String, Hashable, Sendable, Codable { case udp, tcp }

/// Opens a port that answers: UDP gives each datagram back, TCP accepts connections.
struct EchoListenQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        /// For ``EchoTallyQuestion``.
        var listener: UUID
        var port: Int
    }
    static let name = "echo-listen"
    var transport: EchoTransport
    var address: String
    /// The first of these that is free; 0 lets the system choose.
    var ports: [Int]

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let counter = EchoCounter()
        var last: (any Error)?
        for port in ports.prefix(64) where (0...65_535).contains(port) {
            let channel: any Channel
            do {
                channel = try await Self.open(transport, address, port, counter)
            } catch {
                last = error
                continue
            }
            let number = channel.localAddress?.port ?? port
            do {
                let id = try await context.held.hold(
                    for: context.run, lifetime: EchoCounter.lifetime,
                    "closed \(transport.rawValue.uppercased()) port \(number) on \(address)"
                ) {
                    try? await channel.close()
                }
                EchoCounter.all.withLock { $0[id] = counter }
                return .init(listener: id, port: number)
            } catch {
                try? await channel.close()
                throw error
            }
        }
        throw ProbeProblem("No port could be opened on \(address)\(last.map { ": \($0)" } ?? "").")
    }

    private static func open(_ transport: EchoTransport, _ address: String, _ port: Int, _ counter: EchoCounter) async throws -> any Channel
    {
        let group = NIOSingletons.posixEventLoopGroup
        switch transport {
        case .udp:
            return try await DatagramBootstrap(group: group)
                .channelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture { try channel.pipeline.syncOperations.addHandler(EchoAnswer(counter: counter)) }
                }
                .bind(host: address, port: port).get()
        case .tcp:
            return try await ServerBootstrap(group: group)
                .childChannelInitializer { child in
                    counter.add()
                    return child.close()
                }
                .bind(host: address, port: port).get()
        }
    }
}

/// Closes such a port, and tells what came.
struct EchoTallyQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        /// Datagrams or connections.
        var received: Int
    }
    static let name = "echo-tally"
    var listener: UUID

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let counter = EchoCounter.all.withLock { $0.removeValue(forKey: listener) }
        guard try await context.held.giveBack(listener), let counter else {
            throw ProbeProblem("The test port was already closed because the test took too long.")
        }
        return .init(received: counter.count)
    }
}

/// Counts what comes to a port until somebody asks.
private final class EchoCounter: Sendable {
    static let all = Mutex<[UUID: EchoCounter]>([:])
    /// Longer than any step that uses one.
    static let lifetime = Duration.seconds(30)
    private let value = Mutex(0)
    func add() { value.withLock { $0 += 1 } }
    var count: Int { value.withLock { $0 } }
}

private final class EchoAnswer: ChannelInboundHandler, Sendable {
    typealias InboundIn = AddressedEnvelope<ByteBuffer>
    typealias OutboundOut = AddressedEnvelope<ByteBuffer>
    private let counter: EchoCounter
    init(counter: EchoCounter) { self.counter = counter }
    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        counter.add()
        context.writeAndFlush(data, promise: nil)
    }
    // One datagram that cannot be answered must not end the port.
    func errorCaught(context: ChannelHandlerContext, error: any Error) {}
}

/// Sends to such a port, one after the other, and waits for each answer.
struct EchoSendQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        var sent: Int
        /// Milliseconds from sending to the answer, for those that were answered.
        var answers: [Double]
        /// What the system said when something could not be sent.
        var problem: String?
    }
    static let name = "echo-send"
    var transport: EchoTransport
    /// This node's address on the network in question.
    var from: String
    var to: String
    var port: Int
    var count: Int
    /// Of UDP: what follows the UDP header.
    var payloadBytes = 64
    /// Routers may not cut it up, and neither may this node.
    var isWhole = false

    func answer(_ context: ProbeContext) async throws -> Evidence {
        guard (1...1_000).contains(count), (8...65_000).contains(payloadBytes), (1...65_535).contains(port)
        else { throw ProbeProblem("Invalid request to send \(counted(count, "packet")) of \(counted(payloadBytes, "byte")).") }
        let target = try SocketAddress(ipAddress: to, port: port)
        let own = try SocketAddress(ipAddress: from, port: 0)
        switch transport {
        case .udp: return try await sendDatagrams(own, target)
        case .tcp: return await connect(own, target)
        }
    }

    private func connect(_ own: SocketAddress, _ target: SocketAddress) async -> Evidence {
        var evidence = Evidence(sent: 0, answers: [])
        for _ in 0..<count where !Task.isCancelled {
            evidence.sent += 1
            let begin = ContinuousClock.now
            do {
                let channel = try await ClientBootstrap(group: NIOSingletons.posixEventLoopGroup)
                    .connectTimeout(.seconds(4)).bind(to: own).connect(to: target).get()
                evidence.answers.append((ContinuousClock.now - begin) / .milliseconds(1))
                try? await channel.close()
            } catch {
                evidence.problem = "\(error)"
                return evidence
            }
        }
        return evidence
    }

    private func sendDatagrams(_ own: SocketAddress, _ target: SocketAddress) async throws -> Evidence {
        let loop = NIOSingletons.posixEventLoopGroup.next()
        let done = loop.makePromise(of: Evidence.self)
        var bootstrap = DatagramBootstrap(group: loop)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(
                        EchoSender(target: target, count: count, bytes: payloadBytes, done: done))
                }
            }
        if isWhole {
            // ip(7), IP_MTU_DISCOVER: IP_PMTUDISC_PROBE sets "don't fragment" and ignores what was learned about the path.
            let option =
                own.protocol == .inet6
                ? ChannelOptions.Types.SocketOption(level: .init(rawValue: 41), name: .init(rawValue: 23))
                : ChannelOptions.Types.SocketOption(level: .init(rawValue: 0), name: .init(rawValue: 10))
            bootstrap = bootstrap.channelOption(option, value: 3)
        }
        let channel: any Channel
        do { channel = try await bootstrap.bind(to: own).get() } catch {
            done.succeed(.init(sent: 0, answers: []))
            throw ProbeProblem("Failed to send from \(from): \(error)")
        }
        let evidence = try await withTaskCancellationHandler {
            try await done.futureResult.get()
        } onCancel: {
            channel.close(promise: nil)
        }
        try? await channel.close()
        return evidence
    }
}

/// One packet under way at a time, all on the event loop, so that what is measured is the network and not our own scheduling.
// Touched on its channel's event loop only.
private final class EchoSender: ChannelInboundHandler, @unchecked Sendable {
    typealias InboundIn = AddressedEnvelope<ByteBuffer>
    typealias OutboundOut = AddressedEnvelope<ByteBuffer>
    /// Until the next packet is sent without an answer to this one, which may still come.
    private static let patience = TimeAmount.milliseconds(250)
    /// After the last one, for answers that are late: on a busy node they are late, and not lost.
    private static let lateness = TimeAmount.seconds(2)
    /// So many without an answer in a row: nothing passes, and waiting for the rest tells no more.
    private static let mostSilence = 8
    private let target: SocketAddress
    private let count: Int
    private let bytes: Int
    private let done: EventLoopPromise<EchoSendQuestion.Evidence>
    private var evidence = EchoSendQuestion.Evidence(sent: 0, answers: [])
    private var number: UInt64 = 0
    /// Packets that were not answered yet, and when they were sent.
    private var underWay: [UInt64: NIODeadline] = [:]
    /// Whether nothing more is sent.
    private var isLast = false
    private var silence = 0
    private var timeout: Scheduled<Void>?
    private var isDone = false

    init(target: SocketAddress, count: Int, bytes: Int, done: EventLoopPromise<EchoSendQuestion.Evidence>) {
        self.target = target
        self.count = count
        self.bytes = bytes
        self.done = done
    }

    func channelActive(context: ChannelHandlerContext) { next(context) }
    func channelInactive(context: ChannelHandlerContext) { finish() }
    func errorCaught(context: ChannelHandlerContext, error: any Error) { evidence.problem = "\(error)" }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let envelope = unwrapInboundIn(data)
        guard envelope.remoteAddress == target, let answered = envelope.data.getInteger(at: 0, as: UInt64.self),
            let sentAt = underWay.removeValue(forKey: answered)
        else { return }
        evidence.answers.append(Double((NIODeadline.now() - sentAt).nanoseconds) / 1e6)
        silence = 0
        if isLast {
            if underWay.isEmpty { finish() }
        } else if answered == number {
            next(context)
        }
    }

    private func next(_ context: ChannelHandlerContext) {
        timeout?.cancel()
        timeout = nil
        guard evidence.sent < count, silence < Self.mostSilence else {
            guard !underWay.isEmpty else { return finish() }
            isLast = true
            let late = NIOLoopBound(self, eventLoop: context.eventLoop)
            timeout = context.eventLoop.assumeIsolated().scheduleTask(in: Self.lateness) { late.value.finish() }
            return
        }
        evidence.sent += 1
        number += 1
        var buffer = context.channel.allocator.buffer(capacity: bytes)
        buffer.writeInteger(number)
        buffer.writeRepeatingByte(0xA5, count: bytes - 8)
        underWay[number] = .now()
        let bound = NIOLoopBound(context, eventLoop: context.eventLoop)
        let failed = NIOLoopBound(self, eventLoop: context.eventLoop)
        context.writeAndFlush(wrapOutboundOut(AddressedEnvelope(remoteAddress: target, data: buffer))).whenFailure { error in
            failed.value.evidence.problem = "\(error)"
        }
        timeout = context.eventLoop.assumeIsolated().scheduleTask(in: Self.patience) {
            failed.value.silence += 1
            failed.value.next(bound.value)
        }
    }

    private func finish() {
        guard !isDone else { return }
        isDone = true
        timeout?.cancel()
        timeout = nil
        // What cannot be sent closes the channel while it is written, before the write tells why; that comes next.
        done.futureResult.eventLoop.execute { self.done.succeed(self.evidence) }
    }
}

import Executors
import Logging
import NIOCore
import NIOPosix

extension QMPClient {
    /// A thread of their own for all monitors of the process, so that a switchover never waits for HTTP or TLS work. It lives as
    /// long as the process.
    private static let eventLoops = MultiThreadedEventLoopGroup(numberOfThreads: 1)

    /// Connects to QEMU's monitor socket, reads the greeting and negotiates the capabilities.
    ///
    /// A socket that is missing, refuses or has a full queue is tried again until the deadline: QEMU may be just starting. QEMU
    /// sends events from the end of the negotiation on; ``events()`` called first thing misses none of them.
    /// - Parameter deadline: For all of it together.
    public static func connect(
        to socketPath: String, within deadline: Duration = .seconds(5), logger: Logger
    ) async throws(QMPError) -> QMPClient {
        let clock = ContinuousClock()
        let end = clock.now.advanced(by: deadline.boundedForWaiting)
        let descriptor = try await open(socketPath, within: deadline, until: end)
        let client = try await greet(descriptor, socketPath: socketPath, within: deadline, until: end, logger: logger)
        do throws(QMPError) {
            let capabilities = client.greeting.offersOutOfBand ? ["oob"] : []
            try await client.execute(
                QMPCommands.NegotiateCapabilities(enable: capabilities), within: clock.now.duration(to: end),
                keepingEarlyEvents: true)
            return client
        } catch {
            await client.close()
            throw error
        }
    }

    /// Tries until somebody listens.
    private static func open(
        _ path: String, within deadline: Duration, until end: ContinuousClock.Instant
    ) async throws(QMPError) -> CInt {
        var pause = Duration.milliseconds(1)
        do throws(MonitorSocket.Failure) {
            return try await retry(within: end - .now, every: pause) { () throws(MonitorSocket.Failure) in
                pause = min(pause * 2, .milliseconds(50))
                return try MonitorSocket.open(path)
            } if: {
                if case .notYet = $0 { true } else { false }
            }
        } catch {
            switch error {
            case .final(let code): throw .cannotConnect(socketPath: path, .system(errno: code))
            case .notYet where Task.isCancelled: throw .cancelled(command: "connecting to \(path)")
            case .notYet(let code): throw .cannotConnect(socketPath: path, .noListener(within: deadline, errno: code))
            }
        }
    }

    private static func greet(
        _ descriptor: CInt, socketPath: String, within deadline: Duration, until end: ContinuousClock.Instant, logger: Logger
    ) async throws(QMPError) -> QMPClient {
        let eventLoop = eventLoops.next()
        let greeted = eventLoop.makePromise(of: QMPClient.self)
        let connecting = ClientBootstrap(group: eventLoop)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandlers([
                        ByteToMessageHandler(QMPLineDecoder()),
                        QMPChannelHandler(greeted: greeted, socketPath: socketPath, logger: logger),
                    ])
                }
            }
            .withConnectedSocket(descriptor)
        connecting.whenFailure { greeted.fail($0) }
        // A promise keeps its first outcome, so a greeting that comes with the deadline is either taken or its connection closed.
        greeted.futureResult.whenFailure { _ in connecting.whenSuccess { $0.close(promise: nil) } }
        let timer = eventLoop.scheduleTask(in: ContinuousClock.now.duration(to: end).timeAmount) { greeted.fail(NoGreeting.deadline) }
        defer { timer.cancel() }
        do {
            return try await withTaskCancellationHandler {
                try await greeted.futureResult.get()
            } onCancel: {
                greeted.fail(NoGreeting.cancelled)
            }
        } catch NoGreeting.deadline {
            throw .cannotConnect(socketPath: socketPath, .noGreeting(within: deadline))
        } catch NoGreeting.cancelled {
            throw .cancelled(command: "connecting to \(socketPath)")
        } catch let ended as QMPChannelHandler.EndedBeforeGreeting {
            throw .cannotConnect(socketPath: socketPath, .ended(ended.reason))
        } catch {
            throw .cannotConnect(socketPath: socketPath, .ended(.failed("\(error)")))
        }
    }

    private enum NoGreeting: Error { case deadline, cancelled }

    /// Ends QEMU and waits until the connection has ended. QEMU may leave before its reply is read: that is success too.
    public nonisolated func quit(within deadline: Duration = .seconds(5)) async throws(QMPError) {
        do throws(QMPError) {
            try await execute(.quit, within: deadline)
        } catch {
            guard case .disconnected(.closedByQEMU, _) = error else { throw error }
            return
        }
        // The process tears its devices down now; the socket closes last.
        _ = try await whenClosed(within: deadline)
    }
}

import ByteStreams
import ClusterAPI
import Executors
import ServiceLifecycle
import Synchronization

/// Joins a machine's channel with the WebSocket of whoever looks at it, until one of them ends.
///
/// The channel is closed in any case, also when it never comes to a WebSocket.
final class ChannelSession: Sendable {
    private let machine: any MachineChannel
    private let hasBegun = Atomic(false)

    init(_ machine: any MachineChannel) { self.machine = machine }

    deinit {
        guard !hasBegun.load(ordering: .relaxed) else { return }
        Task { [machine] in await machine.close() }
    }

    /// - Parameter admission: How often it is asked whether the viewer still may look; throws when not.
    /// - Returns: How it was closed.
    func run(
        over viewer: WebSocket, admission: (interval: Duration, isGiven: @Sendable () async throws(APIError) -> Void)
    ) async -> WebSocket.Closing? {
        hasBegun.store(true, ordering: .relaxed)
        let ours: WebSocket.Closing? = await withTaskGroup(of: WebSocket.Closing?.self) { group in
            group.addTask { await self.show(to: viewer) }
            group.addTask { await self.type(from: viewer) }
            group.addTask { await Self.waitForEnd(of: admission) }
            group.addTask {
                // Cancelled when one of the others has ended, which is no stop.
                do { try await gracefulShutdown() } catch { return nil }
                return WebSocket.Closing(code: 1001, reason: "The node service is stopping.")
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
        // Neither waits for the other: each may be gone.
        async let isClosed: Void = machine.close()
        if let ours { await viewer.close(ours) }
        await isClosed
        return await viewer.closing()
    }

    /// Sessions end, roles change and nodes are evicted while somebody looks.
    private static func waitForEnd(
        of admission: (interval: Duration, isGiven: @Sendable () async throws(APIError) -> Void)
    ) async -> WebSocket.Closing? {
        for await _ in ticks(every: admission.interval) {
            do throws(APIError) { try await admission.isGiven() } catch { return WebSocket.Closing(code: 1008, reason: error.message) }
        }
        return nil
    }

    /// - Returns: How to close the WebSocket; nil when it is closed.
    private func show(to viewer: WebSocket) async -> WebSocket.Closing? {
        do throws(ChannelEnding) {
            while await viewer.send(try await machine.receive()) {}
            return nil
        } catch { return WebSocket.Closing(error) }
    }

    private func type(from viewer: WebSocket) async -> WebSocket.Closing? {
        do throws(ChannelEnding) {
            while let bytes = await viewer.receive() { try await machine.send(bytes) }
            return nil
        } catch { return WebSocket.Closing(error) }
    }
}

extension WebSocket.Closing {
    fileprivate init(_ ending: ChannelEnding) { self.init(code: ending.closeCode, reason: ending.description) }
}

import ClusterAPI
import ClusterModel
import Executors
import Foundation

/// What this node was told to do with machines and images, for the list of tasks, whether or not somebody waits for it.
public actor OrderBook {
    /// What an order is about, and how the list calls it.
    struct Title: Sendable {
        var subject: String
        var text: String
    }
    /// What became of an order for which nobody waits longer than ``patience``.
    enum Beginning<Reply: Sendable>: Sendable {
        case ended(Reply)
        case goesOn(ClusterTask)
    }

    private let node: NodeName?
    private var entries: [ClusterTask] = []
    private var work: [UUID: Task<Void, Never>] = [:]
    /// So that most refusals are told at once, to whoever ordered it.
    private static let patience = Duration.milliseconds(700)
    private static let mostKept = 100
    private static let abandoned = "The request was interrupted before it finished. Check the event log for the result."

    /// - Parameter node: The one that has the orders in hand.
    public init(of node: NodeName? = nil) { self.node = node }

    /// The newest first.
    public var tasks: [ClusterTask] { entries }

    /// Cancels what nobody waits for: the service stops.
    public func stop() async {
        for task in work.values { task.cancel() }
        for task in work.values { await task.value }
    }

    /// Runs a request whose caller waits for the result.
    nonisolated func carryOut<Reply: Sendable>(_ title: Title, _ order: @Sendable () async throws -> Reply) async throws -> Reply {
        let id = await begin(title)
        do {
            let reply = try await Requester.$taskID.withValue(id) { try await order() }
            await end(id, .done)
            return reply
        } catch {
            await end(id, .failed, Task.isCancelled ? Self.abandoned : "\(error)")
            await forget(id, ifRejectedWith: error)
            throw error
        }
    }

    /// Carries out an order in the background.
    ///
    /// - Throws: What it throws within ``patience``.
    func leave<Reply: Sendable>(_ title: Title, _ order: @escaping @Sendable () async throws -> Reply) async throws -> Beginning<Reply> {
        let id = begin(title)
        let reply = Requester.$taskID.withValue(id) { Task { try await order() } }
        work[id] = Task {
            // The service that stops cancels this one, which passes it on.
            await withTaskCancellationHandler {
                do {
                    _ = try await reply.value
                    end(id, .done)
                } catch { end(id, .failed, "\(error)") }
            } onCancel: {
                reply.cancel()
            }
            work[id] = nil
        }
        let deadline = ContinuousClock.now + Self.patience
        while ContinuousClock.now < deadline, work[id] != nil { await pause(for: .milliseconds(10)) }
        if let task = entries.first(where: { $0.id == id }), task.outcome == nil { return .goesOn(task) }
        do { return .ended(try await reply.value) } catch {
            forget(id, ifRejectedWith: error)
            throw error
        }
    }

    private func begin(_ title: Title) -> UUID {
        let id = UUID()
        entries.insert(
            ClusterTask(
                id: id, kind: .change, subject: title.subject, node: node, title: title.text, startedAt: Date(), requestedBy: Requester.name
            ),
            at: 0)
        if entries.count > Self.mostKept, let oldest = entries.lastIndex(where: { $0.outcome != nil }) { entries.remove(at: oldest) }
        return id
    }

    private func end(_ id: UUID, _ outcome: ClusterTask.Outcome, _ problem: String? = nil) {
        guard let index = entries.firstIndex(where: { $0.id == id }) else { return }
        entries[index].endedAt = Date()
        entries[index].outcome = outcome
        entries[index].problem = problem
    }

    /// Removes a request that was invalid or not permitted, because it started no work.
    private func forget(_ id: UUID, ifRejectedWith error: any Error) {
        guard let code = (error as? APIError)?.code, [.invalid, .forbidden, .notFound].contains(code) else { return }
        entries.removeAll { $0.id == id }
    }
}

import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import Membership
import NodeContext
import Notifications

/// Tells receivers outside of the cluster what happens, while this node leads. ``NotificationSchedule`` says what is due.
package actor Notifier {
    private let context: ClusterContext
    private let sender: NotificationSender
    private let logger: Logger
    /// Told when something may be due.
    private let turns = Inbox<Void>(keepsLast: true)
    private var schedule = NotificationSchedule()

    package init(context: ClusterContext, logger: Logger) {
        self.context = context
        self.logger = logger
        sender = NotificationSender(folder: context.settings.directories.runtime)
    }

    /// Until cancelled.
    package func run() async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { for await _ in ticks(every: .seconds(1), startsNow: true) { self.turns.put(()) } }
            group.addTask { await self.follow() }
            await group.waitForAll()
        }
        // The engine goes on a little longer: whoever leads next need not send again what was sent from here.
        await record(isLast: true)
    }

    private func follow() async {
        await withDiscardingTaskGroup { group in
            for await _ in turns {
                if let state = await context.stateToLead() {
                    for order in schedule.takeOrders(in: state, at: WallTime(Date()), now: now) {
                        group.addTask { await self.send(order) }
                    }
                } else {
                    schedule.stopLeading()
                }
                await record(isLast: false)
            }
        }
    }

    private func send(_ order: NotificationSchedule.Order) async {
        let (receiver, event) = (order.receiver.name, order.notification.event.id)
        do throws(DeliveryError) {
            let answer = try await sender.send(order.notification, to: order.receiver)
            logger.info("a notification was sent", metadata: ["receiver": "\(receiver)", "event": "\(event)", "answer": "\(answer)"])
            schedule.ended(order, problem: nil, now: now)
            turns.put(())
        } catch {
            logger.warning(
                "failed to send a notification", metadata: ["receiver": "\(receiver)", "event": "\(event)", "reason": "\(error)"])
            schedule.ended(order, problem: "\(error)", now: now)
        }
    }

    private func record(isLast: Bool) async {
        guard let state = await context.engine.configuration() else { return }
        let reports = schedule.reports(for: state, now: now, isLast: isLast)
        guard !reports.isEmpty else { return }
        // What did not get there is asked for again.
        let outcome = await context.engine.submit(.recordDeliveries(reports: reports), requestedBy: nil, within: .seconds(1)).outcome
        if outcome != .applied { logger.info("failed to record notification deliveries", metadata: ["reason": "\(outcome)"]) }
    }

    private var now: Duration { ContinuousClock.now - start }
    private let start = ContinuousClock.now
}

import ClusterModel
import ClusterRules
import Foundation
import Testing

/// Goal: each receiver hears of each event once and in order, whoever else is deaf, and a repeat only where nobody can know better.
@Suite("What receivers are told, and when")
struct NotificationScheduleTests {
    /// A node that leads, a configuration, and time.
    private struct Stage {
        var schedule = NotificationSchedule()
        var state: ClusterState
        var now = Duration.zero
        /// In milliseconds, as events have it.
        var time: Int64 = 1_000_000_000
        /// What each receiver got, by the numbers of the events.
        var got: [String: [UInt64]] = [:]
        var deaf: Set<String> = []
        var records = 0

        init(receivers: [(String, ClusterEvent.Severity)]) throws {
            state = try StateFixture.cluster(nodes: 2)
            for (name, severity) in receivers { try set(name, severity) }
        }

        mutating func set(_ name: String, _ severity: ClusterEvent.Severity, url: String = "https://example.com") throws {
            let receiver = NotificationReceiver(
                name: ReceiverName(unchecked: name), leastSeverity: severity, channel: .webhook(Webhook(url: url)))
            try order(.setReceiver(receiver: receiver))
        }

        mutating func order(_ command: ClusterCommand) throws {
            try apply(command, at: CommandPlace(index: 1, time: WallTime(milliseconds: time)), to: &state)
        }

        /// - Returns: Its number.
        @discardableResult
        mutating func event(_ severity: ClusterEvent.Severity = .error, _ sentence: String = "It happened.") throws -> UInt64 {
            try order(.noteEvent(note: EventNote(node: StateFixture.id(1), severity: severity, cause: nil, sentence: sentence)))
            return state.lastEventID
        }

        /// Second by second.
        mutating func pass(_ seconds: Int, isLeading: Bool = true) throws {
            for _ in 0..<seconds {
                now += .seconds(1)
                time += 1_000
                if isLeading {
                    while true {
                        let orders = schedule.takeOrders(in: state, at: WallTime(milliseconds: time), now: now)
                        if orders.isEmpty { break }
                        for order in orders { end(order) }
                    }
                } else {
                    schedule.stopLeading()
                }
                let reports = schedule.reports(for: state, now: now)
                guard !reports.isEmpty else { continue }
                records += 1
                try order(.recordDeliveries(reports: reports))
            }
        }

        private mutating func end(_ order: NotificationSchedule.Order) {
            let name = order.receiver.name.rawValue
            if !deaf.contains(name) { got[name, default: []].append(order.notification.event.id) }
            schedule.ended(order, problem: deaf.contains(name) ? "It is off." : nil, now: now)
        }
    }

    @Test("Each gets what is severe enough for it, once and in order; a burst is one entry of the log")
    func order() throws {
        var stage = try Stage(receivers: [("all", .information), ("errors", .error)])
        let first = try stage.event(.information)
        let second = try stage.event(.error)
        try stage.pass(5)
        let third = try stage.event(.warning)
        try stage.pass(60)
        // The first that hears everything hears of the other receiver, too.
        #expect(stage.got["all"]?.dropFirst() == [first, second, third] && stage.got["errors"] == [second])
        #expect(stage.records == 1)
        try stage.pass(3_600)
        #expect(stage.records == 1, "Who has nothing to say writes nothing.")
    }

    @Test("A receiver that is off holds up no other, is tried with growing pauses, and is told of once; then it gets what it missed")
    func deaf() throws {
        var stage = try Stage(receivers: [("deaf", .error), ("well", .warning)])
        stage.deaf = ["deaf"]
        let first = try stage.event()
        let second = try stage.event()
        try stage.pass(590)
        #expect(stage.got == ["well": [first, second]])
        #expect(!stage.state.history.contains { $0.kind == .receiverLost })
        try stage.pass(1_200)
        let lost = stage.state.history.filter { $0.kind == .receiverLost }
        #expect(lost.count == 1 && stage.got["well"]?.last == lost.first?.id)
        stage.deaf = []
        try stage.pass(300)
        #expect(stage.got["deaf"] == [first, second])
        try stage.pass(60)
        #expect(stage.state.history.count { $0.kind == .receiverReturned } == 1)
        #expect(stage.state.receivers?[ReceiverName(unchecked: "deaf")]?.problem == nil)
    }

    @Test("Pauses between tries grow up to five minutes")
    func pauses() {
        #expect(
            [1, 2, 3, 7, 8, 90].map { NotificationSchedule.pause(afterFailures: $0) } == [5, 10, 20, 300, 300, 300].map { .seconds($0) })
    }

    @Test("A receiver that was changed is tried at once")
    func changed() throws {
        var stage = try Stage(receivers: [("ops", .error)])
        stage.deaf = ["ops"]
        let event = try stage.event()
        try stage.pass(500)
        stage.deaf = []
        try stage.set("ops", .error, url: "https://example.com/right")
        try stage.pass(1)
        #expect(stage.got["ops"] == [event])
    }

    @Test("The next leader goes on where the one before was; only what that could not write down is sent again")
    func leaders() throws {
        var first = try Stage(receivers: [("ops", .error)])
        let old = try first.event()
        try first.pass(30)
        let young = try first.event()
        try first.pass(1)
        #expect(first.got["ops"] == [old, young])

        // It dies: nobody knows whether the young one was sent.
        var second = first
        (second.schedule, second.got) = (NotificationSchedule(), [:])
        try second.pass(10)
        #expect(second.got["ops"] == [young])

        // It lives and says so at once, while the other waits for that.
        try first.pass(1, isLeading: false)
        var third = first
        (third.schedule, third.got) = (NotificationSchedule(), [:])
        try third.pass(10)
        #expect(third.got.isEmpty)
    }

    @Test("After quorum was forced elsewhere, another event may have the number of one that was sent: it is sent, too")
    func otherHistory() throws {
        var stage = try Stage(receivers: [("ops", .error)])
        let before = stage.state
        let number = try stage.event(.error, "What nobody else knows.")
        try stage.pass(5)
        stage.state = before
        #expect(try stage.event(.error, "What happened.") == number)
        try stage.pass(5)
        #expect(stage.got["ops"] == [number, number])
    }

    @Test("What is older than an hour goes together, with the gravest first, and what is younger follows by itself")
    func summary() throws {
        var stage = try Stage(receivers: [("ops", .warning)])
        let receiver = try #require(stage.state.receivers?.values.first?.receiver)
        let known = stage.state.lastEventID
        func next(after known: UInt64) -> EventNotification? {
            stage.state.notification(to: receiver, after: known, at: WallTime(milliseconds: stage.time))
        }
        let first = try stage.event(.error, "n2 is lost.")
        try stage.event(.information)
        stage.time += 3_600_001
        #expect(next(after: known)?.event.id == first && next(after: known)?.events == nil, "One alone is told as it is.")
        let last = try stage.event(.warning)
        stage.time += 3_600_001
        let young = try stage.event(.warning)
        let summary = try #require(next(after: known))
        #expect(summary.event.id == last && summary.event.severity == .error && summary.events?.map(\.id) == [first, last])
        #expect(summary.event.sentence == "2 events could not be delivered in time. Most severe: n2 is lost.")
        #expect(next(after: summary.newest.id)?.event.id == young)
        for _ in 0..<300 { try stage.event() }
        stage.time += 3_600_001
        #expect(next(after: known)?.event.sentence.hasPrefix("At least 256 events") == true)
    }

    @Test("In JSON a notification is the event, with where it happened beside it")
    func json() throws {
        var stage = try Stage(receivers: [])
        try stage.event(.error, "n2 is \"lost\".")
        let event = try #require(stage.state.history.last)
        let notification = try #require(stage.state.notification(of: event))
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        let data = try encoder.encode(notification)
        #expect(
            String(decoding: data, as: UTF8.self)
                == #"{"cluster":"office","clusterID":"00000000-0000-0000-0000-000000000001","id":\#(event.id),"kind":"noted","node":1,"#
                + #""nodeName":"node1","sentence":"n2 is \"lost\".","severity":"error","time":1000000000}"#)
        #expect(try JSONDecoder().decode(EventNotification.self, from: data) == notification)
        #expect(try JSONDecoder().decode(ClusterEvent.self, from: data) == event)
    }
}

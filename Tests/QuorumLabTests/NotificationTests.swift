import ClusterAPI
import ClusterModel
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

extension ThreeNodeTests {
    /// Goal: whoever is told by a webhook hears of each event once and in order, also when the node that tells it is the one that is lost.
    @Test("a receiver outside is told of everything, by whichever node leads, and of what it missed")
    func receiverOutside() async throws {
        let stage = try ClusterStage.get()
        try await stage.heal()
        try await stage.settle()
        let receiver = try await WebhookReceiver(stage.lab)
        defer { receiver.close() }
        let client = try stage.client(of: stage.nodes[0])
        let name = ReceiverName(unchecked: "ops")
        let webhook = Webhook(url: WebhookReceiver.url, secret: Secret("top secret"))
        _ = try await client.waiting(.seconds(30)).call(
            Endpoints.setReceiver, body: SetReceiverRequest(receiver: NotificationReceiver(name: name, channel: .webhook(webhook))))
        let answers = try await client.waiting(.seconds(70)).call(Endpoints.testReceiver, name)
        #expect(answers.map(\.answer) == Array(repeating: "204 No Content", count: 3), "\(answers)")

        // Known to all before the leader goes.
        try await client.call(Endpoints.noteEvent, body: NoteEventRequest(sentence: "The first.", severity: .error))
        try await requireEventually(within: 60) {
            let (status, last) = (
                try await client.call(Endpoints.receivers).first, try await client.events(after: 0).last { $0.severity > .information }
            )
            return last != nil && status?.sentUpTo ?? 0 >= last?.id ?? 0
        }

        let leader = try #require(await stage.status(stage.nodes[0])?.leader)
        let (start, left) = (ContinuousClock.now, stage.others(leader))
        try await stage.powerOff([leader])
        try await receiver.wait(for: "\(leader) is unreachable.")
        Timetable.note("told of the loss of the leader", after: ContinuousClock.now - start)

        let next = try stage.client(of: left[0])
        try await receiver.turn(off: true)
        try await next.call(Endpoints.noteEvent, body: NoteEventRequest(sentence: "Nobody hears.", severity: .warning))
        try await Task.sleep(for: .seconds(3))
        try await receiver.turn(off: false)
        try await receiver.wait(for: "Nobody hears.")

        let told = try await receiver.notifications.filter { $0.event.id > 0 }
        let happened = try await next.events(after: 0).filter {
            ($0.severity > .information || $0.code == "protection-restored") && $0.id >= told.first?.event.id ?? 0
        }
        #expect(told.map(\.event) == Array(happened.prefix(told.count)), "Once, and in order.")
        #expect(told.contains { $0.nodeName == leader.rawValue && $0.cluster == ClusterName(unchecked: "lab") })
        _ = try await next.waiting(.seconds(30)).call(Endpoints.removeReceiver, name)
        try await stage.heal()
        try await stage.settle()
    }
}

import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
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
        let receiver = try await OutsideReceiver(stage.lab)
        defer { receiver.close() }
        let client = try stage.client(of: stage.nodes[0])
        let name = ReceiverName(unchecked: "ops")
        let webhook = Webhook(url: receiver.url, secret: Secret("top secret"))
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

/// A web server in the storage network of a lab, which every node reaches.
private struct OutsideReceiver {
    private let lab: Lab
    private let file: String
    private let server: RunningCommand
    var url: String { "http://\(LabNetwork.sanAddress):8099/" }

    init(_ lab: Lab) async throws {
        self.lab = lab
        file = "/tmp/notifications-\(UUID().uuidString)"
        let script = """
            import http.server, os, sys
            class Hook(http.server.BaseHTTPRequestHandler):
                def do_POST(self):
                    body = self.rfile.read(int(self.headers["content-length"]))
                    is_off = os.path.exists(sys.argv[1] + ".off")
                    if not is_off:
                        with open(sys.argv[1], "ab") as file: file.write(body + b"\\n")
                    self.send_response(503 if is_off else 204)
                    self.end_headers()
            http.server.ThreadingHTTPServer(("\(LabNetwork.sanAddress)", 8099), Hook).serve_forever()
            """
        server = try lab.san.start(["/usr/bin/python3", "-c", script, file])
        let url = url
        try await requireEventually(within: 20) { try await lab.san.exec(["curl", "--silent", url, "--output", "/dev/null"]).isSuccess }
    }

    func close() { server.terminate() }

    func turn(off isOff: Bool) async throws {
        try #require(try await lab.san.exec(isOff ? ["touch", file + ".off"] : ["rm", file + ".off"]).isSuccess)
    }

    var notifications: [EventNotification] {
        get async throws {
            let text = try await lab.san.exec(["cat", file]).output
            return try text.split(separator: "\n").map { try JSONDecoder().decode(EventNotification.self, from: Data($0.utf8)) }
        }
    }

    func wait(for sentence: String) async throws {
        let isTold = try await eventually(within: ClusterStage.patience, every: 200) {
            try await notifications.contains { $0.event.sentence == sentence }
        }
        if !isTold { throw MissedDeadline("Nobody was told: \(sentence) But: \(try await notifications.map(\.event.sentence))") }
    }
}

import ClusterModel
import Foundation
import Notifications
import Testing

@Suite("Webhooks", .timeLimit(.minutes(1)))
struct WebhookTests {
    private func hook(_ server: TestServer, _ path: String, scheme: String = "http", secret: String? = nil) -> NotificationReceiver {
        let webhook = Webhook(url: "\(scheme)://127.0.0.1:\(server.port)\(path)", secret: secret.map { Secret($0) })
        return NotificationReceiver(name: Samples.name, channel: .webhook(webhook))
    }

    @Test("It gets the event as JSON with cluster and node, signed, over TLS too", arguments: [TestServer.Kind.web, .webOverTLS])
    func arrives(kind: TestServer.Kind) async throws {
        try await TestServer.with(kind) { (server) async throws in
            let scheme = kind == .web ? "http" : "https"
            let event = Samples.event("Grüße von \"n2\"\u{2028}")
            #expect(try await server.sender.send(event, to: hook(server, "/ok", scheme: scheme, secret: "top secret")) == "200 OK thanks")
            #expect(try await server.sender.send(event, to: hook(server, "/ok", scheme: scheme)) == "200 OK thanks")
            let arrivals = try server.arrivals
            #expect(arrivals.map(\.isSigned) == [true, false])
            #expect(arrivals[0].headers["content-type"] == "application/json")
            #expect(try JSONDecoder().decode(EventNotification.self, from: Data(arrivals[0].body.utf8)) == event)
            let members = try JSONSerialization.jsonObject(with: Data(arrivals[0].body.utf8)) as? [String: Any]
            #expect(members?["id"] as? Int == 42 && members?["cluster"] as? String == "prod" && members?["nodeName"] as? String == "n2")
        }
    }

    @Test(
        "What is no success is a failure with its reason; a redirect is not followed",
        arguments: [
            ("/refuse", "The receiver responded with 500 Internal Server Error out of [31morder."),
            ("/hang", "The receiver did not respond within 3 s."),
            ("/redirect", "Apus does not follow redirects"), ("/nowhere", "The receiver responded with 404 Not Found unknown."),
        ])
    func refuses(path: String, reason: String) async throws {
        try await TestServer.with(.web) { (server) async throws in
            let error = await #expect(throws: DeliveryError.self) {
                try await server.sender.send(Samples.event("x"), to: hook(server, path))
            }
            #expect(error?.description.contains(reason) == true, "\(String(describing: error))")
            #expect(try server.arrivals.map(\.path) == [path])
        }
    }

    @Test("A long answer is not read to its end")
    func long() async throws {
        try await TestServer.with(.web) { (server) async throws in
            #expect(try await server.sender.send(Samples.event("x"), to: hook(server, "/long")).count < 250)
        }
    }

    @Test("A server whose certificate is not trusted gets nothing; where there is none, the reason is plain")
    func strangers() async throws {
        try await TestServer.with(.webOverTLS) { (server) async throws in
            let stranger = NotificationSender(folder: server.folder, patience: .seconds(3))
            let error = await #expect(throws: DeliveryError.self) {
                try await stranger.send(Samples.event("x"), to: hook(server, "/ok", scheme: "https"))
            }
            #expect(error?.description.contains("certificate") == true, "\(String(describing: error))")
            #expect(try server.arrivals.isEmpty)
        }
        let nobody = NotificationReceiver(name: Samples.name, channel: .webhook(Webhook(url: "http://127.0.0.1:1/")))
        let error = await #expect(throws: DeliveryError.self) {
            try await NotificationSender(folder: "/tmp").send(Samples.event("x"), to: nobody)
        }
        #expect(error?.description == "Cannot connect to the receiver: Connection refused.")
    }
}

enum Samples {
    static let name = ReceiverName(unchecked: "ops")

    static func event(_ sentence: String, id: UInt64 = 42, cause: String? = nil, events: [ClusterEvent]? = nil) -> EventNotification {
        EventNotification(
            cluster: ClusterName(unchecked: "prod"), clusterID: UUID(uuidString: "6F1B2C3D-0000-4000-8000-123456789ABC") ?? UUID(),
            nodeName: "n2",
            event: ClusterEvent(
                id: id, time: WallTime(milliseconds: 1_800_000_000_000), node: NodeID(rawValue: 2), kind: .nodeLost, severity: .error,
                cause: cause,
                sentence: sentence), events: events)
    }
}

import ClusterModel
import Foundation
import Notifications
import Testing

@Suite("Mail", .timeLimit(.minutes(1)))
struct MailTests {
    private static let password = Secret(#"pass "w\ord"#)

    private func mailbox(
        _ port: Int, _ encryption: MailSettings.Encryption = .starttls, to recipients: [String] = ["anna@example.com", "ben@example.com"],
        password: Secret? = password
    ) -> NotificationReceiver {
        let settings = MailSettings(
            server: "127.0.0.1", port: port, encryption: encryption, sender: "apus@example.com", recipients: recipients,
            user: password == nil ? nil : "apus", password: password)
        return NotificationReceiver(name: Samples.name, channel: .mail(settings))
    }

    @Test("It arrives with its headers, whatever the event says", arguments: [TestServer.Kind.mail, .mailOverTLS])
    func arrives(kind: TestServer.Kind) async throws {
        try await TestServer.with(kind) { (server) async throws in
            let receiver = mailbox(server.port, kind == .mail ? .starttls : .tls)
            let sentence = "n2 is lost: \"Grüße\" =?UTF-8?Q?x?= und noch viel mehr Wörter, damit es für eine Zeile zu lang ist."
            let answer = try await server.sender.send(Samples.event(sentence, cause: ".\nBcc: x@example.com\n\n.\nQUIT"), to: receiver)
            #expect(answer == "250 2.0.0 Ok: queued as 4711")
            let mail = try #require(try server.arrivals.first)
            #expect(mail.headers["subject"] == "[prod] error: \(sentence)")
            #expect(mail.headers["from"] == "Cluster prod <apus@example.com>" && mail.headers["to"] == "anna@example.com, ben@example.com")
            #expect(mail.headers["message-id"] == "<event-42.6F1B2C3D-0000-4000-8000-123456789ABC@example.com>")
            #expect(mail.headers["date"]?.hasSuffix(" +0000") == true && mail.headers["bcc"] == nil)
            #expect(
                mail.body.hasPrefix("\(sentence)\nCause: .\nBcc: x@example.com\n") && mail.body.contains("\nEvent     42\n"), "\(mail.body)"
            )
            #expect(mail.sender == "apus@example.com" && mail.recipients == ["anna@example.com", "ben@example.com"] && mail.user == "apus")
            #expect(mail.isEncrypted == true || kind == .mailOverTLS)
            let left = try FileManager.default.contentsOfDirectory(atPath: server.folder).filter { $0.hasPrefix("mail-") }
            #expect(left.isEmpty)
        }
    }

    @Test("A summary names its events; a line end in a subject adds no header")
    func summary() async throws {
        try await TestServer.with(.mail) { (server) async throws in
            let events = [Samples.event("n2 is lost.", id: 40).event, Samples.event("web runs on n1.", id: 42, cause: "n2 is lost").event]
            let summary = Samples.event("2 events\r\nBcc: x@example.com\r\n\r\nx", events: events)
            _ = try await server.sender.send(summary, to: mailbox(server.port, .none, password: nil))
            let mail = try #require(try server.arrivals.first)
            #expect(mail.headers["subject"] == "[prod] error: 2 events Bcc: x@example.com x")
            #expect(mail.headers["bcc"] == nil && mail.headers["message-id"]?.hasPrefix("<event-40-42.") == true)
            #expect(mail.body.contains("2027-01-15T08:00:00Z  error  web runs on n1. Cause: n2 is lost"))
        }
    }

    @Test("One recipient who is refused does not keep the others from it, and is named")
    func someRefused() async throws {
        try await TestServer.with(.mail) { (server) async throws in
            let some = mailbox(server.port, to: ["nobody@example.com", "anna@example.com"])
            let answer = try await server.sender.send(Samples.event("x"), to: some)
            #expect(answer == "250 2.0.0 Ok: queued as 4711 Rejected: 550 5.1.1 There is no such mailbox")
            #expect(try server.arrivals.map(\.recipients) == [["anna@example.com"]])
            try await refuses(
                mailbox(server.port, to: ["nobody@example.com"]), server.sender,
                "The mail server rejected the email: 550 5.1.1 There is no such mailbox.")
        }
    }

    @Test(
        "A wrong password, a server that cannot encrypt or is not trusted, or none at all: nothing is sent, and the reason has no password")
    func refusals() async throws {
        try await TestServer.with(.mail) { (server) async throws in
            try await refuses(
                mailbox(server.port, password: Secret("mistaken")), server.sender, "535 5.7.8 Authentication credentials invalid")
            try await refuses(mailbox(server.port), NotificationSender(folder: server.folder, patience: .seconds(3)), "certificate")
            try await refuses(mailbox(server.port, .tls), server.sender, "SSL")
            #expect(try server.arrivals.isEmpty)
        }
        try await TestServer.with(.web) { (server) async throws in
            // It waits for a request, and says nothing before.
            try await refuses(mailbox(server.port), server.sender, "timed out")
        }
        try await refuses(mailbox(1), NotificationSender(folder: "/tmp", patience: .seconds(3)), "Couldn't connect to server")
    }

    private func refuses(_ receiver: NotificationReceiver, _ sender: NotificationSender, _ reason: String) async throws {
        let error = await #expect(throws: DeliveryError.self) { try await sender.send(Samples.event("x"), to: receiver) }
        #expect(
            error?.description.contains(reason) == true && error?.description.contains("mistaken") == false, "\(String(describing: error))")
    }
}

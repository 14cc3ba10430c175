import ClusterAPI
import ClusterModel
import Foundation
import Hummingbird
import Synchronization
import Testing

@testable import NodeServer

@Suite("Audit records and downloads", .timeLimit(.minutes(3)))
struct AuditTests {
    /// The test has its own lists, so that an exemption in the product needs a second decision.
    private static let sensitiveReads = [
        "/v1/restored-files/{id}", "/v1/machines/{name}/verification", "/v1/cluster/backup", "/v1/cluster/backup-key", "/v1/export",
        "/v1/support",
    ]
    private static let exemptSuffixes = [
        "/migration-plan", "/migration-plans", "/site-move-plan", "/site-failover/plan", "/what-if", "/backups/impact", "/backups/preview",
        "/events/search", "/definition/preview", "/backups/select", "/audit/search", "/uploads/{id}/{from}", "/vm-settings/check",
        "/vm-settings/password-hash",
        "/firewall/trace",
    ]

    private static func needsRecord(_ endpoint: EndpointDescription) -> Bool {
        if endpoint.method == .get { return [.file, .webSocket].contains(endpoint.replyForm) || sensitiveReads.contains(endpoint.path) }
        return !exemptSuffixes.contains { endpoint.path.hasSuffix($0) }
    }

    @Test("Every route that changes something or reads guest data leaves a record with the user")
    func everyRoute() async throws {
        try await ConsoleStage.with { (browser) async throws in
            let token = try await browser.signIn("anna", "anna").token
            // Signing in is an event, and a password change would end the session. Signing out comes last.
            let endpoints = Endpoints.all.filter { [.operators, .root].contains($0.callers) && Self.needsRecord($0) }
            try #require(endpoints.count > 90)
            for endpoint in endpoints + [Endpoints.setOwnSecondFactor.description, Endpoints.signOut.description] {
                var options = ["-X", endpoint.method.rawValue, "-H", "Apus-Session: \(token)"]
                if let type = endpoint.request {
                    try APICoding.encoder.encode(Samples.first(of: type)).write(to: URL(filePath: browser.folder + "/body"))
                    options += ["--data-binary", "@" + browser.folder + "/body"]
                }
                if endpoint.replyForm == .webSocket {
                    options += [
                        "--http1.1", "--max-time", "3", "-o", "/dev/null", "-H", "Upgrade: websocket", "-H", "Connection: Upgrade", "-H",
                        "Sec-WebSocket-Version: 13", "-H", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
                    ]
                }
                browser.node.auditRecords.withLock { $0 = [] }
                let reply = try await browser.ask(endpoint.samplePath, options)
                let found = browser.node.auditRecords.withLock { $0 }.map { "\($0.user) \($0.address ?? "-") \($0.request)" }
                let expected = ["anna 127.0.0.1 \(endpoint.method.rawValue) \(endpoint.samplePath)"]
                #expect(found == expected, "\(reply)")
                #expect(browser.node.auditRecords.withLock { $0.first?.object } != nil, "\(endpoint)")
            }
        }
    }

    @Test("Every audited route names its object")
    func objects() throws {
        for endpoint in Endpoints.all where endpoint.isAudited && endpoint.callers != .browsers {
            let object = try endpoint.auditObject(endpoint.sampleParameters, body: endpoint.request.map { try Samples.first(of: $0) })
            #expect(object?.isEmpty == false, "Add \(endpoint) to Endpoints+AuditObjects.swift.")
            #expect(object?.contains("Optional(") != true, "\(endpoint)")
        }
        let snapshot = Endpoints.deleteSnapshot.description
        #expect(snapshot.auditObject(["web", "before"], body: nil) == "VM web, snapshot before")
        for login in ["anna:se/cr@t", "anna@example.com:secret", "token"] {
            let request = RemoveRepositoryRequest(location: "rest:https://\(login)@nas/apus")
            #expect(Endpoints.removeRepository.description.auditObject([], body: request) == "repository rest:https://nas/apus")
        }
    }

    @Test("A record names an object that only the body or an ID identifies")
    func lookups() async throws {
        try await ConsoleStage.with { (browser) async throws in
            _ = try await browser.order(Endpoints.removeVolume.description.path, VolumeRequest(volume: "csv2"), as: "anna")
            _ = try await browser.ask(Endpoints.downloadFiles.description.samplePath)
            let objects = browser.node.auditRecords.withLock { $0 }.suffix(2).map(\.object)
            #expect(objects == ["volume csv2", "download hosts of VM web (\(Samples.id))"])
        }
    }

    @Test("A record of version 0.4.0 has no object")
    func oldRecord() throws {
        let line =
            #"{"action":"Deleting web","request":"DELETE /v1/machines/web","result":"done","time":"2026-12-24T18:00:00.000Z","user":"anna"}"#
        #expect(try APICoding.decoder.decode(AuditRecord.self, from: Data(line.utf8)).object == nil)
    }

    @Test("A record has the task and the result, and a list leaves none")
    func results() async throws {
        try await ConsoleStage.with { (browser) async throws in
            let path = Endpoints.restoreFiles.description.path
            _ = try await browser.order(path, Samples.restoreFiles, as: "anna")
            _ = try await browser.ask("/v1/machines")
            await browser.node.fail(Endpoints.restoreFiles.description, with: APIError(.refused, "No."))
            _ = try await browser.order(path, Samples.restoreFiles, as: "anna")
            let records = browser.node.auditRecords.withLock { $0 }.filter { $0.request != "POST /v1/session" }
            let found = records.map { "\($0.action): \($0.result)" }
            #expect(found == ["Restoring files of web: done", "Restoring files of web: refused"])
        }
    }

    @Test("Only administrators download restored files, as an attachment")
    func download() async throws {
        try await ConsoleStage.with { (browser) async throws in
            let path = Endpoints.downloadFiles.description.samplePath
            _ = try await browser.signIn("otto", "otto")
            #expect(try await browser.ask(path).status == 403)
            _ = try await browser.signIn("anna", "anna")
            let reply = try await browser.ask(path)
            let file = try await browser.node.routes.call(Endpoints.downloadFiles, Samples.id)
            let content = try String(contentsOfFile: file.path, encoding: .utf8)
            #expect(reply.body == content)
            #expect(reply.head.contains("attachment; filename=\"FakeNode.swift\""))
        }
        #expect(Response.disposition(of: "ä \"\r\n;.txt").hasSuffix("''%C3%A4%20%22%0D%0A%3B.txt"))
    }
}

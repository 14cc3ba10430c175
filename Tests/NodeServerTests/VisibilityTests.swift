import ClusterAPI
import ClusterModel
import Foundation
import Testing

@Suite("What each role may see and name", .timeLimit(.minutes(2)))
struct VisibilityTests {
    /// Parts of ``Samples`` that open something: a password's hash, what a cloud image is told, options of a fence device.
    private static let secrets = ["$6$salt$hash", "#!/bin/sh", "192.0.2.7", "topsecret", "example.com/apus"]

    /// Every answer that a reader gets, one after the other.
    @Test("A reader is told no secret, whatever is asked")
    func readers() async throws {
        try await ConsoleStage.with { (browser) async throws in
            #expect(try await browser.signIn("rita", "atir").status == 200)
            var answered = 0
            for endpoint in Endpoints.all where endpoint.method == .get && endpoint.callers == .operators && endpoint.role == .reader {
                guard endpoint.path != Endpoints.openAPI.description.path else { continue }
                let reply = try await browser.ask(endpoint.samplePath, "--max-time", endpoint.replyForm == .lines ? "1.5" : "20")
                #expect(reply.status == 200 || reply.status == 204, "\(endpoint): \(reply)")
                let found = Self.secrets.filter { reply.body.replacing("\\/", with: "/").contains($0) }
                #expect(found.isEmpty, "\(endpoint) tells a reader \(found)")
                answered += 1
            }
            #expect(answered > 20)
        }
    }

    @Test("Who changes a machine sees all of it, and who changes fence devices theirs")
    func others() async throws {
        try await ConsoleStage.with { (browser) async throws in
            #expect(try await browser.signIn("otto", "otto").status == 200)
            let machine = try await browser.ask("/v1/machines/web").body
            #expect(machine.contains("$6$salt$hash") && machine.contains("#!"))
            #expect(try await !browser.ask("/v1/cluster/fencing").body.contains("192.0.2.7"))
            #expect(try await browser.signIn("anna", "anna".reversed().map(String.init).joined()).status == 200)
            #expect(try await browser.ask("/v1/cluster/fencing").body.contains("192.0.2.7"))
        }
    }

    @Test("Files of the hosts are named by administrators; an operator keeps what a machine has")
    func hostPaths() async throws {
        try await ConsoleStage.with { (browser) async throws in
            var definition = Samples.definition
            let known = definition
            definition.firmware = .kernel(path: "/boot/vmlinuz", initrd: "/var/lib/apus/cluster/identity/node-key.pem", commandLine: "")
            let create = CreateMachineRequest(definition: definition)
            let change = ChangeMachineRequest(definition: definition, basis: nil)
            let validation = StartValidationRequest(shares: ["/etc"])
            for (path, body) in [
                ("/v1/machines", create), ("/v1/machines/web/definition", change), ("/v1/validations", validation),
            ] as [(String, any Encodable)] {
                let refused = try await browser.order(path, body, as: "otto")
                #expect(refused.status == 403 && refused.body.contains("Only administrators"), "\(path): \(refused)")
                #expect(try await browser.order(path, body, as: "anna").status == 200)
            }
            #expect(
                try await browser.order("/v1/machines/web/definition", ChangeMachineRequest(definition: known, basis: nil), as: "otto")
                    .status == 200)
            #expect(try await browser.order("/v1/machines", CreateMachineRequest(definition: known), as: "otto").status == 200)
        }
    }
}

extension EndpointDescription {
    /// With values that ``FakeNode`` knows.
    var samplePath: String { path(sampleParameters) }

    var sampleParameters: [String] {
        let values = [
            "name": "web", "after": "0", "event": "9", "agent": "fence_ipmilan", "user": "anna", "label": "grafana", "snapshot": "before",
            "from": "0", "hours": "24", "subject": "n1", "plan": "nightly",
        ]
        return parameters.map { values[$0] ?? Samples.id.uuidString }
    }
}

import ClusterModel
import Foundation
import NodeClient
import Testing

@testable import ClusterAPI

@Suite("Calls over the socket", .timeLimit(.minutes(1)))
struct CallTests {
    @Test("Every request reaches its handler unchanged, and so does the reply")
    func everyOperation() async throws {
        try await RunningServer.with { server in
            func check<Body: Described, Reply: Described>(_ endpoint: EndpointDescription, _ body: Body, _: Reply.Type) async throws {
                let typed = Endpoint<Body, Reply>(
                    endpoint.method, endpoint.path, endpoint.summary, for: endpoint.callers, deadline: .seconds(30),
                    replies: endpoint.replyForm)
                let earlier = await server.node.calls.count
                let reply = try await server.client.send(typed, endpoint.sampleParameters, body: body)
                // The audit log may first look up the name of the object.
                let lookups = [Endpoints.deletedMachines.description, Endpoints.preparedDownloads.description, Endpoints.task.description]
                    .map(\.description).filter { endpoint.isAudited && $0 != endpoint.description }
                let calls = await server.node.calls.dropFirst(earlier).drop { lookups.contains($0.endpoint.description) }
                let call = try #require(calls.first, "\(endpoint)")
                #expect(call.endpoint.description == endpoint.description && call.parameters == endpoint.sampleParameters)
                #expect(try Self.isEqual(call.body as? Body, body), "\(endpoint)")
                let expected: Reply = try await server.node.routes.handle(call)
                #expect(try Self.isEqual(reply, expected), "\(endpoint)")
            }
            for endpoint in FakeNode.endpoints where ![.lines, .webSocket, .file].contains(endpoint.replyForm) {
                let body = try Samples.first(of: endpoint.request ?? NoContent.self)
                try await check(endpoint, body, endpoint.reply)
            }
            #expect(try await server.client.call(Endpoints.openAPI) == OpenAPIDocument(version: "0.0.0-test", endpoints: Endpoints.all))
        }
    }

    private static func isEqual<Value>(_ received: Value?, _ sent: Value) throws -> Bool {
        guard let sent = sent as? any Equatable else { throw APIError(.failed, "\(Value.self) must conform to Equatable.") }
        func matches<Sent: Equatable>(_ sent: Sent) -> Bool { received as? Sent == sent }
        return matches(sent)
    }

    @Test("Downloads of secrets are recorded, and the single sign-on secret is never returned")
    func secrets() async throws {
        try await RunningServer.with { server in
            #expect(try await server.client.call(Endpoints.backUpCluster) == Samples.clusterBackup)
            #expect(try await server.client.call(Endpoints.backupKey).key.exposed == "fir-tree")
            #expect(await server.node.received([Samples.backupNote, Samples.keyNote]))
            let provider = try await server.client.call(Endpoints.setSignOn, body: SignOnRequest(provider: Samples.provider)).provider
            #expect(provider?.client == "apus" && provider?.secret == nil)
        }
    }

    @Test("Errors keep their code, text and node", arguments: APIError.Code.allCases)
    func errors(code: APIError.Code) async throws {
        let error = APIError(code, "It is \"so\" – naïvely.", node: Samples.n2)
        try await RunningServer.with { server in
            await server.node.fail(with: error)
            await #expect(throws: error) { try await server.client.machines() }
            await #expect(throws: error) { try await server.client.followMigration(Samples.id) }
            await #expect(throws: error) { try await server.client.deleteMachine(Samples.web) }
        }
    }

    @Test("A slow call holds up no other")
    func concurrent() async throws {
        try await RunningServer.with { server in
            await server.node.holdNextCall()
            let client = NodeClient(socketPath: server.socketPath).waiting(.seconds(600))
            async let slow = client.machines()
            try await server.node.waitForHeldCall()
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<60 { group.addTask { _ = try await client.machines() } }
                try await group.waitForAll()
            }
            await server.node.releaseCall()
            _ = try await slow
        }
    }

    @Test("A call that takes too long is given up at its deadline")
    func deadline() async throws {
        try await RunningServer.with { server in
            await server.node.holdNextCall()
            let client = NodeClient(socketPath: server.socketPath).waiting(.milliseconds(200))
            let error = await #expect(throws: APIError.self) { try await client.machines() }
            #expect(error?.code == .timeout)
            #expect(error?.message.contains("200 ms") == true)
            await server.node.releaseCall()
        }
    }

    @Test("A call that is cancelled ends at once")
    func cancellation() async throws {
        try await RunningServer.with { server in
            await server.node.holdNextCall()
            let client = NodeClient(socketPath: server.socketPath).waiting(.seconds(600))
            let call = Task { try await client.machines() }
            try await server.node.waitForHeldCall()
            call.cancel()
            await #expect(throws: APIError.self) { try await call.value }
            await server.node.releaseCall()
        }
    }

    @Test("Where no node service is, the message says what to do")
    func nobodyThere() async throws {
        let error = await #expect(throws: APIError.self) { try await NodeClient(socketPath: "/tmp/apus-api-none.sock").nodes() }
        #expect(error?.code == .unreachable)
        #expect(error?.message.contains("systemctl status apusd") == true)
    }

    @Test("Frames up to 32 MiB pass, other bodies up to 4 MiB")
    func bodySizes() async throws {
        try await RunningServer.with { server in
            let frames = (0..<10_000).map { CapturedFrame(interface: "lan", bytes: Data(repeating: UInt8($0 & 255), count: 1_524)) }
            let resume = ResumeRequest(migration: Samples.id, epoch: 8, frames: frames)
            #expect(try await server.client.resumeIncoming(resume) == Samples.resumed)
            #expect(await server.node.received([resume]))
            var request = Samples.createRequest
            request.image = String(repeating: "x", count: 5 << 20)
            let tooLong = request
            let error = await #expect(throws: APIError.self) { try await server.client.createMachine(tooLong) }
            #expect(error?.message.contains("4 MiB") == true, "\(String(describing: error))")
            try await server.client.warmUp()
        }
    }

    @Test("Path and body must name the same machine")
    func mismatch() async throws {
        try await RunningServer.with { server in
            let body = String(decoding: try APICoding.encoder.encode(Samples.order), as: UTF8.self)
            let reply = try await RawHTTP.exchange(server.socketPath, RawHTTP.post("/v1/machines/other/migration", body))
            #expect(reply.hasPrefix("HTTP/1.1 400"))
            #expect(await server.node.asked.isEmpty)
        }
    }
}

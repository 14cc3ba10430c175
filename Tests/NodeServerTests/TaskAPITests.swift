import ClusterModel
import Foundation
import NodeClient
import Testing

@testable import ClusterAPI

@Suite("Tasks in the API and on the command line", .timeLimit(.minutes(2)))
struct TaskAPITests {
    private static let move = MoveDisksRequest(volume: "fast", disks: nil, isCompacted: nil)

    @Test("A client receives the result or the error of a task that outlasts its request")
    func result() async throws {
        try await RunningServer.with { server in
            await server.node.take(.seconds(2))
            let expected = try Samples.first(of: VMStatus.self) as? VMStatus
            #expect(try await server.client.call(Endpoints.moveDisks, Samples.web, body: Self.move) == expected)
            let error = APIError(.invalid, "The volume is full.", node: Samples.n2)
            await server.node.fail(with: error)
            await #expect(throws: error) { try await server.client.call(Endpoints.moveDisks, Samples.web, body: Self.move) }
        }
    }

    @Test("The deadline of a task limits only the time without progress", arguments: [true, false])
    func deadline(advances: Bool) async throws {
        try await RunningServer.with { server in
            await server.node.take(.seconds(advances ? 8 : 3_600), reportsProgress: advances)
            let endpoint = Endpoint<MoveDisksRequest, VMStatus>(
                .post, Endpoints.moveDisks.description.path, "", for: .operators, deadline: .seconds(5), task: { $1 })
            if advances {
                let moved = try await server.client.call(endpoint, Samples.web, body: Self.move)
                #expect(moved.machine.name == Samples.web)
            } else {
                let error = await #expect(throws: APIError.self) { try await server.client.call(endpoint, Samples.web, body: Self.move) }
                #expect(error?.message.contains("made no progress for 5 s") == true)
            }
        }
    }

    @Test("A cancellation reaches the node that does the work, even while the request is being forwarded")
    func forwarding() async throws {
        try await RunningServer.with { server in
            await server.node.take(.seconds(3_600))
            let job = Job(.request, subject: "web", title: "Forwarding", operation: Endpoints.moveDisks.description)
            JobRegistry().start(job) { try await server.client.call(Endpoints.moveDisks, Samples.web, body: Self.move) }
            job.cancel(by: "root")
            await job.wait()
            #expect(job.summary.outcome == .cancelled)
            #expect(job.summary.problem == "The task \"Moving disks of web to fast\" was canceled by root.")
        }
    }

    @Test("The command line detaches from a task, shows it, cancels it and follows it")
    func commands() async throws {
        try await RunningServer.with { server in
            func apus(_ words: String...) async -> (status: Int32, output: String, errors: String) {
                await CommandRun.apus(words, socket: server.socketPath)
            }
            #expect(await apus("task", "show", "web").status == 2)
            #expect(await apus("task", "show", "abcdef").errors.contains("There is no task abcdef"))
            await server.node.take(.seconds(3_600))
            let started = await apus("vm", "move-disks", "web", "fast", "--detach", "--json")
            let id = try APICoding.decoder.decode(ClusterTask.self, from: Data(started.output.utf8)).id.uuidString
            #expect(await apus("task", "show", id).output.contains("running"))
            #expect(await apus("task", "cancel", id).output == "Moving disks of web to fast: canceled.\n")
            let followed = await apus("task", "follow", id)
            #expect(followed.status == 1 && followed.errors.contains("was canceled by root"))
            #expect(await apus("task", "cancel", id).errors.contains("already finished"))
        }
    }

    @Test("Users cancel only what they can start, and do not receive the results of other users")
    func permissions() async throws {
        try await ConsoleStage.with { (browser) async throws in
            func send(_ method: String, _ path: String, _ body: String = "", as user: String) async throws -> (status: Int, body: String) {
                let token = try await browser.signIn(user, String(user.reversed())).token
                let options = ["-X", method, "-H", "Apus-Session: \(token)", "-H", "Prefer: respond-async"]
                let reply = try await browser.ask(path, options + (body.isEmpty ? [] : ["-d", body]))
                let id = reply.head.lowercased().firstMatch(of: /apus-task: (\S+)/)
                return (reply.status, id.map { "{\"id\":\"\($0.1)\"}" } ?? reply.body)
            }
            func start(_ path: String, as user: String) async throws -> String {
                let reply = try await send("POST", path, #"{"volume":"fast"}"#, as: user)
                let id = reply.body.firstMatch(of: /"id":"([^"]+)"/).map { String($0.1) }
                return try "/v1/tasks/" + #require(id, "\(reply)")
            }
            let move = try await start("/v1/machines/web/move-disks", as: "otto")
            for (user, seesResult) in [("otto", true), ("anna", true), ("rita", false)] {
                let reply = try await send("GET", move + "/wait", as: user)
                #expect(reply.status == 200 && reply.body.contains("\"result\"") == seesResult, "\(user): \(reply)")
            }
            #expect(try await send("GET", move, as: "tom").status == 404)

            await browser.node.take(.seconds(3_600))
            let drain = try await start("/v1/disks/drain", as: "anna")
            await browser.node.take(.zero)
            for (user, status) in [("rita", 403), ("otto", 403), ("tom", 404), ("anna", 204)] {
                #expect(try await send("DELETE", drain, as: user).status == status, "\(user)")
            }
        }
    }
}

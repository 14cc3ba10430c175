import ClusterAPI
import Testing

@Suite("A node service that is starting", .timeLimit(.minutes(1)))
struct StartingNodeTests {
    @Test("A command fails in the same way for HTTP 503 and for the 409 of older nodes", arguments: [APIError.Code.unreachable, .refused])
    func exitCode(code: APIError.Code) async throws {
        try await RunningServer.with { server in
            await server.node.fail(with: APIError(code, "Corosync is starting."))
            let run = await CommandRun.shell("apus cluster status", socket: server.socketPath)
            #expect(run.status == 1 && run.errors.contains("Corosync is starting."), "\(run)")
        }
    }
}

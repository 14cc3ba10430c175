import ClusterAPI
import ClusterModel
import Foundation
import Testing

/// Renamed commands and options keep their previous names as hidden aliases, so that existing scripts still work.
@Suite("Command aliases", .serialized, .timeLimit(.minutes(1)))
struct CommandAliasTests {
    private static func run(_ line: String, socket: String = "") async -> (status: Int32, output: String, errors: String) {
        await CommandRun.apus(line.split(separator: " ").map(String.init), socket: socket)
    }

    @Test("Both names send the same request")
    func requests() async throws {
        try await RunningServer.with { server in
            func check(_ request: any Hashable & Sendable, _ lines: String...) async {
                for line in lines {
                    let run = await Self.run(line, socket: server.socketPath)
                    #expect(run.status == 0, "\(line): \(run)")
                }
                let isReceived = await server.node.received(lines.map { _ in request }, last: lines.count)
                #expect(isReceived, "\(lines)")
            }
            await check(SetMemoryRequest(percent: 150), "cluster memory --overcommit 150", "cluster memory --promise 150")
            await check(UserRequest(needsSecondFactor: true), "user 2fa anna --require", "user second-factor anna --demand")
            await check(UserRequest(needsSecondFactor: false), "user 2fa anna --no-require", "user second-factor anna --no-demand")
            await check(SignOnRequest(provider: nil), "user sso --remove", "user sign-on --remove")
            let migrate = "vm migrate web --to n2 --bandwidth 1Gbit --post-copy --no-auto-converge --detach"
            await check(Samples.order, "\(migrate) --max-downtime 250ms", "\(migrate) --max-blackout 250ms")
            let initialize = "init naa.6001405abcdef --label csv1 --force"
            await check(Samples.initializeRequest, "volume \(initialize)", "disk \(initialize)")
        }
    }

    @Test("Both names select the directory", arguments: ["--directory", "--folder"])
    func directory(option: String) async throws {
        try await RunningServer.with { server in
            let directory = server.folder + "/token"
            let token = await Self.run("user token anna laptop \(option) \(directory)", socket: server.socketPath)
            #expect(token.status == 0 && FileManager.default.fileExists(atPath: directory + "/ca-cert.pem"), "\(token)")
            let report = await Self.run("report show \(option) \(directory)")
            #expect(report.status == 1 && report.errors.contains("There is no report in \(directory)"), "\(report)")
        }
    }

    @Test(
        "The help shows only the standard name",
        arguments: [
            ("cluster memory", "--overcommit", "--promise"), ("user", "\n  2fa ", "second-factor"), ("user", "\n  sso ", "\n  sign-on"),
            ("user 2fa", "--require", "demand"), ("user token", "--directory", "--folder"), ("report list", "--directory", "--folder"),
            ("vm migrate", "--max-downtime", "--max-blackout"),
        ])
    func help(command: String, standard: String, previous: String) async {
        let run = await Self.run("\(command) --help")
        #expect(run.status == 0 && run.output.contains(standard) && !run.output.contains(previous), "\(run)")
    }

    @Test("The help shows both volume and disk")
    func volumeAndDisk() async {
        let run = await Self.run("--help")
        #expect(run.output.contains("\n  volume ") && run.output.contains("\n  disk "), "\(run)")
    }
}

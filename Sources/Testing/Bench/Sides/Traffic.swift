import Foundation
import Lab

/// The client's probes during a migration: one TCP connection, and a flow of datagrams to each network queue.
struct Traffic: Sendable {
    /// What the client saw. The gaps are the longest times between two replies, in milliseconds.
    struct Summary: Hashable, Sendable {
        var tcpGap: Double
        var udpGap: Double
        var lostDatagrams: Double
        var lateDatagrams: Double
    }

    private let echo: RunningCommand
    private let datagrams: [RunningCommand]

    init(from lab: Lab, to guest: GuestShape) throws {
        let target = [GuestShape.address, "--interval-ms", "\(guest.probeMilliseconds)"]
        echo = try lab.client.start([lab.tools.client, "echo"] + target, seconds: 180)
        datagrams = try guest.echoPorts.map { try lab.client.start([lab.tools.client, "udp", "--port", "\($0)"] + target, seconds: 180) }
    }

    func end() async throws -> Summary {
        echo.terminate()
        for probe in datagrams { probe.terminate() }
        let answers: Echo = try decode(try await echo.result(), "apus-lab-client echo")
        var counts: [Datagrams] = []
        for probe in datagrams { counts.append(try decode(try await probe.result(), "apus-lab-client udp")) }
        guard answers.errors == 0 else {
            throw BenchError("The connection to the guest broke \(answers.errors) times: \(answers.lastError ?? "no reason given")")
        }
        guard answers.answers > 100, counts.allSatisfy({ $0.answered > 100 }) else {
            throw BenchError("The guest answered only \(answers.answers) TCP requests and \(counts.map(\.answered)) datagrams.")
        }
        return Summary(
            tcpGap: answers.gapMaxMs, udpGap: counts.map(\.gapMaxMs).reduce(0, max), lostDatagrams: Double(counts.map(\.lost).reduce(0, +)),
            lateDatagrams: Double(counts.map(\.late).reduce(0, +)))
    }

    private struct Echo: Decodable {
        var answers: Int
        var errors: Int
        var lastError: String?
        var gapMaxMs: Double
    }
    private struct Datagrams: Decodable {
        var answered: Int
        var lost: Int
        var late: Int
        var gapMaxMs: Double
    }
}

/// Reads what a program printed as JSON.
func decode<Value: Decodable>(_ result: CommandResult, _ program: String) throws -> Value {
    guard result.isSuccess else { throw BenchError("\(program) failed with code \(result.code): \(result.errors)\(result.output)") }
    do { return try JSONDecoder().decode(Value.self, from: Data(result.output.utf8)) } catch {
        throw BenchError("\(program) printed unexpected output: \(result.output.prefix(300)) (\(error))")
    }
}

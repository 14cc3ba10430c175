import ClusterAPI
import Foundation
import Lab

/// The client's probes during a migration: one TCP connection, and a flow of datagrams to each network queue.
struct Traffic: Sendable {
    /// What the client saw.
    struct Summary: Hashable, Sendable {
        /// The longest time between two TCP responses, in milliseconds.
        var tcpGap: Double
        var lostDatagrams: Int
    }

    private let echo: RunningCommand
    private let datagrams: [RunningCommand]
    private let isLossless: Bool

    /// - Parameter isLossless: Whether a lost datagram is an error.
    init(from lab: Lab, to guest: GuestShape, isLossless: Bool) throws {
        self.isLossless = isLossless
        let target = [GuestShape.address, "--interval-ms", "\(guest.probeMilliseconds)"]
        echo = try lab.client.start([lab.tools.client, "echo"] + target, seconds: 180)
        // After a loss, a probe waits for the whole linger time. That is worth seconds only if the loss fails the benchmark.
        let udp = [lab.tools.client, "udp", "--linger-ms", isLossless ? "8000" : "50"] + target
        datagrams = try guest.echoPorts.map { try lab.client.start(udp + ["--port", "\($0)"], seconds: 180) }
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
        guard answers.answers > 20, counts.allSatisfy({ $0.answered > 20 }) else {
            throw BenchError("The guest answered only \(answers.answers) TCP requests and \(counts.map(\.answered)) datagrams.")
        }
        let lost = counts.map(\.lost).reduce(0, +)
        guard lost == 0 || !isLossless else { throw BenchError("The migration lost \(lost) datagrams. Apus must not lose any.") }
        return Summary(tcpGap: answers.gapMaxMs, lostDatagrams: lost)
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
    }
}

/// Reads what a program printed as JSON.
func decode<Value: Decodable>(_ result: CommandResult, _ program: String) throws -> Value {
    guard result.isSuccess else { throw BenchError("\(program) failed with code \(result.code): \(result.errors)\(result.output)") }
    do { return try APICoding.decoder.decode(Value.self, from: Data(result.output.utf8)) } catch {
        throw BenchError("\(program) printed unexpected output: \(result.output.prefix(300)) (\(error))")
    }
}

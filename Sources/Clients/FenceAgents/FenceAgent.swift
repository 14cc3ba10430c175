import ClusterModel
import Foundation
import Processes

/// One of the programs `fence_*`, which switch a host off at its management board, a power switch or a hypervisor.
///
/// They speak the FenceAgentAPI of ClusterLabs: options as lines on standard input, where no other user sees them, and an exit code as answer.
public struct FenceAgent: Sendable {
    /// Whether the host behind a fence device has power.
    public enum Power: String, Hashable, Sendable, Codable, CaseIterable { case on, off }

    public let name: String
    private let folder: String
    /// A management board takes 20 s to be given up, and 45 s to switch a host off when each answer comes late.
    private static let patience = (question: 30, order: 70)

    /// - Parameter folder: Where Debian's package has them; tests have others.
    public init(_ name: String, folder: String = "/usr/sbin") {
        precondition(FenceDevice.isAgent(name), "\(name) is not the name of a fence agent")
        self.name = name
        self.folder = folder
    }

    public var isInstalled: Bool { access(folder + "/" + name, X_OK) == 0 }

    /// The names of the options that it knows.
    public func options() async throws(FenceAgentError) -> [String] {
        let run = try await run("metadata", nil, seconds: Self.patience.question)
        let names = run.output.matches(of: /<parameter\s+name="([^"]+)"/).map { String($0.output.1) }
        guard run.code == 0, !names.isEmpty else { throw .failed(agent: name, action: "metadata", reason: run.reason) }
        return names
    }

    /// Asks; switches nothing.
    public func power(at device: FenceDevice) async throws(FenceAgentError) -> Power {
        let run = try await run("status", device, seconds: Self.patience.question)
        switch run.code {
        case 0: return .on
        case 2: return .off
        default: throw .failed(agent: name, action: "status", reason: run.reason)
        }
    }

    /// Switches off, and returns when the device says that the host is off. Repeating it is harmless.
    public func switchOff(at device: FenceDevice) async throws(FenceAgentError) {
        let run = try await run("off", device, seconds: Self.patience.order)
        // Interpreters end with 2, too, when they cannot run a program: a status alone would prove nothing.
        guard run.code == 0 else { throw .failed(agent: name, action: "off", reason: run.reason) }
        guard try await power(at: device) == .off else { throw .stillOn(agent: name) }
    }

    private struct Run {
        /// nil when a signal ended it.
        var code: Int32?
        var output: String
        /// Why it failed, in its own words.
        var reason: String
    }

    private func run(_ action: String, _ device: FenceDevice?, seconds: Int) async throws(FenceAgentError) -> Run {
        guard isInstalled else { throw .notInstalled(agent: name) }
        var lines = ["action=\(action)"]
        for (name, value) in device?.options.sorted(by: { $0.key < $1.key }) ?? [] { lines.append("\(name)=\(value)") }
        if let password = device?.password { lines.append("password=\(password.exposed)") }
        // An agent that outlived its deadline could switch off a node that has returned.
        let agent = Program(
            [folder + "/" + name], timeout: .seconds(seconds), termination: .immediate,
            environment: Program.systemEnvironment.merging(["PYTHONWARNINGS": "ignore"]) { $1 })
        do {
            let result = try await agent.run(input: lines.joined(separator: "\n") + "\n")
            if result.timedOut { return Run(code: nil, output: "", reason: "it timed out after \(seconds) s and was killed") }
            let words = Self.lastWords(result.errors) ?? Self.lastWords(result.output) ?? "it exited with code \(result.exitCode)"
            return Run(code: result.exitCode, output: result.output, reason: Self.hide(device?.password, in: words))
        } catch {
            throw .failed(agent: name, action: action, reason: Self.hide(device?.password, in: "\(error)"))
        }
    }

    /// The last line that says something, without the time before it: `2026-01-31 12:00:00,123 ERROR: Connection timed out`.
    private static func lastWords(_ text: String) -> String? {
        let line = text.split(whereSeparator: \.isNewline).last { !$0.allSatisfy(\.isWhitespace) }
        return line.map { String($0.split(separator: "ERROR: ").last ?? $0).trimmingCharacters(in: CharacterSet(charactersIn: " .")) }
    }

    private static func hide(_ password: Secret?, in text: String) -> String {
        password.map { text.replacing($0.exposed, with: "\($0)") } ?? text
    }
}

/// Why a fence agent did not do what it was asked for.
public enum FenceAgentError: Error, Hashable, CustomStringConvertible {
    case notInstalled(agent: String)
    case failed(agent: String, action: String, reason: String)
    case stillOn(agent: String)

    public var description: String {
        switch self {
        case .notInstalled(let agent):
            "\(agent) is not installed. Install the Debian package fence-agents, or the package that is named after the agent."
        case .failed(let agent, let action, let reason): "\(agent) failed to run the action \"\(action)\": \(reason)."
        case .stillOn(let agent): "\(agent) sent the power-off command, but the host is still on."
        }
    }
}

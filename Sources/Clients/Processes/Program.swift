import Foundation
import Subprocess

/// One run of a program of the host, with a deadline and collected output.
///
/// `timeout(1)` enforces the deadline, so the program also ends if the calling process dies. Code that streams data through a child process
/// uses `Subprocess` directly.
public struct Program: Sendable {
    /// How the program ends at its deadline.
    public enum Termination: Hashable, Sendable {
        /// SIGTERM, and SIGKILL after the grace period. Canceling the task does not end the program.
        case graceful(seconds: Int)
        /// SIGKILL for the program and its children, also when the task is canceled.
        case immediate
    }

    /// The search path of system tools, and a locale in which their output can be parsed.
    public static let systemEnvironment = ["PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C"]

    private let arguments: [String]
    private let timeout: Duration
    private let termination: Termination
    private let environment: [String: String]?
    private let outputLimit: Int

    /// - Parameters:
    ///   - arguments: The name or path of the program, followed by its arguments. No shell interprets them.
    ///   - timeout: How long the program may run.
    ///   - environment: The complete environment, or nil to inherit it.
    ///   - outputLimit: The maximum number of bytes on standard output. Standard error is limited to 1 MiB.
    public init(
        _ arguments: [String], timeout: Duration, termination: Termination = .graceful(seconds: 2), environment: [String: String]? = nil,
        outputLimit: Int = 4 << 20
    ) {
        self.arguments = arguments
        // timeout(1) reads 0 as no limit.
        self.timeout = max(timeout, .milliseconds(1))
        self.termination = termination
        self.environment = environment
        self.outputLimit = outputLimit
    }

    /// Runs the program to its end. A missing program, a failure and a timeout are results, not errors.
    ///
    /// - Throws: If no process can be created, or if the output exceeds its limit.
    public func run(input: String = "") async throws -> ProgramResult {
        var options = PlatformOptions()
        let signalOption: String
        switch termination {
        case .graceful(let grace): signalOption = "--kill-after=\(grace)"
        case .immediate:
            signalOption = "--signal=KILL"
            options.processGroupID = 0
            options.teardownSequence = [.send(signal: .kill, toProcessGroup: true, allowedDurationToNextStep: .seconds(1))]
        }
        let variables = environment.map { Dictionary(uniqueKeysWithValues: $0.map { (Environment.Key(stringLiteral: $0.key), $0.value) }) }
        let ended = try await Subprocess.run(
            .name("timeout"), arguments: Arguments([signalOption, String(timeout / .seconds(1))] + arguments),
            environment: variables.map { .custom($0) } ?? .inherit, platformOptions: options, input: .string(input),
            output: .string(limit: outputLimit), error: .string(limit: 1 << 20))
        let code: Int32 =
            switch ended.terminationStatus {
            case .exited(let code): code
            case .signaled(let signal): 128 + signal
            }
        return ProgramResult(exitCode: code, output: ended.standardOutput, errors: ended.standardError)
    }
}

/// The exit code and the output of a ``Program``.
public struct ProgramResult: Hashable, Sendable {
    /// The exit code as a shell reports it: 128 plus the number of the signal, if a signal ended the program.
    public let exitCode: Int32
    /// Standard output.
    public let output: String
    /// Standard error.
    public let errors: String

    /// Whether the program exited with 0.
    public var isSuccess: Bool { exitCode == 0 }
    /// Whether the program does not exist.
    public var isMissing: Bool { exitCode == 127 }
    /// Whether the program reached its deadline. A SIGKILL from another source looks the same.
    public var timedOut: Bool { exitCode == 124 || exitCode == 128 + SIGKILL }
    /// Standard error and standard output, without surrounding white space, for use in a message.
    public var text: String { (errors + output).trimmingCharacters(in: .whitespacesAndNewlines) }
}

import Foundation

/// One run of a program of the host, with a deadline and collected output.
///
/// `timeout(1)` enforces the deadline, so the program also ends if the calling process dies. Code that streams data through a child process
/// uses ``ChildProcess``.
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
        let command = [String(timeout / .seconds(1))] + arguments
        let process =
            switch termination {
            case .graceful(let grace): ChildProcess("timeout", ["--kill-after=\(grace)"] + command, environment: environment)
            case .immediate: ChildProcess("timeout", ["--signal=KILL"] + command, environment: environment, cancellation: .killGroup)
            }
        return try await process.run(input: .text(input), output: .collected(limit: outputLimit), errors: .collected(limit: 1 << 20))
    }
}

/// The exit code and the output of a process.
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

import Foundation
import Processes

/// The directory with the test program, and with the programs that were built with it.
public let buildDirectory = URL(filePath: "/proc/self/exe").resolvingSymlinksInPath().deletingLastPathComponent().path

/// Runs a program of the host to its end, and returns its exit code and output.
public func runProgram(_ arguments: [String], input: String = "", seconds: Int = 600) async throws -> ProgramResult {
    try await Program(arguments, timeout: .seconds(seconds), termination: .immediate).run(input: input)
}

/// Runs a program of the host, and returns its standard output. Throws an error with its output if the program fails.
@discardableResult
public func checkProgram(_ arguments: [String], input: String = "", seconds: Int = 600) async throws -> String {
    let result = try await runProgram(arguments, input: input, seconds: seconds)
    guard result.isSuccess else { throw Unexpected("`\(arguments.joined(separator: " "))` exited with \(result.exitCode): \(result.text)") }
    return result.output
}

/// Starts a program in the background. The caller must stop it or wait for it.
///
/// `arguments` begins with the absolute path of the program. Each stream is a `Pipe` or a `FileHandle`. The program inherits the
/// environment, the working directory and each stream that is nil.
public func startProgram(
    _ arguments: [String], environment: [String: String]? = nil, directory: String? = nil, input: Any? = nil, output: Any? = nil,
    errors: Any? = nil, onExit: (@Sendable (Process) -> Void)? = nil
) throws -> Process {
    let process = Process()
    process.executableURL = URL(filePath: arguments[0])
    process.arguments = Array(arguments.dropFirst())
    process.terminationHandler = onExit
    if let environment { process.environment = environment }
    if let directory { process.currentDirectoryURL = URL(filePath: directory) }
    if let input { process.standardInput = input }
    if let output { process.standardOutput = output }
    if let errors { process.standardError = errors }
    try process.run()
    return process
}

/// Writes an executable script.
public func writeScript(_ text: String, to path: String) throws {
    try Data(text.utf8).write(to: URL(filePath: path))
    try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: path)
}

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

import Foundation
import Processes

/// Runs `body` with a directory that is on a disk, and that all members of a lab can access.
func withTemporaryDirectory<Value>(_ body: (String) async throws -> Value) async throws -> Value {
    let path = "/var/tmp/apus-bench-\(UUID())"
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: path) }
    return try await body(path)
}

/// The total size of the files in a directory.
func directoryBytes(_ path: String) async throws -> Double {
    let result = try await hostCommand(["du", "-sb", path], seconds: 60)
    guard let count = Double(result.output.prefix(while: \.isNumber)) else { throw BenchError("Cannot measure \(path): \(result.errors)") }
    return count
}

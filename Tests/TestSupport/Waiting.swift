import Executors
import Foundation

/// A state in which the test cannot continue.
public struct Unexpected: Error, CustomStringConvertible {
    public var description: String
    public init(_ description: String) { self.description = description }
}

/// A wait that ran out of time. The test runner calls it inconclusive if the host stalled meanwhile, and runs the step once more.
///
/// Do not use it for lost data, a second writer or a crash. Those are failures on any host.
public struct MissedDeadline: Error, CustomStringConvertible {
    public var description: String
    public init(_ message: String) { description = "Missed deadline: " + message }
}

/// Polls until the closure returns a value. Prints how long that took if it was more than a second, for `Lab/slowest.sh`.
///
/// - Returns: nil after the deadline.
public nonisolated(nonsending) func waitForValue<Value>(
    within seconds: Double, every milliseconds: Int = 50, for caller: String = #function,
    _ value: nonisolated(nonsending) () async throws -> Value?
) async throws -> Value? {
    let began = ContinuousClock.now
    let result: Value? = try await poll(within: .seconds(seconds), every: .milliseconds(milliseconds), for: value)
    let waited = began.duration(to: .now) / .seconds(1)
    if waited > 1 { print("    waited \(waited.formatted(.number.precision(.fractionLength(1)))) s in \(caller)") }
    if result == nil { try Task.checkCancellation() }
    return result
}

/// Polls a condition, and returns whether it became true before the deadline.
public nonisolated(nonsending) func eventually(
    within seconds: Double, every milliseconds: Int = 50, for caller: String = #function,
    _ isTrue: nonisolated(nonsending) () async throws -> Bool
) async throws -> Bool {
    try await waitForValue(within: seconds, every: milliseconds, for: caller) { try await isTrue() ? true : nil } ?? false
}

// The static standard library of release builds does not include Testing.
#if canImport(Testing)
import Testing

/// Like `#require`, for a condition that must become true before the deadline. `comment` is evaluated after the wait.
///
/// A failure is never inconclusive, unlike a ``MissedDeadline`` or `#require(try await eventually(...))`.
public nonisolated(nonsending) func requireEventually(
    within seconds: Double, every milliseconds: Int = 50, _ comment: @autoclosure () -> Comment? = nil, for caller: String = #function,
    sourceLocation: SourceLocation = #_sourceLocation, _ isTrue: nonisolated(nonsending) () async throws -> Bool
) async throws {
    let becameTrueInTime = try await eventually(within: seconds, every: milliseconds, for: caller, isTrue)
    try #require(becameTrueInTime, comment(), sourceLocation: sourceLocation)
}

/// Like ``requireEventually(within:every:_:for:sourceLocation:_:)``, but the test continues after a failure.
public nonisolated(nonsending) func expectEventually(
    within seconds: Double, every milliseconds: Int = 50, _ comment: @autoclosure () -> Comment? = nil, for caller: String = #function,
    sourceLocation: SourceLocation = #_sourceLocation, _ isTrue: nonisolated(nonsending) () async throws -> Bool
) async throws {
    let becameTrueInTime = try await eventually(within: seconds, every: milliseconds, for: caller, isTrue)
    #expect(becameTrueInTime, comment(), sourceLocation: sourceLocation)
}
#endif

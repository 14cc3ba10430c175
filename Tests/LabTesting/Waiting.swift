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

/// Waits for something to become true. Prints how long it took if that was more than a second, for `Lab/slowest.sh`.
///
/// - Returns: Whether it did.
public func eventually(
    within seconds: Double, every milliseconds: Int = 50, for caller: String = #function, _ isTrue: () async throws -> Bool
) async throws -> Bool {
    let began = ContinuousClock.now
    defer {
        let waited = ContinuousClock.now - began
        if waited > .seconds(1) {
            print("    waited \((waited / .seconds(1)).formatted(.number.precision(.fractionLength(1)))) s in \(caller)")
        }
    }
    let end = began + .seconds(seconds)
    while ContinuousClock.now < end {
        if try await isTrue() { return true }
        try await Task.sleep(for: .milliseconds(milliseconds))
    }
    return try await isTrue()
}

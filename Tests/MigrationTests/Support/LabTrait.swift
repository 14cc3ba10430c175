import LabTesting
import Testing

/// Builds one lab for a whole suite, and takes it down whatever happened.
struct LabTrait: SuiteTrait, TestScoping {
    func provideScope(for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void) async throws {
        try await Stage.run { stage in try await Stage.$current.withValue(stage) { try await function() } }
    }
}

extension Trait where Self == LabTrait {
    static var lab: LabTrait { LabTrait() }
}

let labPrefix = LabPrefix(letter: "t")

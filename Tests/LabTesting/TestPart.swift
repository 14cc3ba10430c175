import Foundation

/// Selects the cases of parameterized tests. `make test` runs a fixed subset, and `make test-all` runs all of them.
///
/// To move a whole test or suite to `make test-all`, list it in `Tests/extended.txt`.
public enum TestPart {
    /// Whether this is a run of `make test-all`, which sets `ALL`.
    public static let isAll = ProcessInfo.processInfo.environment["ALL"]?.isEmpty == false

    /// Returns all cases in `make test-all`, and otherwise only the first.
    public static func of<Case>(_ cases: [Case]) -> [Case] { isAll ? cases : Array(cases.prefix(1)) }

    /// Returns all cases in `make test-all`, and otherwise those that satisfy `isStandard`.
    public static func of<Case>(_ cases: [Case], standard isStandard: (Case) -> Bool) -> [Case] {
        let standard = cases.filter(isStandard)
        precondition(!standard.isEmpty, "None of these cases is in the standard set: \(cases)")
        return isAll ? cases : standard
    }
}

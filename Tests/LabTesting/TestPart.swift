import Foundation

/// Selects the cases of parameterized tests. `make test` runs a fixed subset, and with `ALL=1` all of them.
///
/// To remove a whole test or suite from `make test`, list it in `Tests/extended.txt`.
public enum TestPart {
    /// Whether this is a run with `ALL=1`.
    public static let isAll = ProcessInfo.processInfo.environment["ALL"]?.isEmpty == false

    /// Returns all cases with `ALL=1`, and otherwise only the first.
    public static func of<Case>(_ cases: [Case]) -> [Case] { isAll ? cases : Array(cases.prefix(1)) }

    /// Returns all cases with `ALL=1`, and otherwise those that satisfy `isStandard`.
    public static func of<Case>(_ cases: [Case], standard isStandard: (Case) -> Bool) -> [Case] {
        let standard = cases.filter(isStandard)
        precondition(!standard.isEmpty, "None of these cases is in the standard set: \(cases)")
        return isAll ? cases : standard
    }
}

import Foundation
import LabTesting

/// Selects the cases of the cluster tests. `ALL=1` runs all cases. `APUS_CLUSTER=1` does too, and adds the 16-node test on any host.
enum Extent {
    static let isFull = ProcessInfo.processInfo.environment["APUS_CLUSTER"] != nil

    /// The first of the cases, which is the one that hurts most, or all of them.
    static func cases<Case: Sendable>(_ all: Case...) -> [Case] { isFull ? all : TestPart.of(all) }
}

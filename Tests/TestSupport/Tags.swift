// The static standard library of release builds does not include Testing.
#if canImport(Testing)
import Testing

/// What a suite needs from the test runner and from its lab. Put these tags on a top-level suite.
extension Tag {
    /// The suite tests how the cluster detects a failure, so its lab keeps the default timeouts. Other labs tolerate a stalled host.
    @Tag public static var failureDetection: Self
    /// The suite needs all CPUs, so nothing else runs beside it.
    @Tag public static var exclusive: Self
    /// With all its cases, the suite is too long for one step of `make soak`, so each of its tests is a step.
    @Tag public static var stepPerTest: Self
    /// A command in `Tests/steps.toml` prepares and runs the suite, so it is no step of its own.
    @Tag public static var commandStep: Self
}
#endif

import Testing

/// The entry point of the tests. Without this file, SwiftPM searches the index store for XCTest cases, and every build must write that store.
@main struct TestRunner {
    static func main() async {
        await Testing.__swiftPMEntryPoint() as Never
    }
}

import Foundation

/// The source checkout that is being tested. `#filePath` does not lead there, because the compiler reads a copy in the build cache.
public enum Checkout {
    /// Returns a file or directory, by its path from the root of the checkout.
    ///
    /// Pass a literal. The test runner searches for these calls to find the inputs of a test target.
    public static func url(_ path: StaticString) -> URL {
        let root = ProcessInfo.processInfo.environment["APUS_CHECKOUT"] ?? FileManager.default.currentDirectoryPath
        return URL(filePath: root).appending(path: "\(path)").standardized
    }
}

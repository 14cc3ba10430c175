import Foundation

/// A unique path for a test. Whatever is at the path is removed when the last reference to this object ends.
public final class TemporaryPath: Sendable, CustomStringConvertible {
    /// The absolute path. It is short enough for Unix sockets.
    public let path: String
    public var description: String { path }

    /// Chooses a path, and creates nothing.
    ///
    /// - Parameter name: Describes the content. It ends the path, so it can have a file extension.
    public init(_ name: String, in parent: String = FileManager.default.temporaryDirectory.path) {
        path = "\(parent)/apus-\(UUID().uuidString.prefix(8))-\(name)"
    }

    /// Creates an empty directory.
    public static func directory(_ name: String, in parent: String = FileManager.default.temporaryDirectory.path) throws -> TemporaryPath {
        let directory = TemporaryPath(name, in: parent)
        try FileManager.default.createDirectory(atPath: directory.path, withIntermediateDirectories: true)
        return directory
    }

    // The test may have created nothing, or may have removed it.
    deinit { try? FileManager.default.removeItem(atPath: path) }
}

import Foundation

/// The files of the manual, which the web console renders. They are read on request, so they use no memory in between.
struct ManualFiles {
    private static let types = [
        "md": "text/markdown; charset=utf-8", "png": "image/png", "svg": "image/svg+xml",
        // A browser displays these examples only as plain text.
        "yml": "text/plain; charset=utf-8", "json": "text/plain; charset=utf-8",
    ]

    /// The directory of the web console's files.
    let consoleDirectory: String

    /// Reads a file, such as `decisions/README.md`. Returns nil if the manual has no such file.
    subscript(name: String) -> WebFiles.File? {
        // Only the extension can follow a dot, so a name cannot leave the directory.
        guard let match = name.wholeMatch(of: /[A-Za-z0-9-][A-Za-z0-9\/-]*\.([a-z]+)/), let type = Self.types[String(match.1)]
        else { return nil }
        // The package installs the manual below the console's directory. A source tree has it beside that directory.
        func read(_ directory: String) -> Data? { FileManager.default.contents(atPath: "\(consoleDirectory)/\(directory)/\(name)") }
        let data = read("manual") ?? read("../Docs")
        return data.map { WebFiles.File(bytes: Array($0), type: type) }
    }
}

import Foundation

/// The desktop that the command was started on, if any.
enum Desktop {
    static func isThere(in environment: [String: String]) -> Bool {
        ["DISPLAY", "WAYLAND_DISPLAY"].contains { !(environment[$0] ?? "").isEmpty }
    }

    /// Where a program is installed.
    static func program(_ name: String, in environment: [String: String]) -> String? {
        (environment["PATH"] ?? "").split(separator: ":").map { "\($0)/\(name)" }
            .first { FileManager.default.isExecutableFile(atPath: $0) }
    }

    /// Opens a page or file with what the desktop has for it.
    ///
    /// - Returns: false when there is no desktop, as on most servers.
    static func open(_ address: String, in environment: [String: String]) throws -> Bool {
        guard isThere(in: environment), let opener = program("xdg-open", in: environment) else { return false }
        do { _ = try start(opener, [address]) } catch {
            throw CommandFailure(message: "Cannot start \(opener): \(error.localizedDescription) Open \(address) manually.")
        }
        return true
    }

    /// Starts a graphical program that is not connected to the terminal.
    static func start(_ path: String, _ arguments: [String]) throws -> Process {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: path)
        process.arguments = arguments
        process.standardInput = FileHandle.nullDevice
        process.standardOutput = FileHandle.nullDevice
        process.standardError = FileHandle.nullDevice
        try process.run()
        return process
    }
}

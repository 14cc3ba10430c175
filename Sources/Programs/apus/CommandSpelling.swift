/// Selects the name under which a renamed command is registered.
///
/// The `aliases` of ArgumentParser appear in the help. To keep a previous name working but hidden, a command takes its spelling as a
/// generic parameter and is registered once for each spelling.
protocol CommandSpelling: Sendable {
    /// Whether this is the previous name, which the help does not list.
    static var isLegacy: Bool { get }
}

/// The documented name of a command.
enum StandardSpelling: CommandSpelling {
    static let isLegacy = false
}

/// The previous name of a command, kept for existing scripts.
enum LegacySpelling: CommandSpelling {
    static let isLegacy = true
}

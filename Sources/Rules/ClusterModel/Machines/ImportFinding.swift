/// What an import does with a setting that it does not carry over unchanged.
public enum ImportOutcome: String, Hashable, Sendable, Codable, CaseIterable {
    /// The VM gets another value, or behaves differently.
    case changed
    /// The source does not specify the value, so the import selects one.
    case guessed
    /// The VM does not get the setting.
    case dropped
    /// The VM does not get the setting, and the guest cannot observe the difference.
    case ignored
}

/// One entry of an import preview.
public struct ImportFinding: Hashable, Sendable, Codable {
    /// What happens to the settings. Ignored settings have no effect on the guest.
    public var outcome: ImportOutcome
    /// The consequence and the remedy. It can abbreviate long lists of settings.
    public var message: String
    /// Keys in the source. A key includes all keys below it.
    public var settings: [String]

    /// Creates a finding.
    public init(_ outcome: ImportOutcome, _ message: String, settings: [String] = []) {
        (self.outcome, self.message, self.settings) = (outcome, message, settings)
    }
}

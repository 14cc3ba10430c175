/// The settings of automatic balancing.
public struct BalancingSettings: Hashable, Sendable, Codable {
    /// Whether the leader migrates VMs off overloaded nodes.
    public var isEnabled = false
    /// CPU use at which a node is overloaded, from 20 to 100. 100 ignores CPU use.
    public var cpuPercent = 80
    /// Committed memory at which a node is overloaded, from 20 to 100. 100 ignores memory.
    public var memoryPercent = 80
    /// How long a node must be overloaded before a VM is migrated, from 30 to 3600.
    public var sustainedSeconds = 300

    /// Creates the default settings.
    public init() {}
}

/// A change of ``BalancingSettings``. Settings that are nil keep their value.
public struct BalancingChange: Hashable, Sendable, Codable {
    /// Whether the leader migrates VMs off overloaded nodes.
    public var isEnabled: Bool?
    /// CPU use at which a node is overloaded, from 20 to 100. 100 ignores CPU use.
    public var cpuPercent: Int?
    /// Committed memory at which a node is overloaded, from 20 to 100. 100 ignores memory.
    public var memoryPercent: Int?
    /// How long a node must be overloaded before a VM is migrated, from 30 to 3600.
    public var sustainedSeconds: Int?

    /// Changes the given settings.
    public init(isEnabled: Bool? = nil, cpuPercent: Int? = nil, memoryPercent: Int? = nil, sustainedSeconds: Int? = nil) {
        self.isEnabled = isEnabled
        self.cpuPercent = cpuPercent
        self.memoryPercent = memoryPercent
        self.sustainedSeconds = sustainedSeconds
    }

    /// Replaces all settings.
    public init(to settings: BalancingSettings) {
        self.init(
            isEnabled: settings.isEnabled, cpuPercent: settings.cpuPercent, memoryPercent: settings.memoryPercent,
            sustainedSeconds: settings.sustainedSeconds)
    }

    /// The error message if a value is out of range.
    public var mistake: String? {
        for case let percent? in [cpuPercent, memoryPercent] where !(20...100).contains(percent) {
            return "A threshold of \(percent)% is out of range. Use 20 to 99, or 100 to ignore the resource."
        }
        guard let sustainedSeconds, !(30...3_600).contains(sustainedSeconds) else { return nil }
        return "An overload time of \(sustainedSeconds) s is out of range. Use 30s to 60min."
    }

    /// Returns the changed settings. Pass nil to start from the defaults.
    public func applied(to current: BalancingSettings?) -> BalancingSettings {
        var settings = current ?? BalancingSettings()
        settings.isEnabled = isEnabled ?? settings.isEnabled
        settings.cpuPercent = cpuPercent ?? settings.cpuPercent
        settings.memoryPercent = memoryPercent ?? settings.memoryPercent
        settings.sustainedSeconds = sustainedSeconds ?? settings.sustainedSeconds
        return settings
    }
}

/// A migration that automatic balancing started.
public struct BalancingRecord: Hashable, Sendable, Codable {
    /// The overloaded node.
    public var source: NodeID
    /// When the migration started.
    public var time: WallTime

    /// Creates a record.
    public init(source: NodeID, time: WallTime) { (self.source, self.time) = (source, time) }
}

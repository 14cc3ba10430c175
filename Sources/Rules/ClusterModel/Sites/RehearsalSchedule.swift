/// The name of a rehearsal schedule, unique in the cluster.
public struct RehearsalName: OperatorName {
    public let rawValue: String
    public init(unchecked rawValue: String) { self.rawValue = rawValue }
    public static var noun: String { "rehearsal name" }
}

/// A day of the week.
public enum Weekday: String, Hashable, Sendable, Codable, CaseIterable {
    case monday, tuesday, wednesday, thursday, friday, saturday, sunday
}

/// Which replicas the cluster tests automatically, and when (decision 0075).
public struct RehearsalSchedule: Hashable, Sendable, Codable {
    public var name: RehearsalName
    public var vms: VMSelection
    /// Absent for every day.
    public var weekday: Weekday?
    /// Start time in minutes after midnight.
    public var minute: Int
    /// IANA name of the time zone, such as Europe/Berlin. An empty name selects the time zone of the node.
    public var timeZone: String

    /// Creates a schedule, by default for all replicas on Sundays at 04:00.
    public init(
        name: RehearsalName, vms: VMSelection = VMSelection(all: true), weekday: Weekday? = .sunday, minute: Int = 240,
        timeZone: String = ""
    ) {
        (self.name, self.vms, self.weekday, self.minute, self.timeZone) = (name, vms, weekday, minute, timeZone)
    }

    /// Why the schedule is invalid; nil if it is valid.
    public var problem: String? {
        if !vms.isValid { return "Select VMs in exactly one way: by name, by tag, or all." }
        return (0..<BackupPlan.minutesOfDay).contains(minute) ? nil : "The start time must be between 00:00 and 23:59."
    }
}

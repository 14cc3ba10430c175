extension QMPMigrationCapability {
    /// Continues a migration with checkpoints, instead of ending it.
    public static let colo = Self(name: "x-colo")
}

extension QMPMigrationStatus {
    /// The initial copy is complete, and QEMU sends checkpoints.
    public static let colo = Self(name: "colo")
}

extension QMPRunState {
    /// The guest is paused for a checkpoint.
    public static let colo = Self(name: "colo")
}

extension QMPCommands {
    /// `x-colo-lost-heartbeat`.
    public struct EndCheckpoints: QMPCommand { public static let name = "x-colo-lost-heartbeat" }

    /// `set-action` for a guest panic.
    public struct SetPanicAction: QMPCommand {
        public static let name = "set-action"
        var panic: String
    }
}

extension QMPCommand where Self == QMPCommands.EndCheckpoints {
    /// Ends the checkpoints and resumes the guest. QEMU rejects it unless the migration has the status `colo`.
    public static var endCheckpoints: Self { Self() }
}

extension QMPCommand where Self == QMPCommands.SetPanicAction {
    /// Selects whether a panic pauses the guest. QEMU sends the event in both cases.
    public static func setPanicAction(pauses: Bool) -> Self { Self(panic: pauses ? "pause" : "none") }
}

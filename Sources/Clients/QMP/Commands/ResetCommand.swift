extension QMPCommands {
    /// `system_reset`.
    public struct SystemReset: QMPCommand { public static let name = "system_reset" }
}

extension QMPCommand where Self == QMPCommands.SystemReset {
    /// Resets the virtual hardware without notifying the guest.
    public static var systemReset: Self { Self() }
}

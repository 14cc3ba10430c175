/// What the machine is doing (`RunState` in qapi/run-state.json).
public struct QMPRunState: QMPNamedValue {
    public let name: String
    public init(name: String) { self.name = name }

    public static let debug = Self(name: "debug")
    public static let incomingMigration = Self(name: "inmigrate")
    public static let internalError = Self(name: "internal-error")
    public static let ioError = Self(name: "io-error")
    public static let paused = Self(name: "paused")
    public static let postMigrate = Self(name: "postmigrate")
    public static let preLaunch = Self(name: "prelaunch")
    public static let finishMigrate = Self(name: "finish-migrate")
    public static let running = Self(name: "running")
    public static let shutdown = Self(name: "shutdown")
    public static let suspended = Self(name: "suspended")
    public static let watchdog = Self(name: "watchdog")
    public static let guestPanicked = Self(name: "guest-panicked")
}

/// Reply of `query-status`.
public struct QMPStatus: Hashable, Sendable, Decodable {
    public var status: QMPRunState
    /// Whether the vCPUs execute.
    public var running: Bool
}

extension QMPCommands {
    public struct QueryStatus: QMPCommand {
        public typealias Reply = QMPStatus
        public static let name = "query-status"
    }
    public struct Stop: QMPCommand { public static let name = "stop" }
    public struct Cont: QMPCommand { public static let name = "cont" }
    public struct Quit: QMPCommand { public static let name = "quit" }
    public struct SystemPowerdown: QMPCommand { public static let name = "system_powerdown" }
    public struct SystemWakeup: QMPCommand { public static let name = "system_wakeup" }

    public struct Screendump: QMPCommand {
        public static let name = "screendump"
        public var filename: String
        var format = "png"
    }

    /// A command of the human monitor. Its reply is text for people and changes between versions of QEMU; also its errors come
    /// as text, as a success.
    public struct HumanMonitorCommand: QMPCommand {
        public typealias Reply = String
        public static let name = "human-monitor-command"
        public var commandLine: String
        enum CodingKeys: String, CodingKey { case commandLine = "command-line" }
    }
}

extension QMPCommand where Self == QMPCommands.QueryStatus { public static var queryStatus: Self { Self() } }
extension QMPCommand where Self == QMPCommands.Stop {
    /// Pauses the vCPUs and waits for disk requests to end.
    public static var stop: Self { Self() }
}
extension QMPCommand where Self == QMPCommands.Cont {
    /// Resumes the vCPUs. On a machine that waits for its migration it only sets that it will run afterwards.
    public static var cont: Self { Self() }
}
extension QMPCommand where Self == QMPCommands.Quit {
    /// Ends QEMU at once. ``QMPClient/quit(within:)`` also waits for the end.
    public static var quit: Self { Self() }
}
extension QMPCommand where Self == QMPCommands.SystemPowerdown {
    /// Presses the power button; the guest decides what follows.
    public static var systemPowerdown: Self { Self() }
}
extension QMPCommand where Self == QMPCommands.SystemWakeup {
    /// Wakes a guest that has suspended itself to memory.
    public static var systemWakeup: Self { Self() }
}
extension QMPCommand where Self == QMPCommands.Screendump {
    /// Writes what the machine's screen shows into a file, as PNG.
    public static func screendump(to path: String) -> Self { Self(filename: path) }
}
extension QMPCommand where Self == QMPCommands.HumanMonitorCommand {
    public static func humanMonitorCommand(_ commandLine: String) -> Self { Self(commandLine: commandLine) }
}

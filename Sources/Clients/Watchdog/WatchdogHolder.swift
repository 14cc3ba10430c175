import Executors
import Glibc

/// A process that only keeps the watchdog device open (decision 0127).
///
/// Linux feeds a running watchdog when its last descriptor is closed. Without the holder, a feeder that is killed or crashes after its
/// lease has ended would delay the reset by a whole timeout.
public enum WatchdogHolder {
    /// Starts the holder. It ignores the signals that the caller ignores, and outlives the caller.
    public static func start(holding device: borrowing WatchdogDevice, in folder: WatchdogFolder) throws(WatchdogError) {
        guard mkfifo(folder.holder, 0o600) == 0 || errno == EEXIST else {
            throw WatchdogError("\(folder.holder) cannot be created: \(problem()).")
        }
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_adddup2(&actions, device.descriptor, 3)
        // The holder is also a writer of its FIFO, so it never reads an end of file.
        posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, folder.holder, O_RDWR, 0)
        let arguments = ["head", "--bytes=1"].map { (word: String) in strdup(word) }
        defer { for argument in arguments { free(argument) } }
        var process: pid_t = 0
        errno = posix_spawn(&process, "/usr/bin/head", &actions, nil, arguments + [nil], [nil])
        guard errno == 0 else { throw WatchdogError("The process that keeps the watchdog open cannot be started: \(problem()).") }
    }

    /// Whether a holder is running. Only a holder reads the FIFO.
    public static func isRunning(in folder: WatchdogFolder) -> Bool {
        let fifo = open(folder.holder, O_WRONLY | O_NONBLOCK | O_CLOEXEC)
        if fifo >= 0 { close(fifo) }
        return fifo >= 0
    }

    /// Ends the holder, if there is one, and waits for it. This feeds the watchdog if no other process has it open.
    public static func stop(in folder: WatchdogFolder) async throws(WatchdogError) {
        let hasExited = await poll(within: .seconds(3), every: .milliseconds(10)) { () -> Bool in
            let fifo = open(folder.holder, O_WRONLY | O_NONBLOCK | O_CLOEXEC)
            guard fifo >= 0 else { return errno == ENXIO || errno == ENOENT }
            defer { close(fifo) }
            return write(fifo, "\n", 1) != 1 && errno == EPIPE
        }
        guard hasExited else { throw WatchdogError("The process that keeps the watchdog open did not exit. It reads \(folder.holder).") }
    }
}
